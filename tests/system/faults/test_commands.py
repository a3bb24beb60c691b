"""Each kind of fault does to a lab what it says, judged by the hosts' own sockets, and leaves nothing when it ends."""

import json
import os
import signal
import subprocess

import pytest

from testbed import ClusterFile, Lab, eventually
from testbed.store import active_manos
from testbed.web import BODY_BYTES, GOOD, WebServer, fetches, url

pytestmark = pytest.mark.long

ECHO = f"""
import socket
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind(("{GOOD}", 7))
while True:
    udp.sendto(*udp.recvfrom(2000))
"""
ASK = f"""
import select, socket, struct, time
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind(("", 7000))
for number in range(300):
    if number < 200:
        udp.sendto(struct.pack("d", time.monotonic()), ("{GOOD}", 7))
    while select.select([udp], [], [], 0.003)[0]:
        sent = struct.unpack("d", udp.recv(8))[0]
        print((time.monotonic() - sent) * 1000)
"""


@pytest.fixture(scope="module", params=["own_user", pytest.param("nobody", marks=pytest.mark.as_root)])
def figure3(request):
    file = ClusterFile.shipped("figure3")
    file.node("sub-edge")["underlay"]["delay"] = "3ms"
    with Lab(as_nobody=request.param == "nobody") as lab:
        lab.up(file)
        WebServer(lab)
        lab["web"].start_python(ECHO)
        lab["web"].await_listener(7)
        yield lab


@pytest.fixture
def lab(figure3):
    """After each test, all its faults are over and the cluster is whole."""
    yield figure3
    assert {each["state"] for each in figure3.glocal.json("fault", "history")["faults"]} <= {"ended", "healed"}
    figure3.await_store()
    eventually(lambda: all(node.get("ready") for node in figure3.nodes().values()), "all nodes are ready", 60)
    figure3.await_edges("web")


def round_trips_ms(lab):
    """Of the replies to 200 datagrams of one flow."""
    return [float(line) for line in lab["subscriber"].python(ASK).stdout.split()]


def await_lossless(lab):
    return eventually(lambda: len(trips := round_trips_ms(lab)) == 200 and trips, "all datagrams return")


def curl_seconds(lab, variable, *options):
    return float(lab["subscriber"].run("curl", "--silent", "--noproxy", "*", "--fail", "--max-time", 60, "--output", "/dev/null",
                                       "--write-out", f"%{{{variable}}}", *options, url(GOOD)).stdout)


def active(lab):
    return lab.glocal.json("fault", "ls")["faults"]


@pytest.mark.parametrize("words", ["kill stor2", "link dc1 --loss 5", "actor nobody", "vnf fw-9", "pause dc1 --for 4"])
def test_a_wrong_fault_is_refused(lab, words):
    assert lab.glocal("fault", *words.split(), check=False).returncode == 2
    assert not active(lab)


def test_links_delay_lose_double_limit_and_cut_until_they_are_healed(lab):
    assert min(await_lossless(lab)) >= 6, "the cluster file's delay, in both directions"
    with lab.fault("link", "inet-edge", "--delay", "20ms", "--jitter", "2ms"):
        trips = round_trips_ms(lab)
        assert min(trips) >= 42 and len(trips) <= 200
    with lab.fault("link", "sub-edge", "--loss", "30%"):
        assert 50 < len(round_trips_ms(lab)) < 150
    with lab.fault("link", "sub-edge", "--network", "subscribers", "--duplicate", "100%"):
        assert len(round_trips_ms(lab)) > 600
    with lab.fault("link", "dc2", "--rate", "4mbit"):
        assert curl_seconds(lab, "time_total") > BODY_BYTES * 8 / 4e6
    with lab.fault("link", "inet-edge", "--network", "internet", "--down"):
        assert "NO-CARRIER" in lab["web"].sh("ip link show eth0")
    with lab.fault("partition", "sub-edge", "--from", "inet-edge", "--network", "underlay", "--one-way"):
        assert not round_trips_ms(lab)
    await_lossless(lab)
    left = lab["inet-edge"].sh("ip -o link; nft list tables; tc filter show dev underlay0 egress")
    assert "glocal-tap" not in left and "mirred" not in left


def test_a_partition_is_between_its_two_sides_only(lab):
    def connects(node, to):
        address = lab.file.node(to)["control"].split(":")[0]
        return lab[node].python(f"import socket; socket.create_connection(('{address}', 7400), 1)", check=False).returncode == 0

    with lab.fault("partition", "store3", "--from", "store1"):
        assert not connects("store3", "store1") and not connects("store1", "store3")
        assert connects("store3", "store2")


@pytest.mark.parametrize("mode", ["--swallow", "--kill"])
def test_a_broken_instance_is_replaced(lab, mode):
    def arm():
        """Its index at the edge, which a new instance does not have."""
        return lab["opt-1"].sh("ip -o link show in", check=False).split("@if")[-1].split(":")[0]

    before = arm()
    with lab.fault("vnf", "opt-1", mode):
        eventually(lambda: arm() not in (before, "") and lab.instance("opt-1").get("healthy"), "opt-1 is replaced", 60)


def test_a_slow_function_delays_both_directions(lab):
    with lab.fault("vnf", "all of firewall", "--delay", "20ms"):
        assert curl_seconds(lab, "time_connect", "--head") >= 0.046


def test_a_stalled_actor_does_nothing_and_a_killed_one_restarts(lab):
    with lab.fault("actor", "edge/sub-edge/service/web", "--stall"):
        assert not fetches(lab["subscriber"], timeout_s=1)
    assert fetches(lab["subscriber"], timeout_s=10)
    lab.glocal("fault", "actor", "store/client", "--node", "dc1", "--kill")
    eventually(lambda: lab.glocal.json("actors", "show", "store/client", "--node", "dc1")["actors"][0]["restarts"] == 1, "it restarts")


def test_a_selector_finds_its_node_and_a_fault_that_has_lost_its_injector_can_be_healed(lab):
    mano = eventually(lambda: active_manos(lab), "a MANO acts", 60).pop()
    assert mano in lab.glocal("fault", "pause", "active", "mano").stdout
    assert lab.glocal("fault", "pause", mano, check=False).returncode == 1 and len(active(lab)) == 1
    for pid in subprocess.check_output(["pgrep", "-f", f"glocal-injector inject .* {lab.runs}/"]).split():
        os.kill(int(pid), signal.SIGKILL)
    eventually(lambda: active(lab)[0]["state"] == "abandoned", "the fault is seen to have lost its injector")
    lab.glocal("fault", "heal")
    assert not active(lab)


def test_a_killed_node_is_down_until_its_time_is_over_or_until_ctrl_c(lab):
    for _ in range(6):  # more than its keeper allows a node that fails by itself
        pid = lab.nodes()["dc2"]["pid"]
        lab.glocal("fault", "kill", "dc2", "--for", "100ms")
        eventually(lambda: lab.nodes()["dc2"].get("pid", pid) != pid, "dc2 is back", 60)
    eventually(lambda: not active(lab), "the last fault has ended")

    waiting = lab.start("fault", "kill", "primary of slot 17", "--wait", "-o", "json", stderr=None)
    node = eventually(lambda: active(lab), "the node is killed")[0]["fault"]["kill"]
    assert "pid" not in lab.nodes()[node]
    waiting.send_signal(signal.SIGINT)
    assert json.loads(waiting.finish()) and waiting.returncode == 130 and not active(lab)
    assert [each["state"] for each in lab.glocal.json("fault", "history")["faults"]][-7:] == ["ended"] * 6 + ["healed"]


@pytest.mark.parametrize("mode, reason", [("--full", "No space left"), ("--fail", "Input/output error")])
def test_a_node_meets_a_bad_disk_and_the_store_goes_on(lab, mode, reason):
    with lab.fault("disk", "store2", mode):
        eventually(lambda: lab.glocal.succeeds("put", "user", "k", reason) and reason in lab.log("store2"), f"store2 logs '{reason}'")
