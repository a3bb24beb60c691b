"""Connections that skip the reference provider's firewall and NAT, in the kernel and on the lcore."""

import time

import pytest

from testbed import Lab, eventually
from testbed.browser import browser, console
from testbed.provider.bypass import await_bypass, bypassed_share, bytes_into_datacentres
from testbed.provider.connection import Connection
from testbed.provider.day import NEWS, SAVER, SESSION_AGE_S, reference_file
from testbed.provider.network import GOOD, await_whole

pytestmark = pytest.mark.long
FIREWALLS = ("fw-1", "fw-2")
TIMEOUT_S = 3
# As the manual has it, with a site in place of a port.
MARKING = ["nft add chain inet firewall grant '{ type filter hook postrouting priority 0; }'",
           f"nft add rule inet firewall grant ct original ip daddr {NEWS.v4} return",
           "nft add rule inet firewall grant ct bytes '>' 100000 ct mark set ct mark or 0x80000000",
           f"sysctl -w net.netfilter.nf_conntrack_udp_timeout={TIMEOUT_S} net.netfilter.nf_conntrack_udp_timeout_stream={TIMEOUT_S}"]
# Begins with a greeting, and then only receives. Prints how many datagrams have come.
LISTENER = """
import socket, sys, time
one = socket.socket(type=socket.SOCK_DGRAM); one.bind((sys.argv[1], 0)); one.settimeout(10)
one.sendto(b"hello", (sys.argv[2], 7100))
got = 0
while one.recv(2000) != b"end":
    got += 1
print(got)
"""
SENDER = """
import socket, sys, time
one = socket.socket(type=socket.SOCK_DGRAM); one.bind((sys.argv[1], 7100)); print("listening", flush=True)
_, peer = one.recvfrom(100)
for _ in range(int(sys.argv[2])):
    one.sendto(bytes(1000), peer); time.sleep(0.002)
for _ in range(3):
    one.sendto(b"end", peer)
"""


@pytest.fixture(scope="module", params=["auto", "off"])
def lab(request):
    file = reference_file()
    file["flow"]["offload"] = request.param
    firewall = file.vnf_class("firewall")
    firewall.update(bypass="marked", setup=firewall["setup"] + MARKING)
    with Lab() as made:
        made.up(file)
        await_whole(made)
        made["upstream"].start_program("sites", *GOOD, *NEWS).expect("listening")
        yield made


@pytest.fixture
def downloads(lab):
    made = [Connection(lab, source) for source in SAVER]
    await_bypass(lab, made)
    yield made
    for each in made:
        each.end()


def flow_of(lab, download):
    return eventually(lambda: lab.glocal.json("flow", "show", download.seen_as, check=False)["flows"], "its translation is stored")[0]


def skipped_by(lab, download):
    return sorted(each["instance"][:-2] for each in flow_of(lab, download).get("bypass", []) if each["forward"] and each["replies"])


def at_firewalls(lab, script):
    return "".join(lab[name].sh(script, check=False) for name in FIREWALLS)


def test_it_is_shown_and_counted_once(lab, downloads):
    assert [skipped_by(lab, each) for each in downloads] == [["cgnat", "fw"], ["fw"]]
    assert "BYPASSES" in lab.glocal("flow", "show", downloads[0].seen_as).stdout
    for each in downloads:
        before = each.received()
        counted = flow_of(lab, each)["usage"]["reply_bytes"]
        assert before <= counted <= 1.15 * each.received()
    flow = flow_of(lab, downloads[0])
    for words in (["--simulate", flow["tuple"] + " flags=ack", "--at", "sub1"], ["--live", flow["tuple"]]):
        said = lab.glocal("trace", *words).stdout
        assert "granted by fw-" in said and f"goes on as tcp {downloads[0].seen_as} >" in said and "delivered at border" in said
    assert bypassed_share(lab) > 0.5
    with console(lab) as address, browser() as page:
        page.enter(address)
        page.open(f"/flows?q={downloads[0].seen_as}")
        page.click("td a", flow["tuple"])
        eventually(lambda: page.shows("dt", "Bypass granted by") and page.shows("dd", "no function"), "the page has it")
        page.shoot("bypass")


def test_a_connection_without_the_mark_crosses_the_firewall(lab):
    download = Connection(lab, SAVER.v4, site=NEWS)
    eventually(lambda: skipped_by(lab, download) == ["cgnat"], "it skips the NAT alone")
    before, received = bytes_into_datacentres(lab), download.received()
    eventually(lambda: download.received() > received + 1_000_000, "it goes on")
    assert bytes_into_datacentres(lab) - before > 2_000_000
    download.end()


def test_it_goes_on_through_the_function_when_the_mark_is_cleared(lab, downloads):
    at_firewalls(lab, "nft insert rule inet firewall grant return comment held; "
                      "conntrack -U -f ipv4 -p tcp -m 0; conntrack -U -f ipv6 -p tcp -m 0")
    eventually(lambda: [skipped_by(lab, each) for each in downloads] == [["cgnat"], []], "the grants are withdrawn")
    assert all(each.is_alive() for each in downloads)
    at_firewalls(lab, "nft delete rule inet firewall grant handle $(nft -a list chain inet firewall grant | awk '/held/ {print $NF}')")
    await_bypass(lab, downloads)


def test_it_stops_when_the_function_deletes_the_entry(lab, downloads):
    at_firewalls(lab, "conntrack -F")
    for each in downloads:
        eventually(lambda: each.state() == "silent", f"{each.name} stops")


def test_the_function_sees_the_end(lab):
    download = Connection(lab, SAVER.v6)
    await_bypass(lab, [download])
    port = download.seen_as.rpartition(":")[2]
    download.end()
    eventually(lambda: "ESTABLISHED" not in at_firewalls(lab, f"grep 'sport={port} ' /proc/net/nf_conntrack"), "the entry is closed")


def test_a_busy_stream_in_one_direction_outlasts_the_time_out_of_its_entry(lab):
    count, before = 5000, bytes_into_datacentres(lab)
    with lab["upstream"].start_python(SENDER, GOOD.v4, count).expect("listening"):
        assert int(lab["subscriber"].python(LISTENER, SAVER.v4, GOOD.v4).stdout) > 0.95 * count
    assert bytes_into_datacentres(lab) - before < 1000 * count / 2


def test_a_service_forbids_it_for_running_connections(lab, downloads):
    lab.apply(services=[lab.file.service("internet") | {"bypass": False}])
    eventually(lambda: not any(flow_of(lab, each).get("bypass") for each in downloads), "they cross their functions")
    assert all(each.is_alive() for each in downloads)
    lab.glocal("service", "rollback", "internet")
    await_bypass(lab, downloads)


def test_a_suspension_resets_it(lab, downloads):
    lab.glocal("set", "add", "suspended", *SAVER)
    for each in downloads:
        each.await_reset()
    lab.glocal("set", "remove", "suspended", *SAVER)


def test_it_survives_the_loss_of_any_edge_and_a_reload(lab, downloads):
    time.sleep(SESSION_AGE_S)
    for edge in "border1", "border2", "sub1", "dc1", "dc2":
        with lab.fault("kill", edge):
            for each in downloads:
                eventually(each.is_alive, f"{each.name} goes on without {edge}", 40)
        await_whole(lab)
        await_bypass(lab, downloads)
        time.sleep(SESSION_AGE_S)
    for edge in "sub1", "dc1":
        lab.reload(edge)
    await_bypass(lab, downloads)
