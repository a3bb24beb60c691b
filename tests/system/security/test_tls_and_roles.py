"""A cluster whose nodes speak TLS to each other. A node's API over TCP wants a token and keeps it to its role, and a node changes only
what its roles need, whatever its own cluster file claims."""

import json
import re
import shutil
import time

import pytest

from testbed import GLOCALD, ClusterFile, eventually
from testbed.web import WebServer

STORES = ("store1", "store2", "store3")
TOKENS = {"write": "a-token-for-this-test-only", "read": "a-token-that-only-reads", "metrics": "a-token-for-prometheus"}
ROW = {"table": "user", "key": "k", "value": "v"}


@pytest.fixture(scope="module")
def lab(module_lab):
    for role, token in TOKENS.items():
        module_lab.write(role, token + "\n", 0o600)
    file = ClusterFile.shipped("figure3")
    file["security"] = {"tls": "on"}
    file.node("dc1")["api"] = {"listen": "127.0.0.1:9100"}
    file.node("dc2")["api"] = {"listen": "10.255.0.13:9100", "token_file": "write", "read_token_file": "read",
                               "metrics_token_file": "metrics"}
    module_lab.up(file)
    return module_lab


@pytest.fixture(scope="module")
def web(lab):
    return WebServer(lab)


def ask_dc2(lab, role, path, body=None, scheme="https"):
    """From another machine. The status and the body of the answer."""
    token = ["-H", f"Authorization: Bearer {TOKENS[role]}"] if role else []
    post = [] if body is None else ["--json", json.dumps(body)]
    text, _, status = lab["sub-edge"].run("curl", "--silent", "--noproxy", "*", "--cacert", lab.run_directory / "tls" / "ca.crt", *token,
                                          *post, "-w", "\n%{http_code}", f"{scheme}://10.255.0.13:9100{path}").stdout.rpartition("\n")
    return int(status), text


def denied(lab, kind, *nodes):
    """How many requests of that kind the nodes have refused."""
    pages = [lab.api(node).request("/metrics").body.decode() for node in nodes]
    return sum(int(re.search(rf'^glocal_node_access_denied_total{{.*kind="{kind}".*}} (\d+)$', page, re.M)[1]) for page in pages)


def logs(lab, *nodes):
    return "".join(map(lab.log, nodes))


def new_class(name):
    return ClusterFile(vnf_classes=[{"name": name, "setup": ["true a-secret-in-a-setup"]}]).text()


def classes(lab):
    return {one["name"] for one in lab.glocal.json("vnf", "ls")["classes"]}


def restart(lab, node, file, certificates=None):
    """By hand, with a cluster file of its own."""
    def processes():
        return lab["core"].run("pgrep", "-f", f"glocald .*--node {node} --run-dir {lab.run_directory}", check=False).stdout.split()

    lab["core"].run("kill", "-KILL", *processes(), check=False)
    eventually(lambda: not processes(), f"{node} has ended")
    with (lab.run_directory / f"{node}.log").open("a") as log:
        lab[node].start(GLOCALD, "--config", lab.write(f"{node}.yaml", file), "--node", node, "--run-dir", lab.run_directory,
                        *(["--certificates", certificates] if certificates else []), stdout=log)


def assert_encrypted_and_serving(lab, web):
    lab.await_store()
    up = [peer for node in lab.glocal.json("status")["nodes"] for peer in node["peers"] if peer["state"] == "up"]
    assert up and all(peer["encryption"].startswith("TLSv1.3 ") for peer in up)
    table = lab.glocal("status").stdout
    assert re.search(r"PEERS UP +TLS", table) and re.search(r"^sub-edge .* yes *$", table, re.M)
    assert web.serves(lab["subscriber"])


def test_every_connection_is_encrypted(lab, web):
    assert_encrypted_and_serving(lab, web)


def test_keys_are_their_owners_and_the_authoritys_is_nowhere(lab):
    modes = {key.stem: key.stat().st_mode & 0o777 for key in lab.run_directory.glob("tls/*.key")}
    assert modes == {node["name"]: 0o600 for node in lab.file["nodes"]}


def test_the_api_wants_a_token_and_tls_from_other_machines(lab):
    assert json.loads(lab["dc1"].sh("curl --silent http://127.0.0.1:9100/api/v1/status"))["node"] == "dc1"
    status, text = ask_dc2(lab, None, "/metrics")
    assert status == 401 and "error" in text
    status, text = ask_dc2(lab, "write", "/metrics", scheme="http")
    assert status == 400 and "https://" in text
    status, text = ask_dc2(lab, "write", "/metrics")
    assert status == 200 and "glocal_transport_peer_encrypted" in text
    assert int(re.search(r"^glocal_node_certificate_expiry_timestamp_seconds\S* (\d+)$", text, re.M)[1]) > time.time()


def test_each_token_does_what_its_role_allows_and_refusals_are_all_counted_but_few_are_logged(lab):
    index = json.loads(ask_dc2(lab, "read", "/api/v1")[1])
    pages, before = [path for path in index["get"] if path != "/metrics"], denied(lab, "api_request", "dc2")
    for role, paths, body in ("metrics", pages, None), ("metrics", index["post"], {}), ("read", index["post"], {}):
        assert len(paths) > 10
        assert [path for path in paths if ask_dc2(lab, role, path, body)[0] != 403] == []
    for allowed in ("metrics", "/metrics"), ("read", "/metrics"), ("read", "/api/v1/catalogue"), ("write", "/api/v1/store/put", ROW):
        assert ask_dc2(lab, *allowed)[0] == 200
    assert denied(lab, "api_request", "dc2") - before == len(pages) + 2 * len(index["post"])
    assert 1 <= len(re.findall(r"refused (GET|POST) ", lab.log("dc2"))) <= 3


def test_an_edge_refuses_changes_that_are_not_its_business_and_says_where_to_go(lab):
    lab.glocal("put", *ROW.values())
    erasures = [{"operation": "erase", "table": "user", "key": "k"}, {"operation": "erase", "table": "instances", "key": "fw-1"}]
    for path, body in (("catalogue/apply", {"text": new_class("refused")}), ("vnf/end", {"instance": "fw-1"}),
                       ("store/erase", {"table": "catalogue", "key": "head"}), ("store/batch", {"operations": erasures})):
        status, text = ask_dc2(lab, "write", "/api/v1/" + path, body)
        assert status == 403 and "store1" in text, path
    assert lab.glocal("get", "user", "k").stdout == "v\n", "no part of a refused batch is written"
    lease = lab.glocal.json("get", "catalogue", "mano/active")["lease"]
    assert ask_dc2(lab, "write", "/api/v1/store/lease/revoke", {"lease": lease})[0] == 403
    assert "store1" in lab.glocal.exits(1, "vnf", "apply", "-", "--node", "dc1", input=new_class("refused")).stderr
    assert "refused" not in classes(lab)


def test_changes_are_logged_with_their_author_and_nodes_that_keep_to_their_roles_are_refused_nothing(lab):
    lab.glocal("vnf", "apply", "-", input=new_class("extra"))
    assert "extra" in classes(lab)
    assert re.search(r"POST /api/v1/catalogue/apply.* by Unix user .*\(uid \d+\): status 200", logs(lab, *STORES))
    assert "a-secret-in-a-setup" not in logs(lab, *STORES)
    ask_dc2(lab, "write", "/api/v1/lisp/map", {"eid": "192.0.2.0/24", "rlocs": ["172.16.9.9"]})
    assert re.search(r"POST /api/v1/lisp/map .*192.0.2.0/24.* by write token from 10\.255\.0\.\d+: status 200", lab.log("dc2"))
    for kind in "store_write", "lease_change", "node_message":
        assert denied(lab, kind, *STORES, *lab.file.names("edge")) == 0, kind


def test_a_node_without_its_own_certificate_gets_nowhere_and_both_sides_say_why(lab, web):
    def await_complaints(own, of_peers=""):
        eventually(lambda: own in lab.log("store3") and of_peers in logs(lab, "store1", "sub-edge"), f"the logs say '{own}'", 30)

    proper, other, mixed_up = lab.run_directory / "tls", lab.directory / "other", lab.directory / "mixed-up"
    lab.glocal("certs", "init", lab.use(lab.file), "--dir", other)
    lab.glocal("certs", "issue", lab.use(lab.file), "store3", "--dir", other)
    restart(lab, "store3", lab.file, other)
    await_complaints("another authority", "unknown CA")

    restart(lab, "store3", ClusterFile(lab.file, security={"tls": "off"}))
    await_complaints("speaks TLS", "without TLS")

    shutil.copytree(proper, mixed_up)
    shutil.copy(proper / "store2.crt", mixed_up / "store3.crt")
    restart(lab, "store3", lab.file, mixed_up)
    await_complaints("certifies store2.figure3, not store3.figure3")

    restart(lab, "store3", lab.file, proper)
    eventually(lambda: lab.nodes()["store3"].get("ready"), "store3 is back", 30)
    assert_encrypted_and_serving(lab, web)


def test_an_edge_that_calls_itself_a_mano_changes_nothing_and_takes_no_orders_from_the_real_ones(lab):
    claiming = lab.file.copy()
    claiming.node("dc2")["roles"].append("mano")
    for name in STORES:
        claiming.node(name)["roles"] = ["store"]
    restart(lab, "dc2", claiming, lab.run_directory / "tls")
    eventually(lambda: lab.nodes()["dc2"].get("edge", {}).get("ready"), "dc2 is back", 30)

    assert "forbidden" in lab.glocal("vnf", "apply", "-", "--node", "dc2", input=new_class("claimed"), check=False).stderr
    assert "claimed" not in classes(lab)
    assert ask_dc2(lab, "write", "/api/v1/store/erase", {"table": "instances", "key": "fw-1"})[0] == 403
    assert lab.glocal.succeeds("get", "instances", "fw-1", "-o", "json")
    assert "refused a write of node dc2 (edge)" in logs(lab, *STORES) and denied(lab, "store_write", *STORES) > 0
    eventually(lambda: re.search(r"refused a message .* from node store[12] \(store\) to actor edge/dc2/", lab.log("dc2")),
               "dc2 refuses a node that its file does not call a MANO", 30)
