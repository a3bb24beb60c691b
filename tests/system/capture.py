"""`glocal capture`, read by tshark: a subscriber's packets at every port on their way, through a NAT, when they are offloaded and when they
are dropped; live, bounded, and with wrong arguments."""

import collections
import signal
import subprocess
import sys

from observed_cluster import (CLUSTER, NEIGHBOUR, PLAIN, PUBLIC, SERVER, SUBSCRIBER, TRANSLATED, ask, await_offloaded, offloaded_packets,
                              start_asking, start_cluster, tshark_fields)
from lab import GLOCAL, glocal, in_host, run_scenario

WAY = ["home: received on hosts", "home: sent on underlay", "dc1: received on underlay", "dc1: sent on fw-1.in",
       "dc1: received on fw-1.out",
       "dc1: sent on underlay", "border: received on underlay", "border: sent on transit"]


def start_capture(*arguments, **options):
    capture = subprocess.Popen([GLOCAL, "capture", *map(str, arguments)], stderr=subprocess.PIPE, **options)
    assert (said := capture.stderr.readline()).startswith(b"capturing"), said
    return capture


def stop(capture):
    capture.send_signal(signal.SIGINT)
    capture.communicate(timeout=30)


def places(file, which):
    comments = [row[0].split(",")[0] for row in tshark_fields(file, ["frame.comment"], "-Y", which)]
    return [comment.replace("border1", "border").replace("border2", "border") for comment in comments]


def check_way(report, file):
    capture = start_capture(SUBSCRIBER, "-w", file)
    busy = glocal("capture", "any", "-w", file, check=False)
    report.check(busy.returncode == 1 and "another capture" in busy.stderr, "a second capture is refused", busy.stderr.strip())
    ask(4000, PLAIN, 1)
    ask(4001, PLAIN, 1, source=NEIGHBOUR)
    in_host("subscriber", "ping", "-c", 1, "-W", 1, "-t", 1, "-I", SUBSCRIBER, SERVER, check=False)
    stop(capture)
    there, back = places(file, "udp.srcport == 4000"), places(file, "udp.dstport == 4000")
    report.check(there == WAY and len(back) == len(WAY), "a datagram and its answer are seen at each port, in order", there)
    report.check(not places(file, f"udp.port == 4341 or _ws.malformed or ip.addr == {NEIGHBOUR}"),
                 "all are out of their tunnels, and none is another's",
                 f"mode {file.stat().st_mode & 0o777:o}")
    dropped = places(file, 'frame.comment contains "dropped"')
    report.check(dropped == ["home: dropped (ttl_expired)"], "a drop has its reason", dropped)


def check_offloaded(report, file):
    ours, other = start_asking(4002, PLAIN, 10_000, 0.005), start_asking(4003, PLAIN, 10_000, 0.005, source=NEIGHBOUR)
    await_offloaded("dc1")
    capture = start_capture(f"udp {SUBSCRIBER}:4002 > any", "--for", "3s", "-w", file)
    before = offloaded_packets("dc1")
    await_offloaded("dc1")
    report.check(capture.poll() is None, "other flows stay in the offload meanwhile", f"{before} -> {offloaded_packets('dc1')} packets")
    capture.communicate(timeout=30)
    rows = tshark_fields(file, ["udp.payload"])
    seen = collections.Counter(int(bytes.fromhex(row[0])) for row in rows)
    whole = [number for number, times in seen.items() if times == len(WAY)]
    report.check(capture.returncode == 0 and len(whole) > 50 and len(whole) == max(whole) - min(whole) + 1,
                 "of an offloaded flow no packet is missing at any port, until the capture ends by its time", f"{len(whole)} datagrams")

    live = start_capture(SUBSCRIBER, "--for", "10min", "--at", "dc1", "-w", "-", stdout=subprocess.PIPE)
    read = subprocess.run(["tshark", "-i", "-", "-c", "20", "-T", "fields", "-eframe.interface_name"], stdin=live.stdout,
                          capture_output=True,
                          text=True, timeout=60)
    live.stdout.close()
    report.check(set(read.stdout.split()) == {"dc1/underlay", "dc1/fw-1.in", "dc1/fw-1.out"} and live.wait(timeout=30) == 0,
                 "tshark reads one edge's packets live, and its end ends the capture", sorted(set(read.stdout.split())) or read.stderr)

    glocal("capture", f"{SUBSCRIBER} port=fw-1.out", "--count", 7, "--snap-length", 64, "-w", file)
    rows = tshark_fields(file, ["frame.interface_name", "frame.cap_len"])
    report.check(rows == [["dc1/fw-1.out", "64"]] * 7, "it keeps to its count, port and length", rows[0])
    for each in ours, other:
        each.terminate()
        each.wait()


def check_translated(report, file):
    capture = start_capture(SUBSCRIBER, "-w", file)
    public_port = ask(4004, TRANSLATED, 20, 0.05)
    ask(4005, TRANSLATED, 3, source=NEIGHBOUR)
    stop(capture)
    seen = collections.Counter(places(file, f"ip.addr == {PUBLIC}"))
    report.check(seen["dc2: received on cgnat-1.out"] == seen["dc2: sent on cgnat-1.out"] == 20 and seen["border: sent on transit"] > 0
                 and not places(file, f"ip.addr == {PUBLIC} and not udp.port == {public_port}"),
                 "the subscriber's flow is followed through a NAT, and no other", dict(seen))


def check_refusals(report, file):
    file.write_text("kept")
    for arguments, code, text in ((["tcp 10.1.0.700 > any", "-w", file], 2, "10.1.0.700"), (["any", "--at", "dc9", "-w", file], 6, "dc9"),
                                  (["any", "--at", "store1", "-w", file], 6, "not an edge"),
                                  (["any port=host", "-w", file], 2, "the ports are: hosts, transit, underlay, cgnat-1.in"),
                                  (["any port=fw-1.in", "--at", "dc2", "-w", file], 2, "edge dc2 has no port 'fw-1.in'"),
                                  (["any", "--count", 0, "-w", file], 2, "--count"),
                                  (["any", "--for", "2h", "-w", file], 2, "--for"), (["any", "-w", file / "x"], 1, "can't be written"),
                                  (["any", "-w", "/dev/full"], 1, "No space")):
        done = glocal("capture", *arguments, check=False)
        report.check(done.returncode == code and text in done.stderr and file.read_text() == "kept", f"{text}: exit {code}",
                     done.stderr.strip())
    for how in ["--live", "any port=host"], ["--simulate", f"udp {SUBSCRIBER}:1 > {SERVER}:2", "--port", "host"]:
        done = glocal("trace", *how, "--at", "home", check=False)
        report.check(done.returncode == 2 and "the ports are: hosts, underlay" in done.stderr, f"so does trace {how[0]} name the ports",
                     done.stderr.strip())
    done = glocal("capture", "192.0.2.1", "--for", 1, "-w", file, check=False)
    report.check(done.returncode == 6 and not tshark_fields(file, ["frame.len"]), "without a match the file is empty and sound",
                 done.stderr.strip())


def scenario(report, directory):
    start_cluster(directory)
    for check in check_way, check_offloaded, check_translated, check_refusals:
        check(report, directory / "capture.pcapng")


if __name__ == "__main__":
    sys.exit(run_scenario(scenario, CLUSTER))
