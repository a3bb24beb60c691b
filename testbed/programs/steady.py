"""A download whose pauses can be seen: a server that sends a little every few milliseconds, and a client that writes down
when nothing came for longer.

    steady.py serve ADDRESS PORT                     until it is killed
    steady.py fetch ADDRESS PORT CONNECTIONS LOG     likewise; a line `END_S PAUSE_S CONNECTION` for every long pause,
                                                     `... broken` for a connection that ended or brought something else

Times are CLOCK_MONOTONIC, which all namespaces of a machine share."""

import asyncio
import sys
import time
from typing import TextIO

EVERY_S, BYTES = 0.02, 1000
LONG_PAUSE_S = 0.1


def content(at: int, count: int) -> bytes:
    """The bytes of the endless file from `at` on: what is lost, doubled or out of order shows."""
    return bytes((position * 7 + position // 251) & 0xFF for position in range(at, at + count))


# Everybody sends and checks the same file; it repeats after a period long enough for a segment not to hide in.
PERIOD = 251 * 256
FILE = content(0, PERIOD) + content(0, BYTES)


async def serve_one(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    at = 0
    try:
        while True:
            writer.write(FILE[at:at + BYTES])
            at = (at + BYTES) % PERIOD
            await writer.drain()
            await asyncio.sleep(EVERY_S)
    except ConnectionError:
        writer.close()


async def fetch_one(address: str, port: int, number: int, log: TextIO) -> None:
    def note(end: float, pause: float, what: str = "") -> None:
        log.write(f"{end:.3f} {pause:.3f} {number}{what}\n")
        log.flush()

    last = time.monotonic()
    try:
        reader, _ = await asyncio.open_connection(address, port)
        at = 0
        while True:
            data = await reader.read(BYTES)
            now = time.monotonic()
            if now - last > LONG_PAUSE_S:
                note(now, now - last)
            if not data or data != FILE[at:at + len(data)]:
                return note(now, now - last, " broken")
            at = (at + len(data)) % PERIOD
            last = now
    except OSError:
        note(time.monotonic(), time.monotonic() - last, " broken")


async def main() -> None:
    role, address, port, *more = sys.argv[1:]
    if role == "serve":
        server = await asyncio.start_server(serve_one, address, int(port))
        await server.serve_forever()
    with open(more[1], "a") as log:
        await asyncio.gather(*(fetch_one(address, int(port), number, log) for number in range(int(more[0]))))


if __name__ == "__main__":
    asyncio.run(main())
