"""How soon the console shows a cluster and a failure in it, and what it costs the nodes."""

import argparse
import pathlib
import time
from collections.abc import Callable

from testbed import Failure, Lab, eventually
from testbed.browser import Page, browser, console
from testbed.large_clusters import with_pops
from testbed.report import Report, demo_parser, run_demo

EDGES_OF_FIGURE3 = INSTANCES_OF_FIGURE3 = 4


def cpu_shares(pids: list[int], lasting: list[pathlib.Path], seconds: float) -> tuple[float, float]:
    """Shares of a core: of the processes, and of their threads that are not `lasting`. A node makes a thread for its API's
    requests, so the second is the console's cost without the actors' part, and without the noise of the rest."""
    def used_ns() -> tuple[int, int]:
        whole = new = 0
        for pid in pids:
            old = sum(int((task / "schedstat").read_text().split()[0]) for task in lasting if task.parts[2] == str(pid))
            total = time.clock_gettime_ns(~pid << 3 | 2)  # what clock_getcpuclockid(3) gives
            whole, new = whole + total, new + total - old
        return whole, new

    began, before = time.monotonic_ns(), used_ns()
    time.sleep(seconds)
    span, after = time.monotonic_ns() - began, used_ns()
    return (after[0] - before[0]) / span, (after[1] - before[1]) / span


def shown_at(holds: Callable[[], bool]) -> float:
    deadline = time.time() + 60
    while not holds():
        if time.time() > deadline:
            raise Failure("the page did not change within a minute")
        time.sleep(0.02)
    return time.time()


def time_failures(lab: Lab, report: Report, page: Page) -> None:
    with lab.fault("vnf", "opt-2", "--swallow"):
        shown = shown_at(lambda: page.shows(".instance.bad", "opt-2"))
        noticed = page.driver.execute_script("""
            const asked = await fetch('/api/events?kind=health', {headers: {Authorization: 'Bearer ' + localStorage.token}});
            return (await asked.json()).findLast(event => event.text.startsWith('instance opt-2 is down')).time_us / 1e6""")
        report.figure("from an edge's noticing a failed function to the screen", f"{shown - noticed:.2f} s")
    with lab.fault("kill", "inet-edge"):
        killed = time.time()
        report.figure("from an edge's death to the screen", f"{shown_at(lambda: page.shows('.box.bad', 'inet-edge')) - killed:.2f} s")


def run(lab: Lab, report: Report, options: argparse.Namespace) -> None:
    pops = options.edges - EDGES_OF_FIGURE3
    file = with_pops(pops)
    hosts = [f"pop-{n}" for n in range(pops)] or ["dc1"]
    file.add("vnf_classes", name="plain", driver="netns")
    for n in range(options.instances - INSTANCES_OF_FIGURE3):
        file.add_instance(f"plain-{n}", "plain", hosts[n % len(hosts)])
    lab.up(file, timeout_s=600)
    time.sleep(11)  # links are measured, and the threads that have answered `up` end
    pids = lab.daemons()
    lasting = [task for pid in pids for task in pathlib.Path(f"/proc/{pid}/task").iterdir()]
    without = cpu_shares(pids, lasting, options.seconds)
    began = time.time()
    with console(lab) as address:
        report.figure("from the start of 'glocal ui' to its address", f"{time.time() - began:.2f} s")
        with browser() as page:
            began = time.time()
            page.enter(address.replace("/#", "/topology#"))
            shown = shown_at(lambda: len(page.texts(".instance")) == int(options.instances))
            report.figure("from opening it to the whole topology", f"{shown - began:.2f} s")
            eventually(lambda: page.shows("[data-node=dc1]", "bit/s"), "the edges have rates")
            time.sleep(4)  # the nodes' past events have them asked early twice
            for what, closed, opened in zip(("nodes", "nodes' API threads"), without, cpu_shares(pids, lasting, options.seconds)):
                report.figure(f"{what}, share of a core", f"{closed:.1%} without the console, {opened:.1%} with it")
            time_failures(lab, report, page)
            if options.screenshot:
                page.save(options.screenshot)


if __name__ == "__main__":
    parser = demo_parser(__doc__)
    parser.add_argument("--edges", type=int, default=100)
    parser.add_argument("--instances", type=int, default=INSTANCES_OF_FIGURE3)
    parser.add_argument("--seconds", type=float, default=15, help="of each measurement of the nodes' processor time")
    parser.add_argument("--screenshot", type=pathlib.Path, help="save the topology there")
    given = parser.parse_args()
    run_demo(lambda lab, report: run(lab, report, given), given)
