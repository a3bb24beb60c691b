"""send_raw.py PACKET...: sends IP packets that are given in hexadecimal. For IPv4 the kernel fills in length and checksum."""

import socket
import sys

if __name__ == "__main__":
    for packet in map(bytes.fromhex, sys.argv[1:]):
        family, to = (socket.AF_INET, packet[16:20]) if packet[0] >> 4 == 4 else (socket.AF_INET6, packet[24:40])
        socket.socket(family, socket.SOCK_RAW, socket.IPPROTO_RAW).sendto(packet, (socket.inet_ntop(family, to), 0))
