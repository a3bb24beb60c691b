"""Requests and replies of known sizes.

    exchange.py serve PORT...    answers each datagram with its sender's port, and each connection to the first port with a download.
    exchange.py ask SOURCE SOURCE_PORT ADDRESS PORT COUNT PAUSE_S
                                 sends numbered datagrams, each after the last one's answer. Prints the port that the server has seen."""

import select
import socket
import sys
import time

REQUEST_BYTES, REPLY_BYTES, DOWNLOAD_BYTES = 100, 300, 1_000_000


def serve(*ports: str) -> None:
    sockets = [socket.socket(socket.AF_INET6, socket.SOCK_DGRAM) for _ in ports]
    for each, port in zip(sockets, ports):
        each.bind(("::", int(port)))
    listener = socket.create_server(("", int(ports[0])))
    print("listening", flush=True)
    while True:
        for ready in select.select([listener, *sockets], [], [])[0]:
            if ready is listener:
                with listener.accept()[0] as connection:
                    connection.sendall(bytes(DOWNLOAD_BYTES))
            else:
                sender = ready.recvfrom(2000)[1]
                ready.sendto(str(sender[1]).encode().ljust(REPLY_BYTES), sender)


def ask(source: str, source_port: str, address: str, port: str, count: str, pause_s: str) -> None:
    out = socket.socket(socket.AF_INET6 if ":" in source else socket.AF_INET, socket.SOCK_DGRAM)
    out.bind((source, int(source_port)))
    out.settimeout(5)
    for number in range(int(count)):
        out.sendto(str(number).encode().ljust(REQUEST_BYTES), (address, int(port)))
        seen = int(out.recv(2000))
        time.sleep(float(pause_s))
    print(seen)


if __name__ == "__main__":
    if sys.argv[1] == "serve":
        serve(*sys.argv[2:])
    else:
        ask(*sys.argv[2:])
