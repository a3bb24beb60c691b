"""Our Map-Server and Open Overlay Router's in one run: answered Map-Requests and acknowledged Map-Registers a second, and a
second of the server's CPU time, in a closed loop from one client (window 32), at 1, 1,000 and 10,000 prefixes. Then ours alone:
how long a change takes to reach all who are to hear of it; and what a full table costs, in memory and in requests, beside OOR's.

    scripts/bench lisp [--json] [--seconds S] [--prefixes N,N...] [--audience N] [--full-table N]

Registers are told apart: `refresh`
changes nothing, `change` is durable in the store of one node before it is acknowledged. They go to the node with the store, requests
to one with the role `lisp` alone: what the store does after a change is no part of them."""

import argparse
import json
import os
import pathlib
import shutil
import sys

from testbed import TOOLS, eventually
from testbed.lisp import add_absent_edge, add_underlay, lisp_cluster, metric, oor_site, start_nodes, start_oor_map_server
from testbed.machines import Machines

PROGRAMS = TOOLS.parent / "benchmarks" / "bench_lisp"
SKIPPED = 77  # SKIP_RETURN_CODE in CMakeLists.txt
# Addresses of the client's, one for each who is told of a change.
AUDIENCE = "10.9.0.0/16"


def start_servers(lab):
    add_underlay(lab, ours=21, oor=22, front=23, client=9)
    lab.ip("client", f"route add local {AUDIENCE} dev lo")
    lab.ip("gateway", f"route add {AUDIENCE} via 10.0.9.2")
    file = lisp_cluster("lisp", oor_site("bench", "10.0.0.0/8"), oor_site("audience", "172.20.0.0/16", profile="full", site_id=7))
    file["lisp"]["registration_lifetime"] = "1h"  # what is registered once has to be there when the last of a full table is
    file.add_store("ours", ["store", "mano", "lisp"], control="10.0.21.2:7400")
    file.add_store("front", ["lisp"], control="10.0.23.2:7400")  # as in a cluster of some size, the store is elsewhere
    add_absent_edge(file)
    lab.use(file)
    start_oor_map_server(lab, "oor", {"10.0.0.0/8": 0})
    start_nodes(lab, "ours", "front")


def resident_mb(pid):
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return int(next(line for line in status.splitlines() if line.startswith("VmRSS")).split()[1]) / 1024


def cpu_seconds(pid):
    """Of the process and all its children and threads."""
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


def load(lab, address, pid, *options):
    before = cpu_seconds(pid)
    done = lab["client"].run(PROGRAMS / "lisp_load", "--server", address, "--from", "10.0.9.2", *options, timeout=None)
    out = json.loads(done.stdout)
    out["cpu_s"] = cpu_seconds(pid) - before
    out["per_cpu_s"] = out["answered"] / out["cpu_s"] if out["cpu_s"] > 0 else None
    return out


def push(lab, count, *options):
    """From a change until all who asked or subscribed have heard of it."""
    done = lab["client"].run(PROGRAMS / "lisp_push", "--server", "10.0.23.2", "--from", "10.0.9.2", "--first", "10.9.0.1", "--site-id", "7",
                             "--count", count, *options, timeout=None)
    return json.loads(done.stdout)


def wait_for(lab, count):
    """Until the node that is asked knows so many prefixes."""
    eventually(lambda: metric(lab, "front", "mappings") >= count, f"{count} prefixes are known", 60)


def fill(lab, count, pids, seconds):
    """Registers `count` hosts at both, many a message, and says what each holds them in and how it answers then."""
    before = {name: resident_mb(pid) for name, pid in pids.items()}
    out = {"prefixes": count}
    for name, address in (("ours", "10.0.21.2"), ("oor", "10.0.22.2")):
        out[f"{name}_filled_in_s"] = load(lab, address, pids[name], "--register", "--once", "--records", "50", "--prefixes", str(count))["seconds"]
    wait_for(lab, count)
    out["mb"] = {name: resident_mb(pid) for name, pid in pids.items()}
    out["bytes_per_prefix"] = {name: round((out["mb"][name] - before[name]) * 2**20 / count) for name in pids}
    out["requests"] = {name: load(lab, address, pids[name], "--prefixes", str(count), "--seconds", seconds)
                       for name, address in (("front", "10.0.23.2"), ("oor", "10.0.22.2"))}
    return out


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("--json", action="store_true", help="one JSON object")
    arguments.add_argument("--seconds", default="2", help="of each measurement")
    arguments.add_argument("--prefixes", default="1,1000,10000")
    arguments.add_argument("--audience", type=int, default=1000, help="who are told of a change; 0: not measured")
    arguments.add_argument("--full-table", type=int, default=0, help="prefixes registered at the end, for their memory")
    given = arguments.parse_args()
    if not shutil.which("oor"):
        print("skipped: Open Overlay Router is not installed; scripts/setup installs it")
        sys.exit(SKIPPED)
    rows, pushes, table = [], [], None
    with Machines() as lab:
        start_servers(lab)
        pids = {name: lab.pid(name) for name in ("ours", "front", "oor")}
        servers = {"glocal": ("10.0.21.2", pids["ours"]), "oor": ("10.0.22.2", pids["oor"])}
        asked = {**servers, "glocal": ("10.0.23.2", pids["front"])}
        for count in given.prefixes.split(","):
            for server, (address, pid) in servers.items():
                common = ["--prefixes", count, "--seconds", given.seconds]
                # Each once with another locator, then again with the first: both are changes.
                first = load(lab, address, pid, *common, "--register", "--once", "--rloc", "10.0.9.3")
                change = load(lab, address, pid, *common, "--register", "--once")
                refresh = load(lab, address, pid, *common, "--register")
                if server == "glocal":
                    wait_for(lab, int(count))
                requests = load(lab, *asked[server], *common)
                for what, row in (("first register", first), ("change", change), ("refresh", refresh), ("request", requests)):
                    rows.append({"server": server, "what": what, **row})
        if given.audience > 0:
            pushes = [{"how": how, **push(lab, given.audience, *options)} for how, options in (("Map-Notify", ()), ("SMR", ("--smr",)))]
        if given.full_table > 0:
            table = fill(lab, given.full_table, pids, given.seconds)
    for row in rows:
        peer = next(one for one in rows if one["server"] == "oor" and (one["what"], one["prefixes"]) == (row["what"], row["prefixes"]))
        row["ratio"] = row["per_second"] / peer["per_second"]
        row["cpu_ratio"] = row["per_cpu_s"] / peer["per_cpu_s"] if row["per_cpu_s"] and peer["per_cpu_s"] else None
    if given.json:
        print(json.dumps({"rows": rows, "pushes": pushes, "table": table}))
        return
    print(f"{'server':8} {'what':15} {'prefixes':>8} {'/s':>9} {'/CPU s':>9} {'x OOR':>6} {'x OOR/CPU':>9} {'p50 us':>8} {'p99 us':>8} {'lost':>5}")
    for row in rows:
        per_cpu = f"{row['per_cpu_s']:9.0f}" if row["per_cpu_s"] else "        -"
        cpu_ratio = f"{row['cpu_ratio']:9.2f}" if row["cpu_ratio"] else "        -"
        print(f"{row['server']:8} {row['what']:15} {row['prefixes']:8} {row['per_second']:9.0f} {per_cpu} {row['ratio']:6.2f} {cpu_ratio} "
              f"{row['p50_us']:8.0f} {row['p99_us']:8.0f} {row['lost']:5}")
    for one in pushes:
        print(f"a change reaches {one['count']} by {one['how']} within {one['median_ms']:.0f} ms, at most {one['longest_ms']:.0f} ms")
    if table is not None:
        mb, each = table["mb"], table["bytes_per_prefix"]
        print(f"{table['prefixes']} prefixes: {mb['front']:.0f} MB in the Map-Server ({each['front']} B each), {mb['ours']:.0f} MB where the "
              f"store is too, {mb['oor']:.0f} MB in OOR's ({each['oor']} B each)")
        for name, row in table["requests"].items():
            print(f"requests then, {name}: {row['per_second']:.0f}/s, {row['per_cpu_s'] or 0:.0f} per CPU second, "
                  f"p50 {row['p50_us']:.0f} us, p99 {row['p99_us']:.0f} us, {row['lost']} lost")


if __name__ == "__main__":
    main()
