"""An edge with as many functions as it has ports for."""

import re

from testbed import ClusterFile, eventually
from testbed.figure3 import add_firewall_rule
from testbed.web import GOOD, WebServer, url

EACH = 64  # a digest names so many instances of a class
# opt-1 stays at the other edge.
HERE = {f"fw-{n}": "firewall" for n in range(1, EACH + 1)} | {f"opt-{n}": "tcp-optimiser" for n in range(2, EACH + 1)}


def connections_seen(lab):
    """By each function itself."""
    script = 'for name; do nsenter --net=/run/netns/vnf-$name nft list ruleset | grep "flags syn"; done'
    return [int(count) for count in re.findall(r"packets (\d+)", lab["dc1"].run("sh", "-c", script, "sh", *HERE).stdout)]


def packet_sockets(lab):
    return len(lab["dc1"].sh("cat /proc/net/packet").splitlines())


def assert_all_carry_connections(lab):
    def each_has_seen_one():
        done = lab["subscriber"].run("curl", "--silent", "--noproxy", "*", "--max-time", 10, "--head", "--header", "Connection: close",
                                     "--write-out", "%{http_code}\n", f"{url(GOOD)}?[1-{EACH}]", check=False)
        assert set(re.findall(r"^\d{3}$", done.stdout, re.MULTILINE)) == {"200"}
        return sum(now > then for then, now in zip(before, connections_seen(lab))) == len(HERE)

    eventually(lambda: {one["name"] for one in lab.glocal.json("vnf", "instances")["instances"] if one.get("healthy")} >= set(HERE),
               "all functions are healthy", 120)
    before = connections_seen(lab)
    eventually(each_has_seen_one, "each function sees a connection", 60)


def test_all_functions_work_before_and_after_their_edge_is_killed_and_one_more_is_refused(lab):
    file = ClusterFile.shipped("figure3")
    file.remove("instances", "fw-1", "fw-2", "opt-2")
    for name, vnf_class in HERE.items():
        file.add_instance(name, vnf_class, "dc1")
    add_firewall_rule(file, "tcp flags syn counter")
    file.service("web")["policy"] = "round-robin"
    lab.up(file, timeout_s=180)
    WebServer(lab)
    assert_all_carry_connections(lab)

    for command in ("start", "fw-0", "--class", "firewall", "--at", "dc1"), ("move", "opt-1", "--to", "dc1"):
        refused = lab.glocal("vnf", *command, check=False)
        assert refused.returncode != 0 and "is full" in refused.stderr

    sockets = packet_sockets(lab)
    lab.kill("dc1")
    assert_all_carry_connections(lab)
    eventually(lambda: packet_sockets(lab) == sockets, "the sockets of the killed process are closed", 60)
