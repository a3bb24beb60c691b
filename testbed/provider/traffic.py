"""What subscribers send all day, and what they see of it: whether new flows are answered, and whether connections live."""

import json
import threading
import time
from collections.abc import Sequence
from typing import NamedTuple

from testbed import Host
from testbed.provider.network import GOOD

# So many new flows in a row say whether an address is served.
IN_A_ROW = 3


class Probe(NamedTuple):
    source: str
    port: int
    sent_at: float
    seen_as: str | None  # None: it was not answered


class Traffic:
    """Of some addresses of one host, from now until end(). Its probes use the ports from `first_port` on."""

    def __init__(self, host: Host, sources: Sequence[str], first_port: int) -> None:
        self.sources, self._first_port = sources, first_port
        self.probes: list[Probe] = []
        ends = [address for source in sources for address in (source, GOOD.like(source))]
        self._holder = host.start_program("holder", *ends)
        self._prober = host.start_program("prober", first_port, *ends)
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self) -> None:
        for source, port, sent_at, seen_as in map(str.split, self._prober.stdout or ()):
            self.probes.append(Probe(source, int(port), float(sent_at), None if seen_as == "-" else seen_as))

    def end(self) -> None:
        self._holder.finish()
        self._prober.tell()
        self._reader.join()

    def outcomes(self, since: float) -> dict[str, str | None]:
        """For each source whose latest new flows agree: the address that they were seen from, or None if none was answered."""
        flows = {(each.source, each.port): each.seen_as for each in self.probes if each.sent_at >= since and each.port != self._first_port}
        agreed = {}
        for source, port in sorted(flows):
            if all(flows.get((source, port - back), "") == flows[source, port] for back in range(IN_A_ROW)):
                agreed[source] = flows[source, port]
        return agreed

    def await_outcome(self, served: bool, since: float, timeout_s: float) -> list[str]:
        """Waits until new flows of all sources are answered, or until none is. Returns the sources for which that does not come."""
        deadline = time.monotonic() + timeout_s
        while True:
            is_last, outcomes = time.monotonic() > deadline, self.outcomes(since)
            others = [source for source in self.sources if source not in outcomes or bool(outcomes[source]) != served]
            if is_last or not others:
                return others
            time.sleep(0.1)

    def broken_connections(self, timeout_s: float) -> list[str]:
        """Those that do not answer in time, or have another public address or port. The next call opens new ones in their place."""
        self._holder.tell(str(timeout_s))
        return list(json.loads(self._holder.line()))
