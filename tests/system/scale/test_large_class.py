"""A class has more instances than a digest holds, and one at each point of presence."""

from testbed import eventually
from testbed.large_clusters import unserved_pops, with_pops
from testbed.web import WebServer

POPS, IN_DATACENTRE = 8, 62


def test_by_locality_each_edge_takes_its_own_instance(lab):
    def take_their_own():
        known = {flow["tuple"] for flow in lab.glocal.json("flow", "ls")["flows"]}
        assert not unserved_pops(lab, POPS)
        flows = [flow for flow in lab.glocal.json("flow", "ls")["flows"] if flow["tuple"] not in known]
        chains = {path["id"]: path["instances"] for path in lab.glocal.json("chain", "ls")["paths"]}
        return flows and all(chains[flow["path"]] == [f"fw-{flow['initiator']}"] for flow in flows)

    file = with_pops(POPS)
    for n in range(IN_DATACENTRE):
        file.add_instance(f"fw-dc-{n}", "firewall", "dc1")
    for n in range(POPS):
        file.add_instance(f"fw-pop-{n}", "firewall", f"pop-{n}")
    file.vnf_class("firewall")["capacity"] = 1000
    file.service("web").update(chain=["firewall"], policy="locality")
    lab.up(file, timeout_s=180)
    WebServer(lab)
    eventually(lambda: "1/firewall" in lab.glocal("scan", "digests", "--keys").stdout, "the class is divided into subsets", 60)
    eventually(take_their_own, "each edge takes its own firewall", 40)
    assert all(take_their_own() for _ in range(3))
