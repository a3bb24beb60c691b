"""Functions without addresses, as a bump in the wire: the bridge and Suricata of examples/functions/, and an appliance."""

import shutil

import pytest

from testbed import eventually
from testbed.functions import GOOD_V6, example_class, start_function, use_chain
from testbed.puppet import Connection
from testbed.web import GOOD, MALICIOUS, fetches, url
from tests.system.functions.checks import assert_offloaded_if_possible, assert_shown_as_applied, assert_traced_through

APPLIANCE = """set -e
ip link add wire type bridge && ip link set wire up
for side in left right; do
  ip link add $side type veth peer name $side-box
  ip link set $side-box master wire up && ip link set $side up
done
"""


def test_a_bridge_filters_and_is_left_when_it_forwards_nothing(lab, web):
    start_function(lab, example_class("bridge-firewall"), "bridge-1")
    use_chain(lab, "bridge-firewall")
    assert web.serves(lab["subscriber"])
    assert {line.split()[1] for line in lab["dc1"].sh("ip -n vnf-bridge-1 -o address").splitlines()} <= {"lo"}
    assert Connection(lab, 7, GOOD_V6).carries(100_000, upstream=True)
    assert not fetches(lab["subscriber"], MALICIOUS, 1)
    assert lab["bridge-1"].dropped_by_nft() > 0 and len(web.requests_served()) == 1
    assert_traced_through(lab, "bridge-1")
    assert_offloaded_if_possible(lab, web)

    start_function(lab, example_class("bridge-firewall"), "bridge-2", "dc2")
    lab["bridge-1"].run("nft", "insert rule inet firewall forward drop")
    eventually(lambda: not lab.instance("bridge-1").get("healthy"), "health checks find the bridge that forwards nothing")
    assert web.serves(lab["subscriber"])


def test_an_appliance_needs_no_addresses(lab, web):
    lab["dc2"].sh(APPLIANCE)
    ports = {"in": {"interface": "left"}, "out": {"interface": "right"}}
    start_function(lab, {"name": "box", "driver": "static", "mode": "transparent", "ports": ports}, "box-1", "dc2")
    use_chain(lab, "box")
    assert web.serves(lab["subscriber"])
    assert_shown_as_applied(lab, "box")


@pytest.mark.skipif(not shutil.which("suricata"), reason="Suricata is not installed")
def test_suricata_keeps_a_forbidden_request_from_the_server(lab, web):
    (web.root / "forbidden").write_text("secret")
    start_function(lab, example_class("suricata"), "ips-1")
    use_chain(lab, "suricata")
    assert web.serves(lab["subscriber"])
    assert not lab["subscriber"].succeeds("curl", "--noproxy", "*", "--max-time", 2, url(GOOD, "forbidden"))
    assert web.serves(lab["subscriber"])
    assert ["forbidden" in line for line in web.requests_served()] == [False, False]
    assert_traced_through(lab, "ips-1")
    assert_offloaded_if_possible(lab, web)
