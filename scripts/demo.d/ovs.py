"""An edge's private Open vSwitch as its own tools show it."""

import dataclasses
import re
from typing import Any

from lab import edited, in_host, status_by_node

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


def with_switches(cluster_file: str, edges: tuple[str, ...]) -> str:
    return edited(cluster_file, [(f"  - name: {edge}\n", f"  - name: {edge}\n    switch: {{openflow: private}}\n") for edge in edges])


class Switch:
    def __init__(self, edge: str) -> None:
        self.edge, self.bridge = edge, f"{edge}-sw"

    def ofctl(self, command: str, *arguments: object, **options: Any) -> str:
        return in_host(self.edge, "ovs-ofctl", "-O", "OpenFlow13", command, self.bridge, *arguments, **options).stdout

    def vsctl(self, *arguments: object) -> str:
        return in_host(self.edge, "ovs-vsctl", f"--db=unix:/run/openvswitch/{self.bridge}.db", *arguments).stdout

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
        return int(in_host(self.edge, "cat", f"/run/openvswitch/{self.bridge}.ovs-vswitchd.pid").stdout)

    def offload(self) -> dict[str, Any]:
        """As the edge tells it; empty while that does not answer."""
        found: dict[str, Any] = status_by_node()[self.edge].get("edge", {}).get("offload", {})
        return found

    def has_overlay(self) -> bool:
        return bool(self.offload().get("switch", {}).get("overlay"))
