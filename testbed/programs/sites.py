"""sites.py ADDRESS...: answers each datagram and each line of TCP on port 7 with that line and the sender's address and port.
Prints `listening`."""

import asyncio
import contextlib
import sys
from typing import Any

PORT = 7


def answer(line: bytes, peer: Any) -> bytes:
    return b"%s %s %d\n" % (line.strip(), peer[0].encode(), peer[1])


class Datagrams(asyncio.DatagramProtocol):
    def connection_made(self, transport: Any) -> None:
        self.transport = transport

    def datagram_received(self, data: bytes, peer: Any) -> None:
        self.transport.sendto(answer(data, peer), peer)


async def converse(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.suppress(OSError), contextlib.closing(writer):
        async for line in reader:
            writer.write(answer(line, writer.get_extra_info("peername")))


async def serve(addresses: list[str]) -> None:
    for address in addresses:
        await asyncio.get_running_loop().create_datagram_endpoint(Datagrams, (address, PORT))
    server = await asyncio.start_server(converse, addresses, PORT)
    print("listening", flush=True)
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(serve(sys.argv[1:]))
