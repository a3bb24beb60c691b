"""Whether the kernel forwards an edge's established flows."""

import functools

from testbed.command_line import CommandLine
from testbed.lab import Lab
from testbed.waiting import eventually


@functools.cache
def has_offload() -> bool:
    """Whether this user's edges can have it."""
    return "needs CAP_BPF" not in CommandLine()("doctor", check=False).stdout


def await_offloaded(lab: Lab, edge: str, packets: int = 100) -> None:
    """Until the kernel has forwarded so many more there. Returns at once for a user who has no offload."""
    if has_offload():
        before = lab.edge(edge)["offload"]["packets"]
        eventually(lambda: bool(lab.edge(edge)["offload"]["packets"] > before + packets), f"the kernel forwards at {edge}")
