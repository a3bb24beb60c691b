"""SERVER SECRET SESSIONS WINDOW NAME: accounts for so many sessions, with so many requests unanswered at a time.

Prints a line of JSON for their Starts, their Interim-Updates, the Starts of their addresses' next holders, and the Stops of those.
The users' names begin with NAME."""

import hashlib
import json
import select
import socket
import struct
import sys
import time

START, STOP, INTERIM = 1, 2, 3
IDS = 256
RESEND_S = 3


def request(secret: bytes, status: int, number: int, user: str) -> bytes:
    values = ((40, struct.pack("!I", status)), (44, f"of-{user}".encode()), (1, user.encode()), (32, b"bng"),
              (5, struct.pack("!I", number)), (8, struct.pack("!I", (32 << 24) + number)), (11, b"all"))
    body = b"".join(bytes([kind, len(value) + 2]) + value for kind, value in values)
    head = struct.pack("!BBH", 4, number % IDS, 20 + len(body))
    return head + hashlib.md5(head + bytes(16) + body + secret).digest() + body


def exchange(sockets: list[socket.socket], packets: list[bytes]) -> dict[str, float]:
    """Each id of each socket is a lane, which sends its next request when the last is answered."""
    lanes = len(sockets) * IDS
    first_lane = {each: at * IDS for at, each in enumerate(sockets)}
    unanswered: dict[int, tuple[int, float]] = {}
    times, resent = [], 0

    def send(number: int) -> None:
        unanswered[number % lanes] = number, time.monotonic()
        sockets[number % lanes // IDS].send(packets[number])

    began = time.monotonic()
    for number in range(min(lanes, len(packets))):
        send(number)
    while unanswered:
        ready = select.select(sockets, [], [], RESEND_S)[0]
        if not ready:
            resent += len(unanswered)
            if time.monotonic() - began > 600:
                sys.exit("the server does not answer")
            for number, _ in list(unanswered.values()):
                send(number)
        for each in ready:
            try:
                while True:
                    if asked := unanswered.pop(first_lane[each] + each.recv(4096, socket.MSG_DONTWAIT)[1], None):
                        times.append(time.monotonic() - asked[1])
                        if asked[0] + lanes < len(packets):
                            send(asked[0] + lanes)
            except BlockingIOError:
                pass
    return {"per_s": len(packets) / (time.monotonic() - began), "median_ms": 1000 * sorted(times)[len(times) // 2], "resent": resent}


def main() -> None:
    (host, port), secret, sessions, window = sys.argv[1].split(":"), sys.argv[2].encode(), int(sys.argv[3]), int(sys.argv[4])
    sockets = [socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for _ in range(max(1, window // IDS))]
    for each in sockets:
        each.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 20)
        each.connect((host, int(port)))
    for name, status, user in (("Start", START, "a"), ("Interim-Update", INTERIM, "a"), ("Start of a new holder", START, "b"),
                               ("Stop", STOP, "b")):
        packets = [request(secret, status, number, f"{sys.argv[5]}-{user}{number}") for number in range(sessions)]
        print(json.dumps({"requests": name, **exchange(sockets, packets)}), flush=True)


if __name__ == "__main__":
    main()
