"""Many quiet connections against an echo server.

    echoes.py serve ADDRESS PORT              prints a line when it listens
    echoes.py ask ADDRESS PORT CONNECTIONS    prints `connected`, and then sends one byte on each every few seconds. On SIGTERM it
                                              does that once more, and prints the number of rounds and of broken connections."""

import asyncio
import contextlib
import resource
import signal
import sys

AT_ONCE, TIMEOUT_S, PAUSE_S = 64, 15, 2.5

Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]


class Echo(asyncio.Protocol):
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.WriteTransport)
        self.transport = transport

    def data_received(self, data: bytes) -> None:
        self.transport.write(data)


async def serve(address: str, port: int) -> None:
    server = await asyncio.get_running_loop().create_server(Echo, address, port, backlog=4 * AT_ONCE)
    print("listening", flush=True)
    await server.serve_forever()


async def ask(address: str, port: int, count: int) -> None:
    turns, stop = asyncio.Semaphore(AT_ONCE), asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)

    async def connect() -> Connection:
        async with turns:
            return await asyncio.open_connection(address, port)

    async def is_answered(connection: Connection) -> bool:
        async with turns:
            try:
                connection[1].write(b"?")
                return await asyncio.wait_for(connection[0].read(1), TIMEOUT_S) == b"?"
            except (OSError, asyncio.TimeoutError):
                return False

    working = await asyncio.gather(*(connect() for _ in range(count)))
    print("connected", flush=True)
    rounds = 0
    while not stop.is_set():
        with contextlib.suppress(asyncio.TimeoutError):
            await asyncio.wait_for(stop.wait(), PAUSE_S)
        answers = await asyncio.gather(*map(is_answered, working))
        working = [connection for connection, works in zip(working, answers) if works]
        rounds += 1
    print(rounds, count - len(working), flush=True)


def main() -> None:
    role, address, port, *count = sys.argv[1:]
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    asyncio.run(serve(address, int(port)) if role == "serve" else ask(address, int(port), int(count[0])))


if __name__ == "__main__":
    main()
