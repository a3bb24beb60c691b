"""The life of the etcd that five store nodes run for their register, with TLS."""

import contextlib
import json
import os
import signal
import stat
from pathlib import Path

from testbed import ClusterFile, eventually
from testbed.store import SteadyWriter, await_tolerance, etcds
from testbed.web import WebServer, await_page

STORES = ("store1", "store2", "store3", "store4", "store5")


def cluster(**store):
    file = ClusterFile.shipped("figure3")
    file["security"] = {"tls": "on"}
    file["store"].update(store)
    for node in STORES[3:]:
        file.add_store(node, ["store"])
    return file


@contextlib.contextmanager
def losing_no_write(lab, file):
    lab.up(file)
    WebServer(lab)
    with SteadyWriter(lab) as writer:
        yield
        lab.await_store()
    assert not writer.lost()
    await_page(lab["subscriber"])


def await_etcd(lab, members=STORES[:3], but_not=None):
    """Until all nodes that run have their register in one etcd of these members, and no other runs. Returns its name."""
    def settled():
        registers = [node["store"]["register"] for node in lab.nodes().values() if "store" in node]
        names = {each.name for node in members for each in lab.run_directory.glob(f"{node}.store-etcd/*")}
        is_used = all(each.get("members") == list(members) and each["answers"] for each in registers)
        return is_used and len(etcds(lab)) == 3 and len(names) == 1 and but_not not in names and names.pop()

    name = eventually(settled, f"the register is in a new etcd at {', '.join(members)}", 90)
    await_tolerance(lab, 1)
    return name


def etcd_flag(lab, name):
    """Of store1's member."""
    words = Path(f"/proc/{etcds(lab, 'store1')[0]}/cmdline").read_text().split("\0")
    return next(word.partition("=")[2] for word in words if word.startswith(f"--{name}="))


def own_directory(lab):
    """That of store4, which runs no member but has a store node's certificate."""
    return next(lab.run_directory.glob("store4.store-etcd/*"))


def ask_etcd(lab, url, body, certificate):
    credentials = ["--cert", f"{certificate}.crt", "--key", f"{certificate}.key"] if certificate else []
    return lab["store4"].run("curl", "--silent", "--fail", "--max-time", 10, "--noproxy", "*", "--http1.1", "--insecure", *credentials,
                             url, *([] if body is None else ["--data", json.dumps(body)]), check=False)


def test_an_embedded_register_expels_nobody_while_it_is_cut_off_and_moves_to_etcd_when_all_files_let_it(lab):
    with losing_no_write(lab, cluster(register="embedded")):
        assert "embedded at store1" in await_tolerance(lab, 0)
        with lab.fault("partition", "store1"):
            eventually(lambda: "may be cut off" in lab.log("store1"), "store1 notices", 60)
            eventually(lambda: not lab.status()["can_serve"], "its connections have timed out", 60)
            assert {len(slot["in_sync"]) for slot in lab.glocal.json("store", "status", check=False)["slots"]} == {3}
        lab.use(cluster())
        for node in STORES:
            lab.await_store()
            lab.reload(node)
        await_etcd(lab)


def test_etcd_admits_only_store_nodes_and_its_directories_are_private_and_small(lab):
    lab.up(cluster())
    await_etcd(lab)
    callers = (own_directory(lab) / "etcd", lab.run_directory / "tls/dc1", None)
    for url, body in ((etcd_flag(lab, "listen-client-urls") + "/v3/kv/range", {"key": "AA=="}),
                      (etcd_flag(lab, "listen-peer-urls") + "/members", None)):
        assert [ask_etcd(lab, url, body, certificate).returncode == 0 for certificate in callers] == [True, False, False]
    data = Path(etcd_flag(lab, "data-dir"))
    assert {stat.S_IMODE(each.stat().st_mode) for each in (lab.run_directory / "store1.store-etcd", data, own_directory(lab))} == {0o700}
    assert sum(each.stat().st_blocks * 512 for each in data.rglob("*")) < 32 << 20


def test_a_member_comes_back_with_its_data_and_outlives_no_node(lab):
    with losing_no_write(lab, cluster()):
        name = await_etcd(lab)
        for end_it in (lambda: os.kill(before[0], signal.SIGKILL), lambda: lab.reload("store2")):
            before = etcds(lab, "store2")
            end_it()
            eventually(lambda: etcds(lab, "store2") not in ([], before), "another etcd runs", 60)
            assert await_etcd(lab) == name
        with lab.fault("kill", "store2"):
            eventually(lambda: not etcds(lab, "store2"), "its etcd ends, too")
        await_etcd(lab)


def test_etcd_is_replaced_when_a_member_is_full_wiped_or_drained(lab):
    with losing_no_write(lab, cluster()):
        name = await_etcd(lab)
        url, certificate = etcd_flag(lab, "listen-client-urls") + "/v3/maintenance", own_directory(lab) / "etcd"
        member = json.loads(ask_etcd(lab, f"{url}/status", {}, certificate).stdout)["header"]["member_id"]
        ask_etcd(lab, f"{url}/alarm", {"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": member}, certificate)
        name = await_etcd(lab, but_not=name)

        lab.await_store()
        with lab.fault("kill", "store3"):
            lab["store3"].sh(f"rm -r {lab.run_directory}/store3.store*")
        name = await_etcd(lab, but_not=name)

        lab.await_store()
        lab.glocal("store", "drain", "store1", "--wait", "--timeout", 100)
        name = await_etcd(lab, STORES[1:4], but_not=name)
        assert not etcds(lab, "store1")

        lab.await_store()
        with lab.fault("kill", "store2"):
            lab.glocal("store", "drain", "store2", "--wait", "--timeout", 100)
            await_etcd(lab, STORES[2:], but_not=name)
