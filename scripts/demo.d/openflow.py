"""Figure 4 of the paper: Figure 3 with all its checks, where the subscriber's edge and the firewalls' edge each have an Open
vSwitch as their exact-match stage. Then the controller and the switch are each restarted under traffic.

What the switches carry is judged by their own counters. Exit 1 when a check fails, 0 when all hold."""

import argparse
import pathlib
import sys
import time

import figure3
from figure3 import CLUSTER, GOOD
from lab import Report, edited, eventually, glocal, in_host, run_scenario, running, status_by_node
from ovs import Switch, with_switches

SWITCHES = (Switch("sub-edge"), Switch("dc1"))
STEADY = pathlib.Path(__file__).with_name("steady.py")
STEADY_PORT, DOWNLOADS = 81, 16
FOREIGN = 0xF0E1
# Those of a connection at each edge: one in and one out, and at dc1 as many again at the firewall's arms.
ENTRIES = {"sub-edge": 2, "dc1": 4}


def carried_by(switch: Switch, port: int) -> int:
    return sum(entry.packets for entry in switch.flows(f"tp_src={port},"))


def check_share(report: Report, directory: pathlib.Path) -> None:
    print("\none long download", flush=True)
    with (directory / "www" / "long.bin").open("wb") as file:
        file.truncate(1 << 32)
    for switch in SWITCHES:
        eventually(lambda: not switch.flows(), "the entries of closed connections are gone")
    with running("subscriber", "curl", "--silent", "--limit-rate", "20M", "--output", "/dev/null", f"http://{GOOD}/long.bin"):
        eventually(lambda: all(len(switch.flows()) == ENTRIES[switch.edge] for switch in SWITCHES), "its entries are in the switches")
        before = [switch.received() for switch in SWITCHES]
        eventually(lambda: SWITCHES[0].received()[0] > before[0][0] + 50_000, "it has gone on for 50,000 packets", 120)
        for switch, (came_before, punted_before) in zip(SWITCHES, before):
            came, punted = switch.received()
            came, punted = came - came_before, punted - punted_before
            report.check(punted < came / 2 and carried_by(switch, 80) > 0, f"the switch of {switch.edge} carries it, by its own counters",
                         f"{came} packets came, {punted} went to the software switch")
            report.figure(f"a download's packets that do not reach the lcore of {switch.edge} (aim: 99 %)", f"{1 - punted / came:.2%}")
        print(glocal("status").stdout.split("\n\n")[3], flush=True)


def await_steady_downloads(report: Report, claim: str) -> None:
    def are_carried(switch: Switch) -> bool:
        entries = switch.flows(f"={STEADY_PORT}")
        return len(entries) == DOWNLOADS * ENTRIES[switch.edge] and all(entry.packets > 0 for entry in entries)

    report.check_eventually(lambda: all(switch.has_overlay() and are_carried(switch) for switch in SWITCHES), claim, 60,
                            evidence=lambda _: f"{DOWNLOADS} downloads")


def check_unbroken(report: Report, log: pathlib.Path, event: str, since_s: float) -> None:
    lines = [line.split() for line in log.read_text().splitlines()]
    report.check(not any("broken" in line for line in lines), f"no connection breaks when {event}", f"{DOWNLOADS} downloads")
    pauses = [float(line[1]) for line in lines if float(line[0]) > since_s]
    report.figure(f"longest pause when {event}", f"{max(pauses):.2f} s" if pauses else "under 0.1 s")


def check_restarts(report: Report, directory: pathlib.Path) -> None:
    log, switch = directory / "pauses", SWITCHES[1]
    log.touch()
    with running("web", sys.executable, STEADY, "serve", GOOD, STEADY_PORT):
        eventually(lambda: f":{STEADY_PORT}" in in_host("web", "ss", "-ltn").stdout, "the server listens")
        with running("subscriber", sys.executable, STEADY, "fetch", GOOD, STEADY_PORT, DOWNLOADS, log):
            print(f"\nthe controller at {switch.edge} is killed", flush=True)
            await_steady_downloads(report, "the switches carry the downloads")
            old = {entry.cookie for entry in switch.entries()}
            switch.ofctl("add-flow", f"cookie={FOREIGN},table=1,priority=7,arp,actions=drop")
            began = time.monotonic()
            in_host(switch.edge, "kill", "-KILL", status_by_node()[switch.edge]["pid"])
            report.check_eventually(lambda: not old & {entry.cookie for entry in switch.entries()},
                                    "its next process leaves no stale entry", 60, evidence=lambda _: f"{len(old)} replaced")
            await_steady_downloads(report, "the switches carry them again")
            report.check(FOREIGN in {entry.cookie for entry in switch.entries()}, "another controller's entry is still there", hex(FOREIGN))
            check_unbroken(report, log, "the controller restarts", began)

            print(f"\nthe switch of {switch.edge} crashes", flush=True)
            sessions, began = switch.offload()["switch"]["sessions"], time.monotonic()
            in_host(switch.edge, "kill", "-ABRT", switch.pid())
            report.check_eventually(lambda: switch.offload()["switch"]["sessions"] > sessions, "the edge has a new session", 60,
                                    evidence=lambda _: "glocal status")
            await_steady_downloads(report, "its tables are filled again, and it carries the downloads")
            check_unbroken(report, log, "the switch restarts", began)
    report.check_eventually(lambda: not any(switch.flows() for switch in SWITCHES), "their entries go when the downloads end",
                            evidence=lambda _: "ovs-ofctl dump-flows")


def run(report: Report, directory: pathlib.Path) -> None:
    file = directory / "figure4.yaml"
    with_steady = edited(figure3.CONFIG.read_text(), [("destination_ports: 80}", f"destination_ports: 80-{STEADY_PORT}}}")])
    file.write_text(with_switches(with_steady, tuple(switch.edge for switch in SWITCHES)))
    figure3.run(report, directory, file)
    check_share(report, directory)
    check_restarts(report, directory)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--json", type=pathlib.Path, help="write checks and figures there")
    sys.exit(run_scenario(run, CLUSTER, parser.parse_args().json))
