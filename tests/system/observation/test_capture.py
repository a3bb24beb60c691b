"""`glocal capture`, read by tshark."""

import collections
import re
import signal
import subprocess

import pytest

from testbed.offload import await_offloaded
from testbed.pcap import tshark_fields
from tests.system.observation.observed_cluster import NEIGHBOUR, PLAIN, PUBLIC, SERVER, SUBSCRIBER, TRANSLATED, ask, asking, start_cluster

WAY = ["home: received on hosts", "home: sent on underlay", "dc1: received on underlay", "dc1: sent on fw-1.in",
       "dc1: received on fw-1.out", "dc1: sent on underlay", "border: received on underlay", "border: sent on transit"]


@pytest.fixture(scope="module")
def lab(module_lab):
    return start_cluster(module_lab)


@pytest.fixture
def file(tmp_path):
    return tmp_path / "capture.pcapng"


@pytest.fixture
def offloaded_flows(lab):
    with asking(lab, 4002, PLAIN, 100_000, 0.005), asking(lab, 4003, PLAIN, 100_000, 0.005, source=NEIGHBOUR):
        await_offloaded(lab, "dc1")
        yield


def start_capture(lab, *arguments):
    capture = lab.start("capture", *arguments, stderr=subprocess.PIPE)
    assert capture.stderr.readline().startswith("capturing")
    return capture


def places(file, which):
    return [re.sub(r"border\d", "border", row[0].split(",")[0]) for row in tshark_fields(file, ["frame.comment"], "-Y", which)]


def test_a_subscribers_packets_are_seen_at_each_port_out_of_their_tunnels_and_drops_have_their_reason(lab, file):
    capture = start_capture(lab, SUBSCRIBER, "-w", file)
    second = lab.glocal("capture", "any", "-w", file, check=False)
    assert second.returncode == 1 and "another capture" in second.stderr
    ask(lab, 4000, PLAIN, 1)
    ask(lab, 4001, PLAIN, 1, source=NEIGHBOUR)
    lab["subscriber"].run("ping", "-c", 1, "-W", 1, "-t", 1, "-I", SUBSCRIBER, SERVER, check=False)
    capture.stop(signal.SIGINT)
    assert places(file, "udp.srcport == 4000") == WAY
    assert len(places(file, "udp.dstport == 4000")) == len(WAY)
    assert not places(file, f"udp.port == 4341 or _ws.malformed or ip.addr == {NEIGHBOUR}")
    assert places(file, 'frame.comment contains "dropped"') == ["home: dropped (ttl_expired)"]


def test_no_packet_of_an_offloaded_flow_is_missing_and_other_flows_stay_offloaded(lab, file, offloaded_flows):
    capture = start_capture(lab, f"udp {SUBSCRIBER}:4002 > any", "--for", "3s", "-w", file)
    await_offloaded(lab, "dc1", 20)
    assert capture.poll() is None
    assert capture.wait(30) == 0
    seen = collections.Counter(int(bytes.fromhex(row[0])) for row in tshark_fields(file, ["udp.payload"]))
    whole = [number for number, times in seen.items() if times == len(WAY)]
    assert 50 < len(whole) == max(whole) - min(whole) + 1


def test_tshark_reads_one_edges_packets_live_and_its_end_ends_the_capture(lab, offloaded_flows):
    live = start_capture(lab, SUBSCRIBER, "--for", "10min", "--at", "dc1", "-w", "-")
    with live.stdout:
        read = subprocess.check_output("tshark -i - -c 20 -T fields -e frame.interface_name".split(), stdin=live.stdout, timeout=60)
    assert set(read.decode().split()) == {"dc1/underlay", "dc1/fw-1.in", "dc1/fw-1.out"}
    assert live.wait(30) == 0


def test_it_keeps_to_its_count_port_and_length(lab, file, offloaded_flows):
    lab.glocal("capture", f"{SUBSCRIBER} port=fw-1.out", "--count", 7, "--snap-length", 64, "-w", file)
    assert tshark_fields(file, ["frame.interface_name", "frame.cap_len"]) == [["dc1/fw-1.out", "64"]] * 7


def test_the_subscribers_flow_is_followed_through_a_nat_and_no_other(lab, file):
    capture = start_capture(lab, SUBSCRIBER, "-w", file)
    public_port = ask(lab, 4004, TRANSLATED, 20, 0.05)
    ask(lab, 4005, TRANSLATED, 3, source=NEIGHBOUR)
    capture.stop(signal.SIGINT)
    seen = collections.Counter(places(file, f"ip.addr == {PUBLIC}"))
    assert seen["dc2: received on cgnat-1.out"] == seen["dc2: sent on cgnat-1.out"] == 20 and seen["border: sent on transit"] > 0
    assert not places(file, f"ip.addr == {PUBLIC} and not udp.port == {public_port}")


@pytest.mark.parametrize("arguments, code, text", [
    (["tcp 10.1.0.700 > any"], 2, "10.1.0.700"), (["any", "--at", "dc9"], 6, "dc9"), (["any", "--at", "store1"], 6, "not an edge"),
    (["any port=host"], 2, "the ports are: hosts, transit, underlay, cgnat-1.in"),
    (["any port=fw-1.in", "--at", "dc2"], 2, "edge dc2 has no port 'fw-1.in'"),
    (["any", "--count", 0], 2, "--count"), (["any", "--for", "2h"], 2, "--for")])
def test_wrong_arguments_are_refused_and_leave_the_file_alone(lab, file, arguments, code, text):
    file.write_text("kept")
    done = lab.glocal("capture", *arguments, "-w", file, check=False)
    assert done.returncode == code and text in done.stderr
    assert file.read_text() == "kept"


def test_a_file_that_cannot_be_written_is_an_error(lab, file):
    file.touch()
    for target, text in (file / "x", "can't be written"), ("/dev/full", "No space"):
        done = lab.glocal("capture", "any", "-w", target, check=False)
        assert done.returncode == 1 and text in done.stderr


def test_a_trace_of_an_unknown_port_names_the_ports_too(lab):
    for how in ["--live", "any port=host"], ["--simulate", f"udp {SUBSCRIBER}:1 > {SERVER}:2", "--port", "host"]:
        done = lab.glocal("trace", *how, "--at", "home", check=False)
        assert done.returncode == 2 and "the ports are: hosts, underlay" in done.stderr


def test_without_a_match_the_file_is_empty_and_sound(lab, file):
    file.write_text("replaced")
    assert lab.glocal("capture", "192.0.2.1", "--for", 1, "-w", file, check=False).returncode == 6
    assert not tshark_fields(file, ["frame.len"])
