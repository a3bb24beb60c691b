"""A provider has many points of presence, and each decides for its subscribers."""

import resource

from testbed import eventually
from testbed.large_clusters import unserved_pops, with_pops
from testbed.store import keys
from testbed.web import WebServer

DATACENTRES, LANDMARKS = 2, 8


def test_edges_measure_and_watch_little_and_outlive_a_datacentre_and_a_store_node(lab, request):
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    request.addfinalizer(lambda: resource.setrlimit(resource.RLIMIT_NOFILE, limits))
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(1024, limits[1]), limits[1]))
    pops = request.config.option.edges
    lab.up(with_pops(pops), timeout_s=120 + 2 * pops)
    WebServer(lab)
    assert not unserved_pops(lab, pops)

    edges, last = lab.file.names("edge"), f"pop-{pops - 1}"
    needed = {f"{edge}/{to}" for edge in edges for to in ("dc1", "dc2", "inet-edge") if edge != to}
    needed |= {"@dc1/dc2", "@dc1/inet-edge", "@dc2/inet-edge"}
    most = (len(edges) + DATACENTRES) * (DATACENTRES + LANDMARKS)
    eventually(lambda: needed <= keys(lab, "links"), "the paths to the datacentres and the Internet are measured", 60)
    eventually(lambda: len(keys(lab, "links")) <= most, f"table links has at most {most} rows", 60)
    assert lab.edge(last)["cache"]["entries"] < len(edges) + 80, "a mapping for each edge, and little else"

    pids = {name: node["pid"] for name, node in lab.nodes().items()}
    may_open = lab["store1"].run("prlimit", "--pid", pids["store1"], "--nofile", "--output", "SOFT", "--noheadings").stdout
    assert int(may_open) == limits[1]

    lab["dc1"].run("kill", "-STOP", pids["dc1"])
    eventually(lambda: lab.actor(f"edge/{last}/links", last)["dc1"] == "does not answer", "the last edge misses dc1")
    assert not unserved_pops(lab, pops)
    lab["dc1"].run("kill", "-CONT", pids["dc1"])
    lab["store2"].run("kill", "-KILL", pids["store2"])
    assert not unserved_pops(lab, pops)
