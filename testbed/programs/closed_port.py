"""closed_port.py ADDRESS BYTES [may-fragment]: sends a datagram to the discard port, and prints the error that comes back."""

import socket
import sys

IP_MTU_DISCOVER, IP_PMTUDISC_OMIT = 10, 5  # no "don't fragment", whatever the kernel has heard

if __name__ == "__main__":
    address, size, *may_fragment = sys.argv[1:]
    out = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM)
    out.settimeout(20)
    if may_fragment:
        out.setsockopt(socket.IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_OMIT)
    out.connect((address, 9))
    try:
        out.send(bytes(int(size)))
        out.recv(1)
    except OSError as error:
        print(error)
