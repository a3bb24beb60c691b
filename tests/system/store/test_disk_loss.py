"""Store nodes lose their disks while the edges run."""

import itertools

import pytest

from testbed import ClusterFile, eventually
from testbed.store import await_service_gone, keys
from testbed.web import LongDownload, WebServer, await_page


@pytest.fixture
def web(lab):
    lab.up(ClusterFile.shipped("figure3"))
    lab.glocal("put", "user", "greeting", "hello")
    return WebServer(lab)


def replace_disks(lab, *nodes):
    with lab.fault("kill", *nodes):
        for node in nodes:
            lab[node].sh(f"rm -r {lab.run_directory}/{node}.store*")
    lab.await_store()


def test_the_disk_of_one_node_costs_nothing(lab, web):
    download = LongDownload(lab["subscriber"])
    replace_disks(lab, "store1")
    assert keys(lab, "user") == {"greeting"}
    await_page(lab["subscriber"])
    assert download.finish() == web.sha256


def test_edges_notice_a_store_whose_disks_are_all_new_and_a_backup_brings_back_the_rest(lab, web):
    def watch(*options, **how):
        return lab.glocal("watch", "user", "greeting", *options, **how)

    def positions():
        return [event["id"] for event in lab.glocal.rows("watch", "user", "greeting", "--for", "1s") if "." in event.get("id", "")]

    position = eventually(positions, "a watch has a position")[0]
    await_page(lab["subscriber"])
    lab.glocal("store", "backup", lab.directory / "backup")
    assert (mappings := keys(lab, "mappings"))

    replace_disks(lab, *lab.file.names("store"))
    assert lab.glocal("get", "user", "greeting", check=False).returncode == 6
    eventually(lambda: lab.glocal.succeeds("service", "show", "web"), "the MANO has begun the catalogue again", 60)
    await_page(lab["subscriber"])
    eventually(lambda: keys(lab, "mappings") >= mappings, "edges publish their hosts again", 60)
    lab.glocal("service", "rm", "web")
    await_service_gone(lab, "web")

    lab.glocal("store", "restore", lab.directory / "backup", "--overwrite")
    assert keys(lab, "user") == {"greeting"}
    await_page(lab["subscriber"])

    # A watch does not go on from its position in the former store, though this one has that revision.
    revision = int(position.split(".")[0])
    values = itertools.count()  # the same one again would be no change, and get no revision
    eventually(lambda: lab.glocal.json("put", "user", "greeting", next(values))["version"] > revision, "the new store has come as far", 60)
    stale = watch("--count", 1, "--from", position, check=False)
    assert stale.returncode == 1 and "no longer kept" in stale.stderr
    watch("--count", 1, "--from", revision)
