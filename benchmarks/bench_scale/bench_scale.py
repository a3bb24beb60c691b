"""What an edge and a store node take, in simulated networks of growing size (tests/edges/large_network.hpp)."""

import argparse
import json
import os
import pathlib
import subprocess
import sys
from typing import Any

from benchmarks.log_plot import write_log_plot

SIMULATION = "build/release/tests/edges/edges_test"
COLUMNS = "{:>6}{:>6}{:>11}{:>9}{:>9}{:>12}{:>8}{:>10}{:>12}{:>8}"
MIB = 1 << 20


def tens(text: str) -> int:
    if not text.isdecimal() or int(text) % 10 != 0 or not 10 <= int(text) <= 4000:
        raise argparse.ArgumentTypeError(f"{text} is no multiple of 10 from 10 to 4000")
    return int(text)


def simulate(edges: int, real: int) -> Any:
    done = subprocess.run([SIMULATION, "scale"], env={**os.environ, "GLOCAL_EDGES": str(edges), "GLOCAL_REAL_EDGES": str(real)},
                          text=True, capture_output=True)
    if done.returncode != 0:
        sys.exit(f"{done.stdout}\nfailed: GLOCAL_EDGES={edges} GLOCAL_REAL_EDGES={real} {SIMULATION} scale")
    return json.loads(next(line for line in done.stdout.splitlines() if line.startswith("{")))


def cells(node: dict[str, float]) -> list[str]:
    return [f"{node['memory'] / MIB:.1f}", f"{node['messages']:.0f}", f"{node['message_bytes'] / 1000:.0f}"]


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/sim-edges --scale", description=__doc__)
    parser.add_argument("--edges", type=tens, nargs="+", default=[10, 100, 1000], help="sizes of the network (10 100 1000)")
    parser.add_argument("--real", type=tens, default=100, help="of its edges, at most so many are real (%(default)s)")
    parser.add_argument("--output", type=pathlib.Path, default="build/bench", help="for scale.json and the plots (%(default)s)")
    options = parser.parse_args()

    print(COLUMNS.format("edges", "real", "mappings", "cached", "edge MiB", "messages/s", "kB/s", "store MiB", "messages/s", "kB/s"))
    rows = []
    for edges in sorted(options.edges):
        row = simulate(edges, options.real)
        rows.append(row)
        print(COLUMNS.format(edges, row["real_edges"], f"{row['mappings']:,}", row["cache_entries"], *cells(row["edge"]),
                             *cells(row["store"])), flush=True)
    print("No packet went past its chain, and every connection is answered.")

    options.output.mkdir(parents=True, exist_ok=True)
    (options.output / "scale.json").write_text(json.dumps(rows, indent=1) + "\n")
    for figure, title, divisor, unit in (("memory", "Heap of one node", MIB, "MiB"),
                                         ("messages", "Control messages that one node sends and receives", 1, "/s")):
        plot = options.output / f"scale-{figure}.svg"
        write_log_plot(plot, title, "edges, each with 1,000 host mappings, 10 instances and a service",
                       [(name, colour, [(row["edges"], row[node][figure] / divisor) for row in rows])
                        for name, colour, node in (("an edge", "#0072b2", "edge"), ("a store node", "#d55e00", "store"))], unit)
        print(plot)


if __name__ == "__main__":
    main()
