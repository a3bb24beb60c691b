"""prober.py FIRST_PORT SOURCE SITE [SOURCE SITE]...: sends datagrams to sites.py until its input ends.

Five times a second, each source begins a flow of one datagram on its next port, and sends one more on the flow of FIRST_PORT.
Each gets a line when it is answered or given up: `SOURCE PORT SENT_AT SEEN_AS`. SEEN_AS is the address that the site saw, or `-`.
Times are CLOCK_MONOTONIC, which all namespaces of a machine share."""

import asyncio
import contextlib
import itertools
import select
import socket
import sys
import time

PERIOD_S, TIMEOUT_S = 0.2, 2
# A closed socket would answer a late reply with an ICMP error, which is one more packet of its flow.
LINGER_S = 10
Answers = dict[bytes, asyncio.Future[str]]


def open_flow(source: str, port: int, site: str, answers: Answers) -> socket.socket:
    def receive() -> None:
        with contextlib.suppress(OSError):
            word, seen, _ = flow.recv(200).split()
            if (waiting := answers.get(word)) and not waiting.done():
                waiting.set_result(seen.decode())

    flow = socket.socket(socket.AF_INET6 if ":" in source else socket.AF_INET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
    flow.bind((source, port))
    flow.connect((site, 7))
    asyncio.get_running_loop().add_reader(flow, receive)
    return flow


def close_flow(flow: socket.socket) -> None:
    asyncio.get_running_loop().remove_reader(flow)
    flow.close()


async def ask(flow: socket.socket, answers: Answers, is_last: bool) -> None:
    source, port, *_ = flow.getsockname()
    sent_at, seen = time.monotonic(), "-"
    word = f"{port}/{sent_at}".encode()
    answers[word] = asyncio.get_running_loop().create_future()
    with contextlib.suppress(OSError, asyncio.TimeoutError):
        flow.send(word)
        seen = await asyncio.wait_for(answers[word], TIMEOUT_S)
    del answers[word]
    print(source, port, sent_at, seen, flush=True)
    if is_last:
        asyncio.get_running_loop().call_later(LINGER_S, close_flow, flow)


async def probe(first_port: int, source: str, site: str) -> None:
    answers: Answers = {}
    steady = open_flow(source, first_port, site, answers)
    async with asyncio.TaskGroup() as asking:
        for port in itertools.count(first_port + 1):
            if select.select([sys.stdin], [], [], 0)[0]:
                break
            asking.create_task(ask(steady, answers, False))
            asking.create_task(ask(open_flow(source, port, site, answers), answers, True))
            await asyncio.sleep(PERIOD_S)


async def main(first_port: str, *ends: str) -> None:
    await asyncio.gather(*(probe(int(first_port), source, site) for source, site in zip(ends[::2], ends[1::2])))


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
