"""A firewall and a NAT stay in the kernel offload, over both kinds of underlay, while traces run and sets change."""

import json
import subprocess

import pytest

from testbed import ClusterFile, Lab, eventually
from testbed.functions import GOOD_V6, STRICT_CONNTRACK, SUBSCRIBER, example_class, start_function, use_chain
from testbed.offload import await_offloaded, has_offload
from testbed.puppet import Connection
from testbed.stream import Stream
from testbed.web import GOOD

pytestmark = pytest.mark.skipif(not has_offload(), reason="the edges have no offload without CAP_BPF")

EDGES = "sub-edge", "dc1", "dc2", "inet-edge"
# Addresses of the subscriber's host that the service `web` does not match.
BYSTANDER, NEW_MEMBER = "10.1.1.7", "10.1.1.8"


@pytest.fixture(scope="module", params=["ipv4_underlay", "ipv6_underlay"])
def lab(request):
    file = ClusterFile.shipped("functions")
    subscribers = file.attachment("sub-edge")
    subscribers["gateway"][0], subscribers["prefixes"][0] = "10.1.0.1/23", "10.1.0.0/23"
    subscribers["host"]["addresses"][0] = f"{SUBSCRIBER}/23"
    if request.param == "ipv6_underlay":
        for number, edge in enumerate(EDGES, 1):
            file.node(edge)["underlay"].update(rloc=f"fd00:{number}::2/64", gateway=f"fd00:{number}::1")
    with Lab() as made:
        made.up(file)
        start_function(made, {"name": "firewall", "setup": STRICT_CONNTRACK}, "fw-1", "dc1")
        start_function(made, example_class("cgnat"), "cgnat-1", "dc2")
        use_chain(made, "firewall", "cgnat")
        yield made


def at_lcores(lab):
    """By edge, the packets of flows that its lcores have handled."""
    edges = {name: node["edge"] for name, node in lab.nodes().items() if name in EDGES}
    return {name: edge["exact_hits"] + edge["exact_misses"] - edge["offload"]["packets"] for name, edge in edges.items()}


def since(before, lab):
    return {name: count - before[name] for name, count in at_lcores(lab).items()}


def offloaded_stream(lab, port):
    stream = Stream(lab, port=port)
    for edge in EDGES:
        await_offloaded(lab, edge)
    return stream


@pytest.mark.parametrize("server", [GOOD, GOOD_V6])
def test_only_the_syns_of_a_download_reach_the_lcores_and_its_flow_counts_all(lab, server):
    size, before = 3_000_000, at_lcores(lab)
    connection = Connection(lab, 7, server)
    assert connection.carries(size, upstream=False) and connection.carries(size, upstream=True)
    # A path's first SYNs may also wait for a neighbour, which leaves a few packets more to the lcore. All would be 4,000.
    assert max(since(before, lab).values()) < 50

    def counted():
        flow, = lab.glocal.json("flow", "show", f"{f'[{server}]' if ':' in server else server}:7")["flows"]
        return flow["usage"]

    eventually(lambda: min(counted()["bytes"], counted()["reply_bytes"]) > size, "the flow's usage has what the kernel has carried")
    eventually(lambda: lab.instance("cgnat-1")["flows"] > 0, "the NAT's load has it")


def test_a_flow_through_the_nat_loses_nothing_while_its_edge_reloads_or_crashes(lab):
    stream = offloaded_stream(lab, 9001)
    for restart in lab.reload, lab.kill:
        restart("dc2")
        await_offloaded(lab, "dc2")
        stream.await_whole()
    lab.await_edges("web")
    eventually(lambda: "198.51.100.0" in lab.glocal("flow", "show", f"{GOOD}:9001", check=False).stdout, "its translation is known")
    stream.stop()


def start_trace(lab, packets, count):
    trace = lab.start("trace", "--live", packets, "--count", count, "-o", "json", stderr=subprocess.PIPE)
    trace.stderr.readline()  # all edges are tracing
    return trace


def test_no_packet_of_a_flow_reaches_an_lcore_while_another_host_is_traced(lab):
    stream = offloaded_stream(lab, 9002)
    before = at_lcores(lab)
    trace = start_trace(lab, "any 10.1.0.99 <> any", 1)
    await_offloaded(lab, "dc2", 1000)
    trace.stop()
    stream.await_whole()
    assert max(since(before, lab).values()) < 5  # an earlier test's connection may still be closing
    stream.stop()


def test_a_trace_follows_an_offloaded_flow_through_both_functions(lab):
    stream = offloaded_stream(lab, 9003)
    trace = start_trace(lab, f"udp {SUBSCRIBER} > {GOOD}:9003", 20)
    packets = json.loads(trace.communicate(timeout=60)[0])["packets"]
    assert len(packets) == 20
    for packet in packets:
        assert [step["fields"]["port"] for step in packet["steps"] if step["what"] == "returned"] == ["fw-1.out", "cgnat-1.out"]
    for edge in EDGES:
        await_offloaded(lab, edge)
    stream.await_whole()
    stream.stop()


def test_a_new_member_of_a_set_takes_only_its_own_flow_from_the_kernel(lab):
    def send_from(address, port):
        lab["subscriber"].run("ip", "address", "add", f"{address}/23", "dev", "eth0")
        lab["subscriber"].sh(f"ip rule add dport {port} table {port} && ip route add default via 10.1.0.1 src {address} table {port}")
        stream = Stream(lab, port=port)
        eventually(lambda: stream.arrived() > 100, f"{address} sends")
        return stream

    lab.glocal("set", "add", "members", "10.1.1.200")
    lab.apply(services=[{"name": "members", "match": [{"source_set": "members"}], "chain": ["firewall"]}])
    lab.await_edges("members")
    streams = [send_from(BYSTANDER, 9004), send_from(NEW_MEMBER, 9005)]
    before = at_lcores(lab)
    for member in range(100, 104):
        lab.glocal("set", "add", "members", f"10.1.1.{member}")
        await_offloaded(lab, "sub-edge", 1000)
    assert max(since(before, lab).values()) < 5  # as above

    lab.glocal("set", "add", "members", NEW_MEMBER)
    eventually(lambda: "fw-1" in lab.glocal("flow", "show", NEW_MEMBER, check=False).stdout, "the new member's flow gets its chain")
    assert "fw-1" not in lab.glocal("flow", "show", BYSTANDER, check=False).stdout
    for stream in streams:
        stream.await_whole()
        stream.stop()
