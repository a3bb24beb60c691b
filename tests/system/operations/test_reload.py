"""The cluster file changes, and nodes read it at SIGUSR2."""

from testbed import ClusterFile, eventually
from testbed.figure3 import make_firewalls_strict
from testbed.web import LongDownload, WebServer, await_page

GUESTS = {"name": "guests", "gateway": "10.7.0.1/24", "host": {"name": "guest", "addresses": ["10.7.0.7/24"]}}


def mappings(lab):
    return {row["key"] for row in lab.glocal.rows("scan", "mappings")}


def reload_with_flows_kept(lab, file):
    lab.use(file)
    lab.reload("sub-edge")
    assert lab.edge("sub-edge")["flows_restored"] > 0


def test_a_connection_outlives_changes_of_attachments_tables_lcores_rlocs_and_nodes(lab):
    file = ClusterFile.shipped("figure3")
    make_firewalls_strict(file)
    file["flow"]["capacity"] = 65536
    file.node("dc1")["underlay"]["rloc"] = "172.16.2.2/29"
    # The ports of an instance follow those of the attachments.
    file.add("vnf_classes", name="near", setup=["true"], sessions=False)
    file.add_instance("near-1", "near", "sub-edge")
    file.service("web")["chain"].insert(0, "near")
    without_guests = file.copy()
    file.node("sub-edge")["attachments"].append(GUESTS)
    lab.up(file)
    web = WebServer(lab)
    download = LongDownload(lab["subscriber"])

    with_guests = mappings(lab)
    reload_with_flows_kept(lab, without_guests)
    eventually(lambda: with_guests - mappings(lab), "the edge takes the attachment's prefix back")
    reload_with_flows_kept(lab, file)
    await_page(lab["guest"])

    larger = file.copy()
    larger["flow"]["capacity"] = 100_000
    larger.node("sub-edge")["lcores"] = 2
    reload_with_flows_kept(lab, larger)
    reload_with_flows_kept(lab, file)
    assert "has not confirmed this reload" not in lab.log("sub-edge")

    file.node("dc1")["underlay"]["rloc"] = "172.16.2.3/29"
    lab.use(file)
    lab.reload("dc1")
    await_page(lab["subscriber"])  # functions are found at their edge's new RLOC

    file.remove("nodes", "dc2")
    for name in "opt-1", "opt-2":
        file.instance(name)["node"] = "dc1"
    lab.use(file)
    for name in "store1", "store2", "store3", "dc1", "inet-edge", "sub-edge":
        lab.reload(name)
        lab.await_store()
    await_page(lab["subscriber"])  # an edge that only its own file knows does its work

    assert "no other instance would take new flows" in lab.glocal("vnf", "move", "near-1", "--to", "dc1", check=False).stderr
    assert download.finish() == web.sha256


def warnings_of(lab, node):
    """All so far, once its present process has compared the file."""
    eventually(lambda: "cluster-file" not in lab.glocal("actors", "tree", "--node", node).stdout, f"{node} has compared its file")
    return [line for line in lab.log(node).splitlines() if "differs from the catalogue" in line]


def test_a_node_says_that_an_edited_service_is_not_in_force_and_how_to_apply_it(lab):
    file = ClusterFile.shipped("figure3")
    lab.up(file)
    for node in *file.names("edge"), "store1":
        assert not warnings_of(lab, node)

    file.service("web")["match"][0]["destination_ports"] = 8080
    file.add("services", name="all", priority=1, match=[{"protocol": "udp"}], chain=["firewall"])
    lab.use(file)
    lab.reload("sub-edge")
    warning, = warnings_of(lab, "sub-edge")
    assert " warning " in warning and "in service web and 1 more;" in warning
    assert "8080" not in lab.glocal("service", "show", "web").stdout

    lab.glocal(*warning.partition("until you run: glocal ")[2].split())
    assert "8080" in lab.glocal("service", "show", "web").stdout
    lab.reload("sub-edge")
    assert warnings_of(lab, "sub-edge") == [warning]
