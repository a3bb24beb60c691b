"""What an OpenFlow switch costs a first packet, and how fast its edge fills its table beside `ovs-ofctl add-flows`.

Figure 3 gets a second subscriber at an edge without a switch, and both open connections in turns. Then the switch is given
entries for UDP flows. It loses them several times, and the edge and ovs-ofctl write the same ones again in turns; the time from
the oldest entry to the newest counts, by the switch's own clock."""

import statistics

from testbed import ClusterFile, Lab, eventually
from testbed.ovs import Switch, add_switches
from testbed.report import Report, demo_parser, run_demo
from testbed.web import GOOD

# The time until a closed port refuses: a first packet's way through the chain, and an answer's.
CONNECT = f"""
import socket, time
for _ in range(100):
    with socket.socket() as one:
        began = time.perf_counter()
        one.connect_ex(("{GOOD}", 80))
        print(time.perf_counter() - began)
    time.sleep(0.005)
"""
# Each flow gets a packet at least every few seconds, so that none is idle.
SEND = f"""
import itertools, socket, sys, time
out = socket.socket(type=socket.SOCK_DGRAM)
for turn in itertools.count():
    for port in range(int(sys.argv[1])):
        out.sendto(b"", ("{GOOD}", 10000 + port))
        if port % 100 == 0:
            time.sleep(0.005)
    time.sleep(0 if turn < 20 else 3)
"""
ROUNDS = 5
FOREIGN_TABLE = 5


def first_packets(lab: Lab, report: Report) -> None:
    times: dict[str, list[float]] = {"subscriber": [], "neighbour": []}
    for _ in range(ROUNDS):
        for host, seen in times.items():
            seen += [1e3 * float(line) for line in lab[host].python(CONNECT).stdout.split()]
    with_switch, without = (statistics.median(seen) for seen in times.values())
    report.figure("a first packet and its answer, median, with and without the switch (aim: 1 ms more)",
                  f"{with_switch:.2f} ms, {without:.2f} ms")


def rate_of(ages: list[float]) -> float:
    return len(ages) / (max(ages) - min(ages))


def installs(lab: Lab, report: Report, count: int) -> None:
    switch, ours, theirs = Switch(lab, "sub-edge"), [], []

    def is_filled() -> bool:
        return int(switch.ofctl("dump-aggregate", "table=1,udp").rpartition("flow_count=")[2]) == count

    with lab["subscriber"].start_python(SEND, count):
        eventually(is_filled, "each flow has its entry", 120)
        same = "".join(f"table={FOREIGN_TABLE}," + entry.text.replace("goto_table:2", f"goto_table:{FOREIGN_TABLE + 1}") + "\n"
                       for entry in switch.flows("udp"))
        for _ in range(ROUNDS):
            switch.ofctl("del-flows", "table=1,udp")
            eventually(lambda: bool(switch.offload()["entries"] >= count) and is_filled(), "the edge has written them again", 60)
            ours.append(rate_of([entry.age_s for entry in switch.flows("udp")]))
            switch.ofctl("add-flows", "-", input=same)
            theirs.append(rate_of([entry.age_s for entry in switch.entries() if entry.table == FOREIGN_TABLE]))
            switch.ofctl("del-flows", f"table={FOREIGN_TABLE}")
    ratio = statistics.median(one / other for one, other in zip(ours, theirs))
    report.figure(f"{count} entries, a second, by the edge and by ovs-ofctl (aim: 0.8)",
                  f"{statistics.median(ours):.0f}, {statistics.median(theirs):.0f}; ratio {ratio:.2f}")


def run(lab: Lab, report: Report, count: int) -> None:
    file = ClusterFile.shipped("figure3")
    add_switches(file, "sub-edge")
    neighbour = {"name": "neighbour", "addresses": ["10.1.1.7/24"]}
    file.add_edge("plain-edge", {"name": "subscribers", "gateway": "10.1.1.1/24", "host": neighbour})
    file.service("web")["match"][0]["source"] = "10.1.0.0/23"
    lab.up(file)
    first_packets(lab, report)
    installs(lab, report, count)


if __name__ == "__main__":
    parser = demo_parser(__doc__)
    parser.add_argument("--flows", type=int, default=10_000, help="how many entries are written")
    options = parser.parse_args()
    run_demo(lambda lab, report: run(lab, report, options.flows), options)
