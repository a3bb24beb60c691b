"""trespasser.py PORT SOURCE TARGET [SOURCE TARGET]...: sends to that port of each target, again and again: a TCP SYN and a datagram
of new flows, and a datagram of one flow that stays. Prints `knocking` after the first round."""

import contextlib
import itertools
import socket
import sys
import time

PERIOD_S = 0.2


def bound(source: str, kind: int) -> socket.socket:
    made = socket.socket(socket.AF_INET6 if ":" in source else socket.AF_INET, kind | socket.SOCK_NONBLOCK)
    made.bind((source, 0))
    return made


def main(port: str, *ends: str) -> None:
    knocks = [(source, (target, int(port)), bound(source, socket.SOCK_DGRAM)) for source, target in zip(ends[::2], ends[1::2])]
    for rounds in itertools.count(1):
        for source, target, staying in knocks:
            with contextlib.suppress(OSError), bound(source, socket.SOCK_STREAM) as tcp, bound(source, socket.SOCK_DGRAM) as udp:
                tcp.connect_ex(target)
                udp.sendto(b"?", target)
                staying.sendto(b"?", target)
        if rounds == 1:
            print("knocking", flush=True)
        time.sleep(PERIOD_S)


if __name__ == "__main__":
    main(*sys.argv[1:])
