"""What goes on beside the traffic in the row `changes`: other subscribers come and go, and one of them is traced."""

import concurrent.futures
import contextlib
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Sequence

from benchmarks.bench_chain.rows import SUBSCRIBERS
from benchmarks.bench_chain.traffic import Figures
from testbed import ClusterFile, Failure, Lab, nft

CHANGES_PER_SECOND = 100
# Of each kind. A change of glocal's returns when the store has it, so one caller alone would fall behind.
CALLERS = 4
SUBSCRIBER, TRACED = "10.1.0.7", "10.1.0.99"

# Adds or removes the caller's own address.
Change = Callable[[int, bool], object]


def member(caller: int) -> str:
    return f"10.1.0.{100 + caller}"


def prefix(caller: int) -> str:
    return f"192.0.2.{caller}/32"


class Changes:
    def __init__(self, kinds: Sequence[Change]) -> None:
        self._kinds = kinds

    @contextlib.contextmanager
    def running(self) -> Iterator[Figures]:
        """Afterwards the figures have the rate that was reached."""
        is_over, began = threading.Event(), time.monotonic()

        def call(change: Change, caller: int) -> int:
            done = 0
            while not is_over.wait(began + (done * CALLERS + caller) / CHANGES_PER_SECOND - time.monotonic()) or done % 2 == 1:
                change(caller, done % 2 == 0)
                done += 1
            return done

        figures: Figures = {}
        with concurrent.futures.ThreadPoolExecutor(CALLERS * len(self._kinds)) as pool:
            callers = [pool.submit(call, change, caller) for change in self._kinds for caller in range(CALLERS)]
            try:
                yield figures
            finally:
                is_over.set()
        figures["changes_s"] = sum(each.result() for each in callers) / (time.monotonic() - began)


def of_glocal(lab: Lab) -> Changes:
    api, rloc = lab.api("store1"), lab.file.node("inet-edge")["underlay"]["rloc"].partition("/")[0]

    lab.glocal("set", "load", SUBSCRIBERS, lab.write("subscribers.txt", f"{SUBSCRIBER}\n{TRACED}\n"))
    trace = lab.start("trace", "--live", f"any {TRACED} <> any", "--for", "10min")

    def change_set(caller: int, adds: bool) -> None:
        if trace.poll() is not None:
            raise Failure(f"the trace has ended: {trace.finish()}")
        api.json("sets/change", {"name": SUBSCRIBERS, "add" if adds else "remove": member(caller)})

    def change_mapping(caller: int, adds: bool) -> None:
        if adds:
            api.json("lisp/map", {"eid": prefix(caller), "rlocs": [rloc]})
        else:
            api.json("lisp/unmap", {"eid": prefix(caller)})

    return Changes([change_set, change_mapping])


def of_kernel(machines: Lab, file: ClusterFile) -> Changes:
    """The set is one of nftables at the subscriber's edge, and a mapping is a route at each edge."""
    machines["sub-edge"].sh(nft(f"""
        table ip access {{
          set {SUBSCRIBERS} {{ type ipv4_addr; elements = {{ {SUBSCRIBER}, {TRACED} }}; }}
          chain forward {{ type filter hook forward priority filter
                           ip saddr {TRACED} meta nftrace set 1; ip saddr @{SUBSCRIBERS} accept; }}
        }}"""))
    sets = machines["sub-edge"].start("nft", "--interactive", stdout=subprocess.DEVNULL, stderr=None)
    routes = [machines[edge].start("ip", "-batch", "-", stderr=None) for edge in file.names("edge")]
    one_at_a_time = threading.Lock()

    def change_set(caller: int, adds: bool) -> None:
        with one_at_a_time:
            sets.tell(f"{'add' if adds else 'delete'} element ip access {SUBSCRIBERS} {{ {member(caller)} }}")

    def change_mapping(caller: int, adds: bool) -> None:
        with one_at_a_time:
            for each in routes:
                each.tell(f"route {'add' if adds else 'delete'} {prefix(caller)} dev lo")

    return Changes([change_set, change_mapping])
