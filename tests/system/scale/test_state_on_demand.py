"""Figure 3 with more mappings than an edge's cache holds."""

import json
import re
import subprocess

import pytest

from testbed import ClusterFile, eventually
from testbed.web import GOOD, WebServer, fetches

pytestmark = pytest.mark.quick

ENTRIES, HOSTS, SITE_RLOC = 40, 100, "172.16.9.2"
WEB_SUBNET = GOOD.rpartition(".")[0]


@pytest.fixture(scope="module")
def lab(module_lab):
    file = ClusterFile.shipped("figure3")
    file["store"]["cache"] = {"entries": ENTRIES}
    module_lab.up(file)
    WebServer(module_lab)
    assert fetches(module_lab["subscriber"])
    assert re.search(r"^sub-edge +all ", module_lab.glocal("status").stdout, re.M)
    for n in range(HOSTS):  # beside the web server, so that its address has to be looked up too
        module_lab.api("store1").json("lisp/map", {"eid": f"{WEB_SUBNET}.{100 + n}/32", "rlocs": [SITE_RLOC]})
    eventually(lambda: all(cache(module_lab, edge)["on_demand"] for edge in file.names("edge")), "the edges pull on demand")
    return module_lab


def cache(lab, edge="sub-edge"):
    return lab.edge(edge)["cache"]


def send_to(lab, host):
    lab["subscriber"].sh(f"echo | timeout 1 bash -c 'cat > /dev/udp/{WEB_SUBNET}.{host}/9'")


def test_chains_serve_and_status_and_metrics_show_the_cache(lab):
    before = cache(lab)
    assert fetches(lab["subscriber"]) and fetches(lab["subscriber"])
    after = cache(lab)
    assert after["misses"] > before["misses"] and after["hits"] > before["hits"] and after["entries"] < ENTRIES
    assert re.search(rf"^sub-edge +on demand, from {after['resolver']} ", lab.glocal("status").stdout, re.M)
    metrics = lab.glocal("metrics", "--node", "sub-edge").stdout
    assert re.search(r"^glocal_store_cache_on_demand\S* 1$", metrics, re.M)
    assert re.search(r'^glocal_store_cache_reads_total\S*table="mappings",outcome="miss"\S* [1-9]', metrics, re.M)


def test_a_trace_says_that_the_first_packet_waited_and_both_go_to_their_site(lab):
    with lab.start("trace", "--live", "udp any > any:9", "--at", "sub-edge", "--count", 2, "-o", "json", stderr=subprocess.PIPE) as trace:
        assert trace.stderr.readline().startswith("tracing")
        misses = cache(lab)["misses"]
        send_to(lab, 150)
        eventually(lambda: cache(lab)["misses"] > misses, "the address is looked up")
        send_to(lab, 150)
        first, second = (json.dumps(packet) for packet in json.loads(trace.communicate(timeout=60)[0])["packets"])
    assert "mappings_looked_up" in first and "mappings_looked_up" not in second
    assert SITE_RLOC in first and SITE_RLOC in second
    assert SITE_RLOC in lab.glocal("trace", "--simulate", f"udp 10.1.0.7:1 > {WEB_SUBNET}.151:9", "--at", "sub-edge").stdout


def test_edges_serve_after_a_reload_and_without_their_resolver(lab):
    lab.reload("sub-edge")
    assert fetches(lab["subscriber"]) and cache(lab)["on_demand"]
    resolver = cache(lab)["resolver"]
    lab.kill_for_good(resolver)
    eventually(lambda: cache(lab)["resolver"] != resolver, "the edge asks another store node")
    eventually(lambda: fetches(lab["subscriber"]), "new flows are served")
