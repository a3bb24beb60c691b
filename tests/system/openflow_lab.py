"""Figure 3 with a private Open vSwitch at every edge: what the switches do to packets, re-steering, trace and capture, a full table,
forged packets, a broken tunnel port, and an edge that stays away."""

import json
import pathlib
import re
import select
import socket
import struct
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts" / "demo.d"))

from figure3 import CLUSTER, CONFIG, EDGES, GOOD  # noqa: E402
from lab import (GLOCAL, await_edges, edited, eventually, glocal, glocal_json, in_host, interface_counters,  # noqa: E402
                 run_scenario, status_by_node)
from ovs import Switch, with_switches  # noqa: E402

GOOD_V6, PORT, FLOWS, CLASS = "2001:db8:f::9", 9000, 100, 0x2A  # AF11, and ECT(0)
FILE = with_switches(edited(CONFIG.read_text(), [
    ("gateway: 10.1.0.1/24", 'gateway: [10.1.0.1/24, "2001:db8:1::1/64"]'),
    ("prefixes: [10.1.0.0/24]", 'prefixes: [10.1.0.0/24, "2001:db8:1::/64"]'),
    ("addresses: [10.1.0.7/24]", 'addresses: [10.1.0.7/24, "2001:db8:1::7/64"]'),
    ("gateway: 203.0.113.1/24", 'gateway: [203.0.113.1/24, "2001:db8:f::1/64"]'),
    ("prefixes: [0.0.0.0/0] ", 'prefixes: [0.0.0.0/0, "::/0"]'),
    ("            - 203.0.113.9/24 ", f"            - {GOOD_V6}/64\n            - 203.0.113.9/24 "),
    ("  - {name: fw-2, class: firewall, node: dc1}\n", ""),
    ("opt-2, class: tcp-optimiser, node: dc2", "opt-2, class: tcp-optimiser, node: inet-edge"),
    ("    match:\n", f"    match:\n      - {{protocol: udp, destination_ports: {PORT}}}\n"),
]), EDGES)
# Each line of its input says which flows to send on from now on: [[address, source port, pause in rounds of 10 ms], ...].
SENDER = f"""
import itertools, json, select, socket, sys
sockets, flows = {{}}, []
for tick in itertools.count():
    if select.select([sys.stdin], [], [], 0.01)[0]:
        flows = json.loads(sys.stdin.readline() or sys.exit())
    for address, port, pause in flows:
        if port not in sockets:
            sockets[port] = one = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM)
            one.bind(("", port))
            one.setsockopt(*((41, 67) if ":" in address else (0, 1)), {CLASS})
        if tick % pause == 0:
            sockets[port].sendto(bytes(72), (address, {PORT}))
"""
# At a line of its input: how many datagrams have come of each source port, and each different [IP version, TTL, traffic class].
RECEIVER = f"""
import collections, json, select, socket, sys
here = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
for level, option in ((0, 12), (0, 13), (41, 51), (41, 66)):
    here.setsockopt(level, option, 1)
here.bind(("::", {PORT}))
counts, headers = collections.Counter(), set()
while True:
    if sys.stdin in select.select([here, sys.stdin], [], [])[0]:
        sys.stdin.readline() or sys.exit()
        print(json.dumps([counts, sorted(headers)]), flush=True)
    else:
        _, told, _, source = here.recvmsg(200, 200)
        counts[source[1]] += 1
        headers.add((4 if "." in source[0] else 6, *(data[0] for _, _, data in told)))
"""


class Traffic:
    def __init__(self):
        self.receiver, self.sender = (
            subprocess.Popen([GLOCAL, "exec", host, "--", sys.executable, "-c", program], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                             text=True, bufsize=1) for host, program in (("web", RECEIVER), ("subscriber", SENDER)))
        self.arrived()

    def send(self, flows):
        self.sender.stdin.write(json.dumps(flows) + "\n")

    def arrived(self):
        self.receiver.stdin.write("\n")
        assert select.select([self.receiver.stdout], [], [], 30)[0], "the receiver does not answer"
        return json.loads(self.receiver.stdout.readline())

    def await_more(self, ports, count=5):
        before = self.arrived()[0]

        def have_come():
            now = self.arrived()[0]
            return all(now.get(str(port), 0) >= before.get(str(port), 0) + count for port in ports)

        return eventually(have_come, "datagrams of each flow arrive", 60)

    def close(self):
        for program in (self.sender, self.receiver):
            program.communicate()


def await_carried(edge, ports):
    return eventually(lambda: all(any(f"tp_src={port}," in entry.text and entry.packets for entry in entries)
                                  for entries in [Switch(edge).flows()] for port in ports), f"the switch of {edge} carries them", 60)


def check_headers(report, traffic):
    traffic.send([[GOOD, 1001, 1], [GOOD_V6, 1002, 1]])
    for edge in ("sub-edge", "dc1", "inet-edge"):
        await_carried(edge, (1001, 1002))
    traffic.await_more((1001, 1002), 50)
    headers = traffic.arrived()[1]
    report.check([each[0] for each in headers] == [4, 6] and all(CLASS in each[1:] for each in headers),
                 "IPv4 and IPv6 arrive with one TTL and their traffic class, whichever tier forwards them", headers)
    seen = in_host("core", "timeout", 20, "tshark", "-i", "any", "-f", "udp port 4790", "-c", 20, "-T", "fields", "-E", "occurrence=f",
                   "-e", "ip.dsfield", "-e", "frame.protocols").stdout.splitlines()
    report.check(len(seen) == 20 and all(line.startswith(hex(CLASS)) and ":udp:nsh:" in line for line in seen),
                 "the underlay has NSH in VXLAN-GPE, with the inner traffic class", seen[:1])


def check_trace_and_capture(report, directory):
    walks = [json.dumps(packet) for packet in glocal_json("trace", "--live", "udp 10.1.0.7:1001 > any", "--count", 3)["packets"]]
    report.check(len(walks) == 3 and all("fw-1.out" in walk and "by internet" in walk for walk in walks),
                 "a trace follows an offloaded flow through its functions to its last port", f"{len(walks)} packets")

    def has_gates():
        return any("hard_timeout" in entry.text for entry in Switch("dc1").entries())

    eventually(has_gates, "the gates are open again")
    with subprocess.Popen([GLOCAL, "trace", "--live", "udp any > any:1", "--at", "sub-edge", "--for", "1min"], stdout=subprocess.DEVNULL,
                          stderr=subprocess.PIPE, text=True) as waiting:
        began = waiting.stderr.readline()
        report.check(began.startswith("tracing") and not has_gates(), "other switches pause before a trace begins", began.strip())
        waiting.terminate()
    report.check_eventually(has_gates, "and go on when it ends")
    await_carried("dc1", (1001,))
    file = directory / "flow.pcapng"
    glocal("capture", "udp 10.1.0.7:1001 > any", "--for", "2s", "-w", file)
    places = subprocess.run(["tshark", "-r", file, "-T", "fields", "-e", "frame.interface_name"], capture_output=True, text=True).stdout
    report.check(all(places.count(place) > 20 for place in ("subscribers", "fw-1.in", "fw-1.out", "internet")),
                 "a capture has it at every port", sorted(set(places.split())))


def check_counters(report, traffic):
    """Open vSwitch credits a new entry with the last packets before it, so only what comes later is exact."""
    def excess():
        usage = glocal_json("flow", "show", f"udp 10.1.0.7:1003 > {GOOD}:{PORT}")["flows"][0]["usage"]
        assert usage["bytes"] == 100 * usage["packets"], usage
        return usage["packets"] - traffic.arrived()[0]["1003"]

    def settled():
        """Counters are late by the switch's pace and the edge's: what fifteen looks in a row have shown."""
        seen = []
        eventually(lambda: seen.append(excess()) or seen[-15:] == seen[-1:] * 15, "the counters come to rest", 60)
        return seen[-1]

    excesses = []
    for _ in range(2):
        traffic.send([[GOOD, 1003, 1]])
        await_carried("sub-edge", (1003,))
        traffic.await_more((1003,), 200)
        traffic.send([])
        excesses.append(settled())
    report.check(0 <= excesses[0] == excesses[1] < 100, "the switch's counters come back: a flow's packets and bytes add up", excesses)
    report.check_eventually(lambda: not Switch("sub-edge").flows(), "idle entries go", 30)


def check_resteering(report, traffic):
    ports, switch = range(2000, 2000 + FLOWS), Switch("dc1")
    traffic.send([[GOOD, port, 5] for port in ports])
    await_carried("dc1", ports)
    eventually(lambda: len(switch.flows()) == 2 * FLOWS, "each has its two entries")
    busiest = max(("opt-1", "opt-2"), key=lambda name: interface_counters(name, "in")["rx_packets"])

    def births():
        """When each flow's entry was last written, in seconds after the oldest entry of all."""
        entries = switch.entries()
        oldest = max(entry.age_s for entry in entries)
        return {entry.cookie: oldest - entry.age_s for entry in entries if entry.is_of_a_flow()}

    before, changes = births(), switch.offload()["switch"]["changes"]
    glocal("vnf", "drain", busiest)

    def is_left():
        received = interface_counters(busiest, "in")["rx_packets"]
        traffic.await_more(ports)
        return interface_counters(busiest, "in")["rx_packets"] - received < FLOWS

    eventually(is_left, f"the flows have left {busiest}", 60)
    after = births()
    report.check(after.keys() == before.keys() and all(abs(after[cookie] - before[cookie]) < 0.5 for cookie in before)
                 and switch.offload()["switch"]["changes"] - changes < FLOWS,
                 "re-steering writes no flow's entry at the edge before",
                 f"{len(after)} entries; {switch.offload()['switch']['changes'] - changes} changes, with the renewals of gates")
    punted = switch.received()[1]
    traffic.await_more(ports, 20)
    report.check(switch.received()[1] - punted < 10 * FLOWS, "the switch goes on carrying them", switch.received()[1] - punted)


def forged(arrival, flip):
    """From sub-edge to dc1, as a packet of the flow with source port 2000."""
    def number(name):
        return int(re.search(rf"\b{name}=(\w+)", arrival.text)[1], 0)

    def udp(source, destination, ports, payload):
        header = struct.pack("!BBHIBBH4s4s", 0x45, 0, 28 + len(payload), 0, 60, 17, 0, *map(socket.inet_aton, (source, destination)))
        total = sum(struct.unpack("!10H", header))
        checksum = struct.pack("!H", ~(total + (total >> 16)) & 0xFFFF)
        return header[:10] + checksum + header[12:] + struct.pack("!4H", *ports, 8 + len(payload), 0) + payload

    shim = struct.pack("!8I", 0x0C000004, 0, 63 << 22 | 0x60101, number("nsh_spi") << 8 | number("nsh_si"), number("nsh_c1"),
                       number("nsh_c2") ^ flip, 0, 0)
    return udp("172.16.1.2", "172.16.2.2", (50000, 4790), shim + udp("10.1.0.7", GOOD, (2000, PORT), b"forged"))


def check_secret(report, traffic):
    traffic.send([[GOOD, 2000, 20]])
    switch = Switch("dc1")
    metadata = re.search(r"metadata=(\w+)", next(each for each in switch.flows("tp_src=2000,") if "dl_dst" not in each.text).text)[1]
    arrival = next(entry for entry in switch.entries() if "nsh_c1=" in entry.text and f"write_metadata:{metadata}," in entry.text)
    send = "import socket, sys; [socket.socket(2, 3, 255).sendto(bytes.fromhex(sys.argv[1]), ('172.16.2.2', 0)) for _ in range(100)]"
    before = traffic.arrived()[0]["2000"]
    in_host("core", sys.executable, "-c", send, forged(arrival, 1).hex())
    report.check_eventually(lambda: status_by_node()["dc1"]["edge"]["drops"].get("wrong_secret") == 100,
                            "packets of an offloaded flow with another secret are dropped", evidence=lambda _: "wrong_secret 100")
    in_host("core", sys.executable, "-c", send, forged(arrival, 0).hex())
    report.check_eventually(lambda: traffic.arrived()[0]["2000"] >= before + 100, "with the right one they would have passed")


def check_full_table(report, traffic):
    switch, quiet, busy = Switch("sub-edge"), range(3000, 3020), range(3100, 3103)
    traffic.send([])
    eventually(lambda: not switch.flows(), "the table is empty", 30)
    room = 5
    limit = sum(entry.table == 1 for entry in switch.entries()) + room
    switch.vsctl("--", "--id=@table", "create", "flow_table", f"flow_limit={limit}", "overflow_policy=refuse",
                 "--", "set", "bridge", switch.bridge, "flow_tables:1=@table")
    traffic.send([[GOOD, port, 10] for port in quiet])
    eventually(lambda: len(switch.flows()) == room and "table is full" in glocal("status").stdout, "the table is full", 60)
    traffic.send([[GOOD, port, 10] for port in quiet] + [[GOOD, port, 1] for port in busy])
    report.check(await_carried("sub-edge", busy) and traffic.await_more(quiet) and len(switch.flows()) <= room,
                 "in a full table the busiest flows get the room, and the others go on in software", switch.offload())
    switch.vsctl("clear", "bridge", switch.bridge, "flow_tables")


def check_broken_tunnel(report, traffic):
    traffic.send([[GOOD, 4000, 1]])
    await_carried("dc1", (4000,))
    in_host("dc1", "ip", "route", "del", "240.0.0.0/4")
    report.check_eventually(lambda: "probes do not come back" in glocal("status").stdout and traffic.await_more((4000,), 50),
                            "a tunnel port that stops working costs its offload, and not the flow")
    in_host("dc1", "ip", "route", "add", "240.0.0.0/4", "via", "240.0.0.2")
    report.check_eventually(lambda: Switch("dc1").has_overlay() and await_carried("dc1", (4000,)), "it is used again once it works")


def check_without_controller(report, traffic):
    switch = Switch("sub-edge")
    await_carried("sub-edge", (4000,))
    pid = status_by_node()["sub-edge"]["pid"]
    keeper = in_host("sub-edge", "ps", "-o", "ppid=", "-p", pid).stdout.strip()
    in_host("sub-edge", "kill", "-KILL", keeper, pid, check=False)
    traffic.send([[GOOD, 4000, 1], [GOOD, 4001, 1]])
    report.check(traffic.await_more((4000,), 100) and "4001" not in traffic.arrived()[0],
                 "without a controller the switch forwards known flows, and nothing else", "4000 goes on, 4001 does not begin")
    eventually(lambda: not any("hard_timeout" in entry.text for entry in switch.entries()), "the gates time out", 30)

    def is_stopped():
        before, sent = traffic.arrived()[0]["4000"], switch.received()[0]
        eventually(lambda: switch.received()[0] > sent + 100, "the subscriber goes on sending")
        return traffic.arrived()[0]["4000"] == before

    report.check_eventually(is_stopped, "those stop when the lease is over")


def run(report, directory):
    file = directory / "figure3.yaml"
    file.write_text(FILE)
    glocal("up", file)
    await_edges(EDGES, "web")
    report.check_eventually(lambda: glocal("status").stdout.count("ports, overlay") == len(EDGES), "the status shows each session")
    exported = re.findall(r"^glocal_edge_switch_connected\S* 1$", glocal("metrics", "--node", "dc1").stdout, re.M)
    report.check(exported, "so does the metric that the alert asks for", exported)
    traffic = Traffic()
    try:
        check_headers(report, traffic)
        check_trace_and_capture(report, directory)
        for check in (check_counters, check_resteering, check_secret, check_full_table, check_broken_tunnel, check_without_controller):
            check(report, traffic)
    finally:
        traffic.close()
    in_host("dc1", "kill", "-TERM", status_by_node()["dc1"]["pid"])
    report.check_eventually(lambda: not Switch("dc1").entries() and "fw-1-in" not in Switch("dc1").vsctl("show"),
                            "an edge that is stopped takes its entries and its arms off the switch")


if __name__ == "__main__":
    sys.exit(run_scenario(run, CLUSTER))
