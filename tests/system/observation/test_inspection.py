"""Looking into a running Figure 3: `glocal actors`, `metrics` and `log`."""

import collections
import json
import re
import signal
import subprocess

import pytest

from testbed import ClusterFile, eventually
from testbed.web import LongDownload, PageRequests, WebServer, fetches

pytestmark = pytest.mark.quick

MODULE = "edge/sub-edge/service/web"
EXPECTED = {
    "sub-edge": ["node", "router/sub-edge", "store/client", "api/store", "edge/sub-edge", "edge/sub-edge/switch",
                 "edge/sub-edge/controller", "edge/sub-edge/vnfs", MODULE],
    "dc1": ["edge/dc1/switch", "edge/dc1/vnf/fw-1", "edge/dc1/vnf/fw-2"],
    "dc2": ["edge/dc2/switch", "edge/dc2/vnf/opt-1", "edge/dc2/vnf/opt-2"],
    "inet-edge": ["edge/inet-edge/switch", "edge/inet-edge/service/web"],
    "store1": ["store", "store/client", "store/digests", "store/log", "store/engine", "store/register", "store/embedded-register"],
    "store2": ["store"],
    "store3": ["store"],
}
SAMPLE = re.compile(r'(glocal_[a-z0-9_]+)\{((?:[a-z]+="(?:[^"\\]|\\.)*",?)*)\} ([0-9.e+-]+)')
LABEL = re.compile(r'([a-z]+)="((?:[^"\\]|\\.)*)"')


@pytest.fixture(scope="module")
def lab(module_lab):
    file = ClusterFile.shipped("figure3")
    file["flow"]["closed_linger"] = "1s"
    module_lab.up(file)
    return module_lab


@pytest.fixture(scope="module", autouse=True)
def web(lab):
    return WebServer(lab)


def actors(lab):
    return {(each["node"], each["name"]): each for each in lab.glocal.json("actors", "ls")["actors"]}


def metrics(lab, *nodes):
    """By name, the labels and value of each sample. Each line must be one, or a comment."""
    found = collections.defaultdict(list)
    for node in nodes:
        for line in lab.glocal("metrics", "--node", node).stdout.splitlines():
            if not line.startswith(("# HELP ", "# TYPE ")):
                assert (sample := SAMPLE.fullmatch(line)), line
                found[sample[1]].append((labels := dict(LABEL.findall(sample[2])), float(sample[3])))
                assert labels["node"] == node
    return dict(found)


def total(samples, **wanted):
    return sum(value for labels, value in samples if wanted.items() <= labels.items())


def fetch_until_flows_end(lab, count):
    assert all(fetches(lab["subscriber"]) for _ in range(count))
    eventually(lambda: total(metrics(lab, "sub-edge")["glocal_path_flows"]) == 0, "closed flows end")


def test_the_actors_of_all_nodes_are_listed_with_their_state(lab):
    expected = {(node, name) for node, names in EXPECTED.items() for name in names}
    eventually(lambda: expected <= actors(lab).keys(), "all expected actors are listed")
    eventually(lambda: all(each["state_age_s"] is not None for each in actors(lab).values()), "every actor summarises its state")
    shown = lab.glocal("actors", "show", MODULE).stdout
    assert "flows_remembered" in shown and "edge/sub-edge\n" in shown
    assert re.search(rf"\n[│ ]+[├└]─ {MODULE}  \(service module, ready", lab.glocal("actors", "tree", "--node", "sub-edge").stdout)
    assert "dead_letters" in lab.glocal.json("actors", "deadletters")


@pytest.mark.parametrize("command, code, text", [
    (["actors", "show", "edge/sub-edge/service/wep"], 6, f"did you mean '{MODULE}'?"),
    (["actors", "kill", "store/client"], 2, "--node"),  # several nodes have one
    (["actors", "kill", "router/sub-edge"], 1, "no supervisor"),
    (["actors", "trace", "swich agent"], 6, "did you mean 'switch agent'?"),
    (["log", "debgu"], 6, "did you mean 'debug'?")])
def test_a_wrong_command_is_refused_with_help(lab, command, code, text):
    done = lab.glocal(*command, check=False)
    assert done.returncode == code and text in done.stderr


def test_flows_and_packets_are_counted_once_on_their_path(lab):
    def more(name, **wanted):
        return total(found[f"glocal_{name}_total"], **wanted) - total(before.get(f"glocal_{name}_total", []), **wanted)

    before = metrics(lab, *lab.file.names("edge"))
    fetch_until_flows_end(lab, 5)
    found = metrics(lab, *lab.file.names("edge"))
    assert more("path_flows", service="web") == more("path_flows", service="web", node="sub-edge") == 5
    forward = more("path_packets", direction="forward")
    assert forward == more("path_packets", direction="forward", node="sub-edge") > 0
    assert more("path_packets", direction="reverse") == more("path_packets", direction="reverse", node="inet-edge") > 0
    assert forward <= more("edge_port_receive_packets", node="sub-edge", kind="attachment") <= forward + 10  # with ARP
    assert more("path_bytes", direction="reverse") > more("path_bytes", direction="forward") > 0
    chains = {(path["id"], " > ".join(path["instances"])) for path in lab.glocal.json("chain", "ls")["paths"]}
    assert {(labels["path"], labels["chain"]) for labels, _ in found["glocal_path_packets_total"]} <= chains
    assert total(found["glocal_path_folded_total"]) == 0
    assert more("edge_flows_removed", node="sub-edge", reason="closed") >= 5
    assert more("edge_exact_match_hits", node="sub-edge") > 0


def test_a_store_node_counts_and_times_the_operations_of_each_slot(lab):
    def counted():
        found = metrics(lab, *lab.file.names("store"))
        operations = found["glocal_store_slot_operations_total"]
        return all(total(operations, kind=kind) for kind in ("put", "put_if_absent", "erase", "watch")) and found

    fetch_until_flows_end(lab, 1)
    found = eventually(counted, "slots count their operations by kind")
    timed = {(labels["node"], labels["slot"]): value for labels, value in found["glocal_store_slot_operation_duration_seconds_count"]}
    answered = collections.Counter()
    for labels, value in found["glocal_store_slot_operations_total"]:
        if labels["kind"] != "watch":
            answered[labels["node"], labels["slot"]] += value
    assert timed.keys() == answered.keys() and len({slot for _, slot in timed}) <= 256
    # The store goes on while it is read: what came between two lines of the page is in one and not in the other.
    assert 0.98 * answered.total() <= sum(timed.values()) <= 1.02 * answered.total() + 20
    assert total(found["glocal_store_slot_operation_duration_seconds_bucket"], le="2.5") > 0.9 * sum(timed.values())
    assert total(found["glocal_store_slots"], node="store1") > 0 and "glocal_edge_flows" not in found


def test_a_killed_service_module_comes_back_and_harms_no_flow(lab, web):
    def drops():
        return {(edge, reason): count for edge in lab.file.names("edge") for reason, count in lab.edge(edge)["drops"].items()
                if reason not in ("multicast", "unexpected_on_underlay")}

    def paths():
        return {flow["tuple"]: flow["path"] for flow in lab.glocal.json("flow", "ls")["flows"]}

    def successor():
        now = actors(lab).get(("sub-edge", MODULE))
        return now and now["id"] != killed["id"] and now["state"].get("ready") is True and now

    download = LongDownload(lab["subscriber"])
    killed, dropped, established = actors(lab)["sub-edge", MODULE], drops(), paths()
    lab.glocal("actors", "kill", MODULE)
    back = eventually(successor, "the module comes back")
    assert back["restarts"] == 1 and back["last_error"]
    assert total(metrics(lab, "sub-edge")["glocal_actor_restarts_total"], actor=MODULE) == 1
    assert fetches(lab["subscriber"])
    eventually(lambda: int(successor()["state"]["decided"]) >= 1, "the new module has decided that flow")
    assert download.is_running() and download.finish() == web.sha256
    assert drops() == dropped
    assert established and established.items() <= (established | paths()).items()


def test_a_trace_of_actors_has_several_nodes_messages_in_order_and_ends_at_its_count(lab):
    with PageRequests(lab["subscriber"]):
        traced = lab.glocal("actors", "trace", "store client", "--count", 200, "--for", "60s", "-o", "json")
    seen = json.loads(traced.stdout)
    assert "limit reached: 200 messages" in traced.stderr and seen["limit_reached"] == "count"
    times = [each["time_us"] for each in seen["messages"]]
    assert len(times) == 200 and times == sorted(times)
    assert {each["actor_kind"] for each in seen["messages"]} == {"store client"} and len({each["node"] for each in seen["messages"]}) > 1


def test_a_trace_of_actors_ends_by_time_or_by_ctrl_c_with_what_was_seen(lab):
    timed = lab.glocal("actors", "trace", "store/client", "--for", "300ms", "--count", 10_000)
    assert f"limit reached: 0.3 s, with {len(timed.stdout.splitlines()[1:])} messages" in timed.stderr
    stopped = lab.start("actors", "trace", "*", "--count", 10_000, "--for", "60s", "--node", "sub-edge", stderr=subprocess.DEVNULL)
    assert re.match("TIME.*OUTCOME", stopped.line())
    assert "\n" in stopped.stop(signal.SIGINT) and stopped.returncode == 130


def test_the_log_level_of_one_node_or_of_all_changes_while_they_run(lab):
    def levels():
        return {each["node"]: each["level"] for each in lab.glocal.json("log")["nodes"]}

    lab.glocal("log", "debug", "--node", "dc1")
    assert (levels()["dc1"], levels()["dc2"]) == ("debug", "info")
    lab.glocal("log", "info")
    assert set(levels().values()) == {"info"}
