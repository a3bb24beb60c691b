"""Two edges on devices as Linux makes them, with an MTU of 1500, under a cluster file that says nothing of MTUs.

    client ── homes ── west ── core ═══ core ── east ── web ── server          the function is at east
"""

import pytest

from testbed import ClusterFile, eventually
from testbed.machines import Machines
from testbed.web import WebServer, fetches

SERVER = ("10.2.0.7", "fd00:2::7")
PLAIN, THROUGH_FUNCTION = 80, 81
# Answers with a datagram that fills a packet of 1500 bytes.
ANSWER = """
import socket, sys
udp = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
udp.bind(("::", int(sys.argv[1])))
while sender := udp.recvfrom(99)[1]:
    udp.sendto(bytes(1472 if "." in sender[0] else 1452), sender)
"""
# Succeeds when an answer arrives. The first one only teaches the server the path's MTU.
ASK = """
import select, socket, sys
udp = socket.socket(socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET, socket.SOCK_DGRAM)
sys.exit(not any(udp.sendto(b"?", (sys.argv[1], int(sys.argv[2]))) and select.select([udp], [], [], 0.1)[0] for _ in range(100)))
"""


def cluster_file():
    file = ClusterFile.empty("real", security={"tls": "off"}, underlay={}, store={"slots": 4}, vnf_classes=[{"name": "wire"}])
    file.add("nodes", name="west", roles=["edge"], control="10.255.0.1:7400",
             underlay={"interface": "core", "rloc": "172.16.0.1/30", "gateway": "172.16.0.2"},
             attachments=[{"name": "homes", "interface": "homes", "gateway": ["100.64.0.1/24", "fd00:1::1/64"]}])
    file.add("nodes", name="east", roles=["edge", "store", "mano"], control="10.255.0.2:7400",
             underlay={"interface": "core", "rloc": "172.16.0.2/30", "gateway": "172.16.0.1"},
             attachments=[{"name": "web", "interface": "web", "gateway": ["10.2.0.1/24", "fd00:2::1/64"]}])
    file.add_instance("wire-1", "wire", "east")
    file.add("services", name="chained", chain=["wire"],
             match=[{"protocol": protocol, "destination_ports": THROUGH_FUNCTION} for protocol in ("tcp", "udp")])
    return file


@pytest.fixture(scope="module")
def lab():
    with Machines() as lab:
        lab.use(cluster_file())
        for name in "client", "west", "east", "server":
            lab.add(name)
            lab[name].sh("sysctl -qw net.ipv6.conf.default.accept_dad=0")
        for device in "core", "mgmt":
            lab.cable(("west", device), ("east", device))
        lab.ip("west", "address add 10.255.0.1/24 dev mgmt")
        lab.ip("east", "address add 10.255.0.2/24 dev mgmt")
        # 100.64.0.2 is where a function's arm would be if arms were numbered from the CGN range.
        for host, edge, ipv4, ipv6 in ("client", ("west", "homes"), "100.64.0.2", "fd00:1::7"), ("server", ("east", "web"), *SERVER):
            lab.cable(edge, (host, "eth0"))
            lab[host].sh("sysctl -qw net.ipv6.conf.eth0.accept_ra=0")  # it is to answer from the address below
            for address, length in (ipv4, 24), (ipv6, 64):
                lab.ip(host, f"address add {address}/{length} dev eth0", f"route add default via {address[:-1]}1")
        WebServer(lab, "server", (PLAIN, THROUGH_FUNCTION))
        for port in PLAIN, THROUGH_FUNCTION:
            lab["server"].start_python(ANSWER, port)
        for edge in "east", "west":
            lab.start_node(edge, edge)
        eventually(lambda: fetches(lab["client"], SERVER[0], 2, THROUGH_FUNCTION), "the chain works", 60)
        yield lab


def test_edges_go_by_the_mtu_of_their_devices_also_when_it_changes(lab):
    def assert_long_packets_arrive():
        for address in SERVER:
            for port in PLAIN, THROUGH_FUNCTION:
                lab.ip("server", "-4 route flush cache", "-6 route flush cache")
                assert fetches(lab["client"], address, port=port)
                lab["client"].python(ASK, address, port)

    assert_long_packets_arrive()
    for mtu, logged in (1400, "has an MTU of 1400, not the configured 1700"), (9000, "its MTU is now 1700"):
        for edge in "west", "east":
            lab.ip(edge, f"link set core mtu {mtu}")
        eventually(lambda: logged in lab.log("west") and logged in lab.log("east"), f"both edges log '{logged}'")
        assert_long_packets_arrive()
        assert ("mtu" in lab["server"].sh("ip route get fd00:1::7")) == (mtu == 1400)


def test_the_machine_of_an_edge_gets_nothing_from_subscribers_even_while_the_edge_is_down(lab):
    def is_open():
        return fetches(lab["client"], "fe80::99%25eth0", 1)

    WebServer(lab, "west")
    lab.ip("west", "address add fe80::99/64 dev homes")
    assert fetches(lab["east"], "10.255.0.1")
    assert not is_open()
    lab.stop_daemon("west")
    assert not is_open()
    lab["west"].sh("nft delete table netdev glocal.real.west")
    eventually(is_open, "the machine is reached without the edge's table")
    lab.start_node("west", "west")
    eventually(lambda: fetches(lab["client"], SERVER[0], 2), "the edge forwards again", 60)
    assert not is_open()


def test_management_may_share_a_link_with_the_underlay_but_not_with_subscribers(lab):
    def check(underlay="core", **attachment):
        file = cluster_file()
        file.node("west")["underlay"]["interface"] = underlay
        file.attachment("west").update(attachment)
        return lab["west"].run(lab.tools / "glocald", "--config", lab.write("other.yaml", file), "--node", "west",
                               "--run-dir", lab.run_directory, "--check", check=False)

    assert check(underlay="mgmt").returncode == check(interface="mgmt", vlan=7).returncode == 0
    assert "interface mgmt (untagged) carries this node's control address" in check(interface="mgmt").stderr
