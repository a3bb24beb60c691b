"""One UDP flow of numbered datagrams. Both ends stop when their input ends.

    datagrams.py send ADDRESS PORT       one each millisecond. At a line it prints how many it has sent, and pauses until the next.
    datagrams.py receive ADDRESS PORT    prints `listening`; at a line, how many have arrived, how many different ones, and the
                                         seconds since the last."""

import select
import socket
import sys
import time

SO_RCVBUFFORCE = 33


def send(out: socket.socket, destination: tuple[str, int]) -> None:
    sent = 0
    while True:
        if select.select([sys.stdin], [], [], 0.001)[0]:
            if not sys.stdin.readline():
                return
            print(sent, flush=True)
            sys.stdin.readline()
        out.sendto(b"%012d" % sent, destination)  # the kernel takes no IPv4 packet of under 40 bytes out of IPv6
        sent += 1


def receive(here: socket.socket, address: tuple[str, int]) -> None:
    here.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 16 << 20)
    here.bind(address)
    print("listening", flush=True)
    arrived, last = [], time.monotonic()
    while True:
        if here in select.select([here, sys.stdin], [], [])[0]:
            arrived.append(here.recv(100))
            last = time.monotonic()
        elif sys.stdin.readline():
            print(len(arrived), len(set(arrived)), int(time.monotonic() - last), flush=True)
        else:
            return


if __name__ == "__main__":
    (send if sys.argv[1] == "send" else receive)(socket.socket(type=socket.SOCK_DGRAM), (sys.argv[2], int(sys.argv[3])))
