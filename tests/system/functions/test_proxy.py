"""examples/functions/haproxy.yaml, alone and before a NAT."""

from testbed import eventually
from testbed.functions import example_class, start_function, use_chain
from testbed.puppet import Connection
from tests.system.functions.checks import assert_finds_path_mtu, assert_found_by_public_address, assert_traced_through, start_cold

ANY_PORT = {"usesrc client": "usesrc clientip"}
# HAProxy 2.6 does not know a port that the kernel has chosen, so this one chooses it. Its log is what `translations` prints.
LOGGED_PORT = {
    "nbthread 1": "nbthread 1\n log fd@4 format raw local0",
    "mode tcp": """mode tcp
        log global
        option logasap
        tcp-request session set-var(sess.port) src_port
        tcp-request session set-src-port src_port,sub(30000)
        log-format "tcp %ci:%[var(sess.port)] > %fi:%fp = tcp %bi:%bp > %si:%sp" """,
    "haproxy -D": "mkfifo /run/log; haproxy 4<>/run/log -D",
}


def start_proxy(lab, changes, **keys):
    """`changes` are to HAProxy's own configuration and command."""
    proxy = example_class("haproxy") | keys
    for before, after in changes.items():
        assert before in proxy["setup"][-1]
        proxy["setup"][-1] = proxy["setup"][-1].replace(before, after)
    start_function(lab, proxy, "proxy-1")


def test_a_proxy_ends_the_connection_and_keeps_its_tuple(lab, web):
    start_proxy(lab, {})
    use_chain(lab, "haproxy")
    assert web.serves(lab["subscriber"])
    connection = Connection(lab, 7)
    assert connection.public == connection.private
    assert len(lab["proxy-1"].sh("ss -Htn state established").splitlines()) == 2
    assert_finds_path_mtu(lab, connection)


def test_a_proxy_may_take_another_port_and_stand_before_a_nat(lab, web):
    start_proxy(lab, ANY_PORT)
    use_chain(lab, "haproxy")
    assert web.serves(lab["subscriber"])
    connection = Connection(lab, 7)
    assert connection.public != connection.private
    made = eventually(lambda: lab.glocal.json("flow", "show", connection.public_tuple, check=False).get("translations"),
                      "the onward connection is published")
    assert [each["original"] for each in made] == ["unknown"]
    start_cold(lab, "inet-edge")
    assert connection.carries(10, upstream=False)

    start_function(lab, example_class("cgnat"), "cgnat-1")
    use_chain(lab, "haproxy", "cgnat")
    assert web.serves(lab["subscriber"])
    assert_traced_through(lab, "proxy-1", "cgnat-1")


def test_a_proxy_that_tells_its_translations_is_followed_through_a_nat_at_another_edge(lab, web):
    start_proxy(lab, LOGGED_PORT, translations="dd if=/run/log iflag=nonblock bs=64k count=1 2>/dev/null || true")
    start_function(lab, example_class("cgnat"), "cgnat-2", "dc2")
    use_chain(lab, "haproxy", "cgnat")
    assert web.serves(lab["subscriber"])
    assert_traced_through(lab, "proxy-1", "cgnat-2")
    connection = Connection(lab, 7)
    assert_found_by_public_address(lab, connection, "proxy-1", "cgnat-2")
    assert_finds_path_mtu(lab, connection)
