"""What the acts of the demo and the system tests share: a cluster on this machine, driven through the command line, and
checks against counters glocal does not own."""

import argparse
import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

TOP = pathlib.Path(__file__).resolve().parents[2]
GLOCAL = pathlib.Path(os.environ.get("GLOCAL_BUILD", TOP / "build" / "release")) / "tools" / "glocal"


class Failure(Exception):
    """A step that could not be carried out (as opposed to a check that did not hold)."""


class Report:
    """Checks as they are made, and the figures for the table."""

    def __init__(self):
        self.failed = 0
        self.checks = []
        self.figures = []

    def check(self, holds: object, claim: str, evidence: object) -> None:
        self.failed += not holds
        self.checks.append({"claim": claim, "holds": bool(holds), "evidence": evidence})
        print(f"  {'ok  ' if holds else 'FAIL'}  {claim}  [{evidence}]", flush=True)

    def check_eventually(self, holds: Callable[[], Any], claim: str, patience_s: float = 20, evidence: Callable[[Any], Any] = str) -> Any:
        """Checks that `holds` comes true in time, and returns what it returned. The scenario ends when it does not."""
        try:
            found = eventually(holds, claim, patience_s)
        except Failure:
            self.check(False, claim, f"not within {patience_s} s")
            raise
        self.check(found, claim, evidence(found))
        return found

    def figure(self, name: str, value: object) -> None:
        self.figures.append((name, value))

    def print_table(self):
        width = max(len(name) for name, _ in self.figures)
        print()
        for name, value in self.figures:
            print(f"  {name:<{width}}  {value}")
        print(flush=True)


def glocal(*arguments: object, check: bool = True, timeout: float = 120, **options: Any) -> subprocess.CompletedProcess[str]:
    done = subprocess.run([GLOCAL, *map(str, arguments)], text=True, timeout=timeout, capture_output=True, **options)
    if check and done.returncode != 0:
        raise Failure(f"glocal {' '.join(map(str, arguments))}: exit {done.returncode}\n{done.stderr or done.stdout}")
    return done


def glocal_json(*arguments: object) -> Any:
    return json.loads(glocal(*arguments, "-o", "json").stdout)


@contextlib.contextmanager
def fault(*arguments):
    """`glocal fault ARGUMENTS` holds within the block."""
    injected = glocal_json("fault", *arguments)["faults"]
    try:
        yield
    finally:
        for each in injected:
            glocal("fault", "heal", each["id"])


def eventually(holds: Callable[[], Any], what: str, patience_s: float = 20) -> Any:
    """What `holds` returns once that is true; Failure when it never is."""
    deadline = time.monotonic() + patience_s
    while not (found := holds()):
        if time.monotonic() > deadline:
            raise Failure(f"{what}: not within {patience_s} s")
        time.sleep(0.1)
    return found


def edited(text: str, changes: list[tuple[str, str]]) -> str:
    """`text` with the first of each `before` replaced by its `after`; Failure when one is not there."""
    for before, after in changes:
        if before not in text:
            raise Failure(f"nothing to change: {before!r}")
        text = text.replace(before, after, 1)
    return text


def add_offload_option(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--offload", choices=("auto", "off"), default="auto", help="flow.offload: whether the kernel forwards established flows")


def with_offload(config: pathlib.Path, mode: str, directory: pathlib.Path) -> pathlib.Path:
    """The cluster file `config`, or a copy of it in `directory` whose flow.offload is `mode`."""
    if mode == "auto":
        return config
    copy = directory / config.name
    copy.write_text(edited(config.read_text(), [("flow: {", f"flow: {{offload: {mode}, ")]))
    return copy


def in_host(host: str, *command: object, **options: Any) -> subprocess.CompletedProcess[str]:
    return glocal("exec", host, "--", *command, **options)


def start_in_host(host: str, *command: object, **options: Any) -> subprocess.Popen[str]:
    """A program that goes on running there; its output is the caller's to read at the end."""
    return subprocess.Popen([GLOCAL, "exec", host, "--", *map(str, command)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                            stdin=subprocess.DEVNULL, text=True, **options)


def terminate_group(program: subprocess.Popen[str]) -> None:
    """With the processes that it has started."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(program.pid, signal.SIGTERM)


@contextlib.contextmanager
def running(host: str, *command: object) -> Iterator[subprocess.Popen[str]]:
    """The program runs there within the block."""
    with start_in_host(host, *command, process_group=0) as program:
        try:
            yield program
        finally:
            terminate_group(program)


@contextlib.contextmanager
def running_in_host(host: str, *command: object) -> Iterator[None]:
    """A program that runs there within the block, which begins when it has printed an empty line."""
    with running(host, *command) as program:
        assert program.stdout
        if (said := program.stdout.readline()) != "\n":
            raise Failure(f"a program in {host} did not start: {said}{program.stdout.read()}")
        yield


def interface_counters(host: str, interface: str) -> dict[str, int]:
    """The kernel's own counters of one interface inside a namespace."""
    stats = json.loads(in_host(host, "ip", "-j", "-s", "link", "show", "dev", interface).stdout)[0]["stats64"]
    return {"rx_bytes": stats["rx"]["bytes"], "tx_bytes": stats["tx"]["bytes"],
            "rx_packets": stats["rx"]["packets"], "tx_packets": stats["tx"]["packets"]}


def tcp_counters(host):
    """The kernel's, of all connections inside a namespace (/proc/net/snmp and netstat)."""
    rows = in_host(host, "cat", "/proc/net/snmp", "/proc/net/netstat").stdout.splitlines()
    table = {}
    for names, values in zip(rows[::2], rows[1::2]):
        if names.startswith("Tcp"):
            table.update(zip(names.split()[1:], map(int, values.split()[1:])))
    return table


def syn_retransmissions(host):
    return tcp_counters(host)["TCPSynRetrans"]


def missing_segments(one, other):
    """TCP segments that two hosts, which talk to nobody else, have sent and not received: the lost ones, and those under way.
    Each receiver is read before its sender, so that later segments hide no loss."""
    first, theirs, last = tcp_counters(one), tcp_counters(other), tcp_counters(one)
    return sum(sender["OutSegs"] + sender["RetransSegs"] - receiver["InSegs"] for receiver, sender in ((first, theirs), (theirs, last)))


def dropped_by_nft(host: str) -> int:
    """Packets counted by the rules that drop, in nft's own words."""
    rules = json.loads(in_host(host, "nft", "-j", "list", "ruleset").stdout)["nftables"]
    total = 0
    for entry in rules:
        expressions = entry.get("rule", {}).get("expr", [])
        if any("drop" in expression for expression in expressions):
            total += sum(e["counter"]["packets"] for e in expressions if isinstance(e.get("counter"), dict))
    return total


def status_by_node() -> dict[str, Any]:
    # Exit 7: a node does not answer (yet); the others are shown. Exit 1: the store does not serve just now.
    shown = glocal("status", "-o", "json", check=False)
    if shown.returncode not in (0, 1, 7):
        raise Failure(f"glocal status: exit {shown.returncode}\n{shown.stderr}")
    return {node["node"]: node for node in json.loads(shown.stdout)["nodes"]}


def has_service(edge, service):
    return service in status_by_node()[edge]["edge"]["services"]


def await_edges(edges: Sequence[str], service: str, deadline_s: float = 30) -> None:
    """Until every edge is ready and runs the service: watches live, instances healthy, rules in the switch."""
    deadline = time.monotonic() + deadline_s
    while True:
        nodes = status_by_node()
        states = [nodes[name].get("edge", {}) for name in edges]
        if all(state.get("ready") and service in state.get("services", []) and service not in state["services_without_instances"]
               for state in states):
            return
        if time.monotonic() > deadline:
            raise Failure(f"the edges did not become ready: {json.dumps(states, indent=1)}")
        time.sleep(0.1)


def cpu_seconds_of_cluster(cluster):
    """CPU time so far of every glocald of this cluster, by the kernel's account."""
    total = 0.0
    for line in daemons(cluster):
        try:
            fields = pathlib.Path("/proc", line.split()[0], "stat").read_text().rpartition(")")[2].split()
        except FileNotFoundError:
            continue
        total += (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
    return total


def idle_share(cluster, seconds=5):
    """Share of one core the cluster uses while nothing happens."""
    began, cpu = time.monotonic(), cpu_seconds_of_cluster(cluster)
    time.sleep(seconds)
    return (cpu_seconds_of_cluster(cluster) - cpu) / (time.monotonic() - began)


def namespaces_and_links():
    links = subprocess.run(["ip", "-o", "link"], capture_output=True, text=True).stdout.splitlines()
    names = sorted(line.split(": ")[1] for line in links)
    spaces = subprocess.run(["ip", "netns", "list"], capture_output=True, text=True).stdout.split()
    return names, spaces


def run_directory() -> str:
    """Where the command line keeps its clusters."""
    return os.environ.get("GLOCAL_RUN_DIR", f"/tmp/glocal-{os.getuid()}")


def isolate(directory):
    """From now on clusters live below `directory`: what else runs on this machine is neither seen nor touched."""
    os.environ["GLOCAL_RUN_DIR"] = str(directory / "run")


def daemons(cluster: str) -> list[str]:
    """`pid command` of every daemon of the cluster."""
    done = subprocess.run(["pgrep", "-fa", f"glocald .*--run-dir {run_directory()}/{cluster}"], capture_output=True, text=True)
    return done.stdout.splitlines()


def run_as_user(script):
    """Runs the script again as nobody, from copies that this user can read. Returns its exit status."""
    nobody, skipped = 65534, 77
    if os.geteuid() != 0:
        return skipped  # it is what the other run did
    with tempfile.TemporaryDirectory(prefix="glocal-user-") as name:
        copies = pathlib.Path(name)
        copies.chmod(0o755)
        script = pathlib.Path(script).resolve().relative_to(TOP)
        for folder in {script.parent, pathlib.Path("scripts/demo.d"), pathlib.Path("configs"), pathlib.Path("docs")}:
            shutil.copytree(TOP / folder, copies / folder)
        (copies / "tools").mkdir()
        for program in filter(pathlib.Path.is_file, GLOCAL.parent.glob("glocal*")):
            shutil.copy(program, copies / "tools")
        become = ["setpriv", f"--reuid={nobody}", f"--regid={nobody}", "--clear-groups", "--inh-caps=-all"]
        return subprocess.run([*become, sys.executable, copies / script], env={**os.environ, "GLOCAL_BUILD": name}, cwd="/").returncode


def run_scenario(scenario: Callable[[Report, pathlib.Path], None], cluster: str, json_file: pathlib.Path | None = None) -> int:
    """Runs `scenario(report, directory)` in a run directory of its own, takes the cluster down whatever happened, and checks
    that nothing is left. Checks and figures go to `json_file`, if given. Returns the exit status."""
    def stop(signal_number, _):
        raise KeyboardInterrupt(signal.Signals(signal_number).name)

    signal.signal(signal.SIGTERM, stop)
    report = Report()
    directory = pathlib.Path(tempfile.mkdtemp(prefix="glocal-test-"))
    isolate(directory)
    world = namespaces_and_links()
    try:
        scenario(report, directory)
    except Failure as failure:
        report.check(False, "the scenario could be carried out", str(failure))
    finally:
        down = glocal("down", cluster, check=False)
        report.check(down.returncode == 0 and not daemons(cluster) and namespaces_and_links() == world,
                     "nothing is left behind", f"down exit {down.returncode}: {down.stderr.strip()}")
        shutil.rmtree(directory, ignore_errors=True)
    if report.figures:
        report.print_table()
    if json_file:
        json_file.write_text(json.dumps({"checks": report.checks, "figures": dict(report.figures)}, indent=1) + "\n")
    return 1 if report.failed else 0
