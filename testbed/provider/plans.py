"""Whether downloads keep to a plan, as their own host sees it. A slow machine can't make them exceed one."""

import time
from collections.abc import Sequence

from testbed import Lab, eventually
from testbed.provider.connection import Connection

SLOW, SLOW_KBPS = "800k", 800
# With the frame that may overdraw it.
BURST_BYTES = (256 + 64) << 10


def await_plan(lab: Lab, subscriber: str, down_kbps: int | None, edges: Sequence[str] = ("sub1", "sub2")) -> None:
    def plans() -> list[int | None]:
        found = (one for edge in edges for one in lab.api(edge).json(f"subscribers/edge?wanted={subscriber}")["subscribers"])
        return [one["plan"] and one["plan"]["down_kbps"] for one in found]

    eventually(lambda: plans() == [down_kbps] * len(edges), f"the edges have the plan of {subscriber}")


def exceed_slow_plan(downloads: Sequence[Connection], seconds: float = 1.5, edges: int = 1) -> bool:
    """Each of the `edges` that deliver meanwhile has a burst of its own."""
    began = time.monotonic()
    before = sum(each.received() for each in downloads)
    time.sleep(seconds)
    received = sum(each.received() for each in downloads) - before
    return received > edges * BURST_BYTES + SLOW_KBPS * 125 * (time.monotonic() - began)
