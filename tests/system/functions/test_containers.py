"""The driver `container`, with the image of examples/functions/container.yaml."""

import re
import subprocess
from pathlib import Path

import pytest

from testbed import ClusterFile, eventually
from testbed.functions import MALICIOUS_V6, example_class, kill_function, log_of, processes_of, start_function, use_chain
from testbed.web import MALICIOUS, address_seen
from tests.system.functions.checks import ENDS_SOON, assert_bridges, assert_carries_both_ip_versions, assert_fails_over, await_made_anew

pytestmark = pytest.mark.long

# Prints each thing that it should not have been able to do.
PROBE = """try() { what=$1; shift; "$@" >/dev/null 2>&1 && echo "could: $what"; }
try "files of the machine" test -e /usr/bin/runc
try "processes" pgrep glocald
try "init" ls /proc/1/root/
try "device" mknod /tmp/null c 1 3
try "mount" mount -t tmpfs none /tmp
try "sysctl of the machine" sh -c ': >>/proc/sys/kernel/core_pattern'
try "links of the edge" test -e /sys/class/net/mgmt0
echo "own: $(cat /sys/class/net/in/address) $GLOCAL_IN_MAC $(touch /etc/new && echo writable)"
echo "ids: $(cat /proc/self/uid_map)"
head -c 300m /dev/zero | tail >/dev/null; echo "memory: $?"
echo done; exec sleep 1000"""


@pytest.fixture
def lab(users_lab):
    return users_lab


@pytest.fixture
def layout(images):
    return f"oci:{images}/blocklist:v1"


@pytest.fixture
def digest(layout):
    return subprocess.check_output(["skopeo", "inspect", "--format", "{{.Digest}}", layout], text=True).strip()


def container(name, image, **keys):
    return {"name": name, "driver": "container", "image": image, "files": {"/etc/blocklist": ""}, **ENDS_SOON, **keys}


def archive(lab, layout, kind):
    path = lab.directory / f"{kind}.tar"
    path.unlink(missing_ok=True)
    subprocess.run(["skopeo", "copy", "-q", layout, f"{kind}:{path}"], check=True)
    return f"{kind}:{path}"


def test_the_example_filters_survives_its_edge_and_fails_over(lab, images):
    blocklist = example_class("container", images) | ENDS_SOON
    start_function(lab, blocklist, "blocklist-1")
    assert re.search("blocklist:v1@sha256:[0-9a-f]{64}", lab.glocal("vnf", "show", "blocklist").stdout)
    use_chain(lab, "blocklist")
    assert_carries_both_ip_versions(lab)
    assert [address_seen(lab["subscriber"], site, 1) for site in (MALICIOUS, MALICIOUS_V6)] == ["", ""]
    assert "blocklist-1 at lab blocks 2 prefixes" in log_of(lab, "blocklist-1")

    before = processes_of(lab, "blocklist-1")
    lab.kill("dc1")
    eventually(lambda: lab.instance("blocklist-1").get("healthy") and address_seen(lab["subscriber"]), "it carries traffic again", 60)
    assert processes_of(lab, "blocklist-1") == before

    start_function(lab, blocklist, "blocklist-2", "dc2")
    assert_fails_over(lab)


def test_a_container_may_bridge(lab, layout):
    bridge = "brctl addbr b && brctl addif b in && brctl addif b out && ip link set b up && exec sleep 1000"
    assert_bridges(lab, container("wire", layout, command=bridge))


def test_a_container_may_rewrite(lab, layout):
    nat = "nft 'add table nat; add chain nat c { type nat hook postrouting priority srcnat; oifname \"out.*\" snat to 198.51.100.1; }'"
    start_function(lab, container("nat", layout, rewrites=True, setup=[nat]), "nat-1")
    use_chain(lab, "nat")
    assert address_seen(lab["subscriber"], timeout_s=10) == "198.51.100.1"


def test_a_container_is_confined_and_limited(lab, layout):
    limits = {"memory_mib": 96, "cpus": 0.5}
    start_function(lab, container("probe", layout, command=PROBE, health={"protocol": "none"}, resources=limits), "probe-1")
    log = eventually(lambda: "done" in (text := log_of(lab, "probe-1")) and text, "the probe has run", 60)
    assert "could:" not in log
    assert re.search(r"own: (\S+) \1 writable", log)
    use_chain(lab, "probe")
    assert not address_seen(lab["subscriber"], timeout_s=1), "it has not turned forwarding on"
    if "memory of functions is not limited" not in lab.log("dc1"):  # else this user may write no cgroup
        assert not re.search(r"ids: +0 +0 ", log)
        assert "memory: 137" in log
        assert [file.read_text().split()[0] for pattern in ("cpu/**/vnf-probe-1/cpu.cfs_quota_us", "**/vnf-probe-1/cpu.max")
                for file in Path("/sys/fs/cgroup").glob(pattern)] == ["50000"]


@pytest.mark.parametrize("source", ["oci-archive", "docker-archive", "registry"])
def test_an_image_may_come_from(lab, images, layout, digest, source):
    if source == "registry":
        lab["dc1"].start_program("registry", images / "blocklist", 5000).expect("listening")
    image = f"docker://127.0.0.1:5000/blocklist:v1@{digest}" if source == "registry" else archive(lab, layout, source)
    start_function(lab, container(source, image, command=["/bin/main"], stateful=False), f"{source}-1")
    use_chain(lab, source)
    assert address_seen(lab["subscriber"], timeout_s=10)


def test_only_an_edge_with_a_copy_can_start_an_image_whose_file_was_replaced(lab, layout):
    start_function(lab, container("replaced", archive(lab, layout, "oci-archive"), stateful=False), "replaced-1")
    (lab.directory / "oci-archive.tar").write_bytes(b"another file")
    kill_function(lab, "replaced-1")
    await_made_anew(lab, "replaced-1", 60)
    assert "damaged or was replaced" in lab.glocal("vnf", "start", "replaced-2", "--class", "replaced", "--at", "dc2", check=False).stderr


def test_apply_check_and_up_name_a_bad_image(lab):
    for image, reason in ((f"oci:{lab.directory}/nothing:v1", "No such file"),
                          (f"oci-archive:{lab.write('other.tar', 'another file')}", "damaged"),
                          (f"docker-archive:{lab.write('private', 'decoy', 0o600)}", "every user must be allowed")):
        classes = [container("bad", image)]
        path = lab.write("bad.yaml", ClusterFile(lab.file, vnf_classes=classes))
        for answer in lab.apply(check=False, vnf_classes=classes), *(lab.glocal(verb, path, check=False) for verb in ("check", "up")):
            assert answer.returncode == 3 and reason in answer.stderr


def test_start_says_why_a_container_did_not_come_up(lab, layout, digest):
    for vnf_class, reason in ((container("absent", layout, command=["/bin/nothing"]), "/bin/nothing"),
                              (container("brief", layout, command="echo no licence; exit 3"), "no licence"),
                              (container("away", f"docker://127.0.0.1:5001/blocklist@{digest}"), "connection refused")):
        lab.apply(vnf_classes=[vnf_class])
        failed = lab.glocal("vnf", "start", f"{vnf_class['name']}-1", "--class", vnf_class["name"], "--at", "dc1", check=False)
        assert failed.returncode == 1 and reason in failed.stderr
