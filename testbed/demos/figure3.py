"""Figure 3 of the paper, checked: HTTP flows from a subscriber cross a firewall in one datacentre and a TCP optimiser in
another, chained by the subscriber's edge from global state, over a LISP overlay.

Every claim is checked against counters that glocal does not own where there are any: curl's exit codes and SHA-256, the
kernel's interface and retransmission counters, nft's own counters."""

import collections
import concurrent.futures
import time

from testbed import ClusterFile, Lab
from testbed.cluster_file import Entry
from testbed.report import Report, add_offload_option, demo_parser, run_demo
from testbed.web import BODY_BYTES, GOOD, MALICIOUS, WebServer, url

CONNECTIONS, AT_ONCE = 200, 20
# Left to itself TCP fills the queue of an edge that is short of time, and a port's ring has 2,048 frames. With this window 20
# connections can't have 1,000 segments under way, however long an edge waits for a core. A lost packet is the edge's fault then.
WINDOW_BYTES = 65_536
MALICIOUS_REQUESTS = 4
CURL_TIMED_OUT = 28
FIREWALLS, OPTIMISERS = ("fw-1", "fw-2"), ("opt-1", "opt-2")
DECIDER = "sub-edge"
# One connection. The body goes to a file of its own, so that the checksum is of what arrived.
FETCH = f"""#!/bin/sh
body="$(dirname "$0")/body.$1"
connect=$(curl --silent --noproxy '*' --max-time 30 --output "$body" --write-out '%{{time_connect}}' {url(GOOD)})
echo "$? $(sha256sum < "$body" 2>/dev/null | cut -d' ' -f1) $connect"
rm -f "$body"
"""

# By instance, arm and name.
Counters = dict[tuple[str, str, str], int]


def arm_counters(lab: Lab) -> Counters:
    return {(instance, arm, name): count for instance in FIREWALLS + OPTIMISERS for arm in ("in", "out")
            for name, count in lab[instance].interface_counters(arm).items()}


def download_all(lab: Lab, report: Report, web: WebServer) -> list[Entry]:
    """Returns the rows of the flows. A row goes 30 s after its connection, which on a busy machine is before the last one."""
    print(f"\n{CONNECTIONS} connections to the good site, {AT_ONCE} at once", flush=True)
    subscriber = lab["subscriber"]
    subscriber.run("sysctl", "-qw", f"net.ipv4.tcp_rmem=4096 {WINDOW_BYTES} {WINDOW_BYTES}")
    repeated_before = subscriber.tcp_counters()["TCPSynRetrans"]
    command = f"seq {CONNECTIONS} | xargs -P {AT_ONCE} -n 1 {lab.write('fetch', FETCH, 0o755)}"
    flows, is_over = {}, False
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        fetching = pool.submit(subscriber.sh, command, timeout=300, check=False)
        while not is_over:
            is_over = bool(concurrent.futures.wait([fetching], timeout=10).done)
            flows.update({flow["tuple"]: flow for flow in lab.glocal.json("flow", "ls")["flows"] if f"> {GOOD}:80" in flow["tuple"]})
    rows = [line.split() for line in fetching.result().splitlines()]
    connects_ms = sorted(float(row[2]) * 1e3 for row in rows if row[:2] == ["0", web.sha256])
    report.check(len(connects_ms) == CONNECTIONS, f"{CONNECTIONS} downloads of {BODY_BYTES} B are byte-exact (SHA-256)",
                 f"{len(connects_ms)} of {len(rows)}")
    repeated = subscriber.tcp_counters()["TCPSynRetrans"] - repeated_before
    report.check(repeated == 0, "no first packet was lost to flow set-up: no SYN was retransmitted", f"TCPSynRetrans +{repeated}")
    if connects_ms:
        report.figure("TCP connect seen by curl, p50 / p99",
                      f"{connects_ms[len(connects_ms) // 2]:.1f} / {connects_ms[len(connects_ms) * 99 // 100]:.1f} ms")
    return list(flows.values())


def check_chains(report: Report, flows: list[Entry], chains: dict[str, list[str]], grown: Counters) -> None:
    report.check(len(flows) == CONNECTIONS and all(flow["path"] in chains for flow in flows),
                 "each flow's chain is in the store", f"{len(flows)} flows, {len(chains)} paths")
    report.check(all(len(chain) == 2 and chain[0] in FIREWALLS and chain[1] in OPTIMISERS for chain in chains.values()),
                 "every chain is firewall, then TCP optimiser", "; ".join(map(" > ".join, chains.values())))
    # All flows are of one size, so bytes tell what an instance got; the store tells where its paths ended up.
    for vnf_class, instances in (("firewall", FIREWALLS), ("tcp-optimiser", OPTIMISERS)):
        total = max(1, sum(grown[name, "out", "rx_bytes"] for name in instances))
        shares = {name: grown[name, "out", "rx_bytes"] / total for name in instances}
        report.check(all(0.25 <= share <= 0.75 for share in shares.values()), f"each {vnf_class} got 25-75 % of the flows",
                     ", ".join(f"{name} {share:.0%}" for name, share in shares.items()))
    # The bodies go from the server to the subscriber: they enter an instance's `out` and leave by its `in`. So bytes per
    # published flow say at once that packets took the published chain and that replies crossed the same instances.
    # Paths may leave an instance of a stateless class for another while flows are on them: those are counted together.
    crossing = collections.Counter(name for flow in flows for name in chains.get(flow["path"], []))
    for group in (FIREWALLS[:1], FIREWALLS[1:], OPTIMISERS):
        published = max(1, sum(crossing[name] for name in group))
        came, left, asked = (sum(grown[name, arm, counter] for name in group) / published
                             for arm, counter in (("out", "rx_bytes"), ("in", "tx_bytes"), ("in", "rx_packets")))
        report.check(all(1.0 <= each / BODY_BYTES <= 1.10 for each in (came, left)) and asked > 1,
                     f"{' and '.join(group)} carried the flows published for {'it' if len(group) == 1 else 'them'}, both ways",
                     f"{published} flows, {came / 1e6:.3f} MB in at out, {left / 1e6:.3f} MB out at in per flow")
    for name in FIREWALLS + OPTIMISERS:
        report.figure(f"frames through {name}", f"{grown[name, 'in', 'rx_packets']} forward, {grown[name, 'out', 'rx_packets']} reply")


def edges_of(lab: Lab) -> dict[str, Entry]:
    return {name: node["edge"] for name, node in lab.nodes().items() if name in lab.file.names("edge")}


def check_decisions(lab: Lab, report: Report, flows: list[Entry], paths: int) -> None:
    edges = edges_of(lab)
    decided, resolved, packet_ins = ({name: edge[key] for name, edge in edges.items()}
                                     for key in ("decided", "paths_resolved", "packet_ins"))
    report.check(decided[DECIDER] == sum(decided.values()) == CONNECTIONS and {flow["initiator"] for flow in flows} == {DECIDER},
                 "exactly one edge decided each flow", f"decided: {decided}")
    report.check(all(1 <= resolved[name] <= paths and packet_ins[name] <= paths for name in edges if name != DECIDER),
                 "the other edges resolved the published paths and looked no flow up",
                 f"paths resolved {resolved}, packet-ins {packet_ins}")


def check_malicious_site(lab: Lab, report: Report, web: WebServer) -> None:
    def dropped() -> int:
        return sum(lab[name].dropped_by_nft() for name in FIREWALLS)

    print(f"\n{MALICIOUS_REQUESTS} requests to the malicious site", flush=True)
    served_before, dropped_before = len(web.requests_served()), dropped()
    codes = [lab["subscriber"].run("curl", "--silent", "--noproxy", "*", "--max-time", 2, url(MALICIOUS), check=False).returncode
             for _ in range(MALICIOUS_REQUESTS)]
    drops = dropped() - dropped_before
    report.check(set(codes) == {CURL_TIMED_OUT}, "none of them was answered", f"curl exit codes {codes}")
    report.check(drops >= MALICIOUS_REQUESTS and len(web.requests_served()) == served_before,
                 "the firewall VNF dropped them, by its own nft counters", f"{drops} packets dropped")


def check_edges(lab: Lab, report: Report) -> None:
    edges = edges_of(lab)
    drops = lab.drops()
    report.check(not drops, "no edge dropped a packet of the flows", drops)
    decider, hits = edges[DECIDER], sum(edge["exact_hits"] for edge in edges.values())
    packets = max(1, hits + sum(edge["exact_misses"] for edge in edges.values()))
    report.figure("flow set-up, packet-in to programmed, p50 / p99", f"{decider['setup_p50_us']:.0f} / {decider['setup_p99_us']:.0f} us")
    report.figure("first packet held, p50 / p99", f"{decider['first_packet_p50_us']:.0f} / {decider['first_packet_p99_us']:.0f} us")
    report.figure("exact-match hit share, all edges", f"{hits / packets:.2%} of {packets} packets")
    offloaded = sum(edge["offload"]["packets"] for edge in edges.values())
    report.figure("forwarded by the offloads",
                  f"{offloaded / packets:.2%}" if decider["offload"]["on"] else f"none: {decider['offload']['problem']}")
    operations: collections.Counter[str] = collections.Counter()
    for node in lab.nodes().values():
        operations.update(node.get("store", {}).get("operations", {}))
    report.figure("store operations", ", ".join(f"{kind} {count}" for kind, count in sorted(operations.items())))


def run(lab: Lab, report: Report, file: ClusterFile) -> WebServer:
    """`file` is configs/figure3.yaml, perhaps changed."""
    began = time.monotonic()
    lab.up(file)
    report.figure("glocal up until ready", f"{time.monotonic() - began:.1f} s")
    report.figure("idle cluster, share of one core (aim: under 15 %)", f"{lab.idle_share():.1%}")
    web, before = WebServer(lab), arm_counters(lab)
    flows = download_all(lab, report, web)
    grown = {key: count - before[key] for key, count in arm_counters(lab).items()}
    chains = {path["id"]: path["instances"] for path in lab.glocal.json("chain", "ls")["paths"]}
    check_chains(report, flows, chains, grown)
    check_decisions(lab, report, flows, len(chains))
    check_malicious_site(lab, report, web)
    check_edges(lab, report)
    return web


def main() -> None:
    parser = demo_parser(__doc__)
    add_offload_option(parser)
    options = parser.parse_args()
    file = ClusterFile.shipped("figure3")
    file["flow"]["offload"] = options.offload
    run_demo(lambda lab, report: run(lab, report, file), options)


if __name__ == "__main__":
    main()
