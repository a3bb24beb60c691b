"""examples/functions/tcpdump-mirror.yaml: a function that gets copies, and on which no traffic depends."""

import pytest

from testbed import eventually
from testbed.functions import GOOD_V6, SUBSCRIBER, await_health, example_class, kill_function, log_of, start_function, use_chain
from testbed.puppet import Connection
from testbed.stream import Stream
from testbed.web import BODY_BYTES, GOOD
from tests.system.functions.checks import assert_offloaded_if_possible, assert_shown_as_applied, assert_traced_through, start_cold


@pytest.fixture(autouse=True)
def mirror(lab, web):
    start_function(lab, example_class("tcpdump-mirror"), "tap-1")
    use_chain(lab, "tcpdump-mirror")
    eventually(lambda: "listening on" in log_of(lab, "tap-1"), "tcpdump listens")


def copied(lab):
    return lab["tap-1"].interface_counters("in")["rx_bytes"]


def test_a_mirror_gets_one_copy_of_both_directions(lab, web):
    assert web.serves(lab["subscriber"])
    assert BODY_BYTES < copied(lab) < 1.5 * BODY_BYTES
    eventually(lambda: f"> {GOOD}.80: Flags [S]" in (log := log_of(lab, "tap-1")) and f"{GOOD}.80 > {SUBSCRIBER}" in log,
               "tcpdump sees both directions")
    before = copied(lab)
    assert Connection(lab, 7, GOOD_V6).carries(100_000, upstream=True)
    assert copied(lab) - before > 100_000
    assert_traced_through(lab, "tap-1")
    assert_offloaded_if_possible(lab, web)
    assert_shown_as_applied(lab, "tcpdump-mirror")


def test_a_mirror_outlives_its_edge_and_traffic_outlives_the_mirror(lab, web):
    before = copied(lab)
    start_cold(lab, "dc1")
    assert web.serves(lab["subscriber"])
    assert copied(lab) - before > BODY_BYTES

    stream = Stream(lab)
    kill_function(lab, "tap-1", "STOP")
    assert web.serves(lab["subscriber"])
    kill_function(lab, "tap-1")
    eventually(lambda: not lab.instance("tap-1").get("healthy"), "the dead mirror is found")
    assert web.serves(lab["subscriber"])
    await_health(lab, "tap-1")
    eventually(lambda: copied(lab) > 10_000, "the new one gets copies")
    stream.await_whole()

    lab.glocal("vnf", "end", "tap-1")
    eventually(lambda: "tap-1" not in lab["dc1"].sh("ip link"), "its devices go with it")
