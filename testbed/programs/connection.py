"""connection.py SOURCE SITE download|quiet: holds one TCP connection to sites.py, and prints the address and port that it is seen from.

A download asks for data all the time. Each line of its input is answered with `alive`, `silent`, or `reset`. For that a quiet
connection sends nothing unless the line is `ask`, so it is `silent` until a reset comes by itself. The line `count`
is answered with the bytes that have come."""

import select
import socket
import struct
import sys
import time

LONG_LINE = b"x" * 8000 + b"\n"


def exchange(connection: socket.socket, line: bytes, timeout_s: float) -> str:
    try:
        connection.sendall(line)
        deadline = time.monotonic() + timeout_s
        while select.select([connection], [], [], max(0, deadline - time.monotonic()))[0]:
            if not (data := connection.recv(1 << 16)):
                return "closed"
            if data.endswith(b"\n"):
                return "alive"
    except ConnectionError:
        return "reset"
    except TimeoutError:
        pass
    return "silent"


def bytes_received(connection: socket.socket) -> int:
    at = 128  # tcpi_bytes_received of struct tcp_info
    return int(struct.unpack_from("Q", connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, at + 8), at)[0])


def main(source: str, site: str, kind: str) -> None:
    connection = socket.create_connection((site, 7), 20, (source, 0))
    connection.sendall(b"hello\n")
    _, address, port = connection.recv(100).decode().split()
    print(f"[{address}]:{port}" if ":" in address else f"{address}:{port}", flush=True)
    state = "alive"
    while True:
        while kind == "download" and state != "reset" and not select.select([sys.stdin], [], [], 0.005)[0]:
            state = exchange(connection, LONG_LINE, 0.2)
        if not (line := sys.stdin.readline()):
            return
        if line == "count\n":
            print(bytes_received(connection), flush=True)
            continue
        if state != "reset":
            state = exchange(connection, b"?\n", 5) if kind == "download" or line == "ask\n" else exchange(connection, b"", 0)
        print(state, flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
