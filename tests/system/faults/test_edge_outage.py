"""An edge that stands still, is killed or is upgraded: what it could not take is counted under a reason, and a connection through it
goes on along its chain without being decided again. The firewalls are strict, and there is a DPDK function beside them."""

import shutil

import pytest

from testbed import GLOCALD, ClusterFile, eventually
from testbed.figure3 import add_dpdk_function, make_firewalls_strict
from testbed.web import GOOD, WebServer

RING_FRAMES = 2048
SEND_WHILE_STOPPED = """
import os, pathlib, signal, socket, sys
pid, packets, then = int(sys.argv[1]), int(sys.argv[2]), signal.Signals[sys.argv[3]]
os.kill(pid, signal.SIGSTOP)
while any(") T " not in thread.read_text() for thread in pathlib.Path(f"/proc/{pid}/task").glob("*/stat")):
    os.sched_yield()
out = socket.socket(type=socket.SOCK_DGRAM)
for _ in range(packets):
    out.sendto(b"x", ("10.1.0.1", 9))
os.kill(pid, then)
"""


@pytest.fixture(scope="module")
def lab(module_lab):
    file = ClusterFile.shipped("figure3")
    make_firewalls_strict(file)
    add_dpdk_function(file)
    module_lab.up(file, "--glocald", shutil.copy(GLOCALD, module_lab.directory))
    return module_lab


@pytest.fixture(scope="module")
def web(lab):
    return WebServer(lab)


class Connection:
    def __init__(self, lab, web, client):
        self.lab, self.web, self.client, self.source = lab, web, client, client.line()

    def fetches(self):
        self.client.tell()
        return self.client.line() == self.web.sha256

    def row(self):
        return next((one for one in self.lab.glocal.json("flow", "ls")["flows"] if one["tuple"].startswith(f"tcp {self.source} ")), None)

    def row_after(self, former):
        return eventually(lambda: (now := self.row()) and now["version"] != former["version"] and now, "the row is taken over", 60)


@pytest.fixture
def connection(lab, web):
    lab.await_edges("web")
    with lab["subscriber"].start_program("kept_connection", GOOD) as client:
        made = Connection(lab, web, client)
        assert made.fetches()
        yield made


def pid_of(lab, node):
    return lab.nodes()[node].get("pid")


def test_a_second_process_of_an_edge_harms_nothing(lab, connection):
    twice = lab["dc1"].run(GLOCALD, "--config", lab.use(lab.file), "--node", "dc1", "--run-dir", lab.run_directory, check=False)
    assert "runs already" in twice.stderr
    assert connection.fetches()


def test_the_deciding_edge_counts_what_it_misses_and_takes_its_flows_over(lab, connection):
    def drops(*reasons):
        counts = lab.edge("sub-edge")["drops"]
        return sum(counts.get(reason, 0) for reason in reasons)

    decided, pid = connection.row(), pid_of(lab, "sub-edge")
    lab["subscriber"].python(SEND_WHILE_STOPPED, pid, 5000, "SIGCONT")
    eventually(lambda: drops("rx_ring_full", "not_for_us") >= 5000, "each packet has a reason")
    assert drops("rx_ring_full") >= 5000 - RING_FRAMES

    lab["subscriber"].python(SEND_WHILE_STOPPED, pid, 300, "SIGKILL")
    lab.await_restart("sub-edge", pid)
    # Other edges' probes are lost as well; what was counted before, thousands, is not.
    assert 300 <= drops("edge_down") < RING_FRAMES
    assert "edge_down" in lab.glocal("status").stdout

    assert connection.fetches()
    edge = lab.edge("sub-edge")
    assert edge["flows_restored"] > 0 and edge["packet_ins"] == 0
    assert connection.row_after(decided)["path"] == decided["path"]


@pytest.mark.parametrize("edge", ["dc1", "inet-edge"])
def test_a_connection_outlives_the_other_edges(lab, connection, edge):
    lab.kill(edge)
    assert connection.fetches()
    assert lab.edge(edge)["flows_restored"] > 0


def test_an_edge_is_upgraded_in_its_process_but_not_to_nothing(lab, connection):
    edge, pid, program = lab["dc1"], pid_of(lab, "dc1"), lab.directory.resolve() / "glocald"
    program.unlink()
    edge.run("kill", "-USR2", pid)
    eventually(lambda: "no upgrade" in lab.log("dc1"), "an upgrade to nothing is refused")

    shutil.copy(GLOCALD, program)
    lab.reload("dc1")
    assert pid_of(lab, "dc1") == pid
    assert edge.sh(f"readlink /proc/{pid}/exe").strip() == str(program)
    assert connection.fetches()
    assert lab.edge("dc1")["flows_restored"] > 0


def test_instances_outlive_a_start_that_fails(lab, connection):
    edge, pid, socket = lab["dc1"], pid_of(lab, "dc1"), lab.run_directory / "dc1.sock"
    command = edge.sh(f"cat /proc/{pid}/cmdline").split("\0")[:-1]
    socket.unlink()
    (socket / "in the way").mkdir(parents=True)
    edge.run("kill", "-KILL", pid)
    eventually(lambda: "not restarting it" in lab.log("dc1"), "dc1 does not start", 60)

    shutil.rmtree(socket)
    edge.run("sh", "-c", f'setsid -f "$@" </dev/null >>{lab.run_directory}/dc1.log 2>&1', "sh", *command)
    lab.await_restart("dc1", pid)
    assert connection.fetches()


def test_a_connection_outlives_the_agent_and_the_process_of_edges_that_are_cut_off_from_the_store(lab, connection):
    for edge in "sub-edge", "inet-edge":
        lab[edge].run("ip", "link", "set", "mgmt0", "down")
        lab.glocal("actors", "kill", f"edge/{edge}/switch", "--node", edge)
        eventually(lambda: not lab.nodes()[edge]["ready"], f"the agent of {edge} waits for the store")
        assert connection.fetches()
        assert lab.glocal.succeeds("vnf", "instances"), "commands go to a node that is not cut off"

        pid = pid_of(lab, edge)
        lab[edge].run("kill", "-KILL", pid)
        eventually(lambda: pid_of(lab, edge) not in (None, pid), f"{edge} is back", 60)
        assert connection.fetches()
        lab[edge].run("ip", "link", "set", "mgmt0", "up")


def test_an_edge_that_has_forgotten_its_flows_takes_one_back_by_its_replies(lab, web):
    lab.await_edges("web")
    # While its reader pauses, all that comes of a download are the server's questions whether there is room again.
    download = Connection(lab, web, lab["subscriber"].start_program("kept_connection", GOOD))
    download.client.tell("pause")
    download.client.expect("begun")
    decided = download.row()
    lab.kill("sub-edge", "sub-edge.flows*")
    assert download.row_after(decided)["path"] == decided["path"]
    assert download.fetches()
