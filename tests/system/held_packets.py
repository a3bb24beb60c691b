"""The store stands still while far more flows begin than an edge holds by default. With `flow.held_packets` all of them
wait, and are decided when the store goes on."""

import pathlib
import re
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts" / "demo.d"))

from figure3 import CLUSTER, CONFIG, EDGES, GOOD  # noqa: E402
from lab import await_edges, daemons, edited, eventually, glocal, in_host, run_scenario  # noqa: E402

# More than an lcore has buffers or holds by default. A port gets half of the holds.
FLOWS, HELD_PACKETS = 6000, 16384
# Fewer than a socket's ring takes.
AT_ONCE = 200
SENDER = f"""
import socket, sys
out = socket.socket(type=socket.SOCK_DGRAM)
for port in range(int(sys.argv[1]), int(sys.argv[2])):
    out.sendto(b"first", ("{GOOD}", port))
"""
FIRST_PORT = 10_000


def config(directory):
    file = directory / "figure3.yaml"
    file.write_text(edited(CONFIG.read_text(), [
        ("hold_timeout: 2s}", f"hold_timeout: 60s, held_packets: {HELD_PACKETS}}}"),
        ("lease_ttl: 10s", "lease_ttl: 60s"),
        ("{protocol: tcp, source: 10.1.0.0/24, destination_ports: 80}", "{protocol: udp, source: 10.1.0.0/24}"),
    ]))
    return file


def signal_stores(name):
    subprocess.run(["kill", f"-{name}", *(line.split()[0] for line in daemons(CLUSTER) if "--node store" in line)], check=True)


def of_edge(metric):
    """Not by `glocal status`, which would wait for the store nodes."""
    return int(re.search(rf"^glocal_edge_{metric}\b.* (\d+)$", glocal("metrics", "--node", "sub-edge").stdout, re.MULTILINE)[1])


def run(report, directory):
    glocal("up", config(directory))
    await_edges(EDGES, "web")
    before = of_edge("flows_installed_total")
    signal_stores("STOP")
    try:
        for sent in range(AT_ONCE, FLOWS + 1, AT_ONCE):
            in_host("subscriber", sys.executable, "-c", SENDER, FIRST_PORT + sent - AT_ONCE, FIRST_PORT + sent)
            eventually(lambda: of_edge("packets_held") == sent, f"{sent} packets are held")
    finally:
        signal_stores("CONT")
    eventually(lambda: of_edge("packets_held") == 0, "nothing stays held", 60)
    installed = of_edge("flows_installed_total") - before
    report.check(installed == FLOWS, f"{FLOWS} flows have waited for the store, and are decided", f"{installed} installed")


if __name__ == "__main__":
    sys.exit(run_scenario(run, CLUSTER))
