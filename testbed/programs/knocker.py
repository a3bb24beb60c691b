"""knocker.py ADDRESS PORT: opens a connection every 2 ms until its input ends. At each line it waits for 125 more attempts, and answers
with how many it has made, and how many of them were accepted."""

import select
import socket
import sys

PENDING, A_TURN = 100, 125

if __name__ == "__main__":
    waiting: list[socket.socket] = []
    tried = accepted = answer_at = 0
    while True:
        waiting.append(socket.socket())
        waiting[-1].setblocking(False)
        waiting[-1].connect_ex((sys.argv[1], int(sys.argv[2])))
        tried += 1
        if len(waiting) > PENDING:
            with waiting.pop(0) as oldest:
                accepted += bool(select.select([], [oldest], [], 0)[1]) and oldest.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == 0
        if tried == answer_at:
            print(tried, accepted, flush=True)
        if select.select([sys.stdin], [], [], 0.002)[0]:
            if not sys.stdin.readline():
                break
            answer_at = tried + A_TURN
