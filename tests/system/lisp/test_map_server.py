"""Two xTRs of Open Overlay Router with two Map-Servers of ours."""

import hashlib
import hmac
import signal
import socket
import struct

import pytest

from testbed import eventually
from testbed.lisp import add_absent_edge, add_site_host, add_underlay, lisp_cluster, metric, oor_site, start_nodes, start_oor_xtr
from testbed.web import WebServer
from tests.system.lisp.peers import query, registrations, rlocs, sender_of_data

pytestmark = pytest.mark.quick

LISP1, LISP2 = "10.0.21.2", "10.0.22.2"
# Both have it, and the underlay routes it to one: OOR asks only the first of its map-resolvers.
ANYCAST = "10.0.100.1"
# The second is first asked for when a node has died.
XTR4 = ("192.168.2.0/24", "192.168.3.0/24")
SEND = f"import socket, sys; socket.socket(type=socket.SOCK_DGRAM).sendto(bytes.fromhex(sys.argv[1]), ('{LISP1}', 4342))"


def start_xtr(lab, machine, *prefixes, **options):
    start_oor_xtr(lab, machine, *prefixes, resolver=ANYCAST, servers=(LISP1, LISP2), **options)


@pytest.fixture(scope="module")
def lab(oor_lab):
    lab = oor_lab
    add_underlay(lab, lisp1=21, lisp2=22, store=23, xtr3=3, xtr4=4, xtr44=44, client=9)
    file = lisp_cluster("lisp", oor_site("branch", "192.168.0.0/16", "fd00:a::/32"),
                        oor_site("tenant", "172.16.0.0/12", key="seven", tenant=7),
                        {"name": "strict", "prefixes": ["198.51.100.0/24"], "replay": "increasing-nonce", "keys": [{"secret": "strict"}]})
    file.add_store("store", control="10.0.23.2:7400")
    for name, address in ("lisp1", LISP1), ("lisp2", LISP2):
        file.add_store(name, ["lisp"], control=f"{address}:7400")
        lab.ip(name, f"address add {ANYCAST}/32 dev lo")
    add_absent_edge(file)
    lab.use(file)
    lab.ip("gateway", f"route add {ANYCAST} via {LISP1}")
    start_nodes(lab, "store", "lisp1", "lisp2")
    start_xtr(lab, "xtr3", "192.168.1.0/24", "fd00:a:1::/64")
    start_xtr(lab, "xtr4", *XTR4)
    add_site_host(lab, "xtr3", "192.168.1")
    add_site_host(lab, "xtr4", "192.168.2")
    lab.ip("xtr4", "address add 192.168.3.1/24 dev site")
    lab.ip("host-xtr4", "address add 192.168.3.3/24 dev eth0")
    eventually(lambda: {"192.168.1.0/24", *XTR4} <= set(registrations(lab, "lisp1")), "the xTRs register", 60)
    return lab


def ask(lab, eid, server=LISP1, *options):
    return query(lab["client"], eid, server, "--timeout", 5, *options)


def await_traffic(lab, eid="192.168.2.3"):
    """The first packets are lost while the EID is resolved."""
    eventually(lambda: lab["host-xtr3"].reaches(eid), f"{eid} is reached from the other site", 60)


def send_and_await_count(lab, message, family, label):
    before = metric(lab, "lisp1", family, label)
    lab["client"].python(SEND, message.hex())
    eventually(lambda: metric(lab, "lisp1", family, label) > before, f"{message[:16].hex()} is counted as {label}")


def signed_register(prefix, rloc, secret, nonce):
    """A Map-Register of one prefix, HMAC-SHA-256-128."""
    network, _, length = prefix.partition("/")
    head = struct.pack(">IQBBH", 0x38000101, nonce, 0, 2, 16)
    record = struct.pack(">IBBHHH4s", 10, 1, int(length), 0x1000, 0, 1, socket.inet_aton(network))
    record += struct.pack(">BBBBHH4s", 1, 100, 255, 0, 5, 1, socket.inet_aton(rloc))
    return head + hmac.new(secret, head + bytes(16) + record, hashlib.sha256).digest()[:16] + record


def test_either_node_answers_for_what_is_registered(lab):
    for server in LISP1, LISP2, "fd00:0:0:21::2":
        code, answer = ask(lab, "192.168.2.9", server)
        assert code == 0, server
        assert (answer["records"][0]["eid"], rlocs(answer["records"][0])) == ("192.168.2.0/24", ["10.0.4.2"])
    for unknown, ttl_minutes in ("192.168.77.7", 1), ("203.0.113.7", 15):
        code, answer = ask(lab, unknown)
        assert (code, answer["records"][0]["ttl_minutes"]) == (6, ttl_minutes)


def test_traffic_passes_between_the_sites(lab):
    await_traffic(lab)
    assert WebServer(lab, "host-xtr4").serves(lab["host-xtr3"], "192.168.2.3")


def test_changes_are_pushed_to_who_asked(lab):
    def smrs():
        return sum(metric(lab, node, "sent_total", "smr") for node in ("lisp1", "lisp2"))

    await_traffic(lab)
    lab.stop_daemon("xtr4")
    before = smrs()
    lab.api("store").json("lisp/map", {"eid": "192.168.2.0/24", "rlocs": ["10.0.44.2"]})
    eventually(lambda: smrs() > before, "an SMR is sent")
    assert sender_of_data(lab["xtr44"], lab["host-xtr3"], "192.168.2.3") == "10.0.3.2"
    start_xtr(lab, "xtr4", *XTR4)
    await_traffic(lab)


def test_a_tenant_has_eids_of_its_own(lab):
    start_xtr(lab, "xtr44", "172.16.5.0/24", iid=7, key="seven")
    eventually(lambda: ask(lab, "172.16.5.7", LISP1, "--iid", 7)[0] == 0, "the tenant's prefix is registered", 60)
    assert ask(lab, "172.16.5.7")[0] == 6


def test_an_xtr_with_another_key_is_refused(lab):
    start_xtr(lab, "client", "192.168.66.0/24", key="wrong")
    eventually(lambda: metric(lab, "lisp1", "refused_total", "authentication_failed"), "a registration is refused", 60)
    assert "192.168.66.0/24" not in registrations(lab, "lisp1")
    lab.stop_daemon("client")


def test_bad_messages_are_refused_and_counted(lab):
    register_without_its_rest = bytes.fromhex("36000101 0000000000000001")
    for why, message in (("malformed", b""), ("malformed", register_without_its_rest), ("malformed", b"\xa1\xb2\xc3"),
                         ("unsupported", b"\xff" * 500), ("oversized", b"\x30" * 20000), ("unsolicited", b"\x20" + bytes(11))):
        send_and_await_count(lab, message, "refused_total", why)
    assert ask(lab, "192.168.2.9")[0] == 0


def test_a_replayed_registration_is_refused_where_nonces_increase(lab):
    message = signed_register("198.51.100.0/24", "10.0.9.2", b"strict", nonce=5)
    send_and_await_count(lab, message, "registrations_total", "written")
    send_and_await_count(lab, message, "refused_total", "replayed")


def test_without_proxy_reply_the_xtr_answers(lab):
    lab.stop_daemon("xtr4")
    start_xtr(lab, "xtr4", *XTR4, proxy_reply=False)
    eventually(lambda: registrations(lab, "lisp1").get(XTR4[0], {}).get("proxy_reply") is False, "it has registered again", 60)
    eventually(lambda: ask(lab, "192.168.2.9")[0] == 0, "somebody answers", 60)
    assert ask(lab, "192.168.2.9")[1]["from"].partition(":")[0] == "10.0.4.2"


def test_a_node_dies_and_another_serves(lab):
    await_traffic(lab)
    lab.stop_daemon("lisp1", signal.SIGKILL)
    lab.ip("gateway", f"route replace {ANYCAST} via {LISP2}")
    assert ask(lab, "192.168.1.9", ANYCAST)[0] == 0
    await_traffic(lab, "192.168.3.3")
    start_nodes(lab, "lisp1")
    assert ask(lab, "192.168.1.9")[0] == 0, "it has read the state again"
