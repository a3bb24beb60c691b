"""An edge with as many functions as it has ports for: all work, also after its process was killed, and one more is refused at once."""

import pathlib
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts" / "demo.d"))

from figure3 import CLUSTER, CONFIG, EDGES, GOOD, WebSites  # noqa: E402
from lab import await_edges, edited, eventually, glocal, glocal_json, in_host, run_scenario, status_by_node  # noqa: E402

# A digest names 64 instances of a class. opt-1 stays at the other edge.
EACH = 64
FIREWALLS, OPTIMISERS = ([f"{kind}-{number}" for number in range(1, EACH + 1)] for kind in ("fw", "opt"))
HERE = FIREWALLS + OPTIMISERS[1:]


def config(directory):
    file = directory / "figure3.yaml"
    file.write_text(edited(CONFIG.read_text(), [
        ("  - {name: opt-2, class: tcp-optimiser, node: dc2}\n",
         "".join(f"  - {{name: {name}, class: {'firewall' if name in FIREWALLS else 'tcp-optimiser'}, node: dc1}}\n" for name in HERE[2:])),
        ("ct state established", "tcp flags syn counter\n            ct state established"),
        ("policy: least-loaded", "policy: round-robin"),
    ]))
    return file


def healthy():
    return {one["name"] for one in glocal_json("vnf", "instances")["instances"] if one.get("healthy")}


def connections_seen():
    """By each function itself."""
    script = 'for name; do nsenter --net=/run/netns/vnf-$name nft list ruleset | grep "flags syn"; done'
    return [int(count) for count in re.findall(r"packets (\d+)", in_host("dc1", "sh", "-c", script, "sh", *HERE).stdout)]


def packet_sockets():
    return len(in_host("dc1", "cat", "/proc/net/packet").stdout.splitlines())


def check_all_work(report, when):
    def fetch():
        done = in_host("subscriber", "curl", "--silent", "--max-time", 10, "--head", "--header", "Connection: close", "--write-out",
                       "%{http_code}\n", f"http://{GOOD}/body.bin?[1-{EACH}]", check=False)
        codes.extend(re.findall(r"^\d{3}$", done.stdout, re.MULTILINE))
        return sum(now > then for then, now in zip(before, connections_seen())) == len(HERE)

    eventually(lambda: healthy() >= set(HERE), "all functions are healthy", 120)
    before, codes = connections_seen(), []
    eventually(fetch, f"each function sees a connection {when}", 60)
    report.check(set(codes) == {"200"}, f"{len(HERE)} functions carry connections {when}", f"{len(codes)} requests, status {set(codes)}")


def run(report, directory):
    web = WebSites(directory)
    glocal("up", config(directory), timeout=240)
    await_edges(EDGES, "web", 120)
    web.start()
    check_all_work(report, "at the start")
    for order in (("start", "fw-0", "--class", "firewall", "--at", "dc1"), ("move", "opt-1", "--to", "dc1")):
        refused = glocal("vnf", *order, check=False)
        report.check(refused.returncode != 0 and "is full" in refused.stderr, f"vnf {order[0]} says that the edge is full", refused.stderr.strip())

    pid, sockets = status_by_node()["dc1"]["pid"], packet_sockets()
    in_host("dc1", "kill", "-KILL", pid)
    eventually(lambda: (now := status_by_node()["dc1"]).get("ready") and now["pid"] != pid, "dc1 is back", 120)
    check_all_work(report, "after their edge was killed")
    eventually(lambda: packet_sockets() == sockets, "the sockets of the killed process are closed", 60)


if __name__ == "__main__":
    sys.exit(run_scenario(run, CLUSTER))
