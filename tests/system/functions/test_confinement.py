"""What the commands of a class can and cannot do, with each driver: they find none of the decoys and none of the node's own files,
change nothing of the machine, still configure their network, keep to their memory, survive their edge, and end with their instance."""

import os
from pathlib import Path

import pytest

from testbed import ClusterFile, eventually
from testbed.functions import await_health

# Writes the name of each thing that it should not have been able to do, then "done".
PROBE = """exec >/tmp/$1.new 2>/dev/null
try() {{ what=$1; shift; "$@" >/dev/null && echo "$what"; }}
try "run directory" test -e {run}
try "token" cat {directory}/token
try "cluster file" cat {directory}/cluster.yaml
try "private file" cat {directory}/private
try "private shared file" cat {directory}/shared/private
try "write" touch {directory}/shared/new
try "write to /etc" test -w /etc
try "environment" printenv DECOY
try "processes" pgrep glocald
try "namespaces" test -e /run/netns
try "links of the edge" grep mgmt0 /proc/net/dev /proc/1/net/dev
try "sysctl of the machine" test -w /proc/sys/kernel/core_pattern
try "device" mknod /tmp/null c 1 3
try "unmount" umount /etc
try "init" readlink /proc/1/exe
cat {directory}/shared/open >/dev/null || echo "no shared file"
echo done; mv /tmp/$1.new /tmp/$1
"""
INSTANCES = ("fw-1", "shield-1", "plain-1", "greedy-1")


@pytest.fixture(scope="module")
def lab(each_users_module_lab):
    lab, directory = each_users_module_lab, each_users_module_lab.directory
    lab.glocal.environment["DECOY"] = "secret"
    (directory / "shared").mkdir(mode=0o755)
    os.chown(directory / "shared", lab.uid, -1)
    for name in "token", "private", "shared/private":
        lab.write(name, "a-decoy-for-this-test-only\n", 0o600)
    lab.write("shared/open", "decoy")
    probe = lab.write("probe", PROBE.format(directory=directory, run=lab.runs))
    shield = lab.write("shield", 'sh "$1" memif; shift; exec "$@"')
    # An ordinary user's nft is bound by the machine's socket buffers.
    addresses = ", ".join(f"10.9.{n >> 8}.{n & 255}" for n in range(50_000 if lab.uid == 0 else 100))
    rules = lab.write("rules.nft", f"table ip t {{ set blocked {{ type ipv4_addr; elements = {{ {addresses} }}; }}; }}\n")

    file = ClusterFile.empty("confined", flow={"capacity": 4096}, store={"slots": 4}, security={"tls": "on", "function_paths": ["shared"]})
    run = lab.runs / file["cluster"]
    file.add_store("store1")
    file.add_edge("east", api={"listen": "127.0.0.1:9100", "token_file": "token"})
    file.add_edge("west")
    file.add("vnf_classes", name="fw", setup=[
        f"true {directory}/token {directory}/cluster.yaml {directory}/private {run}/tls/east.key {run}/state.json",
        f"sh {probe} setup; echo $GLOCAL_INSTANCE >/tmp/state",
        f"nft -f {rules}; sysctl -qw net.ipv4.ip_default_ttl=77; ip link set lo mtu 4000; tc qdisc add dev out root pfifo",
        f"setsid --fork unshare -n tail -f /tmp/state {probe} >/dev/null 2>&1",
    ], transfer={"export": "cat /tmp/state >/dev/stdout", "import": f"cat /dev/stdin >/tmp/carried; sh {probe} transfer"})
    file.add("vnf_classes", name="idle", driver="process", stateful=False, health={"protocol": "none"},
             command=f"sh {probe} command; exec sleep 1000")
    file.add("vnf_classes", name="shield", driver="memif", stateful=False, setup=[f"sh {shield} {probe} {lab.tools}/glocal-ddos-filter"])
    file.add("vnf_classes", name="plain", driver="memif", stateful=False, setup=["glocal-ddos-filter --rate 0"])
    file.add("vnf_classes", name="greedy", resources={"memory_mib": 64}, setup=["head -c 300M /dev/zero | tail; echo $? >/tmp/status"])
    for name in INSTANCES:
        file.add_instance(name, name.removesuffix("-1"), "east")
    lab.up(file)
    await_health(lab, *INSTANCES, timeout_s=60)
    return lab


def init_of(lab, instance):
    return lab[instance].sh("pgrep --ns $$ --nslist net --full --exact 'sleep infinity'", check=False).strip()


def file_of(lab, instance, name):
    return eventually(lambda: lab["east"].sh(f"cat /proc/{init_of(lab, instance)}/root/tmp/{name}", check=False).strip(),
                      f"{instance} has written /tmp/{name}", 60)


def test_a_setup_a_memif_program_and_a_command_reach_nothing_of_the_node_or_the_machine(lab):
    assert file_of(lab, "fw-1", "setup") == "done"
    assert file_of(lab, "shield-1", "memif") == "done"
    lab.glocal("vnf", "start", "idle-1", "--class", "idle", "--at", "east", "--no-wait")
    assert file_of(lab, "idle-1", "command") == "done"


def test_nft_sysctl_ip_and_tc_work_in_a_setup(lab):
    shown = lab["fw-1"].sh("nft get element ip t blocked { 10.9.0.99 }; sysctl net.ipv4.ip_default_ttl; ip link")
    assert not [word for word in ("10.9.0.99", "ttl = 77", "mtu 4000", "pfifo") if word not in shown]


def test_instances_survive_their_edge(lab):
    before = [init_of(lab, name) for name in INSTANCES]
    lab.kill("east")
    await_health(lab, *INSTANCES, timeout_s=60)
    assert [init_of(lab, name) for name in INSTANCES] == before


def test_a_function_is_kept_to_its_memory_by_a_cgroup_that_ends_with_it(lab):
    def cgroups_of(pid):
        return set(lab["east"].sh(f"cat /proc/{pid}/cgroup").split())

    if "memory of functions is not limited" in lab.log("east"):
        pytest.skip("this user may write no cgroup")
    own = cgroups_of(init_of(lab, "greedy-1")) - cgroups_of(init_of(lab, "fw-1")) - cgroups_of(lab.nodes()["east"]["pid"])
    assert own
    assert file_of(lab, "greedy-1", "status") == "137"
    lab.glocal("vnf", "end", "greedy-1")
    groups = [Path("/sys/fs/cgroup", line.split(":")[1], line.split(":")[2].lstrip("/")) for line in own]
    eventually(lambda: not any(group.exists() for group in groups), "its cgroups go", 60)


def test_a_transfer_is_confined_and_a_child_that_hides_ends_with_its_instance(lab):
    def children():
        return lab["east"].run("pgrep", "--full", f"^tail .*{lab.directory}", check=False).stdout

    lab.glocal("vnf", "move", "fw-1", "--to", "west")
    assert file_of(lab, "fw-1", "transfer") == "done"
    assert file_of(lab, "fw-1", "carried") == "fw-1"
    assert children()
    lab.glocal("vnf", "end", "fw-1")
    eventually(lambda: not children(), "the child ends", 60)
