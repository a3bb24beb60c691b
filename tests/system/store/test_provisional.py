"""`affinity: provisional`, at an edge that is cut off from the store for longer than its lease."""

import pytest

from testbed import ClusterFile, eventually
from testbed.puppet import Puppet
from testbed.store import keys
from testbed.web import GOOD, WebServer, fetches


def test_the_edge_decides_alone_and_publishes_all_flows_when_it_is_back(lab):
    def published():
        return len(keys(lab, "flows", "--node", "store1"))

    file = ClusterFile.shipped("figure3")
    file["store"]["lease_ttl"] = "4s"
    file["flow"]["closed_linger"] = "5m"
    del file.service("web")["on_store_loss"]
    file.service("web")["affinity"] = "provisional"
    lab.up(file)
    WebServer(lab)
    assert fetches(lab["subscriber"]) and published() == 1

    lab["sub-edge"].run("ip", "link", "set", "mgmt0", "down")
    assert fetches(lab["subscriber"])
    eventually(lambda: published() == 0, "the edge's lease ends")
    assert fetches(lab["subscriber"])

    lab["sub-edge"].run("ip", "link", "set", "mgmt0", "up")
    eventually(lambda: published() == 3, "all three flows are published", 60)
    assert fetches(lab["subscriber"])
    eventually(lambda: published() == 4, "the next flow is published")


def test_a_flow_keeps_its_chain_though_the_store_has_the_row_of_an_earlier_one_with_its_ports(lab):
    def connect():
        client(f"tcp = socket.create_connection(({GOOD!r}, 80), source_address=('', 40000))")
        server("tcp, _ = listener.accept()")

    def stored_rows():
        return lab.glocal("scan", "flows", "--node", "store1", "-o", "json", check=False).stdout

    file = ClusterFile.shipped("figure3")
    file["store"]["lease_ttl"] = "2m"
    file["flow"]["closed_linger"] = "1s"
    del file.service("web")["on_store_loss"]
    file.service("web").update(affinity="provisional", chain=["firewall"], policy="round-robin")
    lab.up(file)
    lab.await_edges("web")
    client, server = Puppet(lab["subscriber"]), Puppet(lab["web"])
    server("listener = socket.create_server(('', 80))")
    connect()
    first = eventually(stored_rows, "the first flow is published")

    lab["sub-edge"].run("ip", "link", "set", "mgmt0", "down")
    client("tcp.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, bytes([1] + 7 * [0])); tcp.close()")  # with a reset
    eventually(lambda: 'glocal_edge_flows{node="sub-edge"} 0\n' in lab.glocal("metrics", "--node", "sub-edge").stdout,
               "the edge forgets the flow")
    connect()
    lab["sub-edge"].run("ip", "link", "set", "mgmt0", "up")
    eventually(lambda: stored_rows() not in ("", first), "the row is the second flow's", 60)
    server("tcp.send(b'x')")  # which the first flow's firewall would drop
    assert client("out = read(tcp, 1)") == 1


@pytest.mark.parametrize("other_edge", ["dc1", "dc2"])
def test_flows_go_round_a_dead_stateless_instance_while_the_store_is_away(lab, other_edge):
    def are_all_served():
        return all(fetches(lab["subscriber"], timeout_s=1) for _ in range(8))

    file = ClusterFile.shipped("figure3")
    file["nodes"] = [node for node in file["nodes"] if node["name"] not in ("store2", "store3")]
    file["store"] = {"slots": 4}
    file.update(vnf_classes=[{"name": "filter", "stateful": False}], instances=[], services=[
        {"name": "web", "match": [{"protocol": "tcp", "destination_ports": 80}], "chain": ["filter"], "policy": "round-robin"}])
    file.add_instance("filter-1", "filter", "dc1")
    file.add_instance("filter-2", "filter", other_edge)
    lab.up(file)
    WebServer(lab)
    eventually(lambda: are_all_served() and len(lab.glocal.json("chain", "ls")["paths"]) == 2, "both instances have flows")

    with lab.fault("partition", "store1"):
        eventually(are_all_served, "flows are decided without the store")
        lab["filter-1"].sh("ip link set in down; ip link set out down")
        eventually(are_all_served, "all flows cross the other instance")
    eventually(lambda: {tuple(path["instances"]) for path in lab.glocal.json("chain", "ls")["paths"]} == {("filter-2",)},
               "the store has the repair", 60)
    assert are_all_served()
