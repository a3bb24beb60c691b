"""Figure 3 with a private Open vSwitch at every edge."""

import collections
import json
import re
import socket
import struct

import pytest

from testbed import ClusterFile, eventually
from testbed.ovs import Switch, add_switches
from testbed.pcap import tshark_fields
from testbed.programs.marked_flows import TRAFFIC_CLASS
from testbed.web import GOOD

GOOD_V6, PORT, FLOWS = "2001:db8:f::9", 9000, 100
SEND_RAW = "import socket, sys; [socket.socket(2, 3, 255).sendto(bytes.fromhex(sys.argv[1]), ('172.16.2.2', 0)) for _ in range(100)]"


@pytest.fixture(scope="module")
def lab(module_lab):
    file = ClusterFile.shipped("figure3")
    for edge, gateway, prefix, host in (("sub-edge", "2001:db8:1::1", "2001:db8:1::/64", "2001:db8:1::7"),
                                        ("inet-edge", "2001:db8:f::1", "::/0", GOOD_V6)):
        attachment = file.attachment(edge)
        attachment["gateway"] = [attachment["gateway"], f"{gateway}/64"]
        attachment["prefixes"].append(prefix)
        attachment["host"]["addresses"].append(f"{host}/64")
    file.remove("instances", "fw-2")
    file.instance("opt-2")["node"] = "inet-edge"
    file.service("web")["match"].append({"protocol": "udp", "destination_ports": PORT})
    add_switches(file, *file.names("edge"))
    module_lab.up(file)
    eventually(lambda: module_lab.glocal("status").stdout.count("ports, overlay") == 4, "the status shows each session")
    return module_lab


class Traffic:
    """Flows are named by their source ports."""

    def __init__(self, lab, sender, receiver):
        self.lab, self.sender, self.receiver = lab, sender, receiver
        self.arrived()

    def send(self, ports, pause=1, *more):
        self.sender.tell(json.dumps([*([GOOD, port, pause] for port in ports), *more]))

    def arrived(self):
        self.receiver.tell()
        counts, self.headers = json.loads(self.receiver.line())
        return collections.Counter({int(key) if key.isdigit() else key: count for key, count in counts.items()})

    def await_more(self, ports, count=5):
        def have_come():
            more = self.arrived() - before
            return all(more[port] >= count for port in ports)

        before = self.arrived()
        eventually(have_come, "datagrams of each flow arrive", 60)

    def await_carried(self, edge, ports):
        def are_carried():
            used = "".join(entry.text for entry in Switch(self.lab, edge).flows() if entry.packets)
            return all(f"tp_src={port}," in used for port in ports)

        eventually(are_carried, f"the switch of {edge} carries them", 60)


@pytest.fixture
def traffic(lab):
    with (lab["subscriber"].start_program("marked_flows", "send", PORT) as sender,
          lab["web"].start_program("marked_flows", "receive", PORT) as receiver):
        yield Traffic(lab, sender, receiver)


def test_the_metric_that_the_alert_asks_for_shows_the_session(lab):
    assert re.search(r"^glocal_edge_switch_connected\S* 1$", lab.glocal("metrics", "--node", "dc1").stdout, re.M)


def test_packets_arrive_with_one_ttl_and_their_traffic_class_whichever_tier_forwards_them(lab, traffic):
    traffic.send([1001], 1, [GOOD_V6, 1002, 1])
    for edge in "sub-edge", "dc1", "inet-edge":
        traffic.await_carried(edge, [1001, 1002])
    traffic.await_more([1001, 1002], 50)
    assert [each[0] for each in traffic.headers] == [4, 6] and all(TRAFFIC_CLASS in each[1:] for each in traffic.headers)
    seen = lab["core"].sh("timeout 20 tshark -i any -f 'udp port 4790' -c 20 -T fields -E occurrence=f -e ip.dsfield -e frame.protocols")
    assert len(re.findall(f"^{TRAFFIC_CLASS:#x}.*:udp:nsh:", seen, re.M)) == 20, seen


def test_a_trace_pauses_the_switches_and_it_and_a_capture_see_an_offloaded_flow_at_every_port(lab, traffic):
    switch, flow, file = Switch(lab, "dc1"), "udp 10.1.0.7:1004 > any", lab.directory / "flow.pcapng"
    traffic.send([1004])
    for edge in "sub-edge", "dc1", "inet-edge":
        traffic.await_carried(edge, [1004])
    walks = [json.dumps(packet) for packet in lab.glocal.json("trace", "--live", flow, "--count", 3)["packets"]]
    assert len(walks) == 3 and all("fw-1.out" in walk and "by internet" in walk for walk in walks)

    eventually(switch.has_gates, "the gates are open again")
    with lab.start("trace", "--live", "udp any > any:1", "--at", "sub-edge", "--for", "1min") as trace:
        assert trace.line().startswith("tracing") and not switch.has_gates()
    eventually(switch.has_gates, "the switch goes on when the trace ends")

    traffic.await_carried("dc1", [1004])
    lab.glocal("capture", flow, "--for", "2s", "-w", file)
    places = str(tshark_fields(file, ["frame.interface_name"]))
    assert all(places.count(place) > 20 for place in ("subscribers", "fw-1.in", "fw-1.out", "internet"))


def test_the_switchs_counters_come_back_and_idle_entries_go(lab, traffic):
    def is_at_rest():
        """Counters are late by the switch's pace and the edge's: what fifteen looks in a row have shown."""
        usage = lab.glocal.json("flow", "show", f"udp 10.1.0.7:1003 > {GOOD}:{PORT}")["flows"][0]["usage"]
        assert usage["bytes"] == 100 * usage["packets"]
        seen.append(usage["packets"] - traffic.arrived()[1003])
        return seen[-15:] == seen[-1:] * 15

    excesses = []
    for _ in range(2):  # Open vSwitch credits a new entry with the last packets before it, so only what comes later is exact
        traffic.send([1003])
        traffic.await_carried("sub-edge", [1003])
        traffic.await_more([1003], 200)
        traffic.send([])
        seen = []
        eventually(is_at_rest, "the counters come to rest", 60)
        excesses.append(seen[-1])
    assert 0 <= excesses[0] == excesses[1] < 100
    eventually(lambda: not Switch(lab, "sub-edge").flows(), "idle entries go", 30)


def test_in_a_full_table_the_busiest_flows_get_the_room_and_the_others_go_on_in_software(lab, traffic):
    switch, quiet, busy, room = Switch(lab, "sub-edge"), range(3000, 3020), range(3100, 3103), 5
    eventually(lambda: not switch.flows(), "the table is empty", 30)
    limit = sum(entry.table == 1 for entry in switch.entries()) + room
    switch.vsctl("--", "--id=@table", "create", "flow_table", f"flow_limit={limit}", "overflow_policy=refuse",
                 "--", "set", "bridge", switch.bridge, "flow_tables:1=@table")
    traffic.send(quiet, 10)
    eventually(lambda: len(switch.flows()) == room and "table is full" in lab.glocal("status").stdout, "the table is full", 60)
    traffic.send(quiet, 10, *([GOOD, port, 1] for port in busy))
    traffic.await_carried("sub-edge", busy)
    traffic.await_more(quiet)
    assert len(switch.flows()) <= room
    switch.vsctl("clear", "bridge", switch.bridge, "flow_tables")


def test_re_steering_writes_no_flows_entry_at_the_edge_before(lab, traffic):
    def received(instance):
        return lab[instance].interface_counters("in")["rx_packets"]

    def births():
        """When each flow's entry was last written, in seconds after the oldest entry of all."""
        entries = switch.entries()
        return {entry.cookie: max(each.age_s for each in entries) - entry.age_s for entry in entries if entry.is_of_a_flow()}

    def is_left():
        earlier = received(busiest)
        traffic.await_more(ports)
        return received(busiest) - earlier < FLOWS

    ports, switch = range(2000, 2000 + FLOWS), Switch(lab, "dc1")
    unused = {name: received(name) for name in ("opt-1", "opt-2")}
    traffic.send(ports, 5)
    traffic.await_carried("dc1", ports)
    eventually(lambda: len(switch.flows()) == 2 * FLOWS, "each has its two entries, and no other flow has any", 40)
    busiest = max(unused, key=lambda name: received(name) - unused[name])
    before, changes = births(), switch.offload()["switch"]["changes"]
    lab.glocal("vnf", "drain", busiest)
    eventually(is_left, f"the flows have left {busiest}", 60)
    assert births() == pytest.approx(before, abs=0.5)
    assert switch.offload()["switch"]["changes"] - changes < FLOWS  # gates are renewed meanwhile

    punted = switch.received()[1]
    traffic.await_more(ports, 20)
    assert switch.received()[1] - punted < 10 * FLOWS


def test_a_changed_mapping_stops_only_the_entries_of_its_prefix(lab, traffic):
    lab.glocal("vnf", "drain", "opt-1", "--undo")
    lab.glocal("vnf", "drain", "opt-2")  # the entries that lead into it would rightly stay at inet-edge
    ports, switch = range(2200, 2220), Switch(lab, "sub-edge")
    traffic.send(ports, 1, [GOOD_V6, 2220, 1])
    traffic.await_carried("sub-edge", [*ports, 2220])
    before = switch.received()
    for n in range(20):
        lab.glocal("lisp", "map", f"192.168.{n}.0/24", "172.16.9.2")
        traffic.await_more(ports)
    received, punted = (later - earlier for later, earlier in zip(switch.received(), before))
    assert punted < received / 10  # probes and ARP

    lab.glocal("lisp", "map", f"{GOOD}/32", "172.16.9.2")  # their chains end elsewhere now
    eventually(lambda: not Switch(lab, "inet-edge").flows("tp_src=2200,"), "the entries of that prefix go")
    assert Switch(lab, "inet-edge").flows("tp_src=2220,")
    lab.glocal("lisp", "unmap", f"{GOOD}/32")
    traffic.await_more(ports)


def forged(arrival, flip):
    """From sub-edge to dc1, as a packet of the flow with source port 5000."""
    def number(name):
        return int(re.search(rf"\b{name}=(\w+)", arrival.text)[1], 0)

    def udp(source, destination, ports, payload):
        header = struct.pack("!BBHIBBH4s4s", 0x45, 0, 28 + len(payload), 0, 60, 17, 0, *map(socket.inet_aton, (source, destination)))
        total = sum(struct.unpack("!10H", header))
        checksum = struct.pack("!H", ~(total + (total >> 16)) & 0xFFFF)
        return header[:10] + checksum + header[12:] + struct.pack("!4H", *ports, 8 + len(payload), 0) + payload

    shim = struct.pack("!8I", 0x0C000004, 0, 63 << 22 | 0x60101, number("nsh_spi") << 8 | number("nsh_si"), number("nsh_c1"),
                       number("nsh_c2") ^ flip, 0, 0)
    return udp("172.16.1.2", "172.16.2.2", (50000, 4790), shim + udp("10.1.0.7", GOOD, (5000, PORT), b"forged")).hex()


def test_packets_of_an_offloaded_flow_pass_only_with_the_right_secret(lab, traffic):
    switch = Switch(lab, "dc1")
    traffic.send([5000])
    entry = eventually(lambda: [each for each in switch.flows("tp_src=5000,") if "dl_dst" not in each.text], "the flow is offloaded")[0]
    metadata = re.search(r"metadata=(\w+)", entry.text)[1]
    arrival = next(each for each in switch.entries() if "nsh_c1=" in each.text and f"write_metadata:{metadata}," in each.text)
    lab["core"].python(SEND_RAW, forged(arrival, 1))
    eventually(lambda: lab.edge("dc1")["drops"].get("wrong_secret") == 100, "those with another secret are dropped")
    assert traffic.arrived()["forged"] == 0
    lab["core"].python(SEND_RAW, forged(arrival, 0))
    eventually(lambda: traffic.arrived()["forged"] == 100, "those with the right one pass")


def test_a_tunnel_port_that_stops_working_costs_its_offload_and_not_the_flow(lab, traffic):
    traffic.send([4000])
    traffic.await_carried("dc1", [4000])
    lab["dc1"].sh("ip route del 240.0.0.0/4")
    eventually(lambda: "probes do not come back" in lab.glocal("status").stdout, "the status says so")
    traffic.await_more([4000], 50)
    lab["dc1"].sh("ip route add 240.0.0.0/4 via 240.0.0.2")
    eventually(Switch(lab, "dc1").has_overlay, "the port is used again")
    traffic.await_carried("dc1", [4000])


def test_without_its_edge_a_switch_forwards_only_known_flows_and_only_until_the_lease_is_over(lab, traffic):
    def is_stopped():
        before, sent = traffic.arrived()[4001], switch.received()[0]
        eventually(lambda: switch.received()[0] > sent + 100, "the subscriber goes on sending")
        return traffic.arrived()[4001] == before

    switch = Switch(lab, "sub-edge")
    traffic.send([4001])
    traffic.await_carried("sub-edge", [4001])
    lab.kill_for_good("sub-edge")
    traffic.send([4001, 4002])
    traffic.await_more([4001], 100)
    assert traffic.arrived()[4002] == 0
    eventually(lambda: not switch.has_gates(), "the gates time out", 30)
    eventually(is_stopped, "the known flow stops")


def test_an_edge_that_is_stopped_takes_its_entries_and_its_arms_off_the_switch(lab):
    switch = Switch(lab, "dc1")
    lab["dc1"].run("kill", "-TERM", lab.nodes()["dc1"]["pid"])
    eventually(lambda: not switch.entries() and "fw-1-in" not in switch.vsctl("show"), "the switch is bare")
