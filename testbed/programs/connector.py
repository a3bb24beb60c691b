"""connector.py ADDRESS PORT WANTED: prints `begun`, opens a connection every 10 ms, and gives each up before its SYN is sent again.

After the end of its input, it goes on until WANTED in a row are established. Then it prints how many were, and when the last one
that failed or was held up ended, by the monotonic clock."""

import select
import socket
import sys
import time

HELD_UP_S, GIVEN_UP_S, LONGEST_RUN_S = 0.3, 0.9, 90


def connect(address: str, port: int, wanted: int) -> None:
    pending: dict[socket.socket, tuple[float, bool]] = {}  # when each began, and whether it counts
    in_a_row, last_trouble, end = 0, 0.0, time.monotonic() + LONGEST_RUN_S
    print("begun", flush=True)
    while (in_a_row < wanted or pending) and time.monotonic() < end:
        if in_a_row < wanted:
            one = socket.socket()
            one.setblocking(False)
            one.connect_ex((address, port))
            pending[one] = time.monotonic(), bool(select.select([sys.stdin], [], [], 0)[0])
        time.sleep(0.01)
        ready, now = select.select([], pending, [], 0)[1], time.monotonic()
        for one, (began, counts) in list(pending.items()):
            if one not in ready and now - began <= GIVEN_UP_S:
                continue
            works = one in ready and one.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == 0
            in_a_row = in_a_row + counts if works else 0
            if not works or now - began > HELD_UP_S:
                last_trouble = now
            del pending[one]
            one.close()
    print(in_a_row, last_trouble)


if __name__ == "__main__":
    connect(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]))
