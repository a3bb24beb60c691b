"""The reference provider's edges attract only what they can deliver, and their own packets and delegated prefixes belong to all."""

import re

import pytest

from testbed import ClusterFile, eventually
from testbed.access import DhcpClient
from testbed.provider.network import DELEGATED, DELEGATOR, GATEWAY, GOOD, SUBSCRIBER, await_whole, birdc, masters

BFD_PORTS = "table inet bfd { chain c { type filter hook input priority 0; udp dport 3784 udp sport < 49152 counter drop; }; }"


@pytest.fixture(scope="module")
def lab(module_lab):
    """All of the subscribers' IPv4 crosses the NAT, also that for the DHCP server."""
    file = ClusterFile.shipped("isp")
    file.remove("services", "servers")
    file.link("access")["hosts"].append({"name": "neighbour", "addresses": ["10.1.0.8/24", "2001:db8:100::8/64"]})
    module_lab.up(file)
    module_lab["upstream"].run("nft", BFD_PORTS)
    return module_lab


@pytest.fixture(autouse=True)
def is_whole_before(lab):
    await_whole(lab)


def is_served(host, source=None):
    """Each ping is a flow of its own, so they take all edges."""
    targets = [f"-I {source} {GOOD.like(source)}"] if source else GOOD
    return host.succeeds("sh", "-ec", "; ".join(f"ping -c 1 -W 1 {target}" for target in [*targets] * 8))


def next_hops(lab, prefix):
    return set(re.findall(r"via (\S+)", lab["upstream"].sh(f"ip -{6 if ':' in prefix else 4} route show {prefix}")))


def test_the_edges_own_packets_cross_no_chain(lab):
    laptop = DhcpClient(lab, "laptop")
    laptop.leave()
    assert lab["dhcp"].reaches("10.1.0.3") and lab["subscriber"].reaches("203.0.113.1")


def test_no_host_may_send_from_an_edges_address(lab):
    before = lab.edge("sub1")["drops"].get("spoofed_source", 0)
    lab["home"].sh("ip address add 10.1.0.99/24 dev eth0; ip address add 10.1.0.3/32 dev lo; ip route add default via 10.1.0.2;"
                   "sysctl -qw net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2")
    assert not lab["home"].succeeds("ping", "-c", 1, "-W", 1, "-I", "10.1.0.3", GOOD.v4)
    lab["home"].sh("ip -4 address flush eth0; ip address delete 10.1.0.3/32 dev lo")
    assert lab.edge("sub1")["drops"]["spoofed_source"] > before


def test_the_daemons_are_confined_and_bfd_has_its_ports(lab):
    for node, daemon in ("border1", "bird"), ("sub1", "keepalived"), ("sub1", "dnsmasq"):
        pid = (lab.run_directory / f"{node}.routers" / "0" / f"{daemon}.pid").read_text().strip()
        assert lab[node].sh(f"cat /proc/{pid}/comm").strip() == daemon
        assert not lab[node].succeeds("touch", f"/proc/{pid}/root/usr/written")
        assert not lab[node].succeeds("test", "-e", f"/proc/{pid}/root{lab.run_directory}")
        assert lab[node].sh(f"readlink /proc/{pid}/ns/user") != lab[node].sh("readlink /proc/self/ns/user")
    assert lab["upstream"].dropped_by_nft() == 0


def test_an_edge_that_reaches_only_its_twin_is_no_gateway(lab):
    with lab.fault("partition", "sub1", "--network", "underlay", "--from", "border1", "border2", "dc1", "dc2"):
        eventually(lambda: all(masters(lab, address) == ["sub2"] for address in GATEWAY), "its twin is the gateway")
        eventually(lambda: is_served(lab["subscriber"]), "subscribers are served")


@pytest.mark.parametrize("lost", [("dc1", "dc2"), ("dc1", "dc2", "sub1", "sub2")])
def test_a_border_that_reaches_no_firewall_gets_no_traffic(lab, lost):
    with lab.fault("partition", "border1", "--network", "underlay", "--from", *lost):
        eventually(lambda: next_hops(lab, "198.51.100.0/24") == {"203.0.113.2"}, "the upstream router prefers the other")
        eventually(lambda: is_served(lab["subscriber"]), "subscribers are served")


def test_a_border_is_judged_by_each_ip_version(lab):
    session = next(block.split()[0] for block in birdc(lab, "upstream", "show", "protocols", "all").split("\n\n")
                   if re.search(r"Neighbor address: 2001:db8:9::1\b", block))
    birdc(lab, "upstream", "disable", session)
    eventually(lambda: lab.actor("edge/border1/locators", "border1")["unusable"] == ["internet: BGP down (IPv6)"], "it knows")
    eventually(lambda: is_served(lab["subscriber"]), "subscribers are served")
    birdc(lab, "upstream", "enable", session)


def test_both_halves_of_a_split_link_are_served(lab):
    assert is_served(lab["subscriber"]) and is_served(lab["neighbour"])
    ports = re.findall(r"^\d+: ([^:@]+)", lab["access"].sh("ip -o link show master switch0"), re.MULTILINE)
    lab["access"].sh(f"ip link add other up type bridge; ip link set {ports[1]} master other; ip link set {ports[-1]} master other")
    try:
        eventually(lambda: masters(lab, GATEWAY.v4) == ["sub1", "sub2"], "each half has a master")
        eventually(lambda: is_served(lab["subscriber"]) and is_served(lab["neighbour"]), "both halves are served", 40)
    finally:
        lab["access"].sh(f"ip link set {ports[1]} master switch0; ip link set {ports[-1]} master switch0")


def test_a_delegated_prefix_is_routed_by_an_edge_that_was_away_until_it_is_released(lab):
    def routing_edges():
        return {row["node"] for row in lab.glocal.json("route", "ls", DELEGATED, check=False)["routes"] if row["source"] == "dhcp"}

    with lab["delegator"].start_program("delegator", DELEGATOR, DELEGATED).expect("listening"):
        with lab.fault("kill", "sub2"):
            home = DhcpClient(lab, "home", "-6", "-P")
        eventually(lambda: routing_edges() == {"sub1", "sub2"}, "both edges route it", 60)
        await_whole(lab)
        with lab.fault("kill", "sub1"):
            eventually(lambda: is_served(lab["home"], home.address) and is_served(lab["subscriber"], SUBSCRIBER.v6), "the home is served")
        await_whole(lab)
        home.release()
        eventually(lambda: not routing_edges(), "no edge routes it")
