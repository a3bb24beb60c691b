"""`on_store_loss: pass`: connections that can't be decided go past their chain in both directions, and nobody else gets past its firewall."""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts" / "demo.d"))

from figure3 import CLUSTER, CONFIG, DECIDER, EDGES, GOOD, MALICIOUS, WebSites  # noqa: E402
from lab import await_edges, edited, eventually, glocal, in_host, run_scenario, status_by_node  # noqa: E402

UNASKED = 'import socket; out = socket.socket(); out.bind(("", 8080)); out.setblocking(False); out.connect_ex(("10.1.0.7", 22))'


def fetches(site, patience_s=20):
    return in_host("subscriber", "curl", "--silent", "--fail", "--max-time", patience_s, f"http://{site}/body.bin", "--output", "/dev/null",
                   check=False).returncode == 0


def management(edge, state):
    in_host(edge, "ip", "link", "set", "mgmt0", state)


def start(directory, web, exact_match):
    config = directory / "figure3.yaml"
    config.write_text(edited(CONFIG.read_text(), [("on_store_loss: drop", "on_store_loss: pass"), ("destination_ports: 80", "destination_ports: [80, 8080]"),
                                                  ("hold_timeout: 2s", f"hold_timeout: 500ms, exact_match: {exact_match}")]))
    glocal("up", config)
    await_edges(EDGES, "web")
    web.start()


def run(report, directory):
    web = WebSites(directory)
    start(directory, web, "all")
    management(DECIDER, "down")
    report.check(fetches(MALICIOUS), "cut off, an edge lets a connection go past the firewall, and the other edge its replies", "a whole page")
    in_host("web", "/usr/bin/python3", "-c", UNASKED)
    refused = eventually(lambda: status_by_node()["inet-edge"]["edge"]["drops"].get("reply_unknown_flow"), "what only looks like a reply is dropped")
    report.check(refused, "what only looks like a reply is still dropped", refused)
    management(DECIDER, "up")
    eventually(lambda: not fetches(MALICIOUS, 1), "new connections cross the firewall again", 60)
    report.check(fetches(GOOD), "when it is back, the firewall has its say", "the good site only")
    glocal("down", CLUSTER)

    start(directory, web, "services")
    for edge in (DECIDER, "inet-edge"):
        management(edge, "down")
    report.check(fetches(GOOD), "an edge that can't look a reply up lets it pass", "a whole page")


if __name__ == "__main__":
    sys.exit(run_scenario(run, CLUSTER))
