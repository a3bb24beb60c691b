"""`flow.held_packets`, while the store stands still and far more flows begin than an edge holds by default."""

import re

from testbed import ClusterFile, eventually
from testbed.web import GOOD

FLOWS, HELD_PACKETS = 6000, 16384  # more than an lcore has buffers or holds by default; a port gets half of the holds
AT_ONCE = 200  # fewer than a socket's ring takes
SENDER = f"""
import socket, sys
out = socket.socket(type=socket.SOCK_DGRAM)
for port in range({AT_ONCE}):
    out.sendto(b"first", ("{GOOD}", 10_000 + int(sys.argv[1]) + port))
"""


def test_all_flows_wait_and_are_decided_when_the_store_goes_on(lab):
    def metric(name):
        """Not by `glocal status`, which would wait for the store nodes."""
        return int(re.search(rf"^glocal_edge_{name}\b.* (\d+)$", lab.glocal("metrics", "--node", "sub-edge").stdout, re.MULTILINE)[1])

    file = ClusterFile.shipped("figure3")
    file["flow"].update(hold_timeout="60s", held_packets=HELD_PACKETS)
    file["store"]["lease_ttl"] = "60s"
    file.service("web")["match"] = [{"protocol": "udp", "source": "10.1.0.0/24"}]
    lab.up(file)
    before = metric("flows_installed_total")
    with lab.fault("pause", *file.names("store")):
        for sent in range(0, FLOWS, AT_ONCE):
            lab["subscriber"].python(SENDER, sent)
            eventually(lambda: metric("packets_held") == sent + AT_ONCE, f"{sent + AT_ONCE} packets are held")
    eventually(lambda: metric("packets_held") == 0, "nothing stays held", 60)
    assert metric("flows_installed_total") - before == FLOWS
