"""An edge has 2 Mbit/s to the store, and is asked for many times that. It keeps its lease, and goes on deciding."""

from testbed import ClusterFile, eventually
from testbed.store import keys
from testbed.web import GOOD, MALICIOUS, WebServer, url

# 3,000 SYNs a second for 20 s, twice a lease's time: each from another port, and from an address that is STEP further.
FLOOD = """
import ipaddress, socket, struct, sys, time
first, step, to = ipaddress.ip_address(sys.argv[1]), int(sys.argv[2]), sys.argv[3]
raw, begun = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW), time.monotonic()
for i in range(60_000):
    if i % 30 == 0:
        time.sleep(max(0, begun + i / 3000 - time.monotonic()))
    ip = struct.pack("!BxH4xBB2x4s4s", 0x45, 40, 64, socket.IPPROTO_TCP, (first + i * step).packed, socket.inet_aton(to))
    raw.sendto(ip + struct.pack("!HH8xBBH4x", 1024 + i, 80, 0x50, 0x02, 1024), (to, 0))
"""


def test_too_many_flows_of_its_own_and_too_many_visitors_at_another_edge(lab):
    def connects():
        return lab["subscriber"].succeeds("curl", "--silent", "--noproxy", "*", "--fail", "--head", "--max-time", 10, url(GOOD))

    def check_it_decides_with_its_first_lease():
        eventually(connects, "a new flow gets its chain", 120)
        assert lab.actor("edge/sub-edge/controller", "sub-edge")["leases_lost"] == 0

    file = ClusterFile.shipped("figure3")
    file.node("dc1")["attachments"] = [{"name": "cafe", "gateway": "10.2.0.1/24", "roaming": ["10.64.0.0/10"],
                                        "host": {"name": "cafe", "addresses": ["10.2.0.7/24"]}}]
    lab.up(file)
    WebServer(lab)
    lab.glocal("fault", "link", "sub-edge", "--network", "management", "--rate", "2mbit")

    lab["subscriber"].python(FLOOD, "10.1.0.7", 0, MALICIOUS)
    assert len(keys(lab, "flows", "--node", "store1")) > 2000
    check_it_decides_with_its_first_lease()

    visitors = lab["cafe"].start_python(FLOOD, "10.64.0.1", 1, MALICIOUS)
    while visitors.poll() is None:
        assert connects()
    assert len(keys(lab, "mappings", "--node", "store1")) > 10_000
    check_it_decides_with_its_first_lease()
