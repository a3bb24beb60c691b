"""The register leaves its etcd and comes back, by cluster files and reloads alone."""

from testbed import ClusterFile, eventually
from testbed.store import SteadyWriter
from testbed.web import LongDownload, WebServer, await_page

STORES = ("store1", "store2", "store3")


def with_register(register):
    file = ClusterFile.shipped("figure3")
    file["store"]["register"] = register
    return file


def await_health(lab, words):
    """The line of `store status` that has them."""
    def lines():
        return [line for line in lab.glocal("store", "status", check=False).stdout.splitlines() if words in line]

    return eventually(lines, f"store status says '{words}'", 60)[0]


def is_everywhere(lab, place):
    nodes = lab.nodes()
    return all(nodes[name].get("store", {}).get("register", {}).get("what", "").startswith(place) for name in STORES)


def test_it_moves_when_all_files_say_so_and_no_write_or_connection_is_lost(lab):
    lab.up(with_register({"etcd": "local"}))
    web = WebServer(lab)
    download = LongDownload(lab["subscriber"])
    with SteadyWriter(lab) as writer:
        lab.use(with_register("embedded"))
        lab.reload("store3", until_ready=False)
        await_health(lab, "store3 takes no part")
        for node in STORES[:2]:
            lab.reload(node, until_ready=False)
        await_health(lab, "healthy: ")
        assert is_everywhere(lab, "embedded at store1")

        lab.use(with_register({"etcd": "http://10.255.0.21:9"}))
        lab.reload("store3")
        assert "the register stays at store1" in await_health(lab, "does not answer")

        lab.use(with_register({"etcd": "local"}))
        for node in reversed(STORES):
            assert is_everywhere(lab, "embedded at store1")
            lab.reload(node)
            await_health(lab, "healthy: ")
        eventually(lambda: is_everywhere(lab, "etcd at "), "the register is in etcd", 60)
        await_health(lab, "healthy: ")

        # Slots now get other primaries without the node that had the register.
        pid = lab.nodes()["store1"]["pid"]
        lab["store1"].run("kill", "-STOP", pid)
        await_health(lab, "degraded: ")
        lab["store1"].run("kill", "-CONT", pid)
        await_health(lab, "healthy: ")
    assert not writer.lost()
    await_page(lab["subscriber"])
    assert download.finish() == web.sha256
