"""Functions as vendors ship them: one download crosses a bridge, a container, a VM, a proxy and a NAT, all from the descriptors in
examples/functions/. One trace shows the whole way. Then the instance that carries the download is killed, in each class in turn.

The proxy and the NAT lose the connection with their state; the client then asks for the rest, as a browser does."""

import hashlib
import random

from testbed import ClusterFile, Lab, Program, eventually
from testbed.functions import SUBSCRIBER, await_health, build_images, example_class, instances, kill_function, use_chain
from testbed.report import Report, add_offload_option, demo_parser, run_demo
from testbed.web import GOOD, WebServer, address_seen

# The descriptor of each class, in the order of the chain.
CLASSES = {"bridge-firewall": "bridge-firewall", "blocklist": "container", "vm": "vm", "haproxy": "haproxy", "cgnat": "cgnat"}
BODY_BYTES = 100_000_000
BOOT_TIMEOUT_S = 150


def start_functions(lab: Lab) -> None:
    print("building the images, and starting two instances of each class", flush=True)
    images = build_images(lab.directory)
    lab.apply(vnf_classes=[example_class(file, images) for file in CLASSES.values()])
    for name in CLASSES:
        for number in 1, 2:
            lab.glocal("vnf", "start", f"{name}-{number}", "--class", name, "--at", f"dc{number}", "--no-wait")
    await_health(lab, timeout_s=BOOT_TIMEOUT_S)
    use_chain(lab, *CLASSES)
    print(lab.glocal("vnf", "instances").stdout, flush=True)


def show_trace(lab: Lab, report: Report) -> None:
    trace = lab.start("trace", "--live", f"tcp {SUBSCRIBER} > {GOOD}:80 flags=syn,-ack", "--count", 1)
    trace.line()  # all edges are tracing
    address = address_seen(lab["subscriber"], timeout_s=10)
    shown = trace.communicate(timeout=60)[0]
    print(shown, flush=True)
    report.check(address.startswith("198.51.100."), "the server sees the NAT's address", address)
    report.check(all(any(f"{name}-{number}.out" in shown for number in (1, 2)) for name in CLASSES) and "delivered at inet-edge" in shown,
                 "one trace follows the first packet through all five functions", shown.splitlines()[1])


def progress(download: Program, question: str = "") -> tuple[int, int, float]:
    """Bytes, connections, and the longest wait."""
    download.tell(question)
    got, connections, longest = download.line().split()
    return int(got), int(connections), float(longest)


def carrier_of(lab: Lab, vnf_class: str) -> str:
    """The instance that the download crosses; empty until only one reports traffic."""
    busy = [name for name, row in instances(lab).items() if row["class"] == vnf_class and row.get("rate_pps", 0) > 20]
    return busy[0] if len(busy) == 1 else ""


def kill_in_turn(lab: Lab, report: Report, download: Program, vnf_class: str) -> None:
    victim = eventually(lambda: carrier_of(lab, vnf_class), f"one instance of {vnf_class} has the download", 30)
    connections = progress(download, "reset")[1]
    kill_function(lab, victim)
    eventually(lambda: bool(lab.instance(victim)["last_error"]), f"{victim} is found dead", 30)
    before = progress(download)[0]
    report.check_eventually(lambda: progress(download)[0] > before + 500_000, f"the download goes on after {victim} is killed", 60)
    _, now, longest = progress(download)
    report.figure(f"{vnf_class} killed", f"longest wait {longest:.1f} s, " + ("same connection" if now == connections else "resumed"))
    await_health(lab, timeout_s=BOOT_TIMEOUT_S)


def run(lab: Lab, report: Report, offload: str = "auto") -> None:
    file = ClusterFile.shipped("functions")
    file["flow"]["offload"] = offload
    lab.up(file)
    body = random.randbytes(BODY_BYTES)
    (WebServer(lab).root / "large.bin").write_bytes(body)
    start_functions(lab)
    show_trace(lab, report)
    download = lab["subscriber"].start_program("resuming_download", GOOD, "/large.bin", BODY_BYTES)
    for vnf_class in CLASSES:
        kill_in_turn(lab, report, download, vnf_class)
    digest = download.communicate(timeout=120)[0].strip()
    report.check(digest == hashlib.sha256(body).hexdigest(), "the download arrives intact", digest)


def main() -> None:
    parser = demo_parser(__doc__)
    add_offload_option(parser)
    options = parser.parse_args()
    run_demo(lambda lab, report: run(lab, report, options.offload), options)


if __name__ == "__main__":
    main()
