"""holder.py SOURCE SITE [SOURCE SITE]...: holds connections to sites.py: for each source a busy and a quiet one by TCP, and a UDP flow.

Each line of its input is a number of seconds. It then tries all connections for so long, prints what has happened to those that do
not answer or are seen from another address or port as a JSON list, and forgets them. Missing ones are opened first."""

import contextlib
import itertools
import json
import select
import socket
import sys
import time

BUSY_PERIOD_S = 0.2
WORDS = (b"%d" % number for number in itertools.count())


class Connection:
    def __init__(self, source: str, site: str, kind: int, is_busy: bool) -> None:
        self.socket = socket.socket(socket.AF_INET6 if ":" in source else socket.AF_INET, kind | socket.SOCK_NONBLOCK)
        self.socket.bind((source, 0))
        self.socket.connect_ex((site, 7))
        self.is_busy, self.is_tcp = is_busy, kind == socket.SOCK_STREAM
        self.name = f"{'busy' if is_busy else 'quiet'} {'tcp' if self.is_tcp else 'udp'} {source}:{self.socket.getsockname()[1]}"
        self.seen_as: list[str] = []
        self.last_answer = -1
        self._rest = b""

    def exchange(self, word: bytes) -> None:
        """Sends the word, and takes in what has come. An error shows as silence."""
        with contextlib.suppress(OSError):
            self.socket.send(word + b"\n")
        with contextlib.suppress(OSError):
            while data := self.socket.recv(65536):
                *lines, self._rest = (self._rest + data).split(b"\n")
                for number, seen in (line.decode().split(" ", 1) for line in lines):
                    self.last_answer = max(self.last_answer, int(number))
                    if seen not in self.seen_as:
                        self.seen_as.append(seen)

    def problem(self, asked: int) -> str | None:
        if len(self.seen_as) > 1:
            return f"{self.name} was seen as {' and '.join(self.seen_as)}"
        return f"{self.name} is silent" if self.last_answer < asked else None


def try_all(connections: list[Connection], timeout_s: float) -> int:
    """Returns the number from which on answers count."""
    asked, deadline, is_last = int(next(WORDS)), time.monotonic() + timeout_s, False
    while not is_last and (waiting := [each for each in connections if each.last_answer < asked]):
        is_last = time.monotonic() > deadline
        for each in waiting:
            each.exchange(next(WORDS))
        select.select([each.socket for each in waiting], [], [], BUSY_PERIOD_S)
        time.sleep(0.02)  # a connection that was reset is always readable
    return asked


def main(*ends: str) -> None:
    wanted = [(source, site, kind, is_busy) for source, site in zip(ends[::2], ends[1::2])
              for kind, is_busy in ((socket.SOCK_STREAM, True), (socket.SOCK_STREAM, False), (socket.SOCK_DGRAM, True))]
    held: dict[tuple[str, str, int, bool], Connection] = {}
    while True:
        while not select.select([sys.stdin], [], [], BUSY_PERIOD_S)[0]:
            for each in held.values():
                if each.is_busy:
                    each.exchange(next(WORDS))
        if not (line := sys.stdin.readline()):
            return
        held |= {key: Connection(*key) for key in wanted if key not in held}
        asked = try_all(list(held.values()), float(line))
        problems = {key: problem for key, each in held.items() if (problem := each.problem(asked))}
        for key in problems:
            held.pop(key).socket.close()
        print(json.dumps(list(problems.values())), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
