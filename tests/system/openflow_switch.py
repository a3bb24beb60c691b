"""An edge on somebody else's OpenFlow switch, which is Open vSwitch, set up as docs/openflow.md says. Attachments and underlay are
VLANs of one trunk, and the function is cabled to two more ports. A relay in the session makes it a lesser switch, or a broken one.

    red, blue ── VLANs 10, 20 ──┐                      ┌── fw-in, fw-out ── fw
                               lan ── trunk ── bridge hw
    green ── east ── VLAN 2 ────┘                      └── cpu ── west
"""

import os
import pathlib
import random
import re
import signal
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lisp"))

from lab import Process, api, enter, eventually, inside, is_ready, new_directory, sh, start_node  # noqa: E402
from openflow_relay import Relay  # noqa: E402

TOOLS = pathlib.Path(os.environ["GLOCAL_BUILD"]) / "tools"
RELAY_PORT, BLUE, GREEN = 6654, "10.2.0.7", "10.3.0.7"
CLUSTER = """
cluster: racks
management: 127.0.0.0/8
security: {{tls: on, certificates: {directory}/certs}}
underlay: {{}}
store: {{slots: 4}}
nodes:
  - name: west
    roles: [edge]
    control: 127.0.0.1:7400
    switch:
      openflow: {{{session}, interface: west, port: cpu, tunnel: gpe0}}
    underlay: {{interface: trunk, vlan: 2, rloc: 172.16.0.1/24, gateway: 172.16.0.254}}
    attachments:
      - {{name: red, interface: trunk, vlan: 10, gateway: 10.1.0.1/24}}
      - {{name: blue, interface: trunk, vlan: 20, gateway: 10.2.0.1/24}}
  - name: east
    roles: [edge, store, mano]
    control: 127.0.0.2:7400
    underlay: {{interface: east, rloc: 172.16.0.2/24, gateway: 172.16.0.254}}
    attachments:
      - {{name: green, interface: green, gateway: 10.3.0.1/24}}
vnf_classes:
  - name: firewall
    driver: static
    ports:
      in: {{interface: fw-in, address: 192.168.1.1/30, peer: 192.168.1.2}}
      out: {{interface: fw-out, address: 192.168.2.1/30, peer: 192.168.2.2}}
instances:
  - {{name: fw, class: firewall, node: west}}
services:
  - {{name: web, match: [{{protocol: tcp, source: 10.1.0.0/24, destination_ports: 80}}], chain: [firewall]}}
"""
STEADY = pathlib.Path(__file__).resolve().parents[2] / "scripts" / "demo.d" / "steady.py"


def vsctl(*words):
    sh("ovs-vsctl", "--timeout=60", *words)


def entries(*which):
    return sh("ovs-ofctl", "-O", "OpenFlow13", "dump-flows", "hw", *which).stdout


def cable(one, other, mtu=1500):
    """Each end is a namespace and a device."""
    sh("ip", "link", "add", one[1], "netns", one[0], "mtu", str(mtu), "type", "veth", "peer", other[1], "netns", other[0], "mtu", str(mtu))
    for netns, device in (one, other):
        sh("ip", "netns", "exec", netns, "ethtool", "-K", device, "tx", "off", "gso", "off", "tso", "off", "gro", "off")
        sh("ip", "-n", netns, "link", "set", device, "up")


def ip(netns, *lines):
    for line in lines:
        sh("ip", "-n", netns, *line.split())


class OpenFlowSwitch(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = new_directory("openflow")
        cls.make_network()
        cls.relay = Relay(RELAY_PORT, cls.directory / "hw.mgmt")
        cls.file = cls.directory / "cluster.yaml"
        cls.write_file("listen: 127.0.0.1:6653, tls: on")
        for words in (["init", cls.file], ["issue", cls.file, "--all"]):
            sh(TOOLS / "glocal", "certs", *words, "--dir", cls.directory / "certs")
        cls.start(start_node(cls.directory, "east", "edges", cls.file, TOOLS / "glocald"))
        cls.west = None
        for host, address in (("blue", BLUE), ("green", GREEN)):
            cls.start(Process(host, host, [sys.executable, STEADY, "serve", address, 80], cls.directory))

    @classmethod
    def start(cls, process):
        cls.addClassCleanup(process.stop)
        return process

    @classmethod
    def write_file(cls, session):
        cls.file.write_text(CLUSTER.format(directory=cls.directory, session=session))

    @classmethod
    def make_network(cls):
        sh("ip", "netns", "attach", "edges", str(os.getpid()))
        for name in ("red", "blue", "green", "fw"):
            sh("ip", "netns", "add", name)
        sh("sysctl", "-qw", "net.ipv6.conf.default.disable_ipv6=1")
        os.environ.update({f"OVS_{kind}DIR": str(cls.directory) for kind in ("RUN", "LOG", "DB")})
        os.environ["PATH"] += ":/usr/sbin"
        sh("ovsdb-tool", "create")
        cls.start(Process("ovsdb", "edges", ["ovsdb-server", "--remote=punix:db.sock"], cls.directory))
        vsctl("--retry", "--no-wait", "init")
        cls.start(Process("switch", "edges", ["ovs-vswitchd"], cls.directory))
        vsctl("add-br", "lan", "--", "set", "bridge", "lan", "datapath_type=netdev")
        vsctl("add-br", "hw", "--", "set", "bridge", "hw", "datapath_type=netdev", "protocols=OpenFlow13", "fail_mode=secure")
        for port, other, bridge, mtu, settings in (
                ("cpu", ("edges", "west"), "hw", 1700, []), ("trunk", ("edges", "uplink"), "hw", 1700, []),
                ("fw-in", ("fw", "in"), "hw", 1500, []), ("fw-out", ("fw", "out"), "hw", 1500, []),
                ("to-red", ("red", "eth0"), "lan", 1500, ["tag=10"]), ("to-blue", ("blue", "eth0"), "lan", 1500, ["tag=20"]),
                ("to-east", ("edges", "east"), "lan", 1700, ["tag=2"])):
            cable(("edges", port), other, mtu)
            vsctl("add-port", bridge, port, *settings)
        vsctl("add-port", "lan", "uplink")
        cable(("edges", "green"), ("green", "eth0"))
        for net, host in enumerate(("red", "blue", "green"), 1):
            ip(host, f"address add 10.{net}.0.7/24 dev eth0", f"route add default via 10.{net}.0.1")
        sh("ip", "netns", "exec", "fw", "sysctl", "-qw", "net.ipv4.ip_forward=1")
        ip("fw", "address add 192.168.1.2/30 dev in", "address add 192.168.2.2/30 dev out", "route add 10.1.0.0/24 via 192.168.1.1",
           "route add default via 192.168.2.1")
        manual = (pathlib.Path(__file__).resolve().parents[2] / "docs" / "openflow.md").read_text()
        sh("sh", "-ec", re.search(r"```sh\n(ovs-vsctl add-port br0 gpe0.*?)```", manual, re.S)[1].replace("br0", "hw"))

    def start_west(self, session):
        if self.west:
            self.west.kill(signal.SIGTERM)
        self.write_file(session)
        type(self).west = self.start(start_node(self.directory, "west", "edges", self.file, TOOLS / "glocald"))
        self.holds(lambda: is_ready(self.directory, "west"), "the edge is ready")

    def holds(self, condition, claim):
        self.assertTrue(eventually(condition), f"{claim}\n{self.west.said()}\n{entries()}")

    def offload(self):
        return api(self.directory, "west", "status")["edge"]["offload"]

    def await_problem(self, text):
        self.holds(lambda: text in self.offload().get("problem", ""), f"the status says '{text}'")

    def download(self, address):
        """Goes on until the test ends, and must not break."""
        log = self.directory / f"pauses-{random.getrandbits(32)}"
        log.touch()
        self.holds(lambda: inside("red", "timeout", "2", "bash", "-c", f": </dev/tcp/{address}/80").returncode == 0, address)
        client = Process("client", "red", [sys.executable, STEADY, "fetch", address, 80, 1, log], self.directory)
        self.addCleanup(lambda: (client.stop(), self.assertNotIn("broken", log.read_text())))

    @staticmethod
    def carried(source):
        """By the switch's counters, the packets of each of its entries for flows from that server."""
        shown = entries(f"table=1,tcp,nw_src={source}")
        return {cookie: int(count) for cookie, count in re.findall(r"cookie=(\w+).*n_packets=(\d+)", shown)}

    def await_carried(self, source, hops):
        def is_carried():
            before = self.carried(source)
            self.await_arrivals(source)
            return sum(count > before.get(cookie, count) for cookie, count in self.carried(source).items()) == hops

        self.holds(is_carried, f"the switch carries {hops} hops from {source}")

    def await_arrivals(self, source):
        def received():
            return sum(map(int, re.findall(r"bytes_received:(\d+)", inside("red", "ss", "-tin", "dst", source).stdout)))

        before = received()
        self.holds(lambda: received() > before + 40_000, f"the download from {source} goes on")

    def through_relay(self, mode):
        self.relay.mode = mode
        self.start_west(f"connect: 127.0.0.1:{RELAY_PORT}")
        self.download(BLUE)
        self.download(GREEN)

    def use_certificate(self, name, controller):
        certs = self.directory / "certs"
        vsctl("set-ssl", certs / f"{name}.key", certs / f"{name}.crt", certs / "ca.crt", "--", "del-controller", "hw")
        vsctl("set-controller", "hw", controller, "--", "set", "controller", "hw", "connection_mode=out-of-band", "max_backoff=1000")

    def test_either_side_opens_a_session_with_tls_and_only_the_switch_is_believed(self):
        self.addCleanup(vsctl, "del-controller", "hw")
        for session, controller in (("listen", "ssl:127.0.0.1:6653"), ("connect", "pssl:6653:127.0.0.1")):
            self.use_certificate("east", controller)
            self.start_west(f"{session}: 127.0.0.1:6653, tls: on")
            self.await_problem("the peer's certificate is for east.racks")
            self.assertNotIn("cookie", entries())
            self.use_certificate("west.switch", controller)
            self.holds(lambda: self.offload()["switch"]["overlay"], f"with '{session}' the session opens")
        self.download(BLUE)
        self.await_carried(BLUE, 2)

    def test_open_vswitch_takes_all_hops_and_its_tools_read_all_that_is_sent(self):
        self.through_relay("faithful")
        self.await_carried(BLUE, 2)
        self.await_carried(GREEN, 2)
        self.assertNotIn("problem", self.offload())
        sent = list(self.relay.sent)
        self.assertEqual({message[1] for message in sent} - {2, 3}, {0, 5, 7, 9, 13, 14, 18, 20})
        for message in {each[:4] + bytes(4) + each[8:] for each in sent}:
            printed = sh("ovs-ofctl", "ofp-print", message.hex())
            self.assertNotRegex(printed.stdout + printed.stderr, r"\*\*\*|error|WARN", message.hex())
        dump, capture = self.directory / "sent.txt", self.directory / "sent.pcap"
        dump.write_text("".join(f"0 {message.hex(' ')}\n" for message in sent))
        sh("text2pcap", "-T", "40000,6653", dump, capture)
        read = sh("tshark", "-r", capture, "-T", "fields", "-e", "openflow_v4.type", "-e", "_ws.malformed").stdout.splitlines()
        self.assertEqual([line.strip() for line in read], [str(message[1]) for message in sent])

    def test_with_the_standard_alone_hops_between_ports_are_offloaded(self):
        self.through_relay("standard")
        self.await_problem("the overlay is not offloaded: the switch refuses entries for NSH in VXLAN-GPE")
        self.await_carried(BLUE, 2)
        self.await_carried(GREEN, 1)

    def test_a_switch_that_refuses_an_action_costs_the_offload_and_no_flow(self):
        self.through_relay("refusing")
        self.await_problem("nothing is offloaded: the switch refuses an entry (bad action, code 0)")
        self.holds(lambda: not self.carried(BLUE), "its entries of flows are deleted")
        self.await_arrivals(BLUE)
        self.await_arrivals(GREEN)

    def test_a_switch_that_babbles_or_is_silent_costs_the_offload_and_no_flow(self):
        self.through_relay("faithful")
        for mode, problem in (("babbling", "the switch has sent a m"), ("silent", "the switch has not answered for 3 s")):
            self.await_carried(GREEN, 2)
            self.relay.mode = mode
            self.await_problem(problem)
            self.holds(lambda: "hard_timeout" not in entries(), "its gates time out")
            self.await_arrivals(BLUE)
            self.await_arrivals(GREEN)
            self.relay.mode = "faithful"
        self.await_carried(GREEN, 2)


if __name__ == "__main__":
    enter(__file__, needs="ovsdb-server")
    unittest.main(verbosity=2, warnings="ignore")
