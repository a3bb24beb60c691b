"""Limits, forwards, records, changes of the pool, and who had a port."""

import csv
import datetime
import io
import struct
import time

import pytest

from testbed import eventually
from testbed.access import account
from testbed.browser import browser, console
from testbed.provider.network import await_whole
from tests.system.nat.natted_provider import OPEN, OUTSIDER, SERVER, SUBSCRIBERS, THIRD, carries, never_passes, passes, provider_file, start

pytestmark = pytest.mark.long
ALICE, BOB, PORTS = SUBSCRIBERS[0], SUBSCRIBERS[1], 32
ALICE_BLOCK = range(1024 + 7 * PORTS, 1024 + 8 * PORTS)
FIRST_POOL = {"subscribers": ["10.1.0.0/25"], "pool": ["198.51.100.0/31"], "ports": PORTS}
BLOCK_EVENT, FIRST_USE, EXHAUSTED = 263, 16, 12
# Prints each IPFIX set that it gets: its id, and its bytes.
COLLECTOR = """
import socket, struct
one = socket.socket(type=socket.SOCK_DGRAM); one.bind(("", 4739)); print("listening", flush=True)
while True:
    message, at = one.recv(9999), 16
    while at < len(message):
        which, size = struct.unpack_from("!HH", message, at)
        print(which, message[at + 4:at + size].hex(), flush=True); at += size
"""


@pytest.fixture(scope="module")
def lab(module_lab):
    file = provider_file()
    file.vnf_class("cgnat")["nat"] = dict(FIRST_POOL)
    file["flow_records"]["translations"] = False
    module_lab.inside, module_lab.outside = start(module_lab, file)
    return module_lab


def mapped(lab, own):
    return passes(lab.inside, own, lab.outside, (SERVER, 7000))


def now():
    time.sleep(1.1)  # the catalogue's times are whole seconds
    when = datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds")
    time.sleep(1.1)
    return when


def who(lab, public, when=None):
    found = lab.glocal.json("nat", "who", "{}:{}".format(*public), *(["--at", when] if when else []), check=False)
    return [(each["address"], each["label"], each["holder"]) + ("moved",) * each["moved"] for each in found["candidates"]]


def change_pool(lab, *flags, **keys):
    text = lab.file.copy()
    text.vnf_class("cgnat")["nat"].update(keys)
    return lab.glocal("vnf", "apply", "-", *flags, input=type(text)(vnf_classes=[text.vnf_class("cgnat")]).text(), check=False)


def block_events(collector):
    """Of each, natEvent, the subscriber, the public address and the range. No event of a connection may come meanwhile."""
    while True:
        which, _, content = collector.line().strip().partition(" ")
        assert int(which) not in range(258, 262)
        data = bytes.fromhex(content) if int(which) == BLOCK_EVENT else b""
        while data:
            _, event, inner, outer, first, last, _, _ = struct.unpack_from("!QB4s4sHHBI", data)
            yield event, ".".join(map(str, inner)), ".".join(map(str, outer)), first, last
            data = data[26:]
            for _ in range(2):  # the names of the subscriber and the instance
                data = data[1 + data[0]:]


def test_a_full_block_answers_with_an_error_evicts_nothing_and_is_seen(lab):
    collector = lab["store3"].start_python(COLLECTOR).expect("listening")
    greedy, first = "10.1.0.8", ALICE_BLOCK.stop
    oldest = mapped(lab, (greedy, OPEN))
    lab.inside.run(f"for port in range(20000, 20200): udp({greedy!r}, port).sendto(b'x', ({SERVER!r}, 7000)); time.sleep(0.002)")
    # Without IP_RECVERR a socket hears of code 13, and not of "host unreachable".
    ask = (f"many = [udp({greedy!r}, port) for port in range(21000, 21030)]\n"
           f"for one in many: one.connect(({SERVER!r}, 7000)); one.send(b'x')\n"
           "time.sleep(1); out = sum(one.getsockopt(1, socket.SO_ERROR) == 113 for one in many)")
    eventually(lambda: lab.inside.run(f"exec({ask!r}, globals())") == 30, "each further socket is told")
    assert passes(lab.outside, (THIRD, 7001), lab.inside, (greedy, OPEN), oldest)
    assert mapped(lab, (ALICE, OPEN))[1] in ALICE_BLOCK

    near, = [one for each in lab.glocal.json("nat", "ls")["instances"] for one in each["near_limit"]]
    assert near == {"address": greedy, "used_ports": {"tcp": 0, "udp": PORTS, "icmp": 0}}
    assert greedy in lab.glocal("nat", "ls").stdout
    wanted = {(event, greedy, "198.51.100.0", first, first + PORTS - 1) for event in (FIRST_USE, EXHAUSTED)}
    events = block_events(collector)
    while wanted:
        wanted.discard(next(events))
    collector.stop()
    metrics = "".join(lab.glocal("metrics", "--node", node).stdout for node in ("dc1", "dc2")).splitlines()
    for name, total in ("subscribers_near_limit", 1), ("groups_owned", 8), ("blocks_used", 2):
        assert sum(int(line.split()[-1]) for line in metrics if line.startswith(f"glocal_nat_{name}{{")) == total


def test_the_console_shows_the_pool_and_who_is_near_the_limit(lab):
    full = "10.1.0.8"
    lab.inside.run(f"for port in range(20000, 20200): udp({full!r}, port).sendto(b'x', ({SERVER!r}, 7000)); time.sleep(0.002)")
    with console(lab) as address, browser() as page:
        page.enter(address)
        page.open("/functions?class=cgnat")
        eventually(lambda: page.shows("td a", full) and page.shows("dd", f"4032 of {PORTS} ports"), "the page has them")
        page.shoot("nat")


def test_questions_to_dns_give_their_ports_back_soon_and_a_stream_on_that_port_keeps_its_own(lab):
    office = SUBSCRIBERS[2]
    tunnel, server = (office, 30_000), (SERVER, 53)
    public = passes(lab.inside, tunnel, lab.outside, server)
    passes(lab.outside, server, lab.inside, tunnel, public)
    call = mapped(lab, (office, OPEN))
    for port in range(30_001, 30_021):
        passes(lab.outside, server, lab.inside, (office, port), passes(lab.inside, (office, port), lab.outside, server))
    time.sleep(2.1)  # the kernel calls it a stream from then on
    assert passes(lab.inside, tunnel, lab.outside, server) == public
    eventually(lambda: lab.glocal.json("subscriber", "show", office)["port_blocks"][0]["used_ports"]["udp"] == 2, "the ports are free", 40)
    assert passes(lab.outside, server, lab.inside, tunnel, public) and mapped(lab, (office, OPEN)) == call
    for port in range(30_001, 30_021):  # the edges still know these flows, with their former public ports
        passes(lab.outside, server, lab.inside, (office, port), passes(lab.inside, (office, port), lab.outside, server))


def test_a_forward_is_in_its_block_and_goes_when_it_is_removed(lab):
    own, public = (ALICE, OPEN + 1), ("198.51.100.0", ALICE_BLOCK.start)
    named, to = ("{}:{}".format(*each) for each in (public, own))
    for words, said in (((f"198.51.100.0:{ALICE_BLOCK.stop}", to), f"choose a port of 198.51.100.0:{ALICE_BLOCK.start}-"),
                        ((named, f"{OUTSIDER}:22"), "is no subscriber"), (("198.51.100.0", to), "not an IPv4 address with a port"),
                        ((named, f"{ALICE}:65536"), "not an IPv4 address with a port")):
        refused = lab.glocal("nat", "forward", "add", "udp", *words, check=False)
        assert refused.returncode != 0 and said in refused.stderr
    for _ in range(2):
        lab.glocal("nat", "forward", "add", "udp", named, to)
    assert "is forwarded to" in lab.glocal("nat", "forward", "add", "udp", named, f"{ALICE}:1", check=False).stderr
    assert [(each["public"], each["to"]) for each in lab.api("dc1").json("nat/forwards")["forwards"]] == [(named, to)]
    assert passes(lab.outside, (THIRD, 7002), lab.inside, own, public)
    lab.glocal("nat", "forward", "rm", "udp", named)
    lab.glocal.exits(6, "nat", "forward", "rm", "udp", named)
    ports = iter(range(7100, 7200))
    eventually(lambda: never_passes(lab.outside, (THIRD, next(ports)), lab.inside, own, public), "the port is closed")


def test_the_table_is_exported(lab):
    rows = list(csv.DictReader(io.StringIO(lab.glocal("nat", "export").stdout)))
    assert len(rows) == 128 and rows[7] == {"class": "cgnat", "tenant": "0", "address": ALICE, "public_address": "198.51.100.0",
                                            "first_port": str(ALICE_BLOCK.start), "last_port": str(ALICE_BLOCK.stop - 1)}


def test_who_had_a_port_is_known_across_holders_changes_a_restart_and_a_restore(lab):
    def tell(status, user):
        assert account(lab["store3"], "10.255.0.21:1813", "only-for-labs", status, user, f"Framed-IP-Address = {BOB}")

    tell("Start", "ann")
    public, with_ann = mapped(lab, (BOB, OPEN + 2)), now()
    tell("Stop", "ann")
    in_gap = now()
    tell("Start", "ben")
    lab.outside.listen((SERVER, 7003))
    assert lab.inside.connect("kept", (BOB, 0), (SERVER, 7003)) is None
    kept = lab.outside.accept("kept", (SERVER, 7003))

    grown = {"subscribers": ["10.1.0.0/25", "10.1.0.128/25"], "pool": ["198.51.100.0/31", "198.51.100.128/25"]}
    of_ben = mapped(lab, (BOB, OPEN + 3))
    assert change_pool(lab, **grown).returncode == 0
    assert mapped(lab, (OUTSIDER, OPEN))[0] == "198.51.100.0" and mapped(lab, (BOB, OPEN + 3)) == of_ben
    eventually(lambda: lab["upstream"].sh("ip route show 198.51.100.128/25").count("nexthop") == 2, "both borders announce it")
    with_ben = now()

    moving = grown | {"subscribers": ["10.1.0.16/28", "10.1.0.0/28", "10.1.0.32/27", "10.1.0.64/26"]}
    refused = change_pool(lab, **moving)
    assert refused.returncode != 0 and "move the port blocks of 32 subscribers" in refused.stderr and "--move-blocks" in refused.stderr
    assert "keep 'groups'" in change_pool(lab, groups=16).stderr
    assert "the port blocks of 32 subscribers move" in change_pool(lab, "--move-blocks", **moving).stdout
    ports = iter(range(22_000, 22_030))
    eventually(lambda: mapped(lab, (BOB, next(ports)))[1] in ALICE_BLOCK, "a new socket is in the new block")
    assert carries(lab.inside, lab.outside, "kept")
    moved = now()
    for number in range(33):  # the catalogue forgets the first pool
        lab.apply(vnf_classes=[lab.file.vnf_class("cgnat") | {"nat": FIRST_POOL | moving, "capacity": 1000 + number}])

    def assert_known():
        assert who(lab, public, with_ann) == [(BOB, "ann", "then")]
        assert who(lab, public, in_gap) == [(BOB, "ann", "before"), (BOB, "ben", "after")]
        assert who(lab, kept, with_ben) == [(BOB, "ben", "then")]
        assert who(lab, kept, moved) == [(ALICE, None, "unknown"), (BOB, "ben", "then", "moved")]
        assert who(lab, public, "2020-01-01T00:00Z") == []

    assert_known()
    assert "ann" in lab.glocal("nat", "who", "{}:{}".format(*public), "--at", with_ann).stdout
    lab.glocal.exits(6, "nat", "who", "198.51.100.0:80")
    for node in "dc1", "dc2", "store3":
        lab.reload(node)
    await_whole(lab)
    assert_known()
    lab.glocal("store", "backup", lab.directory / "backup")
    lab.down()
    lab.up(lab.file)
    lab.glocal("store", "restore", lab.directory / "backup", "--overwrite")
    assert_known()
