"""Figure 4 of the paper: Figure 3 with all its checks, where the subscriber's edge and the firewalls' edge each have an Open
vSwitch as their exact-match stage. Then the controller and the switch are each restarted under traffic.

What the switches carry is judged by their own counters."""

import time
from pathlib import Path

from testbed import ClusterFile, Lab, eventually
from testbed.demos import figure3
from testbed.ovs import Switch, add_switches
from testbed.report import Report, demo_parser, run_demo
from testbed.web import GOOD, WebServer, url

STEADY_PORT, DOWNLOADS = 81, 16
FOREIGN = 0xF0E1
# Those of a connection at each edge: one in and one out, and at dc1 as many again at the firewall's arms.
ENTRIES = {"sub-edge": 2, "dc1": 4}


def check_share(lab: Lab, report: Report, switches: list[Switch], web: WebServer) -> None:
    print("\none long download", flush=True)
    with (web.root / "long.bin").open("wb") as file:
        file.truncate(1 << 32)
    eventually(lambda: not any(switch.flows() for switch in switches), "the entries of closed connections are gone")
    with lab["subscriber"].start("curl", "-so", "/dev/null", "--noproxy", "*", "--limit-rate", "20M", url(GOOD, "long.bin")):
        eventually(lambda: all(len(switch.flows()) == ENTRIES[switch.edge] for switch in switches), "its entries are in the switches")
        before = [switch.received() for switch in switches]
        eventually(lambda: switches[0].received()[0] > before[0][0] + 50_000, "it has gone on for 50,000 packets", 120)
        for switch, (came_before, punted_before) in zip(switches, before):
            came, punted = switch.received()
            came, punted = came - came_before, punted - punted_before
            report.check(punted < came / 2 and any(entry.packets for entry in switch.flows("tp_src=80,")),
                         f"the switch of {switch.edge} carries it, by its own counters",
                         f"{came} packets came, {punted} went to the software switch")
            report.figure(f"a download's packets that do not reach the lcore of {switch.edge} (aim: 99 %)", f"{1 - punted / came:.2%}")
        print(lab.glocal("status").stdout.split("\n\n")[3], flush=True)


def check_carried(report: Report, switches: list[Switch], claim: str) -> None:
    def are_carried(switch: Switch) -> bool:
        entries = switch.flows(f"={STEADY_PORT}")
        return len(entries) == DOWNLOADS * ENTRIES[switch.edge] and all(entry.packets > 0 for entry in entries)

    report.check_eventually(lambda: all(switch.has_overlay() and are_carried(switch) for switch in switches), claim, 60,
                            evidence=lambda _: f"{DOWNLOADS} downloads")


def check_unbroken(report: Report, log: Path, event: str, since_s: float) -> None:
    lines = [line.split() for line in log.read_text().splitlines()]
    report.check(not any("broken" in line for line in lines), f"no connection breaks when {event}", f"{DOWNLOADS} downloads")
    pauses = [float(line[1]) for line in lines if float(line[0]) > since_s]
    report.figure(f"longest pause when {event}", f"{max(pauses):.2f} s" if pauses else "under 0.1 s")


def check_restarts(lab: Lab, report: Report, switches: list[Switch]) -> None:
    log, switch = lab.write("pauses", ""), switches[1]
    lab["web"].start_program("steady", "serve", GOOD, STEADY_PORT)
    lab["web"].await_listener(STEADY_PORT)
    with lab["subscriber"].start_program("steady", "fetch", GOOD, STEADY_PORT, DOWNLOADS, log):
        print(f"\nthe controller at {switch.edge} is killed", flush=True)
        check_carried(report, switches, "the switches carry the downloads")
        old = {entry.cookie for entry in switch.entries()}
        switch.ofctl("add-flow", f"cookie={FOREIGN},table=1,priority=7,arp,actions=drop")
        began = time.monotonic()
        lab.kill(switch.edge)
        report.check_eventually(lambda: not old & {entry.cookie for entry in switch.entries()},
                                "its next process leaves no stale entry", 60, evidence=lambda _: f"{len(old)} replaced")
        check_carried(report, switches, "the switches carry them again")
        report.check(FOREIGN in {entry.cookie for entry in switch.entries()}, "another controller's entry is still there", hex(FOREIGN))
        check_unbroken(report, log, "the controller restarts", began)

        print(f"\nthe switch of {switch.edge} crashes", flush=True)
        sessions, began = switch.offload()["switch"]["sessions"], time.monotonic()
        lab[switch.edge].run("kill", "-ABRT", switch.pid())
        report.check_eventually(lambda: bool(switch.offload()["switch"]["sessions"] > sessions), "the edge has a new session", 60,
                                evidence=lambda _: "glocal status")
        check_carried(report, switches, "its tables are filled again, and it carries the downloads")
        check_unbroken(report, log, "the switch restarts", began)
    report.check_eventually(lambda: not any(switch.flows() for switch in switches), "their entries go when the downloads end",
                            evidence=lambda _: "ovs-ofctl dump-flows")


def run(lab: Lab, report: Report) -> None:
    file = ClusterFile.shipped("figure3")
    file.service("web")["match"][0]["destination_ports"] = f"80-{STEADY_PORT}"
    add_switches(file, *ENTRIES)
    web, switches = figure3.run(lab, report, file), [Switch(lab, edge) for edge in ENTRIES]
    check_share(lab, report, switches, web)
    check_restarts(lab, report, switches)


if __name__ == "__main__":
    run_demo(run, demo_parser(__doc__).parse_args())
