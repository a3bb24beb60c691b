"""A subscriber that appears behind another edge in mid-download keeps its address, its connection and its chain."""

import re

import pytest

from testbed import ClusterFile, eventually
from testbed.steady_downloads import PORT, SteadyDownloads, flows_to
from testbed.web import GOOD

HOST = "10.1.0.7"
DOWNLOADS = 4
FIVE_SECONDS_BYTES = 250_000
# The cable of the cafe's host is put into the subscriber. A device moves into the namespace of a process: the shell's.
MOVE = f"""set -e
ip link set eth0 down; ip addr del {HOST}/24 dev eth0
nsenter --net=/run/netns/cafe ip link set eth0 netns $$ name eth1
ip addr add {HOST}/32 dev eth1; ip link set eth1 up
ip route add 10.2.0.1 dev eth1; ip route add default via 10.2.0.1 dev eth1"""


def bytes_by_port(lab):
    told = lab["subscriber"].sh(f"ss -Htin state established dst {GOOD}")
    return {port: int(count) for port, count in re.findall(r":(\d+)\s+\S+:\d+.*\n.*bytes_received:(\d+)", told)}


def paths(lab):
    return {flow["tuple"]: flow["path"] for flow in flows_to(lab, PORT)}


@pytest.mark.parametrize("cache", [{}, {"entries": 1}], ids=["whole", "on_demand"])
def test_downloads_go_on_along_their_chains_behind_another_edge(lab, cache):
    file = ClusterFile.shipped("balance")
    file["store"]["cache"] = cache
    file.node("dc1")["attachments"] = [{"name": "cafe", "gateway": "10.2.0.1/24", "roaming": ["10.1.0.0/24"],
                                        "host": {"name": "cafe", "addresses": ["10.2.0.7/24"]}}]
    lab.up(file)
    downloads = SteadyDownloads(lab)
    downloads.add(DOWNLOADS)
    eventually(lambda: len(bytes_by_port(lab)) == DOWNLOADS, "each download has brought something")
    before = paths(lab)

    lab["subscriber"].sh(MOVE)
    # A host that only listens is found by nobody. This one says something, as any does that comes to another network.
    lab["subscriber"].run("curl", "--silent", "--noproxy", "*", "--max-time", 2, f"http://{GOOD}:1/", check=False)
    eventually(lambda: b"dc1" in lab.glocal("get", "mappings", f"0/{HOST}/32", "--raw", check=False, text=False).stdout,
               "the subscriber's mapping names dc1")
    earlier = bytes_by_port(lab)
    assert len(earlier) == DOWNLOADS
    eventually(lambda: all(bytes_by_port(lab).get(port, 0) > count + FIVE_SECONDS_BYTES for port, count in earlier.items()),
               "each download goes on", 40)
    assert downloads.broken() == 0
    assert paths(lab) == before
