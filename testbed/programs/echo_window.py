"""UDP echoes that count losses.

    echo_window.py serve PORT...          prints `listening`
    echo_window.py ask ADDRESS PORT...    prints `begun`, and keeps 16 datagrams under way to each port until its input ends.
                                          Then it prints how many it has sent, and how many came back."""

import select
import socket
import sys

WINDOW = 16


def serve(ends: dict[socket.socket, int]) -> None:
    for end, port in ends.items():
        end.bind(("", port))
    print("listening", flush=True)
    while True:
        for end in select.select(ends, [], [])[0]:
            end.sendto(*end.recvfrom(100))


def ask(address: str, ends: dict[socket.socket, int]) -> None:
    for end, port in ends.items():
        end.connect((address, port))
        end.settimeout(20)
        end.send(b"x")
        end.recv(100)
        for _ in range(WINDOW):
            end.send(b"x")
    print("begun", flush=True)
    sent, echoed, inputs = WINDOW * len(ends), 0, [sys.stdin]
    while (inputs or echoed < sent) and (ready := select.select([*inputs, *ends], [], [], 5)[0]):
        for each in ready:
            if isinstance(each, socket.socket):
                echoed += len(each.recv(100))
                sent += each.send(b"x") if inputs else 0
            else:
                inputs = []
    print(sent, echoed)


def sockets(ports: list[str]) -> dict[socket.socket, int]:
    return {socket.socket(type=socket.SOCK_DGRAM): int(port) for port in ports}


if __name__ == "__main__":
    if sys.argv[1] == "serve":
        serve(sockets(sys.argv[2:]))
    else:
        ask(sys.argv[2], sockets(sys.argv[3:]))
