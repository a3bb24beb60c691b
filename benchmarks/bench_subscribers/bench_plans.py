"""What TCP gets of a plan, what plans cost an edge, and how near usage is to the hosts' own counters.

All shares the machine. It fails when a step does; never for a figure."""

import argparse
import json
import statistics
import time

from benchmarks.bench_subscribers.bench_subscribers import HERE, crowd, lines, rate_of
from testbed import ClusterFile, Lab, eventually

CLIENT, SERVER = "10.1.0.7", "203.0.113.9"


def download_mbps(lab: Lab, streams: int, seconds: int) -> float:
    """Without the first second, which has the burst."""
    said = lab["homes1"].run("iperf3", "-c", SERVER, "-B", CLIENT, "-R", "-P", streams, "-O", 1, "-t", seconds, "-J").stdout
    return float(json.loads(said)["end"]["sum_received"]["bits_per_second"]) / 1e6


def usage_ratio(lab: Lab, seconds: int) -> float:
    """Of datagrams, as a host counts the headers of a frame that is yet to be segmented only once."""
    def by_host() -> int:
        counted = lab["homes1"].interface_counters("eth0")
        return counted["rx_bytes"] - 14 * counted["rx_packets"]

    def by_edge() -> int:
        time.sleep(5)
        return sum(day["down_bytes"] for day in lab.glocal.json("subscriber", "usage", "alice")["usage"])

    edge, host = by_edge(), by_host()
    lab["homes1"].run("iperf3", "-c", SERVER, "-B", CLIENT, "-R", "-u", "-b", "200M", "-t", seconds)
    host = by_host() - host
    return (by_edge() - edge) / host


def measure_downloads(offload: str, delay: str, options: argparse.Namespace) -> None:
    """`delay` is of the border's link, in each direction."""
    file = ClusterFile.shipped("subscribers")
    file["flow"]["offload"] = offload
    if delay:
        file.node("border")["underlay"]["delay"] = delay
    with Lab() as lab:
        lab.up(file)
        lab["web"].start("iperf3", "-s", "--logfile", "/dev/null")
        lab["web"].await_listener(5201)
        lab.glocal("set", "add", "kids", CLIENT, "--label", "alice")
        print(f"offload {offload}, delay {delay or 0}: without a plan {download_mbps(lab, 1, options.seconds):.0f} Mbit/s", flush=True)
        for mbps in (10, 100, 1000):
            lab.glocal("set", "plan", "kids", "--down", f"{mbps}M", "--up", f"{mbps}M")
            one, eight = (download_mbps(lab, streams, options.seconds) / mbps for streams in (1, 8))
            print(f"  of {mbps} Mbit/s, one download gets {one:.1%} and eight get {eight:.1%}", flush=True)
        print(f"  usage is {usage_ratio(lab, options.seconds):.5f} of the host's count", flush=True)


def measure_forwarding(options: argparse.Namespace) -> None:
    """Each packet is of another subscriber, and of no service, so the lcore forwards it."""
    members = lines(range(options.subscribers), labelled=False, first=1)
    with Lab() as lab:
        lab.up(ClusterFile.read(HERE / "cluster.yaml"))
        lab.glocal("set", "load", "homes", "-", input=members)
        rates: dict[str, list[int]] = {"unlimited": [], "100M": []}
        with crowd(lab, options.subscribers, "others"):
            for plan in [*rates] * 3:
                began = time.monotonic()
                lab.glocal("set", "plan", "homes", "--down", plan, "--up", plan)
                eventually(lambda: bool(lab.api("edge").json(f"subscribers/edge?wanted={members.split()[-1]}")["subscribers"])
                           == (plan != "unlimited"), "the edge has the plan")
                in_force_s = time.monotonic() - began
                time.sleep(1)
                rates[plan].append(rate_of(lambda: lab["web"].interface_counters("eth0")["rx_packets"],
                                           lambda: time.sleep(options.seconds)))
        without, with_plans = (statistics.median(each) for each in rates.values())
        print(f"{options.subscribers} subscribers on plans: in force after {in_force_s:.2f} s; "
              f"{with_plans} packets/s, {with_plans / without:.2f} of the rate without")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, default=4, help="of each measurement (%(default)s)")
    parser.add_argument("--subscribers", type=int, default=100_000, help="(%(default)s)")
    options = parser.parse_args()
    for offload, delay in (("auto", "5ms"), ("auto", ""), ("off", "")):
        measure_downloads(offload, delay, options)
    measure_forwarding(options)


if __name__ == "__main__":
    main()
