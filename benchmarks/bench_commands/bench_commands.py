"""Times each command and each request of the API once, and prints a Markdown table of seconds."""

import argparse
import shlex
import signal
import subprocess
import time

from benchmarks.bench_commands.api_calls import FLOW, SERVICE, time_calls
from testbed import GLOCAL, ClusterFile, Lab
from testbed.large_clusters import with_pops, with_services

DECIDER, EDGES_OF_FIGURE3 = "sub-edge", 4
# In an order in which each finds what it needs. Those that watch run for the time that they are given; `actors top` and `ui` have no end,
# and `demo` makes a cluster of its own.
COMMANDS = f"""\
check cluster.yaml; doctor; init lab lab.yaml; certs init cluster.yaml; certs issue cluster.yaml --all; certs show
status; metrics; log; events; exec subscriber -- true
flow ls; flow show '{FLOW}'; flow show 10.1.0.7:10000; chain ls; chain show PATH; chain explain '{FLOW}'
service ls; service show web; service history web; service diff new.yaml; service apply new.yaml; service apply newer.yaml
service rollback new; service rm new; service top --sample 0.1s; service test new.yaml --config cluster.yaml
vnf ls; vnf show firewall; vnf history firewall; vnf diff class.yaml; vnf apply class.yaml; vnf apply later.yaml; vnf rollback new
vnf rm new; vnf instances; vnf logs fw-1; vnf start more --class firewall --at dc1; vnf drain more; vnf move more --to dc2; vnf end more
trace --simulate 'tcp 10.1.0.7:51514 > 203.0.113.9:80' --at {DECIDER}; trace --live 'tcp * > *:1' --for 1s
capture 10.1.0.99 --for 1s -w packets.pcapng; replay packets.pcapng --config cluster.yaml --edge {DECIDER}
actors ls; actors tree; actors show store/client --node {DECIDER}; actors deadletters; actors trace mano --for 0.1s
actors kill edge/dc1/moves
put user key value; get user key; scan user; erase user key; scan flows; watch user --for 0.1s
store status; store rebalance --dry-run; store drain store3 --undo; store backup backup; store restore backup --overwrite
set load some members.txt; set add some 10.1.0.200; set remove some 10.1.0.200; set ls; set show some; set find 10.1.0.201; set export some
set plan some --down 50M --up 10M; subscriber show 10.1.0.201; subscriber usage; subscriber disconnect 10.1.0.201; set delete some
vnf apply nat.yaml; nat ls; nat who 198.51.100.0:30001; nat export; nat forward add tcp 198.51.100.0:30022 10.1.0.7:22; nat forward ls
nat forward rm tcp 198.51.100.0:30022
edge ls; edge drain dc1 --undo; bgp status; vrrp status; route ls; secret status; secret rotate
lisp map 192.0.2.0/24 172.16.4.2; lisp delegate 198.19.0.0/16 172.16.4.2; lisp registrations; lisp subscribers; lisp cache
lisp unmap 192.0.2.0/24; lisp decode '10000001 1122334455667788 0000 0001 0a000302 0018 0001 c0a80200'
exec {DECIDER} -- GLOCAL lisp query 10.1.0.7 --server 10.255.0.21
fault check plan.yaml --cluster cluster.yaml; fault run plan.yaml; fault link dc2 --delay 1ms; fault disk store3 --slow --delay 1ms
fault vnf fw-2 --swallow; fault actor edge/dc2/links --stall --for 1s; fault drain dc2
fault partition inet-edge; fault pause dc1; fault kill dc2; fault ls; fault heal; fault history"""
FILES = {"datagrams.yaml": SERVICE % ("datagrams", "1000-1099"), "new.yaml": SERVICE % ("new", 1), "newer.yaml": SERVICE % ("new", 2),
         "nat.yaml": "vnf_classes: [{name: cgnat, nat: {subscribers: [10.1.0.0/20], pool: [198.51.100.0/24], ports: 4032}}]\n",
         "class.yaml": "vnf_classes: [{name: new}]\n", "later.yaml": "vnf_classes: [{name: new, capacity: 9}]\n",
         "members.txt": "10.1.0.201\n", "plan.yaml": "steps: [{at: 0s, link: dc2, delay: 1ms, for: 100ms}]\nduration: 1s\n"}
# One datagram for each flow, slowly enough for an edge that shares its processors with all else.
SENDER = """
import socket, sys, time
first, last = map(int, sys.argv[1:])
for source in range(first, last):
    with socket.socket(type=socket.SOCK_DGRAM) as out:
        out.bind(("10.1.0.7", 10000 + source))
        for port in range(1000, 1100):
            out.sendto(b"", ("203.0.113.9", port))
    time.sleep(0.003)
"""
FLOWS_PER_SOURCE = 100

Times = dict[str, str]


def timed(lab: Lab, *arguments: object, limit_s: int = 60) -> str:
    """Its seconds, and its exit code unless that is 0; 124 is that of the limit."""
    began = time.monotonic()
    code = subprocess.run(["timeout", str(limit_s), *lab.glocal.words(*arguments)], cwd=lab.directory, env=lab.glocal.environment,
                          stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL).returncode
    return f"{time.monotonic() - began:.2f}" + (f" (exit {code})" if code else "")


def cluster_file(kind: str, options: argparse.Namespace) -> ClusterFile:
    if kind == "edges":
        return with_pops(options.edges - EDGES_OF_FIGURE3, options.instances)
    if kind == "small":
        return ClusterFile.shipped("figure3")
    file = with_services(options.services - 2)
    file["flow"].update(capacity=max(65536, options.flows * 3 // 2), idle_timeout="1h")
    return file


def begin_flows(lab: Lab, count: int) -> int:
    """Sends again what was lost, a few times. Returns how many flows the edge has."""
    sources, held = max(1, count // FLOWS_PER_SOURCE), 0
    for _ in range(3):
        lab["subscriber"].python(SENDER, 0, sources, timeout=900)
        if (held := lab.edge(DECIDER)["flows"]) >= count * 0.95:
            break
    return held


def measure(lab: Lab, kind: str, options: argparse.Namespace) -> Times:
    file = cluster_file(kind, options)
    file.node("store1")["roles"].append("lisp")
    for name, text in FILES.items():
        lab.write(name, text)
    times = {"`up`": timed(lab, "up", lab.use(file), limit_s=660)}
    lab.glocal("service", "apply", lab.directory / "datagrams.yaml")
    lab.await_edges("datagrams", timeout_s=120)
    times["flows in the cluster"] = str(begin_flows(lab, options.flows if kind == "flows" else FLOWS_PER_SOURCE))
    times.update(time_calls([str(lab.api(node).path) for node in (DECIDER, "store1", "store2", "store3", "dc1")]))
    words = {"PATH": lab.glocal.json("flow", "show", FLOW)["flows"][0]["path"], "GLOCAL": GLOCAL}
    for line in COMMANDS.replace("\n", "; ").split("; "):
        times[f"`{line.replace(FLOW, 'TUPLE')}`"] = timed(lab, *(words.get(word, word) for word in shlex.split(line)))
    return times | {"`down`": timed(lab, "down")}


def main() -> None:
    kinds = ("small", "edges", "flows")
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kinds", nargs="*", metavar="CLUSTER", help=f"of {', '.join(kinds)}; all if none is given")
    parser.add_argument("--edges", type=int, default=100)
    parser.add_argument("--instances", type=int, default=8, help="at each edge beyond those of Figure 3")
    parser.add_argument("--services", type=int, default=1000)
    parser.add_argument("--flows", type=int, default=1_000_000)
    options = parser.parse_args()
    if unknown := set(options.kinds) - set(kinds):
        parser.error(f"no cluster {', '.join(sorted(unknown))}")
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the lab is taken down
    columns: dict[str, Times] = {}
    for kind in options.kinds or kinds:
        with Lab() as lab:
            columns[kind] = measure(lab, kind, options)
    print(f"\n| | {' | '.join(columns)} |\n|---|{'---|' * len(columns)}")
    for row in dict.fromkeys(row for times in columns.values() for row in times):
        print(f"| {row} | {' | '.join(times.get(row, '-') for times in columns.values())} |")


if __name__ == "__main__":
    main()
