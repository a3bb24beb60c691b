"""Hosts and functions whose links are as a container's or a guest's: checksums are left to a device, and TCP and UDP come in
frames of up to 64 KiB. The edges send on what a wire would have carried."""

import pytest

from testbed import ClusterFile
from testbed.demos.figure3 import FIREWALLS, OPTIMISERS
from testbed.web import GOOD, WebServer, url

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
print("listening", flush=True)
print(*(len(there.recv(65536)) for _ in range(11)))
"""


@pytest.fixture(scope="module")
def lab(module_lab):
    module_lab.up(ClusterFile.shipped("figure3"))
    for host, link in [("subscriber", "eth0"), ("web", "eth0"), *((name, arm) for name in FIREWALLS + OPTIMISERS for arm in ("in", "out"))]:
        module_lab[host].sh(f"ethtool -K {link} tx on sg on tso on gso on tx-udp-segmentation on")
    return module_lab


def test_a_page_that_is_sent_in_frames_longer_than_any_link_takes_arrives_whole(lab):
    web = WebServer(lab)
    assert lab["subscriber"].sh(f"curl -s --noproxy '*' --max-time 20 {url(GOOD)} | sha256sum").startswith(web.sha256)
    sent = lab["web"].interface_counters("eth0")
    assert sent["tx_bytes"] > 2000 * sent["tx_packets"]
    assert [lab[host].tcp_counters()["InCsumErrors"] for host in ("subscriber", "web")] == [0, 0]


def test_datagrams_that_were_sent_as_one_arrive_each_by_itself(lab):
    receiver = lab["web"].start_python(RECEIVER).expect("listening")
    lab["subscriber"].python(SENDER)
    assert receiver.finish().split() == ["1200"] * 10 + ["7"]
