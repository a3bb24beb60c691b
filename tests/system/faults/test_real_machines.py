"""Faults on nodes that `glocal up` has not started: two machines, and an operator at `east` who reaches them only by their APIs."""

import json

import pytest

from testbed import GLOCAL, GLOCALD, ClusterFile, eventually
from testbed.machines import Machines


def cluster(**keys):
    file = ClusterFile.empty("real", underlay={}, security={"tls": "off"}, store={"slots": 4}, **keys)
    for name, roles, own, other in (("west", ["edge"], 1, 2), ("east", ["edge", "store", "mano"], 2, 1)):
        file.add("nodes", name=name, roles=roles, control=f"10.255.0.{own}:7400",
                 underlay={"interface": "core", "rloc": f"172.16.0.{own}/30", "gateway": f"172.16.0.{other}"},
                 api={"listen": f"10.255.0.{own}:9100", "token_file": "write", "read_token_file": "read"})
    return file


@pytest.fixture
def lab():
    with Machines() as made:
        made.add("west", "east")
        for device in ("core", "mgmt"):
            made.cable(("west", device), ("east", device))
        made.ip("west", "address add 10.255.0.1/24 dev mgmt")
        made.ip("east", "address add 10.255.0.2/24 dev mgmt")
        for role in ("read", "write"):
            made.write(role, role * 8, 0o600)
        made.write("refusing.yaml", cluster())
        made.write("allowing.yaml", cluster(faults="allowed"))
        made.use(cluster())
        yield made


def glocal(lab, *arguments, file="allowing.yaml", token="write", check=True):
    return lab["east"].run("env", f"GLOCAL_TOKEN_FILE={token}", "GLOCAL_RUN_DIR=none", GLOCAL, *arguments, "--cluster", file, check=check)


def west(lab):
    nodes = json.loads(glocal(lab, "status", "-o", "json", check=False).stdout)["nodes"]
    return next(node for node in nodes if node["node"] == "west")


def faults(lab, verb):
    return json.loads(glocal(lab, "fault", verb, "-o", "json").stdout)["faults"]


def start(lab, file):
    for node in ("east", "west"):
        lab.start_daemon(node, node, GLOCALD, "--config", lab.directory / file, "--node", node, "--run-dir", lab.directory / node,
                         "--restarts", 5)
    eventually(lambda: glocal(lab, "status", check=False).returncode == 0 and west(lab).get("ready"), "both nodes are ready", 60)


def test_the_nodes_refuse_faults_whatever_the_operators_file_says(lab):
    start(lab, "refusing.yaml")
    pid = west(lab)["pid"]
    for file in ("refusing.yaml", "allowing.yaml"):
        refused = glocal(lab, "fault", "kill", "west", "--for", "1s", file=file, check=False)
        assert refused.returncode != 0 and "faults: allowed" in refused.stderr
    assert west(lab)["pid"] == pid


def test_faults_need_the_write_token_and_a_time_and_end_without_the_operator(lab):
    def connects():
        return lab["east"].python("import socket; socket.create_connection(('10.255.0.1', 7400), 1)", check=False).returncode == 0

    def frames_at_east():
        return lab["east"].interface_counters("core")["rx_packets"]

    start(lab, "allowing.yaml")
    assert "403" in glocal(lab, "fault", "kill", "west", "--for", "1s", token="read", check=False).stderr
    assert "needs --for" in glocal(lab, "fault", "kill", "west", check=False).stderr
    glocal(lab, "fault", "partition", "west", "--for", "1h")
    assert [each["what"] for each in faults(lab, "ls")] == ["partition west"]
    assert not connects()
    glocal(lab, "fault", "heal")
    assert connects()
    before = frames_at_east()
    eventually(lambda: frames_at_east() > before, "the underlay carries frames again", 60)

    pid = west(lab)["pid"]
    glocal(lab, "fault", "kill", "west", "--for", "1s")
    eventually(lambda: west(lab).get("pid", pid) != pid, "west is back", 60)
    glocal(lab, "fault", "pause", "west", "--for", "1s")
    eventually(lambda: [each["state"] for each in faults(lab, "history")] == ["healed", "ended", "ended"], "all faults are over", 60)
    assert "write token from" in faults(lab, "history")[-1]["by"]
