"""Endless downloads from the web server's host to the subscriber, whose pauses are written down (programs/steady.py)."""

from testbed.cluster_file import Entry
from testbed.lab import Lab
from testbed.waiting import eventually
from testbed.web import GOOD

PORT = 8080


def flows_to(lab: Lab, port: int) -> list[Entry]:
    """The store's rows of flows to that port of the good site."""
    return [flow for flow in lab.glocal.json("flow", "ls")["flows"] if flow["tuple"].endswith(f"> {GOOD}:{port}")]


class SteadyDownloads:
    """They go on until the lab ends."""

    def __init__(self, lab: Lab) -> None:
        self._lab, self._log = lab, lab.write("pauses", "")
        self.count = 0
        lab["web"].start_program("steady", "serve", GOOD, PORT)
        lab["web"].await_listener(PORT)

    def add(self, count: int) -> None:
        self.count += count
        self._lab["subscriber"].start_program("steady", "fetch", GOOD, PORT, count, self._log)
        eventually(lambda: len(flows_to(self._lab, PORT)) >= self.count, "all downloads have begun")

    def longest_pause_s(self, since: float) -> float:
        """Of those that ended after that time of the monotonic clock."""
        rows = map(str.split, self._log.read_text().splitlines())
        return max((float(pause) for end, pause, *_ in rows if float(end) >= since), default=0.0)

    def broken(self) -> int:
        return self._log.read_text().count("broken")
