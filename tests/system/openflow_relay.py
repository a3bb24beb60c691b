"""Stands between an edge and Open vSwitch, keeps what the edge sends, and can make the switch a worse one."""

import contextlib
import select
import socket
import struct
import threading

FLOW_MOD, BASIC_CLASS, EXPERIMENTER, DECREMENT_TTL = 14, 0x8000, 0xFFFF, 24
BAD_ACTION, BAD_MATCH = 2, 4


def parts(data, length_at=2):
    """The structures of a list in which each has its length."""
    while len(data) >= 4 and len(data) >= (length := struct.unpack_from("!H", data, length_at)[0]):
        yield data[:length]
        data = data[length:]


def fields_and_actions(flow_mod):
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
    """`mode` is "faithful"; "standard": all that OpenFlow 1.3 lacks is refused; "refusing": the decrement of the TTL as well;
    "babbling": the switch's answers are garbled; or "silent"."""

    def __init__(self, port, switch_socket):
        self.listener, self.switch_socket = socket.create_server(("127.0.0.1", port)), str(switch_socket)
        self.mode, self.sent = "faithful", []
        threading.Thread(target=self.serve, daemon=True).start()

    def refusal(self, message):
        if message[1] != FLOW_MOD or self.mode not in ("standard", "refusing"):
            return None
        fields, actions = fields_and_actions(message)
        if any(oxm_class != BASIC_CLASS or number > 39 for oxm_class, number in fields):
            return BAD_MATCH
        return BAD_ACTION if EXPERIMENTER in actions or (self.mode == "refusing" and DECREMENT_TTL in actions) else None

    def serve(self):
        while True:
            with contextlib.suppress(OSError), self.listener.accept()[0] as edge, socket.socket(socket.AF_UNIX) as switch:
                switch.connect(self.switch_socket)
                self.relay(edge, switch)

    def relay(self, edge, switch):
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
                        self.sent.append(message)
                        switch.sendall(message)
                    else:
                        edge.sendall(struct.pack("!BBH4sHH", 4, 1, 76, message[4:8], why, 0) + message[:64].ljust(64, b"\0"))
