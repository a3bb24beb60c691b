"""Tables of flows and translations with more than a few pages: commands find in them what a scan does, by asking the store nodes to
search; and the same when a store node's API is out of reach, or the node stands still."""

import collections
import json
import pathlib
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts" / "demo.d"))

from figure3 import CLUSTER, CONFIG, EDGES, GOOD  # noqa: E402
from lab import TOP, await_edges, edited, eventually, glocal, glocal_json, in_host, run_directory, run_scenario  # noqa: E402
from lab import status_by_node  # noqa: E402

STORES = ("store1", "store2", "store3")
MANY, FEW, PORTS = "10.1.0.7", "10.1.0.8", 60
SOURCES = [(MANY, 10_000 + n) for n in range(70)] + [(FEW, 10_000)]
TEXT = edited(CONFIG.read_text(), [
    ("flow: {", "flow: {idle_timeout: 1h, "), (f"[{MANY}/24]", f"[{MANY}/24, {FEW}/24]"),
    ("vnf_classes:\n", (TOP / "examples/functions/cgnat.yaml").read_text()),
    ("\ninstances:\n", "\ninstances:\n  - {name: cgnat-1, class: cgnat, node: dc2}\n"),
]) + "  - {name: datagrams, match: [{protocol: udp, source: 10.1.0.0/24}], chain: [tcp-optimiser, cgnat]}\n"
SENDER = f"""
import socket, time
for source in {SOURCES}:
    with socket.socket(type=socket.SOCK_DGRAM) as out:
        out.bind(source)
        for port in range(1000, 1000 + {PORTS}):
            out.sendto(b"", ("{GOOD}", port))
    time.sleep(0.02)
"""


def scanned(table):
    return [json.loads(line)["value_decoded"] for line in glocal("scan", table, "-o", "json").stdout.splitlines()]


def has_all_rows():
    in_host("subscriber", sys.executable, "-c", SENDER)
    return len(scanned("flows")) == len(scanned("translations")) == len(SOURCES) * PORTS


def socket_of(node):
    return pathlib.Path(run_directory(), CLUSTER, f"{node}.sock")


def get(node, target):
    return json.loads(subprocess.check_output(["curl", "--silent", "--unix-socket", socket_of(node), f"http://node/api/v1/{target}"]))


def check_commands(report, when, flows, translations):
    def same(command, wanted):
        found = glocal_json(*command)["flows"]
        tuples = [flow["tuple"] for flow in found]
        report.check(tuples and tuples == sorted(flow["tuple"] for flow in flows if wanted(flow)),
                     f"{when}, '{' '.join(command)}' has the flows that a scan has", len(tuples))
        return found

    same(["flow", "ls"], lambda _: True)
    same(["subscriber", "show", FEW], lambda flow: f" {FEW}:" in flow["tuple"])
    same(["chain", "show", flows[0]["path"]], lambda flow: flow["path"] == flows[0]["path"])
    found = same(["flow", "show", f"{MANY}:10003"], lambda flow: f"{MANY}:10003" in flow["tuple"])
    report.check(all(flow["usage"]["packets"] > 0 and flow["translations"][0]["tuple"] == translations[flow["tuple"]] for flow in found),
                 "each with its counts and its translation", found[0])
    same(["flow", "show", translations[flows[0]["tuple"]]], lambda flow: flow is flows[0])
    counts = {row[0]: int(row[-1]) for row in map(str.split, glocal("chain", "ls").stdout.splitlines()[1:]) if row[-1] != "0"}
    report.check(counts == collections.Counter(flow["path"] for flow in flows), "'chain ls' counts each flow once", sum(counts.values()))
    report.check(glocal("flow", "show", "10.9.9.9", check=False).returncode == 6, "an address without flows is no match", "exit code")


def run(report, directory):
    (directory / "cluster.yaml").write_text(TEXT)
    glocal("up", directory / "cluster.yaml")
    await_edges(EDGES, "datagrams")
    eventually(has_all_rows, "all flows have their rows", 90)
    flows, translations = scanned("flows"), {row["original"]: row["tuple"] for row in scanned("translations")}

    searched = []
    for node in STORES:
        page = {"next_slot": 0}
        while "next_slot" in page:
            page = get(node, f"flows/search?count=by_path&slot={page['next_slot']}")
            searched += page["slots"]
    report.check(sorted(searched) == list(range(page["slot_count"])), "each slot is searched at one store node", len(searched))
    for query, word in ("slot=4096", "slot"), ("sources=10.1.0.700", "sources"), ("colour=red", "colour"):
        said = get("store1", f"flows/search?{query}")
        report.check(word in said.get("error", ""), f"{query} is refused", said)
    check_commands(report, "with all nodes", flows, translations)

    socket_of("store2").rename(directory / "away.sock")
    check_commands(report, "without store2's API", flows, translations)
    (directory / "away.sock").rename(socket_of("store2"))

    in_host("store3", "kill", "-STOP", status_by_node()["store3"]["pid"])
    found = glocal_json("subscriber", "show", FEW)["flows"]
    report.check(len(found) == PORTS, "no flow is missing while the slots of a stopped node fail over", len(found))


if __name__ == "__main__":
    sys.exit(run_scenario(run, CLUSTER))
