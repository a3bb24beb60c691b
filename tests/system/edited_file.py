"""Somebody edits a service in the cluster file, and reloads a node: it says that the catalogue stays in force, and how to change that."""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts" / "demo.d"))

from figure3 import CLUSTER, CONFIG, DECIDER, EDGES  # noqa: E402
from lab import await_edges, edited, eventually, glocal, run_directory, run_scenario  # noqa: E402
from reload import reload  # noqa: E402


def warnings_of(node):
    """All so far, once its present process has compared the file."""
    eventually(lambda: "cluster-file" not in glocal("actors", "tree", "--node", node).stdout, f"{node} has compared its file")
    log = pathlib.Path(run_directory(), CLUSTER, f"{node}.log").read_text()
    return [line for line in log.splitlines() if "differs from the catalogue" in line]


def run(report, directory):
    file = directory / "figure3.yaml"
    file.write_text(CONFIG.read_text())
    glocal("up", file)
    await_edges(EDGES, "web")
    report.check(not any(map(warnings_of, [*EDGES, "store1"])), "no node warns of the file that the catalogue was made of", "their logs")

    file.write_text(edited(CONFIG.read_text(), [("destination_ports: 80", "destination_ports: 8080")])
                    + "  - {name: all, priority: 1, match: [{protocol: udp}], chain: [firewall]}\n")
    reload(DECIDER)
    said = warnings_of(DECIDER)
    report.check(len(said) == 1 and " warning " in said[0] and "in service web and 1 more;" in said[0],
                 "a node warns once of a changed service and a new one", said)
    report.check("8080" not in glocal("service", "show", "web").stdout, "the catalogue stays in force", "service show")

    glocal(*said[0].partition("until you run: glocal ")[2].split())
    report.check("8080" in glocal("service", "show", "web").stdout, "the command that it names applies the file", "service show")
    reload(DECIDER)
    report.check(warnings_of(DECIDER) == said, "and then it warns no more", "its log")


if __name__ == "__main__":
    sys.exit(run_scenario(run, CLUSTER))
