"""A class has more instances than a digest holds, and one at each point of presence: by `locality`, each takes its own."""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts" / "demo.d"))

import many_edges  # noqa: E402
from figure3 import CLUSTER, WebSites  # noqa: E402
from lab import await_edges, edited, eventually, glocal, glocal_json, run_scenario  # noqa: E402

POPS, IN_DATACENTRE = 8, 62


def cluster_file(directory):
    path = many_edges.cluster_file(directory, POPS)
    places = {f"fw-dc-{n}": "dc1" for n in range(IN_DATACENTRE)} | {f"fw-pop-{n}": f"pop-{n}" for n in range(POPS)}
    more = "".join(f"  - {{name: {name}, class: firewall, node: {node}}}\n" for name, node in places.items())
    path.write_text(edited(path.read_text(), [("\ninstances:\n", "\ninstances:\n" + more), ("lowest-latency", "locality"),
                                              ("chain: [firewall, tcp-optimiser]", "chain: [firewall]"), ("    stateful: true\n", "    stateful: true\n    capacity: 1000\n")]))
    return path


def run(report, directory):
    web = WebSites(directory)
    glocal("up", cluster_file(directory), "--timeout", 180, timeout=240)
    await_edges([f"pop-{n}" for n in range(POPS)], "web")
    web.start()

    def take_their_own():
        known = {flow["tuple"] for flow in glocal_json("flow", "ls")["flows"]}
        many_edges.check_flows(report, "flows are served", POPS)
        flows = [flow for flow in glocal_json("flow", "ls")["flows"] if flow["tuple"] not in known]
        chains = {path["id"]: path["instances"] for path in glocal_json("chain", "ls")["paths"]}
        return flows and all(chains[flow["path"]] == [f"fw-{flow['initiator']}"] for flow in flows)

    eventually(lambda: "1/firewall" in glocal("scan", "digests", "--keys").stdout, "the class is dealt", patience_s=60)
    eventually(take_their_own, "each edge takes its own firewall", patience_s=40)
    report.check(all(take_their_own() for _ in range(3)), "and goes on doing so", f"{POPS} edges")


if __name__ == "__main__":
    sys.exit(run_scenario(run, CLUSTER))
