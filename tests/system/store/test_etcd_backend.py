"""Figure 3 with its whole store in an etcd that `glocal up` starts beside each store node."""

import base64
import contextlib
import json
import os
import signal
import subprocess
from pathlib import Path

import pytest

from testbed import ClusterFile, eventually
from testbed.store import await_service_gone
from testbed.web import WebServer, await_page, fetches

STORES = ("store1", "store2", "store3")
ETCD = "http://10.255.0.22:2379"  # store2's


@pytest.fixture(autouse=True)
def cluster(lab):
    file = ClusterFile.shipped("figure3")
    file["store"]["backend"] = "etcd"
    lab.up(file)
    WebServer(lab)
    lab.glocal("put", "user", "greeting", "hello")


def rows_in_etcd(lab, table):
    ends = {name: base64.b64encode(f"/glocal/figure3/store/{table}{end}".encode()).decode()
            for name, end in (("key", "/"), ("range_end", "0"))}
    said = lab["store2"].run("curl", "--silent", "--noproxy", "*", "--max-time", 5, f"{ETCD}/v3/kv/range", "--data", json.dumps(ends))
    return len(json.loads(said.stdout).get("kvs", []))


def members(lab, node=r"\S+"):
    """Their process ids."""
    found = subprocess.run(["pgrep", "-f", f"etcd --name {node} .*{lab.run_directory}"], capture_output=True, text=True)
    return [int(pid) for pid in found.stdout.split()]


def kill(pids):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


def restore_etcd(lab, commands, snapshot, token):
    """As etcd's own guide has it. `commands` are those of its members, by node. With another token it has another cluster id."""
    kill(members(lab))
    eventually(lambda: not members(lab), "etcd has ended")
    for node, command in commands.items():
        options = dict(zip(command[1::2], command[2::2])) | {"--initial-cluster-token": token}
        kept = ("--name", "--data-dir", "--initial-cluster", "--initial-cluster-token", "--initial-advertise-peer-urls")
        lab[node].run("rm", "-r", options["--data-dir"])
        lab[node].run("etcdctl", "snapshot", "restore", snapshot, *(f"{key}={options[key]}" for key in kept))
        lab[node].run("sh", "-c", '"$@" >/dev/null 2>&1 &', "sh", *command)


def test_flows_and_rows_are_in_etcd_and_no_node_keeps_slots(lab):
    actors = {each["name"] for node in STORES for each in lab.glocal.json("actors", "ls", "--node", node)["actors"]}
    assert "store/client" in actors and not [name for name in actors if name == "store" or name.startswith("store/shard")]
    assert fetches(lab["subscriber"])
    flows = lab.glocal.json("flow", "ls")["flows"]
    assert flows[0]["initiator"] == "sub-edge"
    assert rows_in_etcd(lab, "flows") >= len(flows) and rows_in_etcd(lab, "paths") >= 1
    assert lab.glocal("get", "user", "greeting").stdout == "hello\n"
    assert lab.glocal("store", "status").stdout.startswith("healthy: etcd at ")
    refused = lab.glocal("store", "backup", lab.directory / "backup", check=False)
    assert refused.returncode != 0 and "etcdctl snapshot save" in refused.stderr


def test_running_nodes_outlive_a_member_and_notice_when_etcd_is_restored_or_replaced(lab):
    await_page(lab["subscriber"])
    snapshot = lab.run_directory / "etcd.snapshot"
    lab["store2"].run("env", "-i", "etcdctl", "--endpoints", ETCD, "snapshot", "save", snapshot)
    commands = {node: Path(f"/proc/{members(lab, node)[-1]}/cmdline").read_text().split("\0")[:-1] for node in STORES}

    kill(members(lab, "store1"))
    await_page(lab["subscriber"])
    lab.glocal("put", "user", "greeting", "again")
    assert lab.glocal("get", "user", "greeting").stdout == "again\n"
    lab.glocal("service", "rm", "web")
    await_service_gone(lab, "web")

    restore_etcd(lab, commands, snapshot, "figure3")
    eventually(lambda: lab.glocal("get", "user", "greeting", check=False).stdout == "hello\n", "etcd is as it was", 60)
    lab.await_edges("web", timeout_s=60)
    await_page(lab["subscriber"])

    restore_etcd(lab, commands, snapshot, "another")
    eventually(lambda: "If the etcd cluster was re-created, reload this node" in lab.log("sub-edge"), "the log says what to do", 60)
    for node in (*STORES, *lab.file.names("edge")):
        lab.reload(node)
    await_page(lab["subscriber"])
