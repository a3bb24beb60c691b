#!/usr/bin/python3
"""TCP connections that say nothing for longer than `idle_timeout`, across firewalls that let none through that they have not seen begin."""

import json
import pathlib
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts" / "demo.d"))

from churn_cluster import CONNTRACK, attachment, talk_to  # noqa: E402
from lab import GLOCAL, await_edges, eventually, glocal, glocal_json, in_host, run_scenario, status_by_node  # noqa: E402

CLUSTER = "silence"
EDGES = ("e1", "e2")
CONNECTIONS = 15  # odd, so that taking turns anew gives each the other firewall

# At each line it asks on all connections, and says how many have answered, once so many as the line says have or its patience ends.
SERVER = """
import select, socket, sys
listener, lines = socket.create_server(("10.2.0.7", 7)), []
print(flush=True)
while True:
    if listener in select.select([listener, sys.stdin], [], [])[0]:
        lines.append(listener.accept()[0])
        continue
    wanted, answered = int(sys.stdin.buffer.raw.readline() or sys.exit()), 0
    for line in lines:
        line.send(b"?")
    while answered < wanted and (ready := select.select([listener, *lines], [], [], 20)[0]):
        if listener in ready:  # the client is connected before its last ACK is here
            lines.append(listener.accept()[0])
            lines[-1].send(b"?")
        answered += sum(line.recv(1) == b"?" for line in ready if line is not listener)
    print(answered, flush=True)
"""
CLIENT = """
import select, socket, sys
lines = []
while True:
    for ready in select.select([sys.stdin, *lines], [], [])[0]:
        if ready is sys.stdin:
            lines += [socket.create_connection(("10.2.0.7", 7), 20) for _ in range(int(sys.stdin.buffer.raw.readline() or sys.exit()))]
            print(flush=True)
        else:
            ready.send(ready.recv(1))
"""


def cluster_file(directory):
    nodes = [{"name": name, "roles": ["edge"], "control": f"10.255.0.{n}:7400", "attachments": [attachment(n, host, 0)],
              "underlay": {"router": "core", "rloc": f"172.16.{n}.2/30", "gateway": f"172.16.{n}.1"}}
             for n, (name, host) in enumerate(zip(EDGES, ("client", "server")), 1)]
    file = directory / "silence.yaml"
    file.write_text(json.dumps({
        "cluster": CLUSTER, "management": "10.255.0.0/24", "underlay": {"routers": ["core"]}, "store": {"slots": 8}, "flow": {"idle_timeout": "1s"},
        "nodes": nodes + [{"name": "store1", "roles": ["store", "mano"], "control": "10.255.0.21:7400"}],
        "vnf_classes": [{"name": "fw", "setup": CONNTRACK, "drain_timeout": "4s"}],
        "instances": [{"name": name, "class": "fw", "node": "e2"} for name in ("fw-1", "fw-2")],
        "services": [{"name": "all", "match": [{"source": "10.1.0.0/24"}], "chain": ["fw"], "policy": {"name": "round-robin"}}]}))
    return file


def tell(program, number):
    print(number, file=program.stdin, flush=True)
    return program.stdout.readline().strip()


def await_dormant(edge, count):
    eventually(lambda: f'glocal_edge_flows_dormant{{node="{edge}"}} {count}\n' in glocal("metrics", "--node", edge, check=False).stdout,
               f"{count} connections are dormant at {edge}")


def digest():
    return subprocess.run([GLOCAL, "get", "digests", "fw", "--raw"], capture_output=True).stdout


def flows_by_instance():
    return {each["name"]: each.get("flows") for each in glocal_json("vnf", "instances")["instances"]}


def scenario(report, directory):
    def check_answers(count, what):
        answered = int(tell(server, count))
        report.check(answered == count, what, f"{answered} of {count} answer")

    glocal("up", cluster_file(directory))
    await_edges(EDGES, "all")
    eventually(lambda: all(name in digest() for name in (b"fw-1", b"fw-2")), "both firewalls are candidates")
    server, client = talk_to("server", SERVER), talk_to("client", CLIENT)
    server.stdout.readline()
    tell(client, CONNECTIONS)
    for edge in EDGES:
        await_dormant(edge, CONNECTIONS)
    check_answers(CONNECTIONS, "the server speaks first on connections that were silent")

    await_dormant("e1", CONNECTIONS)
    pid = status_by_node()["e1"]["pid"]
    in_host("e1", "kill", "-KILL", pid)
    eventually(lambda: (now := status_by_node()["e1"]).get("ready") and now["pid"] != pid, "e1 is back", 60)
    await_dormant("e1", CONNECTIONS)
    check_answers(CONNECTIONS, "and after their edge has crashed meanwhile")

    await_dormant("e2", CONNECTIONS)
    flows = eventually(lambda: sum((now := flows_by_instance()).values()) == CONNECTIONS and now, "the firewalls count them")
    ended = glocal("vnf", "end", "fw-1", check=False)
    report.check(ended.returncode == 0 and list(flows_by_instance()) == ["fw-2"], "a firewall that has some ends after its drain_timeout", flows)
    tell(client, 1)
    check_answers(flows["fw-2"] + 1, "those of the other go on, and a new one begins")


if __name__ == "__main__":
    sys.exit(run_scenario(scenario, CLUSTER))
