"""What docs/lisp.md promises, with the commands that a user has."""

import ipaddress
import json

import pytest

from testbed import GLOCAL, ClusterFile, eventually
from testbed.web import WebServer, fetches

SERVER = "10.255.0.21"


@pytest.fixture(scope="module")
def lab(module_lab):
    file = ClusterFile.shipped("figure3")
    file.node("store1")["roles"].append("lisp")
    file["lisp"] = {"sites": [{"name": "branch", "prefixes": ["192.168.0.0/16"], "accept_more_specifics": True,
                               "keys": [{"secret": "word"}]}]}
    module_lab.up(file)
    return module_lab


def query(lab, eid, asker="sub-edge", check=True):
    """The record's EID and RLOCs."""
    done = lab[asker].run(GLOCAL, "lisp", "query", eid, "--server", SERVER, "--timeout", 3, "-o", "json", check=check)
    record = json.loads(done.stdout)["records"][0] if done.stdout else {}
    return record.get("eid"), [one["rloc"] for one in record.get("locators", [])]


def registered(lab):
    return {one["eid"]: one for one in lab.glocal.json("lisp", "registrations")["registrations"]}


def test_eids_lead_to_their_edge_flows_to_their_chain_and_instances_to_where_they_run(lab):
    assert query(lab, "10.1.0.7") == ("10.1.0.0/24", ["172.16.1.2"])
    WebServer(lab)
    assert fetches(lab["subscriber"])
    flow = next(one for one in lab.glocal.json("flow", "ls")["flows"] if one["service"] == "web")
    path, = query(lab, flow["tuple"])[1]
    assert path.startswith("path (172.16.2.2! > 172.16.3.2!")
    assert query(lab, "vnf:fw-1")[1] == ["172.16.2.2"]


def test_mappings_come_and_go_by_hand(lab):
    eid, rlocs = "192.168.9.0/24", ["10.0.4.2", "10.0.5.2"]
    lab.glocal("lisp", "map", eid, *rlocs)
    eventually(lambda: eid in registered(lab), "it is listed")
    eventually(lambda: query(lab, "192.168.9.6", check=False)[0] == eid, "the Map-Server has heard of it")
    assert query(lab, "192.168.9.7") == (eid, rlocs)

    beside, at = query(lab, "192.168.200.7")
    assert at == ["172.16.4.2"] and not ipaddress.ip_network(eid).subnet_of(ipaddress.ip_network(beside))
    for asker in "sub-edge", "sub-edge", "sub-edge", "dc1":  # within the rate limit
        assert query(lab, "192.168.9.8", asker) == (eid, rlocs)

    lab.glocal("lisp", "unmap", eid)
    eventually(lambda: eid not in registered(lab), "it is gone")


def test_a_prefix_with_host_bits_is_refused(lab):
    assert "192.168.9.1/24" in lab.glocal.exits(1, "lisp", "map", "192.168.9.1/24", "10.0.4.2").stderr


def test_an_edge_asks_for_the_eids_of_another_mapping_system(lab):
    lab.glocal("lisp", "delegate", "198.18.0.0/16", "10.255.0.99")
    assert registered(lab)["198.18.0.0/16"]["site"] == "(elsewhere)"
    eventually(lambda: lab.actor("edge/sub-edge/xtr", "sub-edge")["delegations"] == 1, "the edge knows of it")
    fetches(lab["subscriber"], "198.18.5.3", 1)
    eventually(lambda: int(lab.actor("edge/sub-edge/xtr", "sub-edge")["asked"]) > 0, "the edge asks where they are")


def test_listings_and_metrics_answer(lab):
    for listing in "subscribers", "cache":
        assert lab.glocal.succeeds("lisp", listing)
    assert "glocal_lisp_" in lab.glocal("metrics", "--node", "store1").stdout
