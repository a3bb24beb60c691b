"""Figure 3 as a provider has it: hosts of both IP versions, an IPv6 underlay, a router towards the Internet, two lcores, and a DPDK
function in the chain beside those of the kernel."""

import pytest

from testbed import ClusterFile, eventually
from testbed.figure3 import GOOD6, add_dpdk_function, add_firewall_rule, add_ipv6
from testbed.web import GOOD, WebServer, fetches

# Behind the router: nobody answers ARP or ND for them.
SITES, BAD_SITE = ("198.51.100.9", "2001:db8:f::9"), "2001:db8:f::66"
NARROW = 1300


@pytest.fixture(scope="module")
def lab(module_lab):
    file = ClusterFile.shipped("figure3")
    add_ipv6(file)
    add_dpdk_function(file)
    add_firewall_rule(file, f"ip6 daddr {BAD_SITE} counter drop")
    file.attachment("inet-edge").update(via=[GOOD, GOOD6], mtu=NARROW)
    file.service("web")["match"] = [{"source": "10.1.0.0/24"}, {"source": "2001:db8:1::/64"}]
    for number, name in enumerate(file.names("edge"), 1):
        file.node(name).update(lcores=2, underlay={"router": "core", "rloc": f"fd00:{number}::2/64", "gateway": f"fd00:{number}::1"})
    module_lab.up(file)
    module_lab["web"].run("sysctl", "-w", "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2")
    for site in (*SITES, BAD_SITE):
        module_lab["web"].run("ip", "address", "add", site, "dev", "lo")
    return module_lab


@pytest.fixture(scope="module")
def web(lab):
    return WebServer(lab)


def answer_to_datagram(lab, *how):
    return lab["subscriber"].program("closed_port", *how).stdout


@pytest.mark.parametrize("site", SITES)
def test_pages_errors_and_fragments_cross_the_chain_to_a_site_behind_the_router(lab, web, site):
    assert web.serves(lab["subscriber"], site)
    assert "refused" in answer_to_datagram(lab, site, 1)
    assert "too long" in answer_to_datagram(lab, site, 1400), "the sender hears that the last link is narrow"
    assert "refused" in answer_to_datagram(lab, site, 5000), "and its fragments arrive"


def test_what_is_too_long_for_the_last_link_and_allows_it_arrives_in_pieces(lab):
    assert "refused" in answer_to_datagram(lab, SITES[0], 5000, "may-fragment")


def test_pages_pass_a_link_of_the_underlay_that_is_narrower_than_the_file_says(lab, web):
    # On the way back from the web. The outer headers are 80 bytes, and IPv6 needs 1280.
    lab["core"].run("ip", "link", "set", "port2", "mtu", NARROW + 66)
    for site in SITES:
        assert web.serves(lab["subscriber"], site)
    eventually(lambda: lab.edge("inet-edge")["drops"].get("underlay_too_narrow"), "the edge before that link says so")


def test_the_firewalls_see_ipv6(lab, web):
    assert not fetches(lab["subscriber"], BAD_SITE, 2)
    assert lab["fw-1"].dropped_by_nft() + lab["fw-2"].dropped_by_nft() > 0
