"""Open vSwitch: an edge's private one as its own tools show it, and one that a test sets up itself."""

import dataclasses
import re
from typing import Any

from testbed.cluster_file import ClusterFile
from testbed.lab import Lab
from testbed.machines import Machines

FLOW_TABLE = 1


@dataclasses.dataclass
class Entry:
    cookie: int
    table: int
    age_s: float
    packets: int
    text: str

    def is_of_a_flow(self) -> bool:
        return self.table == FLOW_TABLE and "tp_dst=" in self.text


def start_open_vswitch(machines: Machines, machine: str) -> None:
    """It has no bridge yet. `ovs-vsctl` and `ovs-ofctl` find it from any of the machines."""
    machines[machine].sh("mkdir /run/openvswitch; ovsdb-tool create /run/openvswitch/conf.db")
    machines.start_daemon("ovsdb", machine, "ovsdb-server", "/run/openvswitch/conf.db", "--remote=punix:db.sock")
    machines[machine].sh("ovs-vsctl --retry --timeout=60 --no-wait init")
    machines.start_daemon("switch", machine, "ovs-vswitchd")


def add_switches(file: ClusterFile, *edges: str) -> None:
    for edge in edges:
        file.node(edge)["switch"] = {"openflow": "private"}


class Switch:
    def __init__(self, lab: Lab, edge: str) -> None:
        self._lab, self._host, self.edge, self.bridge = lab, lab[edge], edge, f"{edge}-sw"

    def ofctl(self, command: str, *arguments: object, **options: Any) -> str:
        return self._host.run("ovs-ofctl", "-O", "OpenFlow13", command, self.bridge, *arguments, **options).stdout

    def vsctl(self, *arguments: object) -> str:
        return self._host.run("ovs-vsctl", f"--db=unix:/run/openvswitch/{self.bridge}.db", *arguments).stdout

    def entries(self) -> list[Entry]:
        rows = re.findall(r"cookie=(\w+), duration=([\d.]+)s, table=(\d+), n_packets=(\d+), n_bytes=\d+, (.*)", self.ofctl("dump-flows"))
        return [Entry(int(cookie, 16), int(table), float(age), int(packets), text) for cookie, age, table, packets, text in rows]

    def flows(self, text: str = "") -> list[Entry]:
        return [entry for entry in self.entries() if entry.is_of_a_flow() and text in entry.text]

    def received(self) -> tuple[int, int]:
        """Packets that have come by the edge's ports, and those that the software switch has been given."""
        ports = re.findall(r'port +"?([^":]+)"?: rx pkts=(\d+).*\n +tx pkts=(\d+)', self.ofctl("dump-ports", "--names"))
        return (sum(int(rx) for name, rx, _ in ports if name not in ("software0", "gpe0", "LOCAL")),
                sum(int(tx) for name, _, tx in ports if name == "software0"))

    def pid(self) -> int:
        return int(self._host.run("cat", f"/run/openvswitch/{self.bridge}.ovs-vswitchd.pid").stdout)

    def offload(self) -> dict[str, Any]:
        """As the edge tells it; empty while that does not answer."""
        found: dict[str, Any] = self._lab.edge(self.edge).get("offload", {})
        return found

    def has_overlay(self) -> bool:
        return bool(self.offload().get("switch", {}).get("overlay"))

    def has_gates(self) -> bool:
        """Those entries time out when the edge does not renew them, and the switch then forwards no flow by itself."""
        return any("hard_timeout" in entry.text for entry in self.entries())
