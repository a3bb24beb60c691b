"""Both ends of a workload of short TCP connections.

  connections.py serve ADDRESS PORT...             accepts and closes; prints a line when it listens
  connections.py open ADDRESS RATE SECONDS PORT... opens RATE a second to each port; prints them as a JSON list"""

import asyncio
import json
import socket
import sys
import time

# Just below TCP's first retransmission: a connection whose first SYN gets no answer has failed.
TIMEOUT_S = 0.9


async def serve(address: str, ports: list[int]) -> None:
    servers = [await asyncio.start_server(lambda _, writer: writer.close(), address, port) for port in ports]
    print("listening", flush=True)
    await asyncio.gather(*(server.serve_forever() for server in servers))


async def connect(address: str, port: int, delay_s: float) -> dict[str, float | None]:
    """`at` is of the monotonic clock. One that failed has no `setup_ms`."""
    await asyncio.sleep(delay_s)
    with socket.socket() as connection:
        connection.setblocking(False)
        began = time.monotonic()
        try:
            await asyncio.wait_for(asyncio.get_running_loop().sock_connect(connection, (address, port)), TIMEOUT_S)
        except (OSError, asyncio.TimeoutError):
            return {"port": port, "at": began, "setup_ms": None, "mss": None}
        return {"port": port, "at": began, "setup_ms": (time.monotonic() - began) * 1e3,
                "mss": connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG)}


async def open_all(address: str, rate: float, seconds: float, ports: list[int]) -> None:
    turns = range(int(rate * seconds) * len(ports))
    print(json.dumps(await asyncio.gather(*(connect(address, ports[i % len(ports)], i / rate / len(ports)) for i in turns))))


if __name__ == "__main__":
    if sys.argv[1] == "serve":
        asyncio.run(serve(sys.argv[2], [int(port) for port in sys.argv[3:]]))
    else:
        asyncio.run(open_all(sys.argv[2], float(sys.argv[3]), float(sys.argv[4]), [int(port) for port in sys.argv[5:]]))
