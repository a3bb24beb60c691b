"""What a function costs its edge in each mode. One cluster has a routed function, a transparent one and a mirror at the same edge,
all without rules. They take turns, and the medians of the rounds count, also of the ratios to the routed one.

    scripts/bench modes
    scripts/bench modes --offload auto --json

edge_ns_packet: CPU time of that edge's glocald for each of 20,000 small datagrams a second. It includes the function's own
forwarding, which the kernel does within the edge's system calls.
tcp_gbit_s: four downloads at once."""

import argparse
import json
import signal
import statistics
import subprocess
import sys

from benchmarks.bench_chain.rows import figure3_with_defaults
from benchmarks.bench_chain.traffic import UDP_PAYLOAD_BYTES, Figures, Network, measure, positive
from testbed import ClusterFile, Failure, Lab
from testbed.web import GOOD

# Each mode's service has a thousand ports from this one on.
FIRST_PORTS = {"routed": 5000, "transparent": 6000, "mirror": 7000}
DATAGRAMS_PER_SECOND = 20_000


def instance_of(mode: str) -> str:
    """Short, so that the devices of its arms are named after it."""
    return mode[:6]


def cluster_with_modes(offload: str) -> ClusterFile:
    cluster = figure3_with_defaults()
    cluster["flow"] = {"offload": offload}
    cluster["vnf_classes"] = [{"name": mode, "mode": mode} for mode in FIRST_PORTS]
    cluster["instances"] = [{"name": instance_of(mode), "class": mode, "node": "dc1"} for mode in FIRST_PORTS]
    cluster["services"] = [{"name": mode, "chain": [mode],
                            "match": [{"protocol": protocol, "source": "10.1.0.0/24", "destination_ports": f"{first}-{first + 999}"}
                                      for protocol in ("tcp", "udp")]} for mode, first in FIRST_PORTS.items()]
    return cluster


def edge_cpu_ns(lab: Lab) -> int:
    return sum(int(line.split()[0]) for line in lab["dc1"].sh(f"cat /proc/{lab.nodes()['dc1']['pid']}/task/*/schedstat").splitlines())


def one_turn(network: Network, seconds: int) -> Figures:
    before = edge_cpu_ns(network.lab)
    end = network.iperf3(seconds, "--udp", "--bitrate", DATAGRAMS_PER_SECOND * UDP_PAYLOAD_BYTES * 8, "--length", UDP_PAYLOAD_BYTES)
    spent = edge_cpu_ns(network.lab) - before
    return {"edge_ns_packet": spent / (end["sum_received"]["bytes"] / UDP_PAYLOAD_BYTES),
            "tcp_gbit_s": measure(network, "tcp", seconds)["tcp_gbit_s"]}


def run_rounds(wanted: argparse.Namespace) -> list[dict[str, Figures]]:
    with Lab() as lab:
        lab.up(cluster_with_modes(wanted.offload))
        networks = [Network(mode, lab, GOOD, [("dc1", [instance_of(mode)])], last_port=first) for mode, first in FIRST_PORTS.items()]
        return [{network.name: one_turn(network, wanted.seconds) for network in networks} for _ in range(wanted.rounds)]


def main() -> int:
    parser = argparse.ArgumentParser("scripts/bench modes", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--offload", choices=("off", "auto"), default="off", help="flow.offload (default: off, so that the lcore forwards)")
    parser.add_argument("--seconds", type=positive, default=2, help="of one measurement (default: 2)")
    parser.add_argument("--rounds", type=positive, default=5, help="turns of each mode (default: 5)")
    parser.add_argument("--json", action="store_true", help="print JSON")
    wanted = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the cluster is taken down
    try:
        rounds = run_rounds(wanted)
    except (Failure, OSError, subprocess.SubprocessError) as error:
        print(f"bench_modes: {error}", file=sys.stderr)
        return 1
    medians = {figure: {mode: {"median": statistics.median(each[mode][figure] for each in rounds),
                               "of_routed": statistics.median(each[mode][figure] / each["routed"][figure] for each in rounds)}
                        for mode in FIRST_PORTS} for figure in rounds[0]["routed"]}
    if wanted.json:
        print(json.dumps({"medians": medians, "rounds": rounds}, indent=1))
        return 0
    for figure, by_mode in medians.items():
        for mode, row in by_mode.items():
            print(f"{figure:<16}{mode:<13}{row['median']:>10.2f}{row['of_routed']:>8.2f} of routed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
