"""The store over HTTP and by the command line: what each operation answers, and what is refused."""

import base64
import contextlib
import json
import random
import time

import pytest

from testbed import eventually
from tests.system.store.three_nodes import NODES, SLOTS, TOKEN, grant_lease, put_all, row, start

PAGES = {f"page/{n:03}": str(n) for n in range(250)}
FLOW = "flows?tuple=tcp 10.1.0.7:1 > 10.2.0.7:2"


@pytest.fixture(scope="module")
def apis(module_lab):
    return start(module_lab)


@pytest.fixture
def s1(apis):
    return apis[0]


@pytest.fixture
def glocal(module_lab, apis):
    return module_lab.glocal


def refusal(api, target, body=None):
    answer = api.request(target, body)
    return answer.status, answer.json["code"]


def test_a_row_is_written_read_and_erased_at_any_node(apis):
    s1, s2, s3 = apis
    version = s1.json("store/put", row("greeting", "hello"))["version"]
    assert version > 0
    assert s2.json("store/get?table=user&key=greeting") == row("greeting", "hello", version=version)
    s3.json("store/erase", {"table": "user", "key": "greeting"})
    assert refusal(s1, "store/get?table=user&key=greeting") == (404, "not_found")


def test_a_write_whose_condition_fails_is_told_what_is_there(apis):
    s1, _, s3 = apis
    version = s1.json("store/compare-and-set", row("contested", "first", expected=0))["version"]
    lost = s3.request("store/put-if-absent", row("contested", "other"))
    assert (lost.status, lost.json["code"], lost.json["found"]["value"]) == (409, "conflict", "first")
    stale = s1.request("store/compare-and-set", row("contested", "second", expected=version + 1000))
    assert (stale.status, stale.json["found"]["version"]) == (412, version)
    assert s1.json("store/compare-and-set", row("contested", "second", expected=version))["version"] > version


@pytest.mark.parametrize("value", [bytes(range(256)), random.Random(1).randbytes(256 << 10)], ids=["all bytes", "256 KiB"])
def test_any_bytes_are_keys_and_values(apis, value):
    key = bytes(range(256))
    coded = {"table": "user", "key_base64": base64.b64encode(key).decode(), "value_base64": base64.b64encode(value).decode()}
    written = apis[0].json("store/put", coded)
    assert apis[1].json(f"store/get?table=user&key=%{key.hex('%')}") == coded | written


def test_a_brief_batch_leaves_out_only_what_was_written(s1):
    put_all(s1, {"a": "0", "b": "1", "c": "2"})
    operations = [row("a", "0", operation="put"), row("b", "other", operation="put-if-absent"),
                  {"operation": "get", "table": "user", "key": "c"}]
    results = s1.json("store/batch", {"operations": operations, "brief": True})["results"]
    assert [each.get("found", {}).get("value") for each in results] == [None, "1", "2"]


def test_a_scan_gives_each_key_once_in_pages(apis):
    put_all(apis[0], PAGES)
    scan = "store/scan?table=user&prefix=page/&limit=100"
    pages = [apis[1].json(scan)]
    while "continuation" in pages[-1]:
        pages.append(apis[1].json(f"{scan}&continuation={pages[-1]['continuation']}"))
    assert sorted(entry["key"] for page in pages for entry in page["entries"]) == list(PAGES)
    assert len(pages) >= 3


def test_a_row_ends_with_its_lease(apis):
    s1, s2, s3 = apis
    lease = grant_lease(s1, 5000)
    s2.json("store/put", row("mortal", "x", lease=lease))
    s3.json("store/lease/renew", {"lease": lease})
    eventually(lambda: s1.request("store/get?table=user&key=mortal").status == 404, "the row is gone")
    assert refusal(s1, "store/put", row("mortal", "x", lease="00000000deadbeef")) == (409, "no_such_lease")


def test_a_lease_that_one_node_revokes_is_gone_at_the_node_that_granted_it(apis):
    s1, s2, _ = apis
    lease = grant_lease(s1)
    s2.json("store/lease/revoke", {"lease": lease, "timeout_ms": 10_000})
    assert s1.request("store/lease/renew", {"lease": lease, "timeout_ms": 10_000}).status == 404
    assert s1.request("store/put", row("leader", "me", lease=lease)).status == 409


@pytest.mark.parametrize("verb, body, status, words", [
    ("put", b"nonsense", 400, "not a JSON object"),
    ("put", b"[" * 200_000, 400, "nested more than 64 deep"),
    ("put", row("a", "b", table="users"), 400, "no table 'users'"),
    ("erase", {"table": "user", "key": "a", "expcted": 1}, 400, "no field 'expcted'"),
    ("put", row("k" * 1025, ""), 413, "at most 1024 bytes"),
    ("put", row("k", "v" * 262145), 413, "262144"),
    ("put", b" " * (2 << 20), 413, "too large"),
    ("batch", {"operations": [{"operation": "get", "table": "user", "key": "a"}] * 4097}, 413, "4096 operations"),
    ("lease/grant", {"ttl_ms": 1}, 400, "'ttl_ms'"),
], ids=lambda value: "body" if isinstance(value, bytes) else None)
def test_a_wrong_body_is_refused(s1, verb, body, status, words):
    answer = s1.request(f"store/{verb}", body)
    assert answer.status == status and words in answer.json["error"]


@pytest.mark.parametrize("target, status", {
    "store/get?table=user": 400, "store/get?table=user&key=a&key=b&x=1": 400, "store/get?table=user&key=" + "a" * 9000: 414,
    "store/scan?table=user&limit=0": 400, "store/scan?table=user&limit=1001": 400, "store/scan?table=user&continuation=%2A": 400,
    "store/watch?table=user&from=nonsense": 400, "store/watch?table=user&key=a&from=x": 400, "store/slot?slot=99": 400,
    "store/nothing": 404, "flows?tuple=tcp": 400, f"{FLOW}&limit=1": 400,
    **{f"{FLOW}&tenants={text}": 400 for text in ("", "1,", "1x", "-1", "1,,2", "4294967296", "1," * 1000 + "1")},
}.items(), ids=lambda value: str(value)[:70])
def test_a_wrong_query_is_refused(s1, target, status):
    answer = s1.request(target)
    assert answer.status == status and "error" in answer.json


def test_bytes_that_are_no_http_are_refused(s1):
    with s1.connect() as client:
        client.sendall(b"\x16\x03\x01" + random.Random(1).randbytes(500) + b"\r\n\r\n")
        assert client.recv(100).startswith(b"HTTP/1.1 4")


def test_a_flow_that_is_not_there_is_an_empty_list(s1):
    assert s1.json(FLOW) == s1.json(f"{FLOW}&tenants=0,16777215") == {"flows": []}


def test_over_tcp_loopback_only_reads_and_other_addresses_need_the_token(module_lab, apis):
    def read_and_write(host, address, *options):
        curl = ("curl", "--silent", "--noproxy", "*", "--output", "/dev/null", "--write-out", "%{http_code}", "--max-time", 10, *options)
        store = f"http://{address}:9100/api/v1/store"
        return [int(module_lab[host].run(*curl, *request).stdout)
                for request in ([f"{store}/scan?table=user"], [f"{store}/put", "--data", json.dumps(row("tcp", "x"))])]

    assert read_and_write("s1", "127.0.0.1") == [200, 403]
    assert read_and_write("s3", "10.255.9.2") == [401, 401]
    assert read_and_write("s3", "10.255.9.2", "--header", f"Authorization: Bearer {TOKEN}") == [200, 200]


def test_unread_streams_and_silent_connections_hold_up_nobody(s1):
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(s1.connect()) for _ in range(40)]
        for client in clients[:20]:
            client.sendall(b"GET /api/v1/store/watch?table=user HTTP/1.1\r\nHost: x\r\n\r\n")
        began = time.monotonic()
        for n in range(20):
            s1.json("store/put", row("busy", str(n).ljust(100_000)))
        assert time.monotonic() - began < 20


def exit_code(glocal, *arguments):
    return glocal(*arguments, check=False).returncode


def test_the_command_line_puts_gets_and_erases(glocal):
    glocal("put", "user", "plain", "one")
    assert glocal("get", "user", "plain").stdout == "one\n"
    glocal("put", "user", "plain", "-", input="line\n")
    assert glocal("get", "user", "plain", "--raw").stdout == "line\n"
    glocal("erase", "user", "plain")
    assert exit_code(glocal, "erase", "user", "plain") == exit_code(glocal, "get", "user", "plain") == 6
    assert exit_code(glocal, "get", "users", "plain") == 2


def test_the_command_line_says_why_a_condition_fails(glocal):
    glocal("put", "user", "cli", "one")
    version = glocal.json("get", "user", "cli")["version"]
    for key, condition, reason in (("cli", ["--if-absent"], f"already exists, with version {version};"),
                                   ("cli", ["--if-revision", version + 1], f"another version, {version};"),
                                   ("nothing", ["--if-revision", 1], "no such key")):
        refused = glocal("put", "user", key, "two", *condition, check=False)
        assert refused.returncode == 1 and reason in refused.stderr
    glocal("put", "user", "cli", "two", "--if-revision", version)
    assert glocal("get", "user", "cli").stdout == "two\n"


def test_the_command_line_scans(glocal, s1):
    put_all(s1, PAGES)
    assert [line.count("\t") for line in glocal("scan", "user", "--prefix", "page/", "--limit", 5).stdout.splitlines()] == [2] * 5
    assert len(glocal.rows("scan", "user", "--prefix", "page/")) == len(PAGES)
    assert exit_code(glocal, "scan", "user", "--prefix", "nothing/") == 6


def test_the_command_line_watches_what_is_there_and_then_changes(module_lab, glocal):
    glocal("put", "user", "watched", "there")
    assert glocal.rows("watch", "user", "watched", "--count", 1)[0]["value"] == "there"
    follower = module_lab.start("watch", "user", "--prefix", "f/", "--count", 3, "--for", "30s", "-o", "json", stderr=None)
    assert json.loads(follower.line())["event"] == "live"
    for n in range(3):
        glocal("put", "user", f"f/{n}", n)
    events = map(json.loads, follower.finish().splitlines())
    assert sorted(each["value"] for each in events if each["event"] == "put") == ["0", "1", "2"]
    assert follower.returncode == 0


def test_store_status_says_who_serves_and_holds_each_slot(glocal):
    assert glocal("store", "status").stdout.splitlines()[0] == f"healthy: {SLOTS} slots, each with 3 copies, on 3 nodes"
    slots = glocal.json("store", "status")["slots"]
    assert [(slot["primary"] in NODES, sorted(slot["in_sync"])) for slot in slots] == [(True, list(NODES))] * SLOTS
