"""How many RADIUS requests a node answers in a second, with the store and without it.

The gateway, the store and the edge share the machine. It fails when a step does; never for a figure."""

import argparse
import json
import time

from benchmarks.bench_subscribers.bench_subscribers import HERE
from testbed import ClusterFile, Lab, eventually
from testbed.host import PYTHON

SERVER, SECRET = "127.0.0.1:1813", "only-for-labs"


def flood(lab: Lab, options: argparse.Namespace, name: str) -> None:
    said = lab["radius"].run(PYTHON, HERE / "gateway.py", SERVER, SECRET, options.sessions, options.window, name, timeout=2400).stdout
    for line in said.splitlines():
        print("  {requests:<24}{per_s:>8.0f} a second, answered after {median_ms:.0f} ms; {resent} sent again".format(**json.loads(line)))


def await_backlog(lab: Lab) -> None:
    eventually(lambda: "accounting_backlog" not in lab.api("radius").json("status"), "the store has all requests", 600)
    if lab.glocal("set", "export", "all").stdout:
        raise SystemExit("sessions that have stopped are still in their set")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--sessions", type=int, default=50_000, help="(%(default)s)")
    parser.add_argument("--window", type=int, default=2048, help="requests that are unanswered at a time (%(default)s)")
    options = parser.parse_args()
    file = ClusterFile.read(HERE / "cluster.yaml")
    file["flow"] = {"capacity": 65_536}
    file.node("store1")["roles"] = ["store"]
    file.add_store("radius", ["mano"], radius={"listen": SERVER, "secret": SECRET, "sets": ["all"]})
    with Lab() as lab:
        lab.up(file)
        print("with the store")
        flood(lab, options, "early")
        print(f"  {lab.actor('radius/accountant', 'radius')['deferred']} were answered before the store had them")
        await_backlog(lab)
        print("without the store", flush=True)
        with lab.fault("pause", "store1", "--for", "600s"):
            flood(lab, options, "late")
        began = time.monotonic()
        await_backlog(lab)
        print(f"  the store has these {4 * options.sessions} requests {time.monotonic() - began:.1f} s after its return")


if __name__ == "__main__":
    main()
