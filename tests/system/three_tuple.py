"""Figure 3 with flows that are 3-tuples: all connections between two hosts are one decision and one row of the store."""

import hashlib
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts" / "demo.d"))

from figure3 import CLUSTER, CONFIG, DECIDER, EDGES, GOOD, WebSites  # noqa: E402
from lab import await_edges, edited, glocal, glocal_json, in_host, run_scenario, status_by_node  # noqa: E402

REFUSAL = "can't be matched where flows are 3-tuples"
CLOSED_PORT = f"""
import socket
out = socket.socket(type=socket.SOCK_DGRAM)
out.settimeout(20)
out.connect(("{GOOD}", 9))
out.send(b"x")
out.recv(1)
"""


def run(report, directory):
    config, page = directory / "figure3.yaml", directory / "page"
    config.write_text(edited(CONFIG.read_text(), [("flow: {", "flow: {key: 3-tuple, exact_match: services, ")]))
    checked = glocal("check", config, check=False)
    report.check(checked.returncode != 0 and REFUSAL in checked.stderr, "a service that matches ports is refused", f"exit {checked.returncode}")
    config.write_text(edited(config.read_text(), [(", destination_ports: 80", "")]))
    web = WebSites(directory)
    glocal("up", config)
    await_edges(EDGES, "web")
    web.start()
    whole = 0
    for _ in range(5):
        in_host("subscriber", "curl", "--silent", "--max-time", 20, f"http://{GOOD}/body.bin", "--output", page)
        whole += hashlib.sha256(page.read_bytes()).hexdigest() == web.sha256
    report.check(whole == 5, "five connections bring their pages", whole)
    flows = [one["tuple"] for one in glocal_json("flow", "ls")["flows"]]
    report.check(flows == [f"tcp 10.1.0.7 > {GOOD}"], "the store has one flow", flows)
    found = [one["tuple"] for one in glocal_json("flow", "show", f"tcp {GOOD}:80 > 10.1.0.7:5000")["flows"]]
    report.check(found == flows, "any of its connections finds it, in either direction", found)
    told = in_host("subscriber", "/usr/bin/python3", "-c", CLOSED_PORT, check=False).stderr
    report.check("ConnectionRefusedError" in told, "traffic of no service passes, and so do errors about it", told.splitlines()[-1:])
    counts = {name: node["edge"]["flows"] for name, node in status_by_node().items() if name in EDGES}
    report.check(set(counts.values()) == {1}, "so has each edge, and none for traffic of no service", counts)
    steps = [one["what"] for one in glocal_json("chain", "explain", "10.1.0.7")["now"]["steps"]]
    report.check("hit" in steps, "another connection would take it", steps)
    applied = glocal("service", "apply", CONFIG, check=False)
    report.check(applied.returncode != 0 and REFUSAL in applied.stderr, "a running cluster refuses ports, too", f"exit {applied.returncode}")


if __name__ == "__main__":
    sys.exit(run_scenario(run, CLUSTER))
