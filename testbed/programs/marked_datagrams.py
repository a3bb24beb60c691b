"""UDP flows that notice what they have crossed, where each function sets a bit of the DSCP.

    marked_datagrams.py answer ADDRESS...   on port 7, with the marks that the question had; prints a line when it listens
    marked_datagrams.py ask ADDRESS...      on all its flows all the time, short and in fragments

At a line of JSON, `ask` begins flows that may have one of the "marks" of their address; with "cold" the old flows may have them too. It
prints which flows have not been answered since, once there are none or after 30 s, and which ever had other marks. Until a line has
"end" it also sends flows of one packet, to port 9."""

import contextlib
import dataclasses
import itertools
import json
import select
import socket
import sys
import time


def open_socket(address: str) -> socket.socket:
    v6 = ":" in address
    made = socket.socket(socket.AF_INET6 if v6 else socket.AF_INET, socket.SOCK_DGRAM)
    made.setsockopt(*((socket.IPPROTO_IPV6, socket.IPV6_RECVTCLASS) if v6 else (socket.IPPROTO_IP, socket.IP_RECVTOS)), 1)
    return made


def receive(by: socket.socket) -> tuple[bytes, int, tuple[str, int]]:
    data, about, _, sender = by.recvmsg(9000, 64)
    return data, int.from_bytes(about[0][2], sys.byteorder) >> 2, sender


def answer(addresses: list[str]) -> None:
    ports = [open_socket(address) for address in addresses]
    for port, address in zip(ports, addresses):
        port.bind((address, 7))
    print("listening", flush=True)
    while True:
        for port in select.select(ports, [], [])[0]:
            data, marks, sender = receive(port)
            with contextlib.suppress(OSError):  # the host is between two cables
                port.sendto(bytes([marks]) + data[1:], sender)


@dataclasses.dataclass
class Flow:
    name: str
    size: int
    allowed: set[int]
    seen: set[int] = dataclasses.field(default_factory=set)
    answered_round: int = 0


def ask(addresses: list[str]) -> None:
    flows: dict[socket.socket, Flow] = {}
    turn, deadline, has_ended = 0, 0.0, False
    while True:
        due = time.monotonic() + 0.05
        for address in [] if has_ended else addresses:
            with open_socket(address) as passing, contextlib.suppress(OSError):
                passing.sendto(b"", (address, 9))
        for each, flow in flows.items():
            with contextlib.suppress(OSError):
                each.send(bytes([0, turn]) + bytes(flow.size))
        while ready := select.select([*flows, sys.stdin], [], [], max(0, due - time.monotonic()))[0]:
            for each in flows.keys() & ready:
                with contextlib.suppress(OSError):
                    data, marks_back, _ = receive(each)
                    flows[each].seen.update((data[0], marks_back))
                    flows[each].answered_round = max(flows[each].answered_round, data[1])
            if sys.stdin in ready:
                order = json.loads(input())
                turn, deadline, has_ended = turn + 1, time.monotonic() + 30, order["end"]
                for each, flow in flows.items() if order["cold"] else ():
                    flow.allowed.update(order["marks"][each.getpeername()[0]])
                for address, size in itertools.product(addresses, (1, 3000)):
                    made = open_socket(address)
                    made.connect((address, 7))
                    flows[made] = Flow(f"{address} from {made.getsockname()[1]}, {size} B, of round {turn}", size,
                                       set(order["marks"][address]))
        silent = sorted(flow.name for flow in flows.values() if flow.answered_round < turn)
        if deadline and (not silent or time.monotonic() > deadline):
            wrong = [f"{flow.name}: {flow.seen}, not {flow.allowed}" for flow in flows.values() if not flow.seen <= flow.allowed]
            print(json.dumps({"flows": len(flows), "silent": silent, "wrong": wrong}), flush=True)
            deadline = 0


if __name__ == "__main__":
    {"answer": answer, "ask": ask}[sys.argv[1]](sys.argv[2:])
