"""openflow_relay.py PORT SWITCH_SOCKET FILE: stands between an edge and Open vSwitch, and can make the switch a worse one.

FILE gets a line of hex for each message of the edge that is passed on. Each line of input is a mode, and is repeated once it holds:
`faithful`; `standard`: all that OpenFlow 1.3 lacks is refused; `refusing`: the decrement of the TTL as well; `babbling`: the
switch's answers are garbled; or `silent`."""

import contextlib
import select
import socket
import struct
import sys
import threading
from collections.abc import Iterator
from typing import TextIO

FLOW_MOD, BASIC_CLASS, EXPERIMENTER, DECREMENT_TTL = 14, 0x8000, 0xFFFF, 24
BAD_ACTION, BAD_MATCH = 2, 4


def parts(data: bytes) -> Iterator[bytes]:
    """The structures of a list in which each has its length."""
    while len(data) >= 4 and len(data) >= (length := struct.unpack_from("!H", data, 2)[0]):
        yield data[:length]
        data = data[length:]


def fields_and_actions(flow_mod: bytes) -> tuple[list[tuple[int, int]], list[int]]:
    """The classes and numbers of the fields that it matches or sets, and the types of its actions."""
    match_bytes = struct.unpack_from("!H", flow_mod, 50)[0]
    match, fields = flow_mod[52:48 + match_bytes], []
    while match:
        fields.append(match)
        match = match[4 + match[3]:]
    actions = [action for each in parts(flow_mod[48 + (match_bytes + 7) // 8 * 8:]) if each[1] in (3, 4) for action in parts(each[8:])]
    fields += [action[4:] for action in actions if action[:2] == b"\0\x19"]
    return [(int.from_bytes(each[:2]), each[2] >> 1) for each in fields], [int.from_bytes(each[:2]) for each in actions]


class Relay:
    def __init__(self, port: int, switch_socket: str, sent: TextIO) -> None:
        self.listener, self.switch_socket = socket.create_server(("127.0.0.1", port)), switch_socket
        self.mode, self.sent = "faithful", sent
        threading.Thread(target=self.serve, daemon=True).start()

    def refusal(self, message: bytes) -> int | None:
        if message[1] != FLOW_MOD or self.mode not in ("standard", "refusing"):
            return None
        fields, actions = fields_and_actions(message)
        if any(oxm_class != BASIC_CLASS or number > 39 for oxm_class, number in fields):
            return BAD_MATCH
        return BAD_ACTION if EXPERIMENTER in actions or (self.mode == "refusing" and DECREMENT_TTL in actions) else None

    def serve(self) -> None:
        while True:
            with contextlib.suppress(OSError), self.listener.accept()[0] as edge, socket.socket(socket.AF_UNIX) as switch:
                switch.connect(self.switch_socket)
                self.relay(edge, switch)

    def relay(self, edge: socket.socket, switch: socket.socket) -> None:
        """Until the mode changes between two that keep the session, as if the switch had been replaced."""
        began_as, waiting = self.mode, {edge: b"", switch: b""}
        while self.mode in (began_as, "babbling", "silent"):
            for source in select.select([edge, switch], [], [], 0.1)[0]:
                if not (data := source.recv(65536)):
                    return
                messages = list(parts(waiting[source] + data))
                waiting[source] = (waiting[source] + data)[sum(map(len, messages)):]
                for message in messages:
                    if self.mode == "silent":
                        continue
                    if source is switch:
                        edge.sendall(message[::-1] if self.mode == "babbling" else message)
                    elif (why := self.refusal(message)) is None:
                        print(message.hex(), file=self.sent, flush=True)
                        switch.sendall(message)
                    else:
                        edge.sendall(struct.pack("!BBH4sHH", 4, 1, 76, message[4:8], why, 0) + message[:64].ljust(64, b"\0"))


if __name__ == "__main__":
    relay = Relay(int(sys.argv[1]), sys.argv[2], open(sys.argv[3], "a"))
    for line in sys.stdin:
        relay.mode = line.strip()
        print(relay.mode, flush=True)
