"""Nothing of a former holder leads to the next one, and the abuse desk and the help desk get their answers."""

import base64
import csv
import datetime
import io
import socket
import struct
import time

import pytest

from testbed import eventually
from testbed.access import account
from testbed.provider.network import GOOD, SUBSCRIBER, await_whole
from tests.system.nat.natted_provider import (CLOSED, OPEN, SERVER, SUBSCRIBERS, THIRD, Sockets, carries, never_passes, passes,
                                              provider_file, start)

pytestmark = pytest.mark.long
DIALLED, FILED, LISTED, UPGRADED = SUBSCRIBERS[:4]
PORTS = 32
# Until the entries of TCP are erased too.
FORGETTING_S = 3


@pytest.fixture(scope="module")
def lab(module_lab):
    file = provider_file(PORTS)
    file.vnf_class("cgnat")["nat"]["pool"] = ["198.51.100.0/31"]
    file.link("access")["hosts"][0]["addresses"].append(f"{SUBSCRIBER.v6}/64")
    module_lab.inside, module_lab.outside = start(module_lab, file)
    return module_lab


def tell(lab, status, user):
    assert account(lab["store3"], "10.255.0.21:1813", "only-for-labs", status, user, f"Framed-IP-Address = {DIALLED}",
                   "Framed-IPv6-Prefix = 2001:db8:100::/64")


def text(socket_):
    return "{}:{}".format(*socket_)


def shown(lab, wanted):
    return lab.glocal.json("subscriber", "show", wanted, check=False)


def port_of(lab, address, place):
    block = shown(lab, address)["port_blocks"][0]
    return block["public_address"], block["first_port"] + place


def forward_to(lab, own):
    return next(each for each in lab.glocal.json("nat", "forward", "ls")["forwards"] if each["to"] == text(own))


def now():
    time.sleep(1.1)  # the catalogue's times and a gateway's are whole seconds
    when = datetime.datetime.now(datetime.UTC)
    time.sleep(1.1)
    return when


def test_a_new_holder_gets_nothing_by_the_formers_mappings_connections_and_forwards(lab):
    inside, outside = lab.inside, lab.outside
    tell(lab, "Start", "ann")
    forwarded, served = port_of(lab, DIALLED, 0), (DIALLED, OPEN)
    assert "while ann holds" in lab.glocal("nat", "forward", "add", "udp", text(forwarded), text(served)).stdout
    once, of_tcp, of_v6 = (DIALLED, OPEN + 1), (DIALLED, OPEN + 2), (SUBSCRIBER.v6, CLOSED)
    mapped = passes(inside, once, outside, (SERVER, 7000))  # one datagram makes no session
    passes(inside, of_v6, outside, (GOOD.v6, 7000))
    outside.listen((SERVER, 7001))
    assert inside.run(f"one = hold('former', socket.socket()); one.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1); "
                      f"one.bind({of_tcp}); one.connect({(SERVER, 7001)})") is None
    tcp_mapped = outside.accept("former", (SERVER, 7001))
    assert inside.run(f"hold({of_tcp}, socket.create_server({of_tcp}, reuse_port=True))") is None
    assert outside.connect("visit", (THIRD, 0), tcp_mapped) is None
    lab["subscriber"].sh(f"ping -c1 -w10 -I {DIALLED} {SERVER}")
    # A stranger's datagrams are never answered, and renew their conntrack entry.
    ways = [((SERVER, 7000), once, mapped), ((THIRD, 7002), once, mapped), ((THIRD, 7002), served, forwarded),
            ((GOOD.v6, 7000), of_v6, of_v6)]
    for sender, own, public in ways:
        assert passes(outside, sender, inside, own, public)
    assert shown(lab, DIALLED)["port_blocks"][0]["used_ports"]["icmp"] == 1

    tell(lab, "Start", "ben")
    assert inside.connect("next", (DIALLED, 0), (SERVER, 7001)) is None
    outside.accept("next", (SERVER, 7001))
    time.sleep(FORGETTING_S)
    for sender, own, public in ways:
        assert never_passes(outside, sender, inside, own, public), (sender, own)
    assert outside.connect("visit", (THIRD, 0), tcp_mapped, wait=1) is not None
    block = shown(lab, DIALLED)["port_blocks"][0]
    assert block["used_ports"] == {"tcp": 1, "udp": 0, "icmp": 0}
    assert forward_to(lab, served).items() >= {"holder": "ann", "in_force": False, "why_not": "ben holds the address"}.items()
    refused = lab.glocal("nat", "forward", "add", "udp", text(forwarded), text(served), check=False)
    assert refused.returncode != 0 and "for ann already" in refused.stderr

    # The edge's next process reads the same order again, and must leave ben's connection alone.
    lab.reload(lab.file.instance(block["instance"])["node"])
    await_whole(lab)
    time.sleep(FORGETTING_S)
    assert carries(inside, outside, "next") and never_passes(outside, (THIRD, 7003), inside, served, forwarded)
    tell(lab, "Stop", "ben")
    tell(lab, "Start", "ANN")
    assert passes(outside, (THIRD, 7004), inside, served, forwarded) and forward_to(lab, served)["in_force"]


def test_the_abuse_desk_learns_the_holder_of_that_time(lab):
    before = now()
    lab.glocal("set", "add", "homes", LISTED, "--label", "carol")
    with_carol = now()
    lab.glocal("set", "add", "homes", LISTED, "--label", "=dave")
    public = port_of(lab, LISTED, 5)

    def who(*words):
        return [each["label"] for each in lab.glocal.json("nat", "who", *words)["candidates"] if each["address"] == LISTED]

    assert who(text(public), "--at", before.isoformat()) == [None]
    assert who(text(public), "--at", with_carol.isoformat()) == ["carol"]
    assert who(text(public), "--from", before.isoformat()) == ["carol", "=dave"]
    assert who(public[0], "--from", before.isoformat(), "--to", with_carol.isoformat()) == ["carol"]
    assert "Only a port tells them apart" in lab.glocal("nat", "who", public[0]).stdout

    in_india = f"{with_carol + datetime.timedelta(hours=5, minutes=30):%F %T}"
    questions = ("Ticket;Source IP;Source Port;Time;Time zone\n" f"T1;{public[0]};{public[1]};{in_india};Asia/Kolkata\n"
                 f"T2;{public[0]};{public[1]};{now().isoformat()};\n" f"T3;192.0.2.1;80;{in_india};+05:30\n")
    answers = csv.DictReader(io.StringIO(lab.glocal("nat", "who", "--file", "-", "--csv", input=questions).stdout))
    assert [(each["reference"], each["candidates"], each["subscriber"]) for each in answers] == [
        ("T1", "1", "carol"), ("T2", "1", "'=dave"), ("T3", "0", "")]
    assert [each["line"] for each in lab.glocal.json("nat", "who", "--file", "-", input=questions)["answers"]] == [2, 3, 4]
    assert "in no subscriber's block" in lab.glocal("nat", "who", "--file", "-", input=questions).stdout
    refused = lab.glocal("nat", "who", "--file", "-", input=f"{questions}T4;{public[0]};1;{in_india};\n", check=False)
    assert refused.returncode != 0 and not refused.stdout and "-:5: " in refused.stderr and "without its zone" in refused.stderr


def test_the_help_desk_sees_first_what_is_wrong(lab):
    lab.glocal("subscriber", "set", "erin", "--add-address", FILED, "--down", "50M", "--up", "10M")
    public = port_of(lab, FILED, 0)
    found = shown(lab, text(public))
    assert (found["name"], found["record"]["plan"]["down_kbps"], found["problems"]) == ("erin", 50_000, [])
    eventually(lambda: "from erin, plan down=50M up=10M" in lab.glocal("trace", "--simulate", f"tcp {FILED}:5 > {SERVER}:80").stdout,
               "the trace has the plan")
    assert any("no record" in each for each in shown(lab, SUBSCRIBERS[5])["problems"])

    lab.glocal("nat", "forward", "add", "tcp", text(public), f"{FILED}:22", "--holder", "frank")

    def fill_block(ports=iter(range(20_000, 21_000))):
        for _ in range(PORTS):
            lab.inside.send((FILED, next(ports)), (SERVER, 7005))
        return any("is full: UDP" in each for each in shown(lab, "erin")["problems"])

    eventually(fill_block, "the block is full")
    lab.glocal("subscriber", "set", "erin", "--add-set", "suspended")
    assert lab.inside.connect("refused", (FILED, 0), (SERVER, 7001)) is not None
    first, _, _ = eventually(lambda: (said := lab.glocal("subscriber", "show", text(public)).stdout) and "policy_drop" in said and said,
                             "the drop is shown").partition("\n\n")
    assert first.startswith("! It is blocked: service suspension rejects its flows") and "set suspended" in first
    assert "is not in force: erin holds the address" in first and "dropped as policy_drop" in first
    lab.glocal("subscriber", "set", "erin", "--remove-set", "suspended")


def test_a_forward_of_the_last_release_gets_its_present_holder(lab):
    lab.glocal("set", "add", "homes", UPGRADED, "--label", "gina")
    own, public = (UPGRADED, OPEN), port_of(lab, UPGRADED, 0)
    inner, outer = (struct.unpack("!I", socket.inet_aton(address))[0] for address, _ in (own, public))
    row = struct.pack("<IIIHHBxHIIHxx", 0, 3, 0, 2, 0, socket.IPPROTO_UDP, own[1], inner, outer, public[1])  # a NatMapping
    key = f"nat-forward/cgnat/{text(public)}/{socket.IPPROTO_UDP}"
    lab.api("store3").json("store/put", {"table": "sets", "key": key, "value_base64": base64.b64encode(row).decode()})
    assert passes(lab.outside, (THIRD, 7006), lab.inside, own, public)
    eventually(lambda: lab.api("store3").json("nat/forwards?holder=gina")["forwards"], "the row names gina", 30)
    lab.glocal("set", "add", "homes", UPGRADED, "--label", "hank")
    assert forward_to(lab, own)["why_not"] == "hank holds the address"
    ports = iter(range(7100, 7200))
    eventually(lambda: never_passes(lab.outside, (THIRD, next(ports)), lab.inside, own, public), "the port is closed")


def test_a_disconnect_resets_connections_of_no_service(lab):
    addresses = "10.2.0.67", "2001:db8:101::67"
    lab["upstream"].sh("ip route add 10.2.0.0/24 via 203.0.113.1")
    lab.glocal("subscriber", "set", "office", "--addresses", ",".join(addresses))
    office = Sockets(lab["dhcp"])
    for own in addresses:
        server = GOOD.like(own), 7010
        lab.outside.run(f"hold({server}, socket.create_server({server}, family=socket.AF_INET{'6' * (':' in own)}))")
        assert office.connect(own, (own, 0), server) is None
        lab.outside.accept(own, server)
        assert all(carries(office, lab.outside, own) for _ in range(20))  # enough to be offloaded
    assert shown(lab, "office")["flows"] == []
    lab.glocal("subscriber", "disconnect", "office")
    for own in addresses:
        assert [end.run(f"held[{own!r}].settimeout(10); held[{own!r}].recv(1)") for end in (office, lab.outside)] == ["ECONNRESET"] * 2


def test_a_disconnect_ends_a_stored_mapping_and_leaves_the_forward_after_a_failover(lab):
    address = SUBSCRIBERS[6]
    lab.glocal("set", "add", "homes", address, "--label", "ida")
    forwarded, served, own = port_of(lab, address, 0), (address, OPEN), (address, OPEN + 1)
    lab.glocal("nat", "forward", "add", "udp", text(forwarded), text(served))
    mapped = passes(lab.inside, own, lab.outside, (SERVER, 7007))

    def stored():
        return f"/{text(mapped)}/" in lab.glocal("scan", "sessions", "--keys").stdout

    eventually(stored, "the mapping is stored")
    with lab.fault("kill", lab.file.instance(shown(lab, address)["port_blocks"][0]["instance"])["node"]):
        assert passes(lab.outside, (THIRD, 7008), lab.inside, own, mapped)
        assert passes(lab.outside, (THIRD, 7008), lab.inside, served, forwarded)
        lab.glocal("subscriber", "disconnect", "IDA", check=False)  # the lost edge does not answer
        eventually(lambda: not stored(), "the mapping's row is erased")
        assert all(never_passes(lab.outside, (THIRD, port), lab.inside, own, mapped) for port in (7008, 7009))
        assert passes(lab.outside, (THIRD, 7009), lab.inside, served, forwarded)
