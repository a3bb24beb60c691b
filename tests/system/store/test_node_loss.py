"""Each store node of a shipped cluster file is killed, frozen and cut off in turn, together with its etcd.

With `pytest -s`, each test prints how long new connections were held up."""

import time

import pytest

from testbed import ClusterFile, eventually
from testbed.store import SteadyWriter, active_manos, await_tolerance, etcds
from testbed.web import GOOD, WebServer

pytestmark = pytest.mark.long

STORES = ("store1", "store2", "store3")
IN_A_ROW = 200  # enough to meet nearly all of the 64 slots


@pytest.fixture(scope="module", params=["figure3", "balance"])
def writer(request, module_lab):
    request.addfinalizer(module_lab.down)
    module_lab.up(ClusterFile.shipped(request.param))
    WebServer(module_lab)
    await_tolerance(module_lab, 1)
    with SteadyWriter(module_lab) as made:
        yield made


@pytest.fixture
def lab(module_lab, writer):
    return module_lab


@pytest.mark.parametrize("node", STORES)
@pytest.mark.parametrize("fault", ["kill", "pause", "partition"])
def test_connections_the_mano_and_writes_go_on_without_one_node(lab, writer, fault, node):
    connector = lab["subscriber"].start_program("connector", GOOD, 80, IN_A_ROW).expect("begun")
    with lab.fault(fault, node):
        began = time.monotonic()
        in_a_row, last_trouble = map(float, connector.finish().split())
        assert in_a_row >= IN_A_ROW
        print(f"{lab.file['cluster']}, {fault} {node}: new connections were held up for {max(last_trouble - began, 0):.1f} s")
        await_tolerance(lab, 0)
        eventually(lambda: active_manos(lab) - {node}, "a MANO acts", 60)
        lab.glocal("put", "user", "k", f"{fault} {node}", "--timeout", 30)
    lab.await_store()
    await_tolerance(lab, 1)
    assert not writer.lost()
    assert [len(etcds(lab, each)) for each in STORES] == [1, 1, 1]


def test_status_fails_when_the_store_cannot_serve_though_all_nodes_answer(lab):
    with lab.fault("partition", "store1"), lab.fault("partition", "store2"):
        eventually(lambda: (now := lab.status())["exit"] == 1 and not now["can_serve"] and now["summary"], "status fails", 60)
    await_tolerance(lab, 1)
    lab.await_store()
