"""Each subscriber edge and border of configs/isp.yaml is killed, cut off, unplugged and drained in turn, under downloads.

No connection may break: the firewalls drop one that comes to another instance. A drain may lose no packet."""

from collections.abc import Callable, Iterable
from typing import Any

from testbed import ClusterFile, Failure, Lab, eventually
from testbed.provider.network import GOOD, await_whole
from testbed.report import Report, add_offload_option, demo_parser, run_demo

# With their attachments. In this order an edge has time to come back before its partner suffers.
EDGES = {"sub1": "subscribers", "border1": "internet", "sub2": "subscribers", "border2": "internet"}
CHAINED_PORT, PLAIN_PORT = 7000, 7001
FAULT_S, STEP_S = 3, 7
FAULTS: dict[str, Callable[[str], dict[str, Any]]] = {
    "kill": lambda edge: {"kill": edge},
    "cut-off": lambda edge: {"link": edge, "network": "underlay", "down": True},
    "unplug": lambda edge: {"link": edge, "network": EDGES[edge], "down": True},
    "drain": lambda edge: {"drain": edge}}


def cluster_file(offload: str) -> ClusterFile:
    """Only two ports have a service, so that there is traffic of none too."""
    file = ClusterFile.shipped("isp")
    file["flow"]["offload"] = offload
    for border in ("border1", "border2"):
        file.attachment(border)["bgp"]["announce"].append("10.1.0.0/24")
    for match in file.service("internet")["match"]:
        match.update(protocol=["tcp", "udp"], destination_ports=[80, CHAINED_PORT])
    return file


def plan_of(fault: str, edges: list[str]) -> ClusterFile:
    traffic = [{"name": name, "from": "subscriber", "download": site, "connections": 8}
               for name, site in (("ipv4", f"{GOOD.v4}:80"), ("ipv6", f"[{GOOD.v6}]:80"))]
    expect: dict[str, object] = {"reset_connections": 0, "one_chain_per_flow": True}
    if fault == "drain":
        traffic += [{"name": name, "from": "subscriber", "udp": f"{GOOD.v4}:{port}", "connections": 8}
                    for name, port in (("chained", CHAINED_PORT), ("plain", PLAIN_PORT))]
        expect["failed_requests"] = 0
    steps = [{"at": f"{1 + turn * STEP_S}s", "for": f"{FAULT_S}s", **FAULTS[fault](edge)} for turn, edge in enumerate(edges)]
    return ClusterFile(traffic=traffic, steps=steps, duration=f"{len(edges) * STEP_S}s", expect=expect)


def await_service(lab: Lab) -> None:
    await_whole(lab)
    eventually(lambda: all(map(lab["subscriber"].reaches, GOOD)), "the subscriber is served", 60)


def suffer(lab: Lab, report: Report, fault: str, edges: list[str]) -> None:
    outcome = lab.glocal.json("fault", "run", lab.write("plan.yaml", plan_of(fault, edges)), check=False)
    for edge, record in zip(edges, outcome["faults"]):
        report.figure(f"{fault} {edge}", f"longest pause {record.get('longest_outage_ms', 0) / 1000:.2f} s")
    for check in outcome["checks"]:
        report.check(check["passed"], f"{fault}: {check['name']} {check['expected']}", f"{check['measured']} {check['detail']}".strip())
    await_service(lab)


def run(lab: Lab, report: Report, faults: Iterable[str], edges: Iterable[str] = EDGES, quiet: int = 200, offload: str = "auto") -> None:
    lab.up(cluster_file(offload))
    await_service(lab)
    lab["upstream"].start_program("echoes", "serve", GOOD.v4, CHAINED_PORT).expect("listening")
    asker = lab["subscriber"].start_program("echoes", "ask", GOOD.v4, CHAINED_PORT, quiet).expect("connected")
    for fault in faults:
        suffer(lab, report, fault, list(edges))
    asker.terminate()
    if len(counts := asker.finish().split()) != 2:
        raise Failure(f"the quiet connections were not counted: {' '.join(counts)}")
    rounds, broken = map(int, counts)
    report.check(rounds > 1 and broken == 0, "no quiet connection has broken", f"{broken} of {quiet}, each asked {rounds} times")
    strays = sum(lab[instance].dropped_by_nft() for instance in ("fw-1", "fw-2", "cgnat-1", "cgnat-2"))
    report.check(strays == 0, "every connection has kept its firewall and NAT", f"{strays} packets of unknown connections")


def main() -> None:
    parser = demo_parser(__doc__)
    parser.add_argument("faults", nargs="*", metavar="FAULT", help=f"of {', '.join(FAULTS)}; all if none is given")
    parser.add_argument("--edge", action="append", choices=list(EDGES), help="only this edge suffers")
    parser.add_argument("--connections", type=int, default=200, help="quiet connections beside the downloads")
    add_offload_option(parser)
    options = parser.parse_args()
    if unknown := set(options.faults) - set(FAULTS):
        parser.error(f"no fault {', '.join(sorted(unknown))}")
    run_demo(lambda lab, report: run(lab, report, options.faults or FAULTS, options.edge or EDGES, options.connections, options.offload),
             options)


if __name__ == "__main__":
    main()
