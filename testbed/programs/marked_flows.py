"""UDP flows with a traffic class, of packets of 100 bytes in IPv4. Both ends stop when their input ends.

    marked_flows.py send PORT       each line says which flows to send on from now on: [[address, source port, pause in 10 ms], ...]
    marked_flows.py receive PORT    at a line: how many datagrams have come of each source port, and each different [IP version, TTL,
                                    traffic class]. A datagram with a text is counted under that, not under its port."""

import collections
import itertools
import json
import select
import socket
import sys
from socket import IPPROTO_IP, IPPROTO_IPV6

TRAFFIC_CLASS = 0x2A  # AF11, and ECT(0)
IP_RECVTTL = 12


def send(destination_port: int) -> None:
    sockets: dict[int, socket.socket] = {}
    flows = []
    for tick in itertools.count():
        if select.select([sys.stdin], [], [], 0.01)[0]:
            flows = json.loads(sys.stdin.readline() or sys.exit())
        for address, port, pause in flows:
            if port not in sockets:
                sockets[port] = one = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM)
                one.bind(("", port))
                one.setsockopt(*((IPPROTO_IPV6, socket.IPV6_TCLASS) if ":" in address else (IPPROTO_IP, socket.IP_TOS)), TRAFFIC_CLASS)
            if tick % pause == 0:
                sockets[port].sendto(bytes(72), (address, destination_port))


def receive(port: int) -> None:
    here = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
    for level, option in ((IPPROTO_IP, IP_RECVTTL), (IPPROTO_IP, socket.IP_RECVTOS), (IPPROTO_IPV6, socket.IPV6_RECVHOPLIMIT),
                          (IPPROTO_IPV6, socket.IPV6_RECVTCLASS)):
        here.setsockopt(level, option, 1)
    here.bind(("::", port))
    counts: collections.Counter[str] = collections.Counter()
    headers: set[tuple[int, ...]] = set()
    while True:
        if sys.stdin not in select.select([here, sys.stdin], [], [])[0]:
            payload, told, _, source = here.recvmsg(200, 200)
            counts[payload.strip(b"\0").decode() or str(source[1])] += 1
            headers.add((4 if "." in source[0] else 6, *(data[0] for _, _, data in told)))
        elif sys.stdin.readline():
            print(json.dumps([counts, sorted(headers)]), flush=True)
        else:
            return


if __name__ == "__main__":
    (send if sys.argv[1] == "send" else receive)(int(sys.argv[2]))
