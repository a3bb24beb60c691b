"""Store nodes of Figure 3 are killed under traffic."""

import contextlib

import pytest

from testbed import ClusterFile, Failure, eventually
from testbed.web import GOOD, LongDownload, WebServer, fetches, url

pytestmark = pytest.mark.quick

CURL_TIMED_OUT = 28


@pytest.fixture
def web(lab):
    lab.up(ClusterFile.shipped("figure3"))
    return WebServer(lab)


def test_digests_follow_the_load_when_a_node_that_wrote_some_is_dead(lab, web):
    def versions():
        fetches(lab["subscriber"], timeout_s=8)
        with contextlib.suppress(Failure):
            return {row["key"]: row["version"] for row in lab.glocal.rows("scan", "digests")}
        return {}

    def have_all_changed():
        now = versions()
        return all(now.get(key, 0) > version for key, version in before.items())

    writer = next(node for node in lab.file.names("store") if lab.actor("store/digests", node)["writes_for"] != 0)
    lab.glocal("fault", "kill", writer)
    before = eventually(versions, "the slots fail over")
    assert len(before) > 1
    eventually(have_all_changed, f"all digests change without {writer}", 60)


def test_without_any_store_node_established_flows_go_on_and_new_ones_are_dropped_and_counted(lab, web):
    download = LongDownload(lab["subscriber"])
    lab.glocal("fault", "kill", *lab.file.names("store"))
    assert lab["subscriber"].run("curl", "--silent", "--noproxy", "*", "--max-time", 8, url(GOOD), check=False).returncode == CURL_TIMED_OUT
    assert lab.status()["exit"] == 1
    assert lab.edge("sub-edge")["drops"]["store_unavailable"] > 0
    # The last retransmission may still wait for its refusal: hold_timeout is 2 s, the switch's own bound 2.5 s.
    eventually(lambda: lab.edge("sub-edge")["held"] == 0, "nothing stays held", 10)
    assert download.finish() == web.sha256
