"""A NAT stands between a firewall and an optimiser, for a tenant other than 0. What it makes of a connection depends on its path's
VLAN, which must stay the same whatever befalls the NAT's edge."""

import json

import pytest

from testbed import ClusterFile, eventually
from testbed.functions import frame_function, instances
from testbed.web import GOOD, WebServer


@pytest.fixture(scope="module")
def lab(module_lab):
    """With the file switches/slow a NAT takes longer to begin than to be called dead. With switches/fickle it takes its state once only."""
    switches = module_lab.directory / "switches"
    switches.mkdir()
    file = ClusterFile.shipped("figure3")
    file["security"] = {"function_paths": [switches]}
    file.add("vnf_classes", name="nat", driver="process", rewrites=True, per_subscriber=False,  # the one subscriber is to use both
             command=f"if test -e {switches}/slow; then sleep 2; fi; {frame_function(module_lab, 'nat')}",
             transfer={"export": "echo", "import": f"cat; test ! -e {switches}/fickle || mkdir /tmp/once"})
    file.add_instance("nat-1", "nat", "dc1")
    file.add_instance("nat-2", "nat", "dc2")
    file.service("web").update(tenant=7, chain=["firewall", "nat", "tcp-optimiser"])
    file.service("web")["match"][0]["destination_ports"] = [7, 80]
    for vnf_class in file["vnf_classes"]:
        vnf_class["tenants"] = [7]
    for edge in "sub-edge", "inet-edge":
        file.attachment(edge)["tenant"] = 7
    module_lab.up(file)
    return module_lab


def test_replies_find_their_way_through_all_three_functions(lab):
    def nats_seen():
        assert all(web.serves(lab["subscriber"]) for _ in range(12))
        return {line.split()[0].rpartition(".")[0] for line in web.requests_served()}

    web = WebServer(lab)
    eventually(lambda: len(nats_seen()) > 1, "both NATs take part", 120)
    assert nats_seen() == {"198.18.1", "198.18.2"}
    for name in "fw-1", "fw-2", "opt-1", "opt-2":
        assert lab[name].interface_counters("in")["rx_packets"] > 100, name
    assert not lab.drops()


def test_connections_go_on_whatever_befalls_the_nats_and_their_edges(lab):
    def broken():
        caller.tell("[]")
        return [name for name, is_answered in json.loads(caller.line()).items() if not is_answered]

    def flows_of_nats():
        return sum(row.get("flows", 0) for row in instances(lab).values() if row["class"] == "nat")

    lab["web"].start_program("echoes", "serve", GOOD, 7).expect("listening")
    caller = lab["subscriber"].start_program("caller", *[GOOD] * 8)
    assert not broken()
    caller.tell("[]")
    connections = len(json.loads(caller.line()))
    eventually(lambda: flows_of_nats() == connections, "the NATs count each open connection once, and no closed one")

    for edge in "dc1", "dc2":
        lab.glocal("actors", "kill", f"edge/{edge}/switch", "--node", edge)
    assert not broken(), "after their switch agents were killed"

    fickle = lab.write("switches/fickle", "")
    lab.glocal("vnf", "move", "nat-2", "--to", "dc1", "--no-wait")
    eventually(lambda: "on trial" in lab.glocal("actors", "show", "edge/dc1/vnfs", "--node", "dc1").stdout, "dc1 has made nat-2", 60)
    lab.glocal("vnf", "drain", "nat-2", "--undo")
    eventually(lambda: "vnf-nat-2.1" not in lab["dc1"].sh("ls /run/netns").split(), "dc1 has ended it", 60)
    fickle.unlink()
    assert not broken(), "after a move was called off"

    lab.write("switches/slow", "")
    lab.glocal("vnf", "move", "nat-1", "--to", "dc2")
    assert not broken(), "after a NAT moved that is slow to begin"

    lab.kill("dc2")  # it has both now; else their flows would be led to the other
    assert not broken(), "after their edge was killed"
