"""The paper's argument: one workload is decided at its edge and at a distant centre, and then the centre is lost.

Two services of configs/central.yaml differ only in `decide`, and get the same connections at the same time. Times and
failures are those that the client sees. Exit 1 when a claim does not hold."""

import json
import statistics
import sys
import time
from pathlib import Path

from testbed import TOOLS, ClusterFile, Failure, Lab, eventually
from testbed.demos.central_plot import Connection, plot
from testbed.report import Report, add_offload_option, demo_parser, run_demo

SERVER, PORTS, CLAMPED_MSS = "203.0.113.9", {"local": 8001, "central": 8002}, 1200
STORE_DELAY_MS, CENTRE_DELAY_MS = 1, 20
RATE, SECONDS, LOSS_AT_S, LOSS_S = 20, 16, 4, 4


def all_ways_connect(lab: Lab) -> bool:
    tried = json.loads(lab["subscriber"].program("connections", "open", SERVER, 10, 0.5, *PORTS.values()).stdout)
    return all(each["setup_ms"] is not None for each in tried)


def between(connections: list[Connection], begin_s: float, end_s: float) -> list[Connection]:
    return [each for each in connections if begin_s <= each.at_s < end_s]


def failed(connections: list[Connection]) -> int:
    return sum(each.setup_ms is None for each in connections)


def median_ms(connections: list[Connection]) -> float:
    return statistics.median([each.setup_ms for each in connections if each.setup_ms is not None] or [float("nan")])


def print_table(ways: dict[str, list[Connection]], phases: dict[str, tuple[float, float]]) -> None:
    print(f"\n  {'':<26}{'decide':<9}{'connections':>12}{'failed':>8}{'median set-up':>15}")
    for phase, span in phases.items():
        for way, its in ways.items():
            some = between(its, *span)
            setup = "-" if failed(some) == len(some) else f"{median_ms(some):.1f} ms"
            print(f"  {phase:<26}{way:<9}{len(some):>12}{failed(some):>8}{setup:>15}")
    print()


def run_workload(lab: Lab) -> tuple[list[dict[str, float]], float]:
    """The client's rows, and by when the centre was gone."""
    client = lab["subscriber"].start_program("connections", "open", SERVER, RATE, SECONDS, *PORTS.values())
    time.sleep(LOSS_AT_S)
    lab.glocal("fault", "kill", "centre", "--for", f"{LOSS_S}s")
    lost_at = time.monotonic()
    output = client.communicate(timeout=SECONDS + 60)[0]
    if client.returncode != 0:
        raise Failure(f"the client failed: {output}")
    return json.loads(output), lost_at


def run(lab: Lab, report: Report, plot_file: Path, offload: str = "auto") -> None:
    file = ClusterFile.shipped("central")
    file.section("flow")["offload"] = offload
    lab.up(file)
    lab["web"].start_program("connections", "serve", SERVER, *PORTS.values()).expect("listening")
    for node, delay_ms in (("store", STORE_DELAY_MS), ("centre", CENTRE_DELAY_MS)):
        lab.glocal("fault", "link", node, "--network", "management", "--delay", f"{delay_ms}ms")
    eventually(lambda: all_ways_connect(lab), "both services carry connections")
    for way, port in PORTS.items():
        traced = lab.glocal("trace", "--simulate", f"tcp 10.1.0.7:4000 > {SERVER}:{port}", "--at", "sub-edge").stdout
        report.check(("at MANO centre" in traced) == (way == "central") and "decided" in traced,
                     f"a trace says who decides for '{way}'",
                     next((" ".join(line.split()[1:]) for line in traced.splitlines() if " decided " in line), traced))

    rows, lost_at = run_workload(lab)
    began = rows[0]["at"]
    ways = {way: [Connection(row["at"] - began, row["setup_ms"]) for row in rows if row["port"] == port] for way, port in PORTS.items()}
    lost_s = lost_at - began
    # Half a second at each end of the outage belongs to no phase: the command takes time, and questions are under way.
    before, during, after = (0, lost_s - 0.5), (lost_s, lost_s + LOSS_S - 0.5), (SECONDS - 2, SECONDS + 1)
    local, central = ways["local"], ways["central"]
    extra_ms = median_ms(between(central, *before)) - median_ms(between(local, *before))
    report.check(extra_ms > 1.5 * CENTRE_DELAY_MS, "a central decision costs the round trip to the centre",
                 f"{extra_ms:.1f} ms more")
    report.check(failed(between(central, *before)) == 0, "with the centre, no central connection fails",
                 len(between(central, *before)))
    report.check(0 < failed(between(central, *during)) == len(between(central, *during)), "without it, all fail",
                 failed(between(central, *during)))
    report.check(failed(local) == 0, "no local connection fails", f"{failed(local)} of {len(local)}")
    report.check_eventually(lambda: all_ways_connect(lab), "central connections succeed again when the centre is back")
    sizes = {row["mss"] for row in rows if row["setup_ms"] is not None}
    report.check(max(sizes, default=sys.maxsize) <= CLAMPED_MSS, "each connection has crossed the chain",
                 f"segment sizes {sorted(sizes)}")

    print_table(ways, {"before": before, "the centre is down": during, "the last two seconds": after})
    plot_file.write_text(plot(ways, SECONDS, (lost_s, lost_s + LOSS_S),
                              f"{RATE} connections a second each; one way, the store is {STORE_DELAY_MS} ms away "
                              f"and the centre {CENTRE_DELAY_MS} ms"))
    for way, its in ways.items():
        report.figure(f"{way}: median set-up, ms", round(median_ms(between(its, *before)), 1))
        report.figure(f"{way}: failed connections", failed(its))
    report.figure("plot", str(plot_file))


def main() -> None:
    parser = demo_parser(__doc__)
    parser.add_argument("--plot", type=Path, default=TOOLS.parent / "central.svg", help="where the SVG goes")
    add_offload_option(parser)
    options = parser.parse_args()
    if not options.plot.parent.is_dir():
        parser.error(f"--plot: there is no folder {options.plot.parent}")
    run_demo(lambda lab, report: run(lab, report, options.plot, options.offload), options)


if __name__ == "__main__":
    main()
