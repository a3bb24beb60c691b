"""What connections notice when their firewall and NAT are lost or drained, and what sessions cost new connections.

Short connections go in turns through a strict firewall with sessions and through the same without. Then many idle TCP connections
and one busy UDP flow cross that firewall and the example CGNAT at one edge. The edge is killed and cut off, and when it is back,
the instances at the other edge are drained."""

import math
import statistics
import time

from testbed import ClusterFile, Lab, eventually
from testbed.functions import STRICT_CONNTRACK, await_health, start_function
from testbed.report import Report, demo_parser, run_demo
from testbed.web import GOOD

WITH, WITHOUT, PULSE, FIRST_HELD = 8001, 8002, 8003, 8010
PER_PROCESS, CHURNERS, ROUNDS, ROUND_S = 12_500, 4, 5, 2


def new_connections(lab: Lab, report: Report) -> None:
    lab["subscriber"].sh("sysctl -qw net.ipv4.tcp_tw_reuse=1")
    churners = {port: [lab["subscriber"].start_program("crowd", "churn", GOOD, port) for _ in range(CHURNERS)] for port in (WITH, WITHOUT)}
    rates: dict[int, list[float]] = {port: [] for port in churners}
    for _ in range(ROUNDS):
        for port, all_of_it in churners.items():
            for each in all_of_it:
                each.tell(str(ROUND_S))
            rates[port].append(sum(int(each.line()) for each in all_of_it) / ROUND_S)
    ours, theirs = rates.values()
    ratio = statistics.median(one / other for one, other in zip(ours, theirs))
    report.figure("new connections a second, with and without sessions (aim: 0.9)",
                  f"{statistics.median(ours):.0f}, {statistics.median(theirs):.0f}; ratio {ratio:.2f}")


def changes(lab: Lab, report: Report, count: int, only_loss: bool) -> None:
    holders = []
    for port, first in enumerate(range(0, count, PER_PROCESS), FIRST_HELD):
        lab["web"].start_program("crowd", "serve", GOOD, port).expect("listening")
        holders.append(lab["subscriber"].start_program("crowd", "hold", GOOD, port, min(PER_PROCESS, count - first)))
    pulse = lab["subscriber"].start_program("crowd", "pulse", GOOD, PULSE)

    def alive() -> int:
        for each in holders:
            each.tell("")
        return sum(int(each.line()) for each in holders)

    def pulse_since() -> tuple[int, float]:
        pulse.tell("")
        lost, pause = pulse.line().split()
        return int(lost), float(pause)

    def has_left_dc1() -> bool:
        time.sleep(1)  # asking takes the processors that are measured
        paths = lab.glocal.json("chain", "ls")["paths"]
        return not any({"fw-1", "cgnat-1"} & set(row["instances"]) for row in paths if row["service"].startswith("held"))

    report.check((found := alive()) == count, "the connections are open", found)
    for name in ("fw", "cgnat"):
        lab.glocal("vnf", "start", f"{name}-2", "--class", name, "--at", "dc2")
    time.sleep(2)  # younger connections may break
    pulse_since()
    with lab.fault("kill", "dc1"), lab.fault("link", "dc1", "--down"):
        eventually(has_left_dc1, "the heirs have the paths", 120)
        report.figure(f"a datacentre with {count} connections is lost: the longest pause (aim: 1 s)", f"{pulse_since()[1]:.2f} s")
        report.check((found := alive()) == count, "all connections go on", found)
    if only_loss:
        return
    await_health(lab, timeout_s=120)
    time.sleep(10)  # its instances forget the paths that have left
    pulse_since()
    began = time.monotonic()
    for name in ("fw-2", "cgnat-2"):
        lab.glocal("vnf", "drain", name, timeout=200)
    took_s, (lost, pause) = time.monotonic() - began, pulse_since()
    report.figure("its heirs are drained in turn: the time, lost packets (aim: 0), the longest pause",
                  f"{took_s:.1f} s, {lost}, {pause:.2f} s")
    report.check((found := alive()) == count, "all connections go on", found)


def run(lab: Lab, report: Report, count: int, paths: int, only_loss: bool) -> None:
    file = ClusterFile.shipped("functions")
    file["flow"]["capacity"] = 4 * count + 65536
    lab.up(file)
    start_function(lab, {"name": "fw", "setup": STRICT_CONNTRACK}, "fw-1")
    start_function(lab, {"name": "plain", "setup": STRICT_CONNTRACK, "sessions": False}, "plain-1")
    whole_addresses = {"subscribers": ["10.1.0.0/24"], "pool": ["198.51.100.0/24"], "ports": 64_512}  # one subscriber has all connections
    start_function(lab, {"name": "cgnat", "nat": whole_addresses}, "cgnat-1")
    chains = {"with": ([WITH], ["fw"]), "without": ([WITHOUT], ["plain"])}
    held = [PULSE, *range(FIRST_HELD, FIRST_HELD + math.ceil(count / PER_PROCESS))]
    chains |= {f"held-{number}": (held[number::paths], ["fw", "cgnat"]) for number in range(min(paths, len(held)))}
    match = {"source": "10.1.0.0/24", "protocol": ["tcp", "udp"]}
    lab.apply(services=[{"name": name, "match": [match | {"destination_ports": port} for port in ports], "chain": chain}
                        for name, (ports, chain) in chains.items()])
    lab.await_edges(*chains)
    for port in (WITH, WITHOUT, PULSE):
        lab["web"].start_program("crowd", "serve", GOOD, port).expect("listening")
    if not only_loss:
        new_connections(lab, report)
    changes(lab, report, count, only_loss)


if __name__ == "__main__":
    parser = demo_parser(__doc__)
    parser.add_argument("--connections", type=int, default=100_000, help="how many are held")
    parser.add_argument("--paths", type=int, default=1, help=f"how many paths they are spread over, {PER_PROCESS} at a time")
    parser.add_argument("--only-loss", action="store_true", help="leaves out the new connections and the drain")
    options = parser.parse_args()
    run_demo(lambda lab, report: run(lab, report, options.connections, options.paths, options.only_loss), options)
