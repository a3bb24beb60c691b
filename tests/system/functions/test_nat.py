"""examples/functions/cgnat.yaml"""

import pytest

from testbed import eventually
from testbed.functions import GOOD_V6, SUBSCRIBER, SUBSCRIBER_V6, example_class, start_function, use_chain
from testbed.puppet import Connection, Puppet
from testbed.web import GOOD
from tests.system.functions.checks import (assert_finds_path_mtu, assert_found_by_public_address, assert_traced_through, shown_flows,
                                           start_cold)

PUBLIC = "198.51.100.0"
NEW_SOCKET = f"udp = socket.socket(type=socket.SOCK_DGRAM); udp.connect(({GOOD!r}, 9))"
HEAR_ALL_ERRORS = "udp.setsockopt(0, 11, 1)"  # IP_RECVERR, without which a socket ignores "time exceeded"
TWO_HOPS = "udp.setsockopt(0, socket.IP_TTL, 2)"  # the edge takes one, and the NAT the other
ASK = "udp.send(b'x'); udp.recv(1)"


@pytest.fixture(scope="module")
def lab(module_lab, module_web):
    start_function(module_lab, example_class("cgnat"), "cgnat-1", "dc2")
    use_chain(module_lab, "cgnat")
    return module_lab


def test_the_server_and_a_trace_see_the_public_address(lab, module_web):
    assert module_web.serves(lab["subscriber"])
    assert module_web.requests_served()[0].startswith(f"{PUBLIC} ")
    returned, = assert_traced_through(lab, "cgnat-1")
    assert PUBLIC in returned["packet"] and "guessed" not in returned


def test_a_flow_is_found_by_its_public_address(lab):
    assert_found_by_public_address(lab, Connection(lab, 7), "cgnat-1")


def test_icmp_errors_of_the_far_end_and_of_the_nat_arrive_at_both_ends(lab):
    client, server = Puppet(lab["subscriber"]), Puppet(lab["web"])
    assert client(f"{NEW_SOCKET}; {ASK}") == "ECONNREFUSED"
    assert client(f"{NEW_SOCKET}; {HEAR_ALL_ERRORS}; {TWO_HOPS}; {ASK}") == "EHOSTUNREACH"
    server(f"udp = socket.socket(type=socket.SOCK_DGRAM); udp.bind(({GOOD!r}, 9)); {HEAR_ALL_ERRORS}")
    client(f"{NEW_SOCKET}; udp.send(b'x'); udp.close()")
    assert server(f"udp.connect(udp.recvfrom(1)[1]); {ASK}") == "ECONNREFUSED"
    assert server(f"{TWO_HOPS}; {ASK}") == "EHOSTUNREACH"


def test_a_ping_is_answered_and_found(lab):
    lab["subscriber"].run("ping", "-c", 1, "-W", 15, GOOD)
    eventually(lambda: any(flow["tuple"].startswith(f"icmp {SUBSCRIBER}") for flow in shown_flows(lab, PUBLIC)), "flow show has the ping")


def test_ipv6_passes_and_no_translation_is_made_up_for_it(lab):
    assert Connection(lab, 8, GOOD_V6).carries(100_000, upstream=True)
    assert [flow["translations"] for flow in shown_flows(lab, SUBSCRIBER_V6)] == [[{"instance": "cgnat-1", "tuple": "unknown"}]]


def test_a_connection_finds_the_path_mtu(lab):
    assert_finds_path_mtu(lab, Connection(lab, 9))


def test_a_silent_connections_translation_survives_cold_starts_and_goes_with_it(lab):
    def translations():
        return lab.glocal("flow", "show", PUBLIC, check=False).stdout

    def leases():
        return {row["lease"] for row in lab.glocal.rows("scan", "translations")}

    connection = Connection(lab, 10)
    eventually(lambda: connection.private_tuple in translations(), "the translation is published")
    former = leases()
    start_cold(lab, "dc2")
    eventually(lambda: (now := leases()) and not now & former and connection.private_tuple in translations(),
               "the NAT's edge takes its translations over")
    start_cold(lab, "inet-edge")
    assert connection.carries(10, upstream=False)
    connection.client("tcp.close()")
    connection.server("tcp.close()")
    eventually(lambda: connection.public_tuple not in translations(), "the translation goes with its connection")
