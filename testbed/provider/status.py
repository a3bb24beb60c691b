"""The checker of `glocal status`: it exits with 1 exactly while subscribers are not served."""

import threading
import time

from testbed import Lab, eventually
from testbed.provider.traffic import Traffic

# A disagreement counts when it lasts: `status` and the subscribers do not learn of a change at the same moment.
LASTING_S, LASTING_CALLS = 5, 4
PERIOD_S = 0.5


class StatusWatch:
    """Calls it all day, and holds each exit code against the new flows that the subscribers began just before."""

    def __init__(self, lab: Lab, subscribers: Traffic) -> None:
        self._lab, self._subscribers = lab, subscribers
        self._problems: list[str] = []
        self._judged_at = 0.0
        self._is_over = threading.Event()
        self._thread = threading.Thread(target=self._watch, daemon=True)
        self._thread.start()

    def _watch(self) -> None:
        disagreements: list[float] = []
        while not self._is_over.wait(PERIOD_S):
            began = time.monotonic()
            code = self._lab.glocal("status", check=False).returncode
            outcomes = self._subscribers.outcomes(began - LASTING_S)
            if len(outcomes) < len(self._subscribers.sources):
                continue
            are_served = all(outcomes.values())
            disagreements = [*disagreements, began] if (code == 1) == are_served else []
            if len(disagreements) >= LASTING_CALLS and began - disagreements[0] > LASTING_S:
                self._problems.append(f"exit code {code} while subscribers are {'' if are_served else 'not '}served")
                disagreements = []
            if not disagreements:
                self._judged_at = began

    def take_problems(self, after: float) -> list[str]:
        """Those since the last call. Waits until the state after that time has been judged."""
        eventually(lambda: self._judged_at > after, "`status` is called while it is clear whether subscribers are served", 60)
        problems, self._problems = self._problems, []
        return problems

    def end(self) -> None:
        self._is_over.set()
        self._thread.join()
