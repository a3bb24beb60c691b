"""The checks and figures of a demo, and the frame that each demo runs in."""

import argparse
import json
import signal
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any, NoReturn

from testbed.lab import Lab
from testbed.waiting import Failure, Found, eventually


class Report:
    """Prints each check as it is made, and keeps the figures for the end."""

    def __init__(self, stops_at_failure: bool = False) -> None:
        self._stops_at_failure = stops_at_failure
        self.checks: list[dict[str, object]] = []
        self.figures: dict[str, object] = {}

    @property
    def failed(self) -> int:
        return sum(not check["holds"] for check in self.checks)

    def check(self, holds: object, claim: str, evidence: object) -> None:
        self.checks.append({"claim": claim, "holds": bool(holds), "evidence": evidence})
        print(f"  {'ok  ' if holds else 'FAIL'}  {claim}  [{evidence}]", flush=True)
        if not holds and self._stops_at_failure:
            raise Failure(f"this does not hold: {claim} [{evidence}]")

    def check_eventually(self, holds: Callable[[], Found | None], claim: str, timeout_s: float = 20,
                         evidence: Callable[[Any], object] = str) -> Found:
        """Checks that `holds` comes true in time, and returns what it returned. The demo ends when it does not."""
        found = eventually(holds, claim, timeout_s)
        self.check(found, claim, evidence(found))
        return found

    def figure(self, name: str, value: object) -> None:
        self.figures[name] = value

    def print_summary(self) -> None:
        width = max(map(len, self.figures), default=0)
        print("\n" + "".join(f"  {name:<{width}}  {value}\n" for name, value in self.figures.items()))
        print(f"{len(self.checks) - self.failed} of {len(self.checks)} checks hold", flush=True)


def demo_parser(docstring: str | None) -> argparse.ArgumentParser:
    """With the options that all demos have."""
    parser = argparse.ArgumentParser(description=(docstring or "").split("\n\n")[0])
    parser.add_argument("--json", type=Path, help="write checks and figures there")
    parser.add_argument("--keep", action="store_true", help="leave the cluster running")
    return parser


def add_offload_option(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--offload", choices=("auto", "off"), default="auto", help="flow.offload: whether the kernel forwards flows")


def run_demo(scenario: Callable[[Lab, Report], object], options: argparse.Namespace) -> NoReturn:
    """Runs the scenario, takes its cluster down whatever happened, and exits."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    report, lab = Report(), Lab(is_private=not options.keep)
    try:
        try:
            scenario(lab, report)
        finally:
            if options.keep:
                glocal, cluster = lab.tools / "glocal", lab.file.get("cluster")
                print(f"\nleft running: look at it with {glocal} status, end it with {glocal} down {cluster};\n"
                      f"see it in a browser with {glocal} ui --cluster {cluster};\nits files are in {lab.directory}")
            else:
                lab.close()
                report.check(True, "nothing is left behind", "namespaces, links, processes")
    except Failure as failure:
        report.check(False, "the scenario could be carried out", str(failure))
    except KeyboardInterrupt:
        sys.exit(130)
    report.print_summary()
    if options.json:
        found = {"checks": report.checks, "figures": report.figures}
        options.json.write_text(json.dumps(found, indent=1, default=str) + "\n")
    sys.exit(1 if report.failed else 0)
