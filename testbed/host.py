"""A host, router, node or instance of a lab: programs that run in it, and its kernel's own counters."""

import contextlib
import json
import os
import signal
import subprocess
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from testbed.command_line import CommandLine, Done
from testbed.waiting import Failure, eventually

PYTHON = "/usr/bin/python3"


class Program(subprocess.Popen[str]):
    """Runs in the background until stop(), the end of its `with` block, or the end of its lab. Its input and output are pipes."""

    def __init__(self, words: Sequence[str], **options: Any) -> None:
        pipes: dict[str, Any] = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        super().__init__(words, process_group=0, **pipes | options)

    def line(self) -> str:
        """The next that it prints; Failure when it ends first."""
        assert self.stdout
        if not (line := self.stdout.readline()):
            raise Failure(f"{self.args!r} ended with exit code {self.wait()}")
        return str(line).rstrip("\n")

    def expect(self, wanted: str) -> "Program":
        if (line := self.line()) != wanted:
            raise Failure(f"{self.args!r} did not print {wanted!r}, but:\n{line}\n{self.stop()}")
        return self

    def tell(self, line: str = "") -> None:
        print(line, file=self.stdin, flush=True)

    def finish(self) -> str:
        """Closes its input, waits for its end, and returns the rest of what it prints."""
        if self.stdin:
            with contextlib.suppress(BrokenPipeError):
                self.stdin.close()
        rest = self.stdout.read() if self.stdout and not self.stdout.closed else ""
        self.wait()
        return rest

    def stop(self, signal_number: int = signal.SIGTERM) -> str:
        """Signals it and the processes that it has started, and then does as finish()."""
        if self.returncode is None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.pid, signal_number)
        return self.finish()

    def __exit__(self, *reason: Any) -> None:
        self.stop()
        super().__exit__(*reason)


class Host:
    """Get one from its lab: lab["subscriber"]."""

    def __init__(self, name: str, glocal: CommandLine, start: Callable[..., Program], programs: Path) -> None:
        self.name, self._glocal, self._start, self._programs = name, glocal, start, programs

    def run(self, *command: object, **options: Any) -> Done:
        """Raises Failure for an exit code other than 0, unless `check` is false."""
        return self._glocal("exec", self.name, "--", *command, **options)

    def succeeds(self, *command: object, **options: Any) -> bool:
        return self.run(*command, check=False, **options).returncode == 0

    def sh(self, script: str, **options: Any) -> str:
        """What it prints."""
        return self.run("sh", "-c", script, **options).stdout

    def python(self, code: str, *arguments: object, **options: Any) -> Done:
        return self.run(PYTHON, "-c", code, *arguments, **options)

    def program(self, name: str, *arguments: object, **options: Any) -> Done:
        """Runs testbed/programs/NAME.py."""
        return self.run(PYTHON, self._programs / f"{name}.py", *arguments, **options)

    def start(self, *command: object, **options: Any) -> Program:
        return self._start("exec", self.name, "--", *command, **options)

    def start_python(self, code: str, *arguments: object, **options: Any) -> Program:
        return self.start(PYTHON, "-c", code, *arguments, **options)

    def start_program(self, name: str, *arguments: object, **options: Any) -> Program:
        return self.start(PYTHON, self._programs / f"{name}.py", *arguments, **options)

    def reaches(self, address: str) -> bool:
        """Whether one ping is answered within a second."""
        return self.succeeds("ping", "-c", 1, "-W", 1, address)

    def await_listener(self, port: int) -> None:
        eventually(lambda: self.run("ss", "-Hltun", f"sport = :{port}").stdout, f"{self.name} listens on port {port}")

    def interface_counters(self, interface: str) -> dict[str, int]:
        """rx_bytes, tx_bytes, rx_packets and tx_packets."""
        stats = json.loads(self.run("ip", "-j", "-s", "link", "show", "dev", interface).stdout)[0]["stats64"]
        return {f"{way}_{unit}": stats[way][unit] for way in ("rx", "tx") for unit in ("bytes", "packets")}

    def tcp_counters(self) -> dict[str, int]:
        """Of all its connections, by the names of /proc/net/snmp and netstat, such as TCPSynRetrans."""
        rows = self.run("cat", "/proc/net/snmp", "/proc/net/netstat").stdout.splitlines()
        return {name: int(value) for names, values in zip(rows[::2], rows[1::2]) if names.startswith("Tcp")
                for name, value in zip(names.split()[1:], values.split()[1:])}

    def segments_missing_with(self, other: "Host") -> int:
        """TCP segments that two hosts, which talk to nobody else, have sent and not received: the lost ones, and those under way.
        Each receiver is read before its sender, so that later segments hide no loss."""
        first, theirs, last = self.tcp_counters(), other.tcp_counters(), self.tcp_counters()
        return sum(sender["OutSegs"] + sender["RetransSegs"] - receiver["InSegs"] for receiver, sender in ((first, theirs), (theirs, last)))

    def dropped_by_nft(self) -> int:
        """Packets counted by its nftables rules that drop."""
        rules = [entry["rule"]["expr"] for entry in json.loads(self.run("nft", "-jt", "list", "ruleset").stdout)["nftables"]
                 if "rule" in entry]
        return sum(part["counter"]["packets"] for rule in rules if any("drop" in part for part in rule)
                   for part in rule if isinstance(part.get("counter"), dict))
