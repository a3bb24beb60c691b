"""Subscribers' records and names in sets: in the reference provider with 8,000 records, so through its NAT and in both IP versions."""

import pytest

from testbed import eventually
from testbed.access import account
from testbed.provider.connection import Connection
from testbed.provider.day import DEBTOR, REDIALLED, SAVER, reference_file
from testbed.provider.network import GOOD, await_whole
from testbed.provider.plans import SLOW, SLOW_KBPS, await_plan, exceed_slow_plan

HEADINGS = "Username,IPv4,IPv6,Down Mbps,Up Mbps,Sets,Site\n"
ROWS = [f"Sue,{SAVER.v4},{SAVER.v6},100,20,,north\n", "dan,,,100,20,,\n",
        *(f"user{number},100.64.{number >> 8}.{number & 255},2001:db8:100:{0x8000 + number:x}::/64,50,10,kids,south\n"
          for number in range(7998))]
BILLING = HEADINGS + "".join(ROWS)
# SOURCE SITE: exits with 0 if a connection is made.
CONNECT = "import socket, sys; socket.create_connection((sys.argv[2], 7), 3, (sys.argv[1], 0))"


@pytest.fixture(scope="module")
def provider(module_lab):
    file = reference_file()
    file["subscribers"] = {"sites": ["north", "south"]}
    module_lab.up(file)
    await_whole(module_lab)
    module_lab["upstream"].start_program("sites", *GOOD).expect("listening")
    return module_lab


@pytest.fixture
def lab(provider):
    load(provider, BILLING, "--allow-removals")
    return provider


def load(lab, text, *options):
    said = lab.glocal.json("subscriber", "load", "-", *options, input=text)
    return said["added"], said["changed"], said["removed"]


def refusal(lab, text):
    return lab.glocal.exits(1, "subscriber", "load", "-", input=text).stderr


def head(lab):
    return lab.glocal.json("get", "sets", "head/~subscribers-0")["version"]


def online(lab, addresses):
    return [lab["subscriber"].succeeds("python3", "-c", CONNECT, source, GOOD.like(source)) for source in addresses]


def tell(lab, status, user, addresses):
    radius = lab.file.node("dc1")["radius"]
    assert account(lab["store3"], radius["listen"], radius["secret"], status, user, f"Framed-IP-Address = {addresses.v4}",
                   f"Framed-IPv6-Address = {addresses.v6}")


def sets_of(lab, wanted):
    return [(one["set"], one["member"], one.get("by_record", False)) for one in lab.glocal.json("set", "find", wanted)["members"]]


def test_a_load_counts_records_and_writes_only_what_differs(lab):
    version, exported = head(lab), lab.glocal("subscriber", "export").stdout
    assert load(lab, BILLING) == load(lab, exported) == (0, 0, 0)
    changed = HEADINGS + "new,,,,,,\n" + "".join(ROWS[:-3]).replace(",north", ",south").replace("100.64.0.5,", "100.65.0.5,")
    assert load(lab, changed, "--dry-run") == (1, 2, 3) and head(lab) == version
    assert lab.glocal("subscriber", "load", "-", input=changed).stdout == \
        "subscribers: 7998 loaded, in force at 6 of 6 edges\n1 added, 2 changed, 3 removed\n"
    assert [one["name"] for one in lab.glocal.json("subscriber", "ls", "--site", "south", "--limit", 2)["records"]] == ["Sue", "user0"]
    assert load(lab, exported) == (3, 2, 1) and lab.glocal("subscriber", "export").stdout == exported
    assert load(lab, "name=dan\n", "--tenant", 5) == (1, 0, 0) and lab.glocal("subscriber", "export").stdout == exported


def test_a_bad_or_cut_off_file_changes_nothing(lab):
    version = head(lab)
    for row, why in (("SUE,,,5,1,,", "'SUE' has down=5M up=1M here, and down=100M up=20M earlier"),
                     (f"eve,,{SAVER.v6},,,,", f"{SAVER.v6} has the name 'eve' here, and 'Sue' earlier"),
                     ("eve,,,,,kid,", "there is no set 'kid'"), ("eve,,,,,,west", "there is no site 'west'"),
                     ("eve,10.1.0,,,,,", "column 2: '10.1.0' is not an address")):
        assert f"-:8002: {why}" in refusal(lab, f"{BILLING}{row}\n")
    assert "would remove 801 of 8000 records" in refusal(lab, HEADINGS + "".join(ROWS[:7199]))
    assert "has no records" in refusal(lab, HEADINGS)
    assert "the last line has no end" in refusal(lab, BILLING.removesuffix("kids,south\n"))
    assert "the last line has no end" in refusal(lab, "name,sets\n" + "".join(f"user{number},\n" for number in range(7997)) + "Su")
    for words in (("--add-set", "suspendd"), ("--remove-set", "suspendd"), ("--site", "west"), ("--add-address", SAVER.v4), ("--down", "")):
        assert "nothing was changed" in lab.glocal.exits(1, "subscriber", "set", "dan", *words).stderr
    assert "no record of 'eve'" in lab.glocal("subscriber", "rm", "dan", "eve", check=False).stderr
    assert lab.api("dc1").request("subscribers/load", {"records": "name=a", "allow_removals": True, "dryrun": True}).status == 400
    assert load(lab, BILLING.removesuffix("\n")) == (0, 0, 0) and head(lab) == version
    assert load(lab, HEADINGS + "".join(ROWS[:7200]), "--dry-run") == (0, 0, 800)


def test_an_edit_changes_only_what_it_names(lab):
    def edit(*words):
        lab.glocal("subscriber", "set", *words)
        found = lab.api("sub1").json(f"subscribers/record?name={words[0]}")
        return found["name"], found.get("plan"), found["sets"], found["site"], found["addresses"]

    plan = {"down_kbps": 100_000, "up_kbps": 5000}
    assert edit("SUE", "--up", "5M", "--add-set", "kids", "--remove-address", SAVER.v6) == \
        ("Sue", plan, ["kids"], "north", [f"{SAVER.v4}/32"])
    assert edit("sue", "--site", "", "--sets", "", "--addresses", "10.9.0.0/31") == ("Sue", plan, [], "", ["10.9.0.0/31"])
    assert edit("eve", "--add-address", SAVER.v4) == ("eve", None, [], "", [f"{SAVER.v4}/32"])
    lab.glocal("subscriber", "rm", "EVE", "sue")
    assert not {"eve", "Sue", SAVER.v4, "10.9.0.0/31"} & set(lab.glocal("subscriber", "export").stdout.replace("name=", "").split())


def test_a_set_that_records_name_counts_as_loaded(lab):
    def status():
        return lab.glocal("status", check=False).stdout

    eventually(lambda: "adult" in status() and "kids" not in status(), "only other sets are missed")
    kids = next(one for one in lab.glocal.json("set", "ls")["sets"] if one["name"] == "kids")
    assert (kids["exists"], kids["members"], kids["records"]) == (True, 0, 7998)
    lab.glocal("set", "plan", "gold", "--down", "1G", "--up", "1G")
    lab.glocal("subscriber", "set", "dan", "--add-set", "gold")
    assert "the records of 1 subscribers name set gold" in lab.glocal.exits(1, "set", "delete", "gold").stderr


def test_running_flows_follow_a_record_also_after_a_reload(lab):
    downloads = [Connection(lab, source) for source in SAVER]
    lab.glocal("subscriber", "set", "sue", "--down", SLOW)
    await_plan(lab, "sue", SLOW_KBPS)
    eventually(lambda: not exceed_slow_plan(downloads, 0.5), "the downloads slow down")
    assert not exceed_slow_plan(downloads)
    assert load(lab, BILLING.replace(",,north", ",suspended,north")) == (0, 1, 0)
    for each in downloads:
        each.await_reset()
    assert sets_of(lab, SAVER.v6) == [("suspended", "name=Sue", True)]
    lab.reload("sub1")
    assert online(lab, SAVER) == [False, False]
    await_whole(lab)
    assert online(lab, SAVER) == [False, False]
    lab.glocal("subscriber", "set", "sue", "--remove-set", "suspended")
    assert online(lab, SAVER) == [True, True]


def test_a_name_in_a_set_and_its_plan_follow_a_redial(lab):
    assert "name=NAME" in lab.glocal.exits(2, "set", "add", "suspended", "dan").stderr
    loaded = lab.glocal("set", "load", "suspended", "-", "--names", input="DAN\ndan\nFlat 4\n").stdout
    assert loaded.endswith("2 added, 0 changed, 0 removed\n")
    assert lab.glocal("set", "export", "suspended").stdout == "name=DAN\nname=Flat 4\n"
    assert lab.glocal.json("set", "load", "suspended", "-", "--dry-run", input="name=eve\n")["removed"] == 2
    tell(lab, "Start", "dan", DEBTOR)
    eventually(lambda: online(lab, DEBTOR) == [False, False], "the session is suspended")
    tell(lab, "Stop", "dan", DEBTOR)
    tell(lab, "Start", "Dan", REDIALLED)
    await_plan(lab, REDIALLED.v6, 100_000)
    eventually(lambda: online(lab, (*DEBTOR, *REDIALLED)) == [True, True, False, False], "the suspension follows the name")
    assert sets_of(lab, REDIALLED.v4) == sets_of(lab, "dAn") == [("suspended", "name=DAN", False)]
    lab.glocal("subscriber", "set", "dan", "--add-set", "suspended")
    assert "'dan' stays in the set" in lab.glocal("set", "remove", "suspended", "--names", "dan").stderr
    assert load(lab, BILLING) == (0, 1, 0) and online(lab, REDIALLED) == [True, True]


def test_a_session_without_a_record_is_listed_and_voids_the_line_of_its_address(lab):
    tell(lab, "Start", "Guest", SAVER)
    assert lab.glocal.json("subscriber", "ls", "--unknown")["subscribers"] == \
        [{"name": "Guest", "addresses": [f"{SAVER.v4}/32", f"{SAVER.v6}/128"]}]
    assert f"2 lines are void, as a session of another name has or had the address: {SAVER.v4} Sue" in \
        lab.glocal("subscriber", "load", "-", input=BILLING).stdout
    assert online(lab, SAVER) == [True, True]
