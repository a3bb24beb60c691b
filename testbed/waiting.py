"""Waiting for events."""

import time
from collections.abc import Callable
from typing import TypeVar

Found = TypeVar("Found")


class Failure(Exception):
    """A step that could not be carried out."""


def eventually(holds: Callable[[], Found | None], what: str, timeout_s: float = 20) -> Found:
    """What `holds` returns once that is true. The last attempt begins after the timeout, so a stalled caller does not fail."""
    deadline = time.monotonic() + timeout_s
    while True:
        is_last = time.monotonic() > deadline
        if found := holds():
            return found
        if is_last:
            raise Failure(f"{what}: not within {timeout_s} s")
        time.sleep(0.1)
