"""How long a connection still skips a firewall that has deleted its entry. docs/performance.md has the method."""

import statistics

from testbed import Lab, eventually
from testbed.provider.day import SAVER, reference_file
from testbed.provider.network import GOOD, await_whole
from testbed.report import Report, demo_parser, run_demo

ROUNDS = 9
# Sends a datagram each millisecond to whoever has greeted it last.
SITE = """
import socket, sys, time
one = socket.socket(type=socket.SOCK_DGRAM); one.bind((sys.argv[1], 7100)); print("listening", flush=True)
_, peer = one.recvfrom(100); one.settimeout(0.001)
while True:
    one.sendto(bytes(100), peer)
    try: _, peer = one.recvfrom(100)
    except TimeoutError: pass
"""
# Prints its port, and the time of the last datagram.
SUBSCRIBER = """
import socket, sys, time
one = socket.socket(type=socket.SOCK_DGRAM); one.bind((sys.argv[1], 0)); one.settimeout(1.5)
print(one.getsockname()[1], flush=True); one.sendto(b"hello", (sys.argv[2], 7100))
try:
    while one.recv(200): last = time.monotonic()
except TimeoutError: print(last)
"""
FORGET = "import subprocess, time; print(time.monotonic()); subprocess.run(['conntrack', '-F'], stderr=subprocess.DEVNULL)"


def withdrawal_s(lab: Lab) -> float:
    listener = lab["subscriber"].start_python(SUBSCRIBER, SAVER.v4, GOOD.v4)
    flow = f"{SAVER.v4}:{listener.line()}"

    def skipped_firewall() -> str | None:
        grants = [each for one in lab.glocal.json("flow", "show", flow, check=False)["flows"] for each in one.get("bypass", [])]
        return next((each["instance"] for each in grants if each["replies"] and each["instance"].startswith("fw-")), None)

    firewall = eventually(skipped_firewall, "the stream skips its firewall")
    began = float(lab[firewall].python(FORGET).stdout)
    return float(listener.line()) - began


def run(lab: Lab, report: Report) -> None:
    lab.up(reference_file())
    await_whole(lab)
    lab["upstream"].start_python(SITE, GOOD.v4).expect("listening")
    times = [withdrawal_s(lab) for _ in range(ROUNDS)]
    report.figure("from `conntrack -F` to the last datagram, median and worst (aim: 0.2 s)",
                  f"{statistics.median(times):.3f} s, {max(times):.3f} s")


if __name__ == "__main__":
    run_demo(run, demo_parser(__doc__).parse_args())
