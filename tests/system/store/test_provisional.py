"""`affinity: provisional`, at an edge that is cut off from the store for longer than its lease."""

from testbed import ClusterFile, eventually
from testbed.store import keys
from testbed.web import WebServer, fetches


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
