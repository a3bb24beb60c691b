"""caller.py [--probes] SERVER...: lasting TCP connections to port 7 of echo servers. Half of them talk all the time, and the others
once at each line of input.

A line is a JSON list of connections to give up. It then begins two more to each server, and prints for all whether they have been
answered since. They have the names of `glocal flow ls`. With --probes one speaks again when it has waited a second for its answer."""

import contextlib
import itertools
import json
import socket
import sys
import threading
import time

PROBES = "--probes" in sys.argv
answered: dict[str, threading.Event] = {}


def talk(name: str, line: socket.socket, is_quiet: bool) -> None:
    with contextlib.suppress(OSError):
        while wanted := answered.get(name):
            if not (is_quiet and wanted.is_set()):
                line.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, PROBES)
                line.sendall(bytes(3000))
                if len(line.recv(3000, socket.MSG_WAITALL)) < 3000:
                    return
                line.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, False)
                wanted.set()
            time.sleep(0.05)


def call(address: str, is_quiet: bool) -> None:
    line = socket.create_connection((address, 7), 40)
    line.settimeout(None)
    for option, value in (socket.TCP_KEEPIDLE, 1), (socket.TCP_KEEPINTVL, 1), (socket.TCP_KEEPCNT, 127):
        line.setsockopt(socket.IPPROTO_TCP, option, value)
    ends = (line.getsockname(), line.getpeername())
    name = "tcp " + " > ".join(f"[{host}]:{port}" if ":" in host else f"{host}:{port}" for host, port, *_ in ends)
    answered[name] = threading.Event()
    threading.Thread(target=talk, args=(name, line, is_quiet), daemon=True).start()


if __name__ == "__main__":
    for order in sys.stdin:
        answered = {name: threading.Event() for name in answered if name not in json.loads(order)}
        for server, is_quiet in itertools.product(sys.argv[1 + PROBES:], (False, True)):
            call(server, is_quiet)
        deadline = time.monotonic() + 60
        print(json.dumps({name: event.wait(deadline - time.monotonic()) for name, event in answered.items()}), flush=True)
