"""How instances start: slowly, never, or not at all. Each is named, and none holds up the cluster or another class."""

import re

import pytest

from testbed import ClusterFile, eventually
from testbed.functions import await_health, kill_function, log_of
from testbed.web import WebServer, fetches
from tests.system.functions.checks import await_made_anew

HANGS = ["echo waiting; sleep 1000"]
STOP_FORWARDING = "sysctl -qw net.ipv4.ip_forward=0"


@pytest.fixture(scope="module")
def said_by_up(module_lab):
    file = ClusterFile.shipped("functions")
    file.add("vnf_classes", name="sound", setup=["env | grep ^GLOCAL_"])
    file.add("vnf_classes", name="broken", driver="process", command="sleep 0.2; echo no licence; exit 3")
    for name, port in ("sound", 80), ("broken", 25):
        file.add_instance(f"{name}-1", name, "dc1")
        file.add("services", name=name, match=[{"protocol": "tcp", "source": "10.1.0.0/24", "destination_ports": port}], chain=[name])
    return module_lab.glocal("up", module_lab.use(file)).stderr


@pytest.fixture
def lab(module_lab, said_by_up):
    return module_lab


def start(lab, name, *options):
    return lab.glocal("vnf", "start", name, "--class", name.split("-")[0], "--at", "dc1", *options, check=False)


def test_a_function_that_exits_is_named_and_the_other_service_works(lab, said_by_up):
    assert re.search("warning: instance broken-1 .*no licence.*status 3", said_by_up)
    assert all(node["ready"] for node in lab.nodes().values())
    WebServer(lab)
    assert fetches(lab["subscriber"])
    assert "no licence" in lab.glocal("vnf", "instances").stdout


def test_the_variables_say_what_the_kernel_has(lab):
    told, instance = dict(re.findall(r"^GLOCAL_(\w+)=(.*)", log_of(lab, "sound-1"), re.MULTILINE)), lab["sound-1"]
    for arm in "in", "out":
        own, edge = instance.sh(f"ip address show {arm}"), lab["dc1"].sh(f"ip link show sound-1-{arm}")
        routes = instance.sh(f"ip -4 route show table all dev {arm}; ip -6 route show table all dev {arm}")
        for name, shown in {"MAC": own, "IPV4": own, "EDGE_MAC": edge, "EDGE_IPV4": routes, "EDGE_IPV6": routes}.items():
            assert f" {told[f'{arm.upper()}_{name}']} " in shown, (arm, name)
    assert told["IN_IPV6"] in instance.sh("ip address")


def test_start_waits_for_a_function_that_takes_its_time(lab):
    lab.apply(vnf_classes=[{"name": "slow", "setup": [STOP_FORWARDING, "(sleep 4; sysctl -qw net.ipv4.ip_forward=1; exec sleep 1000) &"]}])
    assert start(lab, "slow-1").returncode == 0
    assert lab.instance("slow-1")["healthy"]
    assert log_of(lab, "slow-1").count("starting slow-1") == 1


def test_a_function_that_takes_too_long_is_named(lab):
    lab.apply(vnf_classes=[{"name": "deaf", "startup_timeout": "2s", "setup": [STOP_FORWARDING]}])
    failed = start(lab, "deaf-1")
    assert failed.returncode == 1 and "within 2 s" in failed.stderr


def test_setups_that_hang_hold_up_nothing_else(lab):
    hung = [f"hung-{number}" for number in range(6)]
    lab.apply(vnf_classes=[{"name": "hung", "setup": HANGS}])
    for name in hung:
        start(lab, name, "--no-wait")
    eventually(lambda: sum("waiting" in log_of(lab, name) for name in hung) == 4, "four setups run, and their logs can be read")
    kill_function(lab, "sound-1")
    await_made_anew(lab, "sound-1", 30)
    lab.glocal("vnf", "end", hung[0], "--timeout", 30)
    lab.apply(vnf_classes=[{"name": "hung", "setup": ["true"]}])
    await_health(lab, *hung[1:], timeout_s=30)


def test_a_setup_that_hangs_does_not_keep_its_node_from_ending(lab):
    lab.apply(vnf_classes=[{"name": "stuck", "setup": HANGS}])
    start(lab, "stuck-1", "--no-wait")
    eventually(lambda: "waiting" in log_of(lab, "stuck-1"), "the setup hangs")
    pid = lab.nodes()["dc1"]["pid"]
    lab["dc1"].run("kill", "-TERM", pid)
    eventually(lambda: not lab["dc1"].succeeds("kill", "-0", pid), "dc1 ends")
