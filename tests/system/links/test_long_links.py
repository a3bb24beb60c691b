"""All nodes are 100 ms apart, as the sites of a provider may be."""

import pytest

from testbed import ClusterFile
from testbed.web import GOOD, WebServer, fetches, url

ROUND_TRIP_MS = 100


@pytest.fixture(scope="module")
def lab(module_lab):
    module_lab.glocal("up", module_lab.use(ClusterFile.shipped("figure3")))
    # A round trip crosses the links of two nodes, twice.
    module_lab.glocal("fault", "link", "all of node", "--network", "management", "--delay", f"{ROUND_TRIP_MS // 4}ms")
    module_lab.await_edges("web")
    WebServer(module_lab)
    return module_lab


def test_a_new_flow_waits_for_the_stores_primary_and_its_backups_and_is_listed(lab):
    connect_s = lab["subscriber"].sh(f"curl -sfo /dev/null --noproxy '*' --max-time 20 --write-out '%{{time_connect}}' {url(GOOD)}")
    assert float(connect_s) * 1000 >= 2 * ROUND_TRIP_MS
    flow, = lab.glocal.json("flow", "ls")["flows"]
    assert flow["path"] in [path["id"] for path in lab.glocal.json("chain", "ls")["paths"]]


def test_a_scan_gets_through_all_slots(lab):
    keys = ["job/0", "job/1", "job/2"]
    for key in keys:
        lab.glocal("put", "user", key, "waits")
    assert sorted(lab.glocal("scan", "user", "--prefix", "job/", "--keys").stdout.split()) == keys


def test_a_service_is_changed_and_an_instance_moves(lab):
    lab.apply(services=[lab.file.service("web") | {"policy": "round-robin"}])
    assert "round-robin" in lab.glocal("service", "ls").stdout
    lab.glocal("vnf", "move", "opt-1", "--to", "dc1")
    assert lab.instance("opt-1")["node"] == "dc1"


def test_commands_go_past_the_node_that_they_ask_first_while_it_stands_still(lab):
    assert fetches(lab["subscriber"])  # so that there is a path
    with lab.fault("pause", "sub-edge"):
        lab.glocal("put", "user", "meanwhile", "written")
        assert "written" in lab.glocal("get", "user", "meanwhile").stdout
        assert "web" in lab.glocal("chain", "ls").stdout
