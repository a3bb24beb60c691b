"""The checker of flow records: what nfcapd has collected, beside what the subscribers know that they have exchanged."""

import collections
import subprocess
import time
from collections.abc import Iterable

from testbed import Lab
from testbed.provider.traffic import Probe

# A flow of one datagram has its record when it has been idle for so long, and one that goes on after each interval.
IDLE_TIMEOUT_S, INTERVAL_S = 3, 2
# How long a packet may be in no record yet: a probe's timeout, then the flow's, and the edge's rounds over its flows and records.
UNREPORTED_S = 2 + IDLE_TIMEOUT_S + 2
Flow = tuple[str, int]


class Records:
    def __init__(self, lab: Lab) -> None:
        self._files = lab.directory / "records"
        self._files.mkdir()
        self._files.chmod(0o777)
        lab["store3"].start("nfcapd", "-w", self._files, "-p", 4739, "-t", 2, "-B", 4 << 20, stdout=subprocess.DEVNULL)
        lab["store3"].await_listener(4739)
        self._excused: list[tuple[float, float]] = []

    def excuse(self, since: float) -> None:
        """What was not yet reported then, or has passed until now, may be lost in a way that docs/flow-records.md lists."""
        self._excused.append((since - UNREPORTED_S, time.monotonic()))

    def _counted(self) -> dict[Flow, tuple[int, int]]:
        """Packets and replies of each flow to the sites, in the files that nfcapd has closed."""
        packets: collections.Counter[Flow] = collections.Counter()
        replies: collections.Counter[Flow] = collections.Counter()
        command = ["nfdump", "-R", str(self._files), "-q", "-N", "-6", "-o", "fmt:%sa %sp %ipkt %opkt", "proto udp and dst port 7"]
        for line in subprocess.run(command, capture_output=True, text=True).stdout.splitlines():
            if len(words := line.split()) == 4 and words[1].isdigit():
                packets[words[0], int(words[1])] += int(words[2])
                replies[words[0], int(words[1])] += int(words[3])
        return {flow: (packets[flow], replies[flow]) for flow in packets}

    def compare(self, probes: Iterable[Probe]) -> tuple[list[str], list[str]]:
        """The flows whose records have more packets than were sent, and those with fewer than were answered and are not excused."""
        sent: collections.Counter[Flow] = collections.Counter()
        certain: collections.Counter[Flow] = collections.Counter()
        for probe in probes:
            sent[probe.source, probe.port] += 1
            if probe.seen_as and not any(since <= probe.sent_at <= until for since, until in self._excused):
                certain[probe.source, probe.port] += 1
        counted = collections.defaultdict(lambda: (0, 0), self._counted())
        return ([f"{flow}: {counted[flow]} of {sent[flow]} sent" for flow in sent if max(counted[flow]) > sent[flow]],
                [f"{flow}: {counted[flow]} of {certain[flow]} answered" for flow in certain if min(counted[flow]) < certain[flow]])
