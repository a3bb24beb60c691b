"""What an edge learns from the conntrack of its instances, as root and without."""

import re

import pytest

from testbed import ClusterFile, eventually
from testbed.functions import GOOD_V6, SUBSCRIBER, SUBSCRIBER_V6, start_function, use_chain
from testbed.puppet import Puppet
from testbed.web import GOOD

PUBLIC, PUBLIC_V6 = "198.51.100.1", "2001:db8:64::1"
# It keeps the ports.
NAT = {"name": "nat", "rewrites": True, "setup": [f"""nft 'table inet nat {{ chain postrouting {{
    type nat hook postrouting priority srcnat; oifname "out.*" snat ip to {PUBLIC}; oifname "out.*" snat ip6 to {PUBLIC_V6}; }}; }}'"""]}
ENDS = [(SUBSCRIBER, PUBLIC, GOOD), (SUBSCRIBER_V6, PUBLIC_V6, GOOD_V6)]
CLOSED_PORT = 9
SENDER = f"""
import socket, sys, time
while True:
    for private, server in zip(sys.argv[1::2], sys.argv[2::2]):
        with socket.socket(socket.AF_INET6 if ":" in server else socket.AF_INET, socket.SOCK_DGRAM) as one:
            one.bind((private, 4001)); one.sendto(b"x", (server, {CLOSED_PORT}))
    time.sleep(0.5)
"""
FLOOD = 30_000  # the edge's socket holds 13,000 events at most


@pytest.fixture(scope="module")
def lab(each_users_module_lab):
    lab, file = each_users_module_lab, ClusterFile.shipped("functions")
    file["flow"]["closed_linger"] = "60s"
    lab.up(file)
    start_function(lab, NAT, "nat-1")
    use_chain(lab, "nat")
    return lab


def tuple_text(protocol, source, port, server):
    source, server = (f"[{address}]" if ":" in address else address for address in (source, server))
    return f"{protocol} {source}:{port} > {server}:{CLOSED_PORT}"


def await_known(lab, protocol, port):
    wanted = {tuple_text(protocol, public, port, server): tuple_text(protocol, private, port, server) for private, public, server in ENDS}

    def are_published():
        rows = lab.glocal("scan", "translations", check=False).stdout.splitlines()
        return all(any(public in row and private in row for row in rows) for public, private in wanted.items())

    eventually(are_published, f"the translations of port {port} have their originals")


def assert_refused_connections_are_known(lab, port):
    client = Puppet(lab["subscriber"])
    for private, _, server in ENDS:
        assert client(f"socket.create_connection(({server!r}, {CLOSED_PORT}), 15, ({private!r}, {port}))") == "ECONNREFUSED"
    await_known(lab, "tcp", port)


def lost_events(lab):
    return lab.actor("edge/dc1/translations", "dc1")["lost_conntrack_events"]


def test_a_connection_that_the_server_refuses_at_once_has_its_original(lab):
    assert_refused_connections_are_known(lab, 4000)


def test_a_reloaded_edge_knows_the_entries_from_before_and_follows_new_ones(lab):
    for private, public, server in ENDS:  # no packet yet, so the store has no row that could be taken over
        lab["nat-1"].sh(f"conntrack -I -p udp -s {private} -d {server} --sport 4001 --dport {CLOSED_PORT} -t 120 --src-nat {public}")
    lab.reload("dc1")
    lab.await_edges("web")
    # Again and again: after a slow reload the other edges avoid this one for a moment.
    with lab["subscriber"].start_python(SENDER, *(address for private, _, server in ENDS for address in (private, server))):
        await_known(lab, "udp", 4001)
    assert_refused_connections_are_known(lab, 4002)


def test_events_that_an_edge_misses_are_counted_and_it_goes_on(lab):
    assert lost_events(lab) == 0
    function, edge, pid = Puppet(lab["nat-1"]), Puppet(lab["dc1"]), lab.nodes()["dc1"]["pid"]
    function("udp = socket.socket(type=socket.SOCK_DGRAM)")
    edge(f"import os, signal; os.kill({pid}, signal.SIGSTOP)")
    function(f"for port in range(1, 1 + {FLOOD}): udp.sendto(b'', ('127.0.0.1', port))")
    edge(f"os.kill({pid}, signal.SIGCONT)")
    eventually(lambda: lost_events(lab) > FLOOD / 2, "the lost events are counted")
    metric = re.search(r"^glocal_vnf_conntrack_events_lost_total\S* (\d+)", lab.glocal("metrics", "--node", "dc1").stdout, re.M)
    assert FLOOD / 2 < int(metric[1]) <= lost_events(lab)
    lab.await_edges("web")
    assert_refused_connections_are_known(lab, 4003)
