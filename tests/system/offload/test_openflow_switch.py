"""An edge on somebody else's OpenFlow switch, which is Open vSwitch, set up as docs/openflow.md says. Attachments and underlay are
VLANs of one trunk, and the function is cabled to two more ports. A relay in the session makes it a lesser switch, or a broken one.

    red, blue ── VLANs 10, 20 ──┐                      ┌── fw-in, fw-out ── fw
                               lan ── trunk ── bridge hw
    green ── east ── VLAN 2 ────┘                      └── cpu ── west
"""

import contextlib
import re
import subprocess

import pytest

from testbed import TOP, ClusterFile, eventually
from testbed.machines import Machines
from testbed.ovs import start_open_vswitch
from testbed.pcap import tshark_fields

RELAY_PORT, BLUE, GREEN = 6654, "10.2.0.7", "10.3.0.7"


def cluster_file(lab, **session):
    file = ClusterFile.empty("racks", management="127.0.0.0/8", security={"tls": "on", "certificates": lab.directory / "certs"},
                             underlay={}, store={"slots": 4})
    file.add("nodes", name="west", roles=["edge"], control="127.0.0.1:7400",
             switch={"openflow": {**session, "interface": "west", "port": "cpu", "tunnel": "gpe0"}},
             underlay={"interface": "trunk", "vlan": 2, "rloc": "172.16.0.1/24", "gateway": "172.16.0.254"},
             attachments=[{"name": name, "interface": "trunk", "vlan": 10 * n, "gateway": f"10.{n}.0.1/24"}
                          for n, name in enumerate(("red", "blue"), 1)])
    file.add("nodes", name="east", roles=["edge", "store", "mano"], control="127.0.0.2:7400",
             underlay={"interface": "east", "rloc": "172.16.0.2/24", "gateway": "172.16.0.254"},
             attachments=[{"name": "green", "interface": "green", "gateway": "10.3.0.1/24"}])
    file.add("vnf_classes", name="firewall", driver="static",
             ports={arm: {"interface": f"fw-{arm}", "address": f"192.168.{n}.1/30", "peer": f"192.168.{n}.2"}
                    for n, arm in enumerate(("in", "out"), 1)})
    file.add_instance("fw", "firewall", "west")
    file.add("services", name="web", match=[{"protocol": "tcp", "source": "10.1.0.0/24", "destination_ports": 80}], chain=["firewall"])
    return file


def make_network(lab):
    lab.add("edges", "red", "blue", "green", "fw")
    edges = lab["edges"]
    edges.sh("sysctl -qw net.ipv6.conf.default.disable_ipv6=1")
    start_open_vswitch(lab, "edges")
    edges.sh("ovs-vsctl add-br lan -- set bridge lan datapath_type=netdev")
    edges.sh("ovs-vsctl add-br hw -- set bridge hw datapath_type=netdev protocols=OpenFlow13 fail_mode=secure")
    for port, other, bridge, mtu, settings in (
            ("cpu", ("edges", "west"), "hw", 1700, ""), ("trunk", ("edges", "uplink"), "hw", 1700, ""),
            ("fw-in", ("fw", "in"), "hw", 1500, ""), ("fw-out", ("fw", "out"), "hw", 1500, ""),
            ("to-red", ("red", "eth0"), "lan", 1500, "tag=10"), ("to-blue", ("blue", "eth0"), "lan", 1500, "tag=20"),
            ("to-east", ("edges", "east"), "lan", 1700, "tag=2")):
        lab.cable(("edges", port), other, mtu, offloads=False)
        edges.sh(f"ovs-vsctl add-port {bridge} {port} {settings}")
    edges.sh("ovs-vsctl add-port lan uplink")
    lab.cable(("edges", "green"), ("green", "eth0"), offloads=False)
    for net, host in enumerate(("red", "blue", "green"), 1):
        lab.ip(host, f"address add 10.{net}.0.7/24 dev eth0", f"route add default via 10.{net}.0.1")
    lab["fw"].sh("sysctl -qw net.ipv4.ip_forward=1")
    lab.ip("fw", "address add 192.168.1.2/30 dev in", "address add 192.168.2.2/30 dev out", "route add 10.1.0.0/24 via 192.168.1.1",
           "route add default via 192.168.2.1")
    manual = (TOP / "docs" / "openflow.md").read_text()
    edges.run("sh", "-ec", re.search(r"```sh\n(ovs-vsctl add-port br0 gpe0.*?)```", manual, re.S)[1].replace("br0", "hw"))


@pytest.fixture(scope="module")
def lab():
    with Machines() as lab:
        path = lab.use(cluster_file(lab, listen="127.0.0.1:6653", tls="on"))
        make_network(lab)
        for words in ["init", path], ["issue", path, "--all"]:
            lab.glocal("certs", *words, "--dir", lab.directory / "certs")
        lab.start_node("east", "edges")
        for host, address in ("blue", BLUE), ("green", GREEN):
            lab[host].start_program("steady", "serve", address, 80)
        yield lab


@contextlib.contextmanager
def west(lab, **session):
    lab.use(cluster_file(lab, **session))
    lab.start_node("west", "edges")
    try:
        lab.await_ready("west")
        yield
    finally:
        lab.stop_daemon("west")


@contextlib.contextmanager
def download(lab, address):
    """It goes on within the block, and must not break."""
    eventually(lambda: lab["red"].succeeds("timeout", 2, "bash", "-c", f": </dev/tcp/{address}/80"), f"{address} is reached", 60)
    log = lab.write(f"pauses-{address}", "")
    with lab["red"].start_program("steady", "fetch", address, 80, 1, log):
        yield
    assert "broken" not in log.read_text()


@contextlib.contextmanager
def relayed(lab, mode):
    """West runs behind the relay, and both downloads go on. Yields what sets another mode."""
    def set_mode(mode):
        relay.tell(mode)
        relay.expect(mode)

    with lab["edges"].start_program("openflow_relay", RELAY_PORT, "/run/openvswitch/hw.mgmt", lab.write("sent", "")) as relay:
        set_mode(mode)
        with west(lab, connect=f"127.0.0.1:{RELAY_PORT}"), download(lab, BLUE), download(lab, GREEN):
            yield set_mode


def entries(lab, which=""):
    return lab["edges"].sh(f"ovs-ofctl -O OpenFlow13 dump-flows hw {which}")


def carried(lab, source):
    """By the switch's counters, the packets of each of its entries for flows from that server."""
    shown = entries(lab, f"table=1,tcp,nw_src={source}")
    return {cookie: int(count) for cookie, count in re.findall(r"cookie=(\w+).*n_packets=(\d+)", shown)}


def await_arrivals(lab, *sources):
    def received():
        return sum(map(int, re.findall(r"bytes_received:(\d+)", lab["red"].sh(f"ss -tin dst {source}"))))

    for source in sources:
        before = received()
        eventually(lambda: received() > before + 40_000, f"the download from {source} goes on", 60)


def await_carried(lab, source, hops):
    def is_carried():
        before = carried(lab, source)
        await_arrivals(lab, source)
        return sum(count > before.get(cookie, count) for cookie, count in carried(lab, source).items()) == hops

    eventually(is_carried, f"the switch carries {hops} hops from {source}", 60)


def await_problem(lab, text):
    eventually(lambda: text in lab.edge("west")["offload"].get("problem", ""), f"the status says '{text}'", 60)


@pytest.mark.parametrize("side, controller", [("listen", "ssl:127.0.0.1:6653"), ("connect", "pssl:6653:127.0.0.1")])
def test_either_side_opens_a_session_with_tls_and_only_the_switch_is_believed(lab, side, controller):
    def use_certificate(name):
        lab["edges"].sh(f"ovs-vsctl set-ssl $PWD/certs/{name}.key $PWD/certs/{name}.crt $PWD/certs/ca.crt -- del-controller hw")
        lab["edges"].sh(f"ovs-vsctl set-controller hw {controller} -- set controller hw connection_mode=out-of-band max_backoff=1000")

    use_certificate("east")
    with west(lab, **{side: "127.0.0.1:6653"}, tls="on"):
        await_problem(lab, "the peer's certificate is for east.racks")
        assert "cookie" not in entries(lab)
        use_certificate("west.switch")
        eventually(lambda: lab.edge("west")["offload"]["switch"]["overlay"], "the session opens", 60)
        with download(lab, BLUE):
            await_carried(lab, BLUE, 2)
    lab["edges"].sh("ovs-vsctl del-controller hw")


def test_open_vswitch_takes_all_hops_and_its_tools_read_all_that_is_sent(lab):
    with relayed(lab, "faithful"):
        await_carried(lab, BLUE, 2)
        await_carried(lab, GREEN, 2)
        assert "problem" not in lab.edge("west")["offload"]
    sent = [bytes.fromhex(line) for line in (lab.directory / "sent").read_text().split()]
    assert {message[1] for message in sent} - {2, 3} == {0, 5, 7, 9, 13, 14, 18, 20}
    for message in {each[:4] + bytes(4) + each[8:] for each in sent}:
        printed = subprocess.check_output(["ovs-ofctl", "ofp-print", message.hex()], stderr=subprocess.STDOUT, text=True)
        assert not re.search(r"\*\*\*|error|WARN", printed)
    dump, capture = lab.write("sent.txt", "".join(f"0 {message.hex(' ')}\n" for message in sent)), lab.directory / "sent.pcap"
    subprocess.run(["text2pcap", "-T", "40000,6653", dump, capture], check=True)
    assert tshark_fields(capture, ["openflow_v4.type", "_ws.malformed"]) == [[str(message[1]), ""] for message in sent]


def test_with_the_standard_alone_hops_between_ports_are_offloaded(lab):
    with relayed(lab, "standard"):
        await_problem(lab, "the overlay is not offloaded: the switch refuses entries for NSH in VXLAN-GPE")
        await_carried(lab, BLUE, 2)
        await_carried(lab, GREEN, 1)


def test_a_switch_that_refuses_an_action_costs_the_offload_and_no_flow(lab):
    with relayed(lab, "refusing"):
        await_problem(lab, "nothing is offloaded: the switch refuses an entry (bad action, code 0)")
        eventually(lambda: not carried(lab, BLUE), "its entries of flows are deleted", 60)
        await_arrivals(lab, BLUE, GREEN)


def test_a_switch_that_babbles_or_is_silent_costs_the_offload_and_no_flow(lab):
    with relayed(lab, "faithful") as set_mode:
        for mode, problem in ("babbling", "the switch has sent a m"), ("silent", "the switch has not answered for 3 s"):
            await_carried(lab, GREEN, 2)
            set_mode(mode)
            await_problem(lab, problem)
            eventually(lambda: "hard_timeout" not in entries(lab), "its gates time out", 60)
            await_arrivals(lab, BLUE, GREEN)
            set_mode("faithful")
        await_carried(lab, GREEN, 2)
