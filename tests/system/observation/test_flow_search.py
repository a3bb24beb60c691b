"""Tables of flows and translations with more than a few pages: commands find in them what a scan does, by asking the store nodes."""

import collections

import pytest

from testbed import ClusterFile, eventually
from testbed.web import GOOD

MANY, FEW, PORTS = "10.1.0.7", "10.1.0.8", 60
SOURCES = [(MANY, 10_000 + n) for n in range(70)] + [(FEW, 10_000)]
SENDER = f"""
import socket, time
for source in {SOURCES}:
    with socket.socket(type=socket.SOCK_DGRAM) as out:
        out.bind(source)
        for port in range(1000, 1000 + {PORTS}):
            out.sendto(b"", ("{GOOD}", port))
    time.sleep(0.02)
"""


def scanned(lab, table):
    return [row["value_decoded"] for row in lab.glocal.rows("scan", table)]


@pytest.fixture(scope="module")
def lab(module_lab):
    def has_all_rows():
        module_lab["subscriber"].python(SENDER)
        return len(scanned(module_lab, "flows")) == len(scanned(module_lab, "translations")) == len(SOURCES) * PORTS

    file = ClusterFile.shipped("figure3")
    file["flow"]["idle_timeout"] = "1h"
    file.attachment("sub-edge")["host"]["addresses"].append(f"{FEW}/24")
    file.include(ClusterFile.example("cgnat"))
    file.add_instance("cgnat-1", "cgnat", "dc2")
    file.add("services", name="datagrams", match=[{"protocol": "udp", "source": "10.1.0.0/24"}], chain=["tcp-optimiser", "cgnat"])
    module_lab.up(file)
    eventually(has_all_rows, "all flows have their rows", 90)
    return module_lab


def test_each_slot_is_searched_at_one_store_node(lab):
    searched = []
    for node in lab.file.names("store"):
        page = {"next_slot": 0}
        while "next_slot" in page:
            page = lab.api(node).json(f"flows/search?count=by_path&slot={page['next_slot']}")
            searched += page["slots"]
    assert sorted(searched) == list(range(page["slot_count"]))


@pytest.mark.parametrize("name, value", [("slot", 4096), ("sources", "10.1.0.700"), ("colour", "red")])
def test_a_wrong_query_is_refused(lab, name, value):
    assert name in lab.api("store1").request(f"flows/search?{name}={value}").json["error"]


@pytest.mark.parametrize("option, value", [("--source", "10.1.0.7/24"), ("--service", "x" * 9000), ("--tenant", "red"), ("--edge", "")])
def test_a_wrong_option_is_refused(lab, option, value):
    assert option in lab.glocal.exits(2, "flow", "ls", option, value).stderr


@pytest.fixture(params=["with_all_nodes", "without_the_api_of_one"])
def any_reach(request, lab):
    socket = lab.run_directory / "store2.sock"
    moved = socket.rename(socket if request.param == "with_all_nodes" else lab.directory / "away.sock")
    yield
    moved.rename(socket)


def test_commands_find_the_flows_that_a_scan_has(lab, any_reach):
    def same(command, wanted):
        found = lab.glocal.json(*command)["flows"]
        assert found and [flow["tuple"] for flow in found] == sorted(flow["tuple"] for flow in flows if wanted(flow)), command
        return found

    flows, translations = scanned(lab, "flows"), {row["original"]: row["tuple"] for row in scanned(lab, "translations")}
    same(["flow", "ls"], lambda _: True)
    same(["flow", "ls", "--service", "datagrams", "--edge", "sub-edge", "--tenant", 0, "--source", FEW],
         lambda flow: f" {FEW}:" in flow["tuple"])
    for option in ("--service", "web"), ("--edge", "dc1"), ("--tenant", 1), ("--source", "fd00::/8"):
        assert lab.glocal.json("flow", "ls", *option) == {"flows": []}
    same(["subscriber", "show", FEW], lambda flow: f" {FEW}:" in flow["tuple"])
    same(["chain", "show", flows[0]["path"]], lambda flow: flow["path"] == flows[0]["path"])
    same(["flow", "show", translations[flows[0]["tuple"]]], lambda flow: flow is flows[0])
    for flow in same(["flow", "show", f"{MANY}:10003"], lambda flow: f"{MANY}:10003" in flow["tuple"]):
        assert flow["usage"]["packets"] > 0 and flow["translations"][0]["tuple"] == translations[flow["tuple"]]
    counts = {row[0]: int(row[-1]) for row in map(str.split, lab.glocal("chain", "ls").stdout.splitlines()[1:]) if row[-1] != "0"}
    assert counts == collections.Counter(flow["path"] for flow in flows)
    assert lab.glocal("flow", "show", "10.9.9.9", check=False).returncode == 6


def test_no_flow_is_missing_while_the_slots_of_a_stopped_node_fail_over(lab):
    lab["store3"].run("kill", "-STOP", pid := lab.nodes()["store3"]["pid"])
    assert len(lab.glocal.json("subscriber", "show", FEW)["flows"]) == PORTS
    lab["store3"].run("kill", "-CONT", pid)
