"""`glocal trace`, live and simulated, on Figure 3."""

import json
import signal
import subprocess
from pathlib import Path

import pytest

from testbed import ClusterFile, eventually
from testbed.web import GOOD, MALICIOUS, WebServer, fetches, url

pytestmark = pytest.mark.quick

SUBSCRIBER, EDGES = "10.1.0.7", ["sub-edge", "dc1", "dc2", "inet-edge"]
CLASSES = {"firewall": ["fw-1", "fw-2"], "tcp-optimiser": ["opt-1", "opt-2"]}
NOTHING = "udp any > any:9999"
CURL_TIMED_OUT = 28


@pytest.fixture(scope="module")
def lab(module_lab):
    file = ClusterFile.shipped("figure3")
    file["flow"]["closed_linger"] = "10min"  # so that no load changes between a simulation and its connection
    module_lab.up(file)
    WebServer(module_lab)
    eventually(lambda: [candidates(each) for each in steps(simulate(module_lab, flow_from(45000)), "decided")] == [CLASSES],
               "the deciding edge knows all instances")
    return module_lab


class Live:
    """Every edge traces once this is made."""

    def __init__(self, lab, *arguments):
        self.program = lab.start("trace", "--live", *arguments, "-o", "json", stderr=subprocess.PIPE)
        assert self.program.stderr.readline().startswith("tracing")

    def end(self, code=0):
        """Its packets."""
        printed, self.said = self.program.communicate(timeout=60)
        assert self.program.returncode == code, self.said
        self.found = json.loads(printed)
        return self.found["packets"]


def flow_from(port):
    return f"tcp {SUBSCRIBER}:{port} > {GOOD}:80"


def curl(lab, *options, site=GOOD):
    return lab["subscriber"].run("curl", "-so", "/dev/null", "--noproxy", "*", "--max-time", 5, *options, url(site), check=False).returncode


def simulate(lab, flow):
    return lab.glocal.json("trace", "--simulate", flow, "--at", "sub-edge")


def steps(walk, what, node=None):
    return [step for step in walk["steps"] if step["what"] == what and node in (None, step["node"])]


def hops(walk):
    return [step["fields"]["instance"] for step in steps(walk, "hop")]


def candidates(decided):
    return {choice["class"]: sorted(each["instance"] for each in choice["candidates"]) for choice in decided["choices"]}


def stored_paths(lab):
    """By flow."""
    flows, paths = lab.glocal.json("flow", "ls")["flows"], {path["id"]: path for path in lab.glocal.json("chain", "ls")["paths"]}
    return {flow["tuple"]: paths[flow["path"]] for flow in flows}


def assert_names_the_rule(lab, walk):
    rule = steps(walk, "rule")[0]
    name, _, line = rule["config"].rpartition(":")
    assert rule["fields"]["service"] == "web" and Path(name).samefile(lab.directory / "cluster.yaml")
    assert "destination_ports: 80" in Path(name).read_text().splitlines()[int(line) - 1]


def test_a_simulation_changes_nothing_and_comes_true(lab):
    flow, before = flow_from(45003), stored_paths(lab)
    walk = simulate(lab, flow)
    assert_names_the_rule(lab, walk)
    (store,), (decided,) = steps(walk, "store"), steps(walk, "decided")
    assert store["fields"]["in_store"] is False and stored_paths(lab).keys() == before.keys()
    assert list(candidates(decided)) == list(CLASSES)

    assert curl(lab, "--local-port", 45003) == 0
    again = simulate(lab, flow)
    assert hops(walk) == hops(again) == stored_paths(lab)[flow]["instances"]
    assert again["steps"][-1]["fields"] == {"result": "delivered", "reason": "unless a function drops it"}
    assert again["steps"][-1]["node"] == "inet-edge"


def test_simulated_traffic_of_no_service_goes_to_the_edge_of_its_destination(lab):
    walk = simulate(lab, f"udp {SUBSCRIBER}:5000 > {GOOD}:53")["steps"]
    assert [step["what"] for step in walk[:3]] == ["received", "miss", "no_rule"] and walk[-1]["node"] == "inet-edge"


def test_a_simulated_packet_with_a_spoofed_source_is_dropped(lab):
    done = lab.glocal("trace", "--simulate", f"tcp 192.0.2.8:1 > {GOOD}:80", "--at", "sub-edge", "--port", "subscribers")
    assert "dropped at sub-edge: spoofed_source" in done.stdout


@pytest.mark.parametrize("flow, edge, code, text", [
    (f"tcp 192.0.2.8:1 > {GOOD}:80", "sub-edge", 1, "no attachment"), (flow_from("x"), "sub-edge", 2, "column 14"),
    (flow_from(1), "sub-egde", 6, "sub-egde"), (flow_from(1), "store1", 6, "store1")])
def test_what_cannot_be_simulated_is_refused(lab, flow, edge, code, text):
    done = lab.glocal("trace", "--simulate", flow, "--at", edge, check=False)
    assert done.returncode == code and text in done.stderr


def test_the_help_has_examples(lab):
    shown = lab.glocal("trace", "--help").stdout
    assert "--simulate" in shown and "Examples" in shown


def test_a_first_packet_is_one_tree_over_all_edges_with_its_decision(lab):
    trace = Live(lab, f"tcp {SUBSCRIBER} > {GOOD}:80 flags=syn,-ack", "--count", 1)
    assert curl(lab, "--local-port", 45001) == 0
    packet, = trace.end()
    assert "limit reached: 1 packet\n" in trace.said and trace.found["ended_because"] == "limit reached"
    assert packet["nodes"] == EDGES
    assert packet["outcome"] == {"result": "delivered", "node": "inet-edge", "reason": "by internet"}
    assert_names_the_rule(lab, packet)

    (decided,), (put,), path = steps(packet, "decided"), steps(packet, "put_if_absent"), stored_paths(lab)[flow_from(45001)]
    assert candidates(decided) == CLASSES
    assert all(choice["version"] > 0 and 0 <= choice["age_s"] < 60 and not choice["suspect"] for choice in decided["choices"])
    assert all(each["flows"] >= 0 for choice in decided["choices"] for each in choice["candidates"])
    chosen = [each["instance"] for choice in decided["choices"] for each in choice["candidates"] if each["chosen"]]
    assert (put["fields"]["result"], put["fields"]["path"], chosen) == ("won", path["id"], path["instances"])

    returned = [(step["node"], step["fields"]["port"], "guessed" in step["fields"]) for step in steps(packet, "returned")]
    assert returned == [("dc1", f"{chosen[0]}.out", False), ("dc2", f"{chosen[1]}.out", False)]
    assert [step["fields"]["trace_id"] for step in steps(packet, "encapsulated")] == ["carried"] * 3
    times = [step["t_ns"] for step in packet["steps"]]
    assert times == sorted(times) and times[-1] > times[0]


def test_replies_cross_the_same_edges_backwards_and_later_packets_are_hits(lab):
    trace = Live(lab, f"tcp {SUBSCRIBER}:45002 <> {GOOD}:80", "--count", 6)
    assert curl(lab, "--local-port", 45002) == 0
    packets = trace.end()
    assert len(packets) == 6
    assert {tuple(each["nodes"]) for each in packets if each["packet"].startswith(f"tcp {GOOD}:80")} == {tuple(EDGES[::-1])}
    assert len([each for each in packets if steps(each, "hit", each["nodes"][0]) and not steps(each, "miss", each["nodes"][0])]) >= 4


def test_a_dropped_packet_says_why(lab):
    lab["subscriber"].sh("ip address add 10.9.9.9/32 dev lo")
    trace = Live(lab, "any 10.9.9.9 > any", "--drops", "--count", 1)
    assert fetches(lab["subscriber"])
    assert curl(lab, "--interface", "10.9.9.9", "--max-time", 1) == CURL_TIMED_OUT
    packet, = trace.end()
    assert packet["outcome"] == {"result": "dropped", "node": "sub-edge", "reason": "spoofed_source"}
    assert [step["what"] for step in packet["steps"]] == ["received", "miss", "dropped"]


def test_what_a_firewall_drops_is_shown_as_dropped_there(lab):
    trace = Live(lab, f"tcp any > {MALICIOUS}:80 flags=syn,-ack", "--count", 1)
    assert curl(lab, "--max-time", 1, site=MALICIOUS) == CURL_TIMED_OUT
    outcome = trace.end()[0]["outcome"]
    assert outcome["result"] == "dropped" and outcome["node"] == "dc1" and outcome["function"] in ("fw-1", "fw-2")


def test_a_trace_ends_at_its_count_or_its_time(lab):
    trace = Live(lab, f"tcp {SUBSCRIBER} > any:80", "--count", 2)
    assert fetches(lab["subscriber"])
    assert len(trace.end()) == 2 and "limit reached: 2 packets" in trace.said
    trace = Live(lab, NOTHING, "--for", 1)
    assert not trace.end(6) and "time over: 0 packets" in trace.said


def test_one_trace_runs_at_a_time_and_ends_with_its_reader(lab):
    first = Live(lab, NOTHING)
    second = lab.glocal("trace", "--live", "any", check=False)
    assert second.returncode == 1 and "a trace runs on" in second.stderr
    first.program.send_signal(signal.SIGINT)
    first.end(130)
    assert "interrupted" in first.said

    Live(lab, NOTHING).program.stop(signal.SIGKILL)  # it could begin at once: the interrupted one has told the edges
    eventually(lambda: lab.glocal("trace", "--live", NOTHING, "--for", 1, check=False).returncode == 6, "a killed reader's trace ends", 15)


def test_a_trace_is_partial_when_an_edge_does_not_answer(lab):
    lab.kill_for_good("dc2")
    partial = lab.glocal("trace", "--live", NOTHING, "--for", 1, check=False)
    assert partial.returncode == 7 and "dc2" in partial.stderr
