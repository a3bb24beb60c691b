"""The driver `vm`, with the guest of examples/functions/vm.yaml."""

import pytest

from testbed import eventually
from testbed.functions import example_class, log_of, start_function, use_chain
from tests.system.functions.checks import ENDS_SOON, assert_bridges, assert_carries_both_ip_versions, assert_fails_over

pytestmark = pytest.mark.long


@pytest.fixture
def lab(users_lab):
    return users_lab


@pytest.fixture
def vm(images):
    return example_class("vm", images) | ENDS_SOON


def test_the_example_is_left_to_boot_routes_by_its_variables_and_fails_over(lab, vm):
    start_function(lab, vm, "vm-1")
    assert not lab.instance("vm-1")["last_error"]
    eventually(lambda: "vm-1 is up" in log_of(lab, "vm-1"), "vnf logs has its console")
    use_chain(lab, "vm")
    assert_carries_both_ip_versions(lab)
    start_function(lab, vm, "vm-2", "dc2")
    assert_fails_over(lab)


def test_a_vm_may_bridge(lab, vm):
    assert_bridges(lab, vm)


def test_a_vm_boots_from_a_disk(lab):
    # A boot sector that writes "hi" to the serial port, and halts
    sector = bytes.fromhex("baf803 b068ee b069ee b00aee f4 ebfd").ljust(510, b"\0") + b"\x55\xaa"
    disk = lab.write("disk", "")
    disk.write_bytes(sector.ljust(1 << 20, b"\0"))
    start_function(lab, {"name": "disk", "driver": "vm", "image": disk, "health": {"protocol": "none"}}, "disk-1")
    eventually(lambda: "\nhi\n" in log_of(lab, "disk-1"), "the boot sector has run", 60)


def test_a_guest_that_panics_is_named(lab, vm):
    lab.apply(vnf_classes=[vm | {"name": "panic", "kernel_arguments": "quiet rdinit=/bin/false"}])
    assert lab.glocal("vnf", "start", "panic-1", "--class", "panic", "--at", "dc1", check=False, timeout=200).returncode == 1
    assert "Kernel panic" in log_of(lab, "panic-1")
