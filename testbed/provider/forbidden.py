"""The checker of what must not pass: one host keeps trying, and the kernel of the other counts what arrives."""

import itertools
import re
from collections.abc import Sequence

from testbed import Host


class Counter:
    """Counts and drops the packets that come to a host and fit a match of nftables."""

    _tables = itertools.count()

    def __init__(self, host: Host, match: str) -> None:
        self._host, self._table, self._taken = host, f"inet forbidden{next(self._tables)}", 0
        host.run("nft", f"table {self._table} {{ chain c {{ type filter hook prerouting priority -500; {match} counter drop; }}; }}")

    def take(self) -> int:
        """The packets since the last call."""
        rules = self._host.run("nft", f"list table {self._table}").stdout
        before, self._taken = self._taken, int(re.findall(r"packets (\d+)", rules)[0])
        return self._taken - before


class Knocking(Counter):
    """Attempts from addresses of one host at addresses of another. They have begun when this is made, and go on until end()."""

    # Of its own, so that no flow is older than the rule that forbids it.
    _ports = itertools.count(9000)

    def __init__(self, sender: Host, receiver: Host, pairs: Sequence[tuple[str, str]]) -> None:
        port = next(self._ports)
        super().__init__(receiver, f"meta l4proto {{ tcp, udp }} th dport {port}")
        self._knocker = sender.start_program("trespasser", port, *itertools.chain(*pairs)).expect("knocking")

    def end(self) -> None:
        self._knocker.stop()
