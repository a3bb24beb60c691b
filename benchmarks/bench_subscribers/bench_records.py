"""How long a billing export takes to load, the first time and again, and how soon one suspension is in force among its records.

Each record has a plan, a site and a fixed IPv4 address, and every tenth a set. Times are those of the commands, which return when the
edge has the change. The command, the store and the edge share the machine. It fails when a step does; never for a time."""

import argparse
import random
import socket
import statistics
import time
from typing import Any

from benchmarks.bench_subscribers.bench_subscribers import FIRST, HERE, peak_mib
from testbed import ClusterFile, Failure, Lab, eventually

SITES = [f"site-{number}" for number in range(100)]


def export(records: int, faster_every: int = 0) -> str:
    """In the order of neither the names nor the addresses."""
    draw = random.Random(1)
    rows = (f"user{number}@example.net,{socket.inet_ntoa((FIRST + address).to_bytes(4, 'big'))},"
            f"{200 if faster_every and number % faster_every == 0 else 100},20,{'' if number % 10 else 'kids'},{SITES[number % 100]}\n"
            for number, address in zip(draw.sample(range(records), records), draw.sample(range(records), records)))
    return "Username,IPv4,Down Mbps,Up Mbps,Sets,Site\n" + "".join(rows)


def timed(lab: Lab, *words: object) -> tuple[float, Any]:
    began = time.monotonic()
    said = lab.glocal.json(*words, timeout=3600)
    return time.monotonic() - began, said


def revisions(lab: Lab) -> dict[str, int]:
    """Of all rows of sets, but for the one that the edge renews."""
    return {row["key"]: row["version"] for row in lab.glocal.rows("scan", "sets", "--keys") if not row["key"].startswith("room/")}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--records", type=int, default=1_000_000, help="(%(default)s)")
    records = parser.parse_args().records
    file = ClusterFile.read(HERE / "cluster.yaml")
    file["sets"], file["subscribers"] = ["all", "kids", "suspended"], {"sites": SITES}
    file.add("services", name="suspension", priority=400, match=[{"source_set": "suspended"}], action="reject")
    with Lab() as lab:
        lab.up(file)
        billing = lab.write("billing.csv", export(records))
        print(f"{records} records load in {timed(lab, 'subscriber', 'load', billing)[0]:.2f} s", flush=True)
        began = time.monotonic()
        eventually(lambda: bool(lab.api("edge").json("subscribers/edge?wanted=user0@example.net")["subscribers"]), "it has them", 600)
        print(f"their plans hold {time.monotonic() - began:.2f} s later", flush=True)
        before = revisions(lab)
        again_s = timed(lab, "subscriber", "load", billing)[0]
        written = sum(before.get(key) != version for key, version in revisions(lab).items())
        print(f"the same file again takes {again_s:.2f} s, and {written} rows were written", flush=True)
        changed_s, said = timed(lab, "subscriber", "load", lab.write("billing.csv", export(records, faster_every=1000)))
        print(f"with {said['changed']} other plans it takes {changed_s:.2f} s", flush=True)
        names = [f"user{number}@example.net" for number in random.Random(2).sample(range(records), 20)]
        for what, times in (("record", [timed(lab, "subscriber", "set", name, "--add-set", "suspended")[0] for name in names[:10]]),
                            ("name", [timed(lab, "set", "add", "suspended", f"name={name}")[0] for name in names[10:]])):
            print(f"a suspension by {what} is in force in {statistics.median(times):.3f} s, and at most {max(times):.3f} s", flush=True)
        for name in names[0], names[-1]:
            address = lab.api("store1").json(f"subscribers/record?name={name}")["addresses"][0].removesuffix("/32")
            if "suspension" not in lab.glocal("trace", "--simulate", f"tcp {address}:999 > 203.0.113.9:80", check=False).stdout:
                raise Failure(f"{name} is not suspended")
        print(f"peak memory: {peak_mib(lab, 'store1')} MiB at the store, {peak_mib(lab, 'edge')} MiB at the edge")


if __name__ == "__main__":
    main()
