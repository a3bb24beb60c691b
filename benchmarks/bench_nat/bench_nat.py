"""The carrier-grade NAT beside a plain `snat` function, with many subscribers, and with a long history.
docs/performance.md has the method."""

import functools
import json
import statistics
import time
from collections.abc import Callable

from testbed import ClusterFile, Lab, eventually
from testbed.access import account
from testbed.cluster_file import nft
from testbed.functions import SUBSCRIBER, start_function
from testbed.report import Report, demo_parser, run_demo
from testbed.web import GOOD

OURS, PLAIN = 8001, 8003
CHURNERS, ROUNDS, ROUND_S = 4, 5, 2
SNAT = nft('table ip nat { chain out { type nat hook postrouting priority srcnat; oifname "out.*" snat to 198.19.0.1 fully-random; }; }')
# One subscriber has all connections, so it has a whole address.
WHOLE_ADDRESSES = {"subscribers": ["10.1.0.0/24"], "pool": ["198.51.100.0/24"], "ports": 64_512}
CHANGES, HOLDERS = 365, 365


def compare(report: Report, what: str, measure: Callable[[int], float]) -> None:
    ours, theirs = zip(*((measure(OURS), measure(PLAIN)) for _ in range(ROUNDS)))
    ratio = statistics.median(one / other for one, other in zip(ours, theirs))
    report.figure(f"{what}, through `nat` and plain `snat` (aim: 0.9)",
                  f"{statistics.median(ours):.5g}, {statistics.median(theirs):.5g}; ratio {ratio:.2f}")


def forwarding(lab: Lab, report: Report) -> None:
    def gigabits(port: int) -> float:
        said = lab["subscriber"].run("iperf3", "-c", GOOD, "-p", port + 1, "-t", ROUND_S, "-J").stdout
        return float(json.loads(said)["end"]["sum_received"]["bits_per_second"]) / 1e9

    def connections(port: int) -> float:
        for each in churners[port]:
            each.tell(str(ROUND_S))
        return sum(int(each.line()) for each in churners[port]) / ROUND_S

    for port in (OURS, PLAIN):
        lab["web"].start_program("crowd", "serve", GOOD, port).expect("listening")
        lab["web"].start("iperf3", "-s", "-p", port + 1, "--logfile", "/dev/null")
        lab["web"].await_listener(port + 1)
    compare(report, "TCP in Gbit/s", gigabits)
    lab["subscriber"].sh("sysctl -qw net.ipv4.tcp_tw_reuse=1")
    churners = {port: [lab["subscriber"].start_program("crowd", "churn", GOOD, port) for _ in range(CHURNERS)] for port in (OURS, PLAIN)}
    compare(report, "new connections a second", connections)


def many_subscribers(lab: Lab, report: Report) -> None:
    def owns_all() -> bool:
        return any((each["instance"], each["owned_groups"]) == ("large-1", 8) for each in lab.api("dc1").json("nat/edge")["instances"])

    began = time.monotonic()
    start_function(lab, {"name": "large", "nat": {"subscribers": ["100.64.0.0/16"], "pool": ["198.19.128.0/21"], "ports": 2016}}, "large-1")
    eventually(owns_all, "it gives out ports", 60)
    report.figure("65,536 subscribers are in force, from the apply of their class (aim: 5 s)", f"{time.monotonic() - began:.1f} s")


def long_history(lab: Lab, report: Report) -> None:
    """A change of the pool and a new holder for each day of a year."""
    for day in range(CHANGES):
        lab.api("store1").json("catalogue/apply", {"move_blocks": True, "text": ClusterFile(vnf_classes=[
            {"name": "ours", "nat": WHOLE_ADDRESSES | {"ports": 64_512 - day}}]).text()})
        time.sleep(0.1)  # the history is written every 2 s, and the catalogue keeps 32 versions
    for day in range(HOLDERS):
        for status in ("Start", "Stop"):
            account(lab["store1"], lab.file.node("store1")["radius"]["listen"], "only-for-labs", status, f"user{day}",
                    f"Framed-IP-Address = {SUBSCRIBER}")
    who = functools.partial(lab.glocal, "nat", "who", "198.51.100.7:2000")
    times = []
    for _ in range(21):
        began = time.monotonic()
        said = who().stdout
        times.append(time.monotonic() - began)
    report.check(f"user{HOLDERS - 1}" in said, "the last holder is named", said.splitlines()[-1])
    report.figure(f"`nat who` among {CHANGES} pools and {HOLDERS} holders (aim: 0.1 s)", f"{statistics.median(times):.3f} s")


def run(lab: Lab, report: Report) -> None:
    file = ClusterFile.shipped("functions")
    file["flow"]["capacity"] = 262_144
    store = file.node("store1")
    store["radius"] = {"listen": store["control"].replace(":7400", ":1813"), "secret": "only-for-labs", "sets": ["everybody"]}
    lab.up(file)
    start_function(lab, {"name": "ours", "nat": WHOLE_ADDRESSES}, "ours-1")
    start_function(lab, {"name": "plain", "rewrites": True, "tenants": [0], "setup": [SNAT]}, "plain-1")
    lab.apply(services=[{"name": name, "chain": [name], "match": [{"source": "10.1.0.0/24", "protocol": "tcp", "destination_ports": ports}]}
                        for name, ports in (("ours", [OURS, OURS + 1]), ("plain", [PLAIN, PLAIN + 1]))])
    lab.await_edges("ours", "plain")
    many_subscribers(lab, report)
    forwarding(lab, report)
    long_history(lab, report)


if __name__ == "__main__":
    run_demo(run, demo_parser(__doc__).parse_args())
