"""Watches, leases and writes over HTTP while store nodes are killed, and when a watch's position is of no use."""

from testbed import eventually
from tests.system.store.three_nodes import grant_lease, put_all, row, start


def watch(api, query, after=None):
    return api.stream(f"store/watch?table=user&{query}", {"Last-Event-ID": after} if after else {})


def write(api, numbers):
    for n in numbers:
        api.json("store/put", row(f"w/{n % 10}", str(n), timeout_ms=10_000, repeat=True))


def values(stream):
    """Only the changes of one slot come in order."""
    return {int(event["data"]["value"]) for event in stream.of("put")}


def test_a_watch_brings_each_change_in_order_with_its_position(lab):
    s1, s2, s3 = apis = start(lab)
    with watch(s2, "key=count") as one, watch(s2, "prefix=w/") as many:
        one.await_event("live")
        store = many.await_event("live")["id"].split(".")[1]
        for n in range(100):
            write(apis[n % 3], [n])
        versions = [s3.json("store/put", row("count", str(n)))["version"] for n in range(10)]
        s1.json("store/erase", {"table": "user", "key": "w/3"})
        eventually(lambda: len(one.of("put", "erase")) == 10 and len(many.of("put", "erase")) == 101, "all changes come")
    assert [(event["data"]["revision"], event["id"]) for event in one.of("put")] == [(each, f"{each}.{store}") for each in versions]
    copy = {event["data"]["key"]: event["data"].get("value") for event in many.of("put", "erase")}
    assert copy == {f"w/{n}": str(90 + n) for n in range(10)} | {"w/3": None}


def test_a_watch_misses_nothing_when_another_node_or_its_own_is_killed(lab):
    s1, s2, s3 = start(lab)
    with watch(s2, "prefix=w/") as first:
        first.await_event("live")
        write(s1, range(100))
        eventually(lambda: values(first) == set(range(100)), "all changes come")
        earlier = first.last_id
        with lab.fault("kill", "s3"):
            write(s1, range(100, 160))
            eventually(lambda: values(first) == set(range(160)), "all changes come without s3", 40)
            position = eventually(lambda: first.last_id != earlier and first.last_id, "the position has moved")
        lab.await_store()
        write(s1, range(160, 180))
        lab.glocal("fault", "kill", "s2")
        first.await_end()
    write(s1, range(180, 200))
    with watch(s3, "prefix=w/", after=position) as second:
        eventually(lambda: values(second) >= set(range(160, 200)), "s3 goes on from that position", 40)
    assert 0 not in values(second)


def test_a_watch_from_before_the_history_ends_and_that_of_quiet_keys_goes_on(lab):
    def resumes():
        with watch(s3, "prefix=quiet/", after=quiet.last_id) as again:
            return again.await_event("live", "compacted")["event"] == "live"

    s1, s2, s3 = start(lab)
    old = s1.json("store/put", row("count", "0"))["version"]
    with watch(s2, "prefix=quiet/") as quiet:
        quiet.await_event("live")
        for batch in range(6):  # with this memory, a slot keeps 1 MiB of history
            s1.json("store/batch", {"operations": [row("count", f"{batch}-{n:0200}", operation="put") for n in range(1000)]})
        with watch(s2, f"key=count&from={old}") as late:
            told = late.await_event("compacted")
            assert "error" in told["data"] and not told.get("id")
            late.await_end()
        eventually(resumes, "the quiet watch's position has moved along")


def test_a_node_that_cannot_read_the_name_of_the_store_serves_only_new_watches(lab):
    s1, s2, s3 = start(lab)
    with watch(s2, "key=named") as first:
        position = first.await_event("live")["id"]
    s1.json("store/put", row("slots", "garbage", table="placement"))
    with watch(s3, f"key=named&from={position}") as resumed, watch(s3, "key=named") as fresh:
        assert "." in position and "." not in fresh.await_event("live")["id"]
        put_all(s1, {"named": "changed"})
        fresh.await_event("put")
        assert not resumed.events
        s1.json("store/erase", {"table": "placement", "key": "slots"})  # it is written again
        assert resumed.await_event("put")["id"].split(".")[1] == position.split(".")[1]


def test_a_lease_outlives_the_process_that_granted_it(lab):
    apis = start(lab)
    lease = grant_lease(apis[2])
    lab.kill("s3")
    lab.await_store()
    assert [api.request("store/lease/renew", {"lease": lease, "timeout_ms": 10_000}).status for api in apis] == [200] * 3


def test_two_nodes_are_degraded_and_one_acknowledges_nothing(lab):
    def others_have_taken_over():
        now = lab.glocal.json("store", "status", check=False)
        return now["state"] == "degraded" and now["unserved"] == 0

    s1, _, _ = start(lab)
    with lab.fault("kill", "s3"):
        eventually(others_have_taken_over, "the others take over", 40)
        shown = lab.glocal("store", "status", check=False)
        assert shown.returncode == 7
        assert shown.stdout.startswith("degraded: ") and "no answer from s3" in shown.stdout.splitlines()[0]
        with lab.fault("kill", "s2"):
            said = s1.request("store/put", row("alone", "x", timeout_ms=3000))
            assert (said.status, said.headers["Retry-After"]) == (503, "1") or (said.status, said.json["code"]) == (504, "timeout")
    lab.await_store()
