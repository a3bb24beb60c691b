"""Many connections, for the benchmark of sessions. But for `serve`, each prints a line for each line of its input.

  crowd.py serve ADDRESS PORT        echoes TCP and UDP; prints `listening`
  crowd.py hold ADDRESS PORT COUNT   holds so many TCP connections; prints how many echo a byte
  crowd.py pulse ADDRESS PORT        sends a datagram every 2 ms; prints how many were lost, and the longest pause in seconds
  crowd.py churn ADDRESS PORT        opens and closes connections for as many seconds as the line says; prints how many"""

import contextlib
import resource
import select
import selectors
import socket
import sys
import time

PULSE_S = 0.002
AT_ONCE = 100
PATIENCE_S = 10


def serve(address: tuple[str, int]) -> None:
    listener, datagrams = socket.create_server(address, backlog=4096), socket.socket(type=socket.SOCK_DGRAM)
    datagrams.bind(address)
    ready = selectors.DefaultSelector()
    for each in (listener, datagrams):
        ready.register(each, selectors.EVENT_READ, each)
    print("listening", flush=True)
    while True:
        for key, _ in ready.select():
            if key.data is listener:
                accepted = listener.accept()[0]
                ready.register(accepted, selectors.EVENT_READ, accepted)
            elif key.data is datagrams:
                datagrams.sendto(*datagrams.recvfrom(100))
            elif not echo(key.data):
                ready.unregister(key.data)
                key.data.close()


def echo(connection: socket.socket) -> bool:
    with contextlib.suppress(OSError):
        return connection.send(connection.recv(100)) > 0
    return False


def answering(connections: list[socket.socket]) -> int:
    count, deadline = 0, time.monotonic() + PATIENCE_S
    for each in connections:
        with contextlib.suppress(OSError):
            each.send(b".")
    for each in connections:
        each.settimeout(max(deadline - time.monotonic(), 0.001))
        with contextlib.suppress(OSError):
            count += len(each.recv(1))
    return count


def hold(address: tuple[str, int], count: int) -> None:
    held = [socket.create_connection(address, PATIENCE_S) for _ in range(count)]
    for _ in sys.stdin:
        print(sum(answering(held[first:first + AT_ONCE]) for first in range(0, count, AT_ONCE)), flush=True)


def pulse(address: tuple[str, int]) -> None:
    flow = socket.socket(type=socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
    flow.connect(address)
    lost, longest, last = 0, 0.0, time.monotonic()
    while True:
        is_asked = bool(select.select([sys.stdin], [], [], PULSE_S)[0])
        if not is_asked:
            lost += 1
            with contextlib.suppress(OSError):
                flow.send(b".")
        flow.settimeout(0.5 if is_asked else 0)
        with contextlib.suppress(OSError):
            while flow.recv(100):
                lost, longest, last = lost - 1, max(longest, time.monotonic() - last), time.monotonic()
        if is_asked:
            if not sys.stdin.readline():
                return
            print(lost, longest, flush=True)
            lost, longest, last = 0, 0.0, time.monotonic()


def churn(address: tuple[str, int]) -> None:
    for line in sys.stdin:
        count, end = 0, time.monotonic() + float(line)
        while time.monotonic() < end:
            with contextlib.suppress(OSError), socket.create_connection(address, 0.2):
                count += 1
        print(count, flush=True)


if __name__ == "__main__":
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    role, where = sys.argv[1], (sys.argv[2], int(sys.argv[3]))
    if role == "hold":
        hold(where, int(sys.argv[4]))
    else:
        {"serve": serve, "pulse": pulse, "churn": churn}[role](where)
