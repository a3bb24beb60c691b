"""Packets of a subscriber who would like to get around a service, and of the Internet: which cross its function, pass it, or are dropped."""

import socket
import struct

import pytest

from testbed import ClusterFile, eventually
from testbed.figure3 import GOOD6, SUBSCRIBER, SUBSCRIBER6, add_firewall_rule, add_ipv6
from testbed.web import GOOD

ICMP, TCP, UDP, FRAGMENT, GRE, ESP, AH, ICMP6, OPTIONS, SCTP = 1, 6, 17, 44, 47, 50, 51, 58, 60, 132
SERVICES = [
    {"name": "web", "priority": 200, "chain": ["tcp-optimiser"], "match": [
        {"protocol": "tcp", "destination_ports": 80},
        {"protocol": "sctp", "destination_ports": 3868},
        {"protocol": "udp", "source_ports": "5060-5061"},
        {"protocol": 47},
        {"protocol": "icmp", "icmp_type": 8},
        {"protocol": "icmp", "icmp_type": 17},
        {"protocol": "icmp6", "icmp_type": 128},
        {"protocol": "udp", "dscp": 46}]},
    {"name": "guard", "chain": ["firewall", "tcp-optimiser"], "match": [
        {"protocol": "tcp", "source": "10.1.0.0/24", "source_ports": 22},
        {"protocol": "tcp", "source": "10.1.0.0/24", "destination_ports": 25}]}]
MARK = b"\xa5" * 8  # becomes the number of a row
# Writes a file for each row that arrives. The function sets the TTL to 200.
LISTEN = """
import pathlib, re, socket, sys
link = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(3))
print("listening", flush=True)
while True:
    packet, (_, _, kind, *_) = link.recvfrom(2000)
    if kind != socket.PACKET_OUTGOING and (row := re.search(b"row[0-9]{5}", packet)):
        ttl = packet[8 if packet[0] >> 4 == 4 else 7]
        pathlib.Path(sys.argv[1], row[0].decode() + ("-chain" if ttl > 100 else "-pass")).touch()
"""


def ip(protocol, body, dscp=0, fragment=0, source=SUBSCRIBER, destination=GOOD):
    """The kernel fills in length and checksum."""
    return struct.pack("!BBHHHBBH4s4s", 0x45, dscp << 2, 0, 7, fragment, 64, protocol, 0, socket.inet_aton(source), socket.inet_aton(destination)) + body


def ip6(protocol, body, dscp=0):
    addresses = b"".join(socket.inet_pton(socket.AF_INET6, each) for each in (SUBSCRIBER6, GOOD6))
    return struct.pack("!IHBB", 6 << 28 | dscp << 22, len(body), protocol, 64) + addresses + body


def tcp(source, destination, flags=2):
    return struct.pack("!HHIIBBHHH", source, destination, 1, 0, 0x50, flags, 1000, 0, 0) + MARK


def udp(source, destination):
    return struct.pack("!HHHH", source, destination, 8 + len(MARK), 1) + MARK


def sctp(source, destination):
    return struct.pack("!HHII", source, destination, 0, 0) + MARK


def icmp(kind, identifier=0):
    return struct.pack("!BBHHH", kind, 0, 0, identifier, 1) + MARK


def options(following):
    return bytes([following, 0, 1, 4, 0, 0, 0, 0])


# In this order; what is neither "chain" nor "pass" is the reason of a drop.
ROWS = [
    ("TCP to the service's port", "chain", ip(TCP, tcp(1, 80))),
    ("to another port", "pass", ip(TCP, tcp(1, 81))),
    ("without a SYN", "chain", ip(TCP, tcp(2, 80, flags=16))),
    ("SCTP by its port", "chain", ip(SCTP, sctp(1, 3868))),
    ("to another port", "pass", ip(SCTP, sctp(1, 3869))),
    ("UDP by its source port", "chain", ip6(UDP, udp(5061, 1))),
    ("from another port", "pass", ip6(UDP, udp(5062, 1))),
    ("a protocol by its number", "chain", ip(GRE, bytes(4) + MARK)),
    ("another protocol", "pass", ip(ESP, bytes(8) + MARK)),
    ("behind extension headers", "chain", ip6(OPTIONS, options(AH) + bytes([TCP, 1]) + bytes(10) + tcp(3, 80))),
    ("as a fragment that is whole", "chain", ip6(FRAGMENT, bytes([TCP]) + bytes(7) + tcp(4, 80))),
    ("behind very many headers", "bad_ip_extension", ip6(OPTIONS, options(OPTIONS) * 20 + options(TCP) + tcp(5, 80))),
    ("with half a TCP header in the first fragment", "truncated_l4", ip(TCP, tcp(6, 80)[:8], fragment=0x2000)),
    ("from another's address", "spoofed_source", ip(TCP, tcp(7, 80), source="10.9.0.1")),
    ("in an overlay packet of its own", "not_underlay_port", ip(UDP, udp(4341, 4341), destination="172.16.4.2")),
    ("UDP without the service's DSCP", "pass", ip(UDP, udp(9, 9))),
    ("and then with it", "chain", ip(UDP, udp(9, 9), dscp=46)),
    ("of IPv6 without", "pass", ip6(UDP, udp(9, 9))),
    ("and then with it", "chain", ip6(UDP, udp(9, 9), dscp=46)),
    ("ICMP of another type", "pass", ip(ICMP, icmp(15))),
    ("and then of the service's", "chain", ip(ICMP, icmp(17))),
    ("an echo reply", "pass", ip6(ICMP6, icmp(129, 5))),
    ("and then a request of its identifier", "chain", ip6(ICMP6, icmp(128, 5))),
    ("what looks like a reply of a service without state", "pass", ip(TCP, tcp(80, 9))),
    ("unless it begins a flow of a lower one", "chain", ip(TCP, tcp(80, 25))),
    ("or looks like a reply of one with state, too", "reply_unknown_flow", ip(TCP, tcp(80, 22), source=GOOD, destination=SUBSCRIBER)),
]


@pytest.fixture(scope="module")
def lab(module_lab):
    file = ClusterFile.shipped("figure3")
    add_ipv6(file)
    add_firewall_rule(file, 'iifname "in" accept')
    file.vnf_class("tcp-optimiser")["setup"] = ["iptables -t mangle -A FORWARD -j TTL --ttl-set 200",
                                                "ip6tables -t mangle -A FORWARD -j HL --hl-set 200"]
    file["services"] = SERVICES
    module_lab.up(file)
    for host in "subscriber", "web":
        module_lab[host].start_python(LISTEN, module_lab.directory).expect("listening")
    return module_lab


def drops(lab, reason):
    return sum(node["edge"]["drops"].get(reason, 0) for node in lab.nodes().values() if "edge" in node)


def test_each_packet_crosses_the_chain_passes_it_or_is_dropped_as_its_row_says(lab):
    def outcome():
        arrived = [file.name.partition("-")[2] for file in lab.directory.glob(f"{row}-*")]
        return arrived[0] if arrived else drops(lab, expected) > before and expected

    for number, (description, expected, packet) in enumerate(ROWS):
        row, before = f"row{number:05}", drops(lab, expected)
        sender = "web" if packet[12:16] == socket.inet_aton(GOOD) else "subscriber"
        lab[sender].program("send_raw", packet.replace(MARK, row.encode()).hex())
        assert eventually(outcome, f"{description}: {expected}") == expected, f"{row}: {description}"
