"""The paper's Figure 5 from a running edge: what it forwards as a set grows, with the time and memory of `glocal set load`, the
rate of new flows, and the delay and cost of changes.

Packets come from addresses between the members', so each is looked up deep in the set and then passes. The sender, the edge and
the store share the machine. It fails when a step does; never for a time."""

import argparse
import contextlib
import json
import pathlib
import socket
import statistics
import time
from collections.abc import Callable, Iterator

from benchmarks.log_plot import write_log_plot
from testbed import ClusterFile, Lab
from testbed.host import PYTHON

HERE = pathlib.Path(__file__).resolve().parent
FIRST = 32 << 24
COLUMNS = "{members:>12}{load_s:>8}{edge_mib:>10}{store_mib:>11}{packets_per_s:>11}{changing_packets_per_s:>16}{changes_per_s:>11}" \
          "{change_ms:>11}{flows_per_s:>9}"


def lines(numbers: range, labelled: bool = True, first: int = 0) -> str:
    return "".join(socket.inet_ntoa((FIRST + first + 2 * at).to_bytes(4, "big")) + (f" s{at}\n" if labelled else "\n") for at in numbers)


def change_and_wait(lab: Lab, change: dict[str, str]) -> None:
    position = lab.api("store1").json("sets/change", {"name": "all", **change})["position"]
    while lab.api("edge").json("sets/edge")["sets"]["all"]["position"] != position:
        time.sleep(0.0005)


def peak_mib(lab: Lab, node: str) -> int:
    status = lab[node].sh(f"cat /proc/{lab.api(node).json('status')['pid']}/status")
    return int(status.partition("VmHWM:")[2].split()[0]) >> 10


@contextlib.contextmanager
def crowd(lab: Lab, members: int, who: str) -> Iterator[None]:
    lab["crowd"].run("ping", "-c", 1, "203.0.113.9")
    gateway = json.loads(lab["crowd"].run("ip", "-j", "neighbour", "show", "10.1.0.1").stdout)[0]["lladdr"]
    with lab["crowd"].start(PYTHON, HERE / "crowd.py", members, who, gateway).expect(""):
        yield


def rate_of(count: Callable[[], int], meanwhile: Callable[[], object]) -> int:
    before, began = count(), time.monotonic()
    meanwhile()
    return round((count() - before) / (time.monotonic() - began))


def churn(lab: Lab, members: int, options: argparse.Namespace) -> int:
    """Takes members from all over the set out and puts them back, in batches, at the wanted rate. Returns the rate that was reached."""
    stride, began, done = max(1, members // 2500), time.monotonic(), 0
    while time.monotonic() - began < options.seconds:
        some = range(done // 5000 % stride, members, stride)
        for verb in ("remove", "add"):
            change_and_wait(lab, {verb: lines(some, verb == "add")})
            done += len(some)
            time.sleep(max(0, began + done / options.changes_per_s - time.monotonic()))
    return round(done / (time.monotonic() - began))


def measure(lab: Lab, members: int, options: argparse.Namespace) -> dict[str, float]:
    with open(lab.directory / "members.txt", "w") as file:
        file.writelines(lines(range(first, min(first + 100_000, members))) for first in range(0, members, 100_000))
    began = time.monotonic()
    lab.glocal("set", "load", "all", lab.directory / "members.txt", timeout=3600)
    row = {"members": members, "load_s": round(time.monotonic() - began, 2),
           "edge_mib": peak_mib(lab, "edge"), "store_mib": peak_mib(lab, "store1")}
    delays = []
    for number in range(40):
        began = time.monotonic()
        change_and_wait(lab, {"add" if number % 2 else "remove": lines(range(number // 2, number // 2 + 1))})
        delays.append(time.monotonic() - began)
    row["change_ms"] = round(1000 * statistics.median(delays), 1)

    def forwarded() -> int:
        return lab["web"].interface_counters("eth0")["rx_packets"]

    with crowd(lab, members, "others"):
        row["packets_per_s"] = rate_of(forwarded, lambda: time.sleep(options.seconds))
        row["changing_packets_per_s"] = rate_of(forwarded, lambda: row.update(changes_per_s=churn(lab, members, options)))
    with crowd(lab, members, "members"):
        row["flows_per_s"] = rate_of(lambda: int(lab.api("edge").json("status")["edge"]["decided"]), lambda: time.sleep(options.seconds))
    return row


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--max-members", type=int, default=10_000_000, help="sizes go from 1,000 by powers of ten to this (%(default)s)")
    parser.add_argument("--members", type=int, action="append", help="only this size; repeatable")
    parser.add_argument("--seconds", type=float, default=3, help="of each measurement (%(default)s)")
    parser.add_argument("--changes-per-s", type=int, default=50_000, help="while it forwards (%(default)s)")
    parser.add_argument("--output", type=pathlib.Path, default="build/bench", help="for subscribers.json and subscribers.svg (%(default)s)")
    options = parser.parse_args()
    rows: list[dict[str, float]] = []

    with Lab() as lab:
        lab.up(ClusterFile.read(HERE / "cluster.yaml"))
        print(COLUMNS.format(members="members", load_s="load s", edge_mib="edge MiB", store_mib="store MiB", packets_per_s="packets/s",
                             changing_packets_per_s="while changing", changes_per_s="changes/s",
                             change_ms="change ms", flows_per_s="flows/s"))
        for members in options.members or [10 ** power for power in range(3, 9) if 10 ** power <= options.max_members]:
            rows.append(measure(lab, members, options))
            print(COLUMNS.format(**rows[-1]), flush=True)

    if rows:
        options.output.mkdir(parents=True, exist_ok=True)
        (options.output / "subscribers.json").write_text(json.dumps(rows, indent=1) + "\n")
        curves = (("packets", "#0072b2", "packets_per_s"), ("packets, changing", "#d55e00", "changing_packets_per_s"),
                  ("new flows", "#009e73", "flows_per_s"))
        write_log_plot(options.output / "subscribers.svg", "What a running edge forwards a second, among the members of a set", "members",
                       [(name, colour, [(row["members"], row[key] / 1e6) for row in rows]) for name, colour, key in curves])
        print(f"{options.output}/subscribers.json, {options.output}/subscribers.svg")


if __name__ == "__main__":
    main()
