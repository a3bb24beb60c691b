"""What Figure 3 costs while it carries no traffic."""

import re
import time
from pathlib import Path

from testbed import ClusterFile, Lab
from testbed.report import Report, demo_parser, run_demo
from testbed.store import etcds

EDGES = 4


def used_s(pids: list[int]) -> float:
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)  # what clock_getcpuclockid(3) gives


def mebibytes(pid: int) -> tuple[int, int]:
    """Resident, and the same with each shared page divided among its users."""
    sizes = dict(re.findall(r"^(\w+):\s+(\d+) kB", Path(f"/proc/{pid}/smaps_rollup").read_text(), re.M))
    return int(sizes["Rss"]) // 1024, int(sizes["Pss"]) // 1024


def run(lab: Lab, report: Report, seconds: float) -> None:
    lab.up(ClusterFile.shipped("figure3"))
    time.sleep(8)  # the threads that have answered `up` end
    nodes, members = lab.daemons(), etcds(lab)
    began, before = time.monotonic(), (used_s(nodes), used_s(members))
    time.sleep(seconds)
    span = time.monotonic() - began
    ours, theirs = (used_s(nodes) - before[0]) / span, (used_s(members) - before[1]) / span
    report.figure("share of a core (aim: 5 %), and etcd's part", f"{ours + theirs:.1%}, {theirs:.1%}")
    largest = sorted(map(mebibytes, nodes))[-EDGES:]
    report.figure("each edge's MiB (aim: 80), resident and proportional", ", ".join(f"{rss} and {pss}" for rss, pss in largest))


if __name__ == "__main__":
    parser = demo_parser(__doc__)
    parser.add_argument("--seconds", type=float, default=10, help="how long the processor time is measured")
    options = parser.parse_args()
    run_demo(lambda lab, report: run(lab, report, options.seconds), options)
