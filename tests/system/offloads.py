"""Hosts and functions whose links are as a container's or a guest's: checksums are left to a device, and TCP and UDP come in
frames of up to 64 KiB. The edges send on what a wire would have carried."""

import hashlib
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts" / "demo.d"))

from figure3 import CLUSTER, CONFIG, EDGES, GOOD, WebSites  # noqa: E402
from lab import await_edges, glocal, in_host, interface_counters, run_scenario, start_in_host, tcp_counters  # noqa: E402

LINKS = [("subscriber", "eth0"), ("web", "eth0")] + [(name, arm) for name in ("fw-1", "fw-2", "opt-1", "opt-2") for arm in ("in", "out")]
# Ten datagrams and a short one in one call (UDP_SEGMENT), as QUIC sends them.
SENDER = f"""
import socket
here = socket.socket(type=socket.SOCK_DGRAM)
here.setsockopt(socket.SOL_UDP, 103, 1200)
here.sendto(bytes(12_007), ("{GOOD}", 443))
"""
RECEIVER = f"""
import socket
there = socket.socket(type=socket.SOCK_DGRAM)
there.bind(("{GOOD}", 443))
there.settimeout(10)
print("listening")
for _ in range(11):
    print(len(there.recv(65536)))
"""


def run(report, directory):
    web = WebSites(directory)
    glocal("up", CONFIG)
    await_edges(EDGES, "web")
    web.start()
    for host, link in LINKS:
        in_host(host, "ethtool", "-K", link, *(word for feature in ("tx", "sg", "tso", "gso", "tx-udp-segmentation") for word in (feature, "on")))
    body = directory / "fetched.bin"
    done = in_host("subscriber", "curl", "--silent", "--max-time", 20, f"http://{GOOD}/body.bin", "--output", body, check=False)
    report.check(done.returncode == 0 and hashlib.sha256(body.read_bytes()).hexdigest() == web.sha256, "a page arrives whole", f"curl exit {done.returncode}")
    sent = interface_counters("web", "eth0")
    report.check(sent["tx_bytes"] > 2000 * sent["tx_packets"], "it was sent in frames longer than any link takes",
                 f"{sent['tx_packets']} frames, {sent['tx_bytes']} B")
    wrong = [tcp_counters(host)["InCsumErrors"] for host in ("subscriber", "web")]
    report.check(not any(wrong), "no checksum was wrong", wrong)

    with start_in_host("web", "/usr/bin/python3", "-u", "-c", RECEIVER) as receiver:
        receiver.stdout.readline()
        in_host("subscriber", "/usr/bin/python3", "-c", SENDER)
        lengths = receiver.stdout.read().split()
    report.check(lengths == ["1200"] * 10 + ["7"], "datagrams that were sent as one arrive each by itself", lengths)


if __name__ == "__main__":
    sys.exit(run_scenario(run, CLUSTER))
