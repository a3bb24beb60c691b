"""site_router.py RLOC TENANT HOST: the tunnel router of a LISP site, whose host gets the device `site`. Prints a line when it is ready.

It sends all to the RLOC that its last line of input says."""

import contextlib
import fcntl
import os
import select
import socket
import struct
import subprocess
import sys

TUNSETIFF, TUN_WITHOUT_INFO, UDP_NO_CHECK6_RX, HAS_INSTANCE_ID, DATA_PORT = 0x400454ca, 0x1001, 102, 0x08, 4341

if __name__ == "__main__":
    rloc, tenant, host = sys.argv[1:]
    inside = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(inside, TUNSETIFF, struct.pack("16sH", b"site", TUN_WITHOUT_INFO))
    subprocess.run(["ip", "link", "set", "site", "netns", host], check=True)
    outside = socket.socket(socket.AF_INET6 if ":" in rloc else socket.AF_INET, socket.SOCK_DGRAM)
    outside.setsockopt(socket.IPPROTO_UDP, UDP_NO_CHECK6_RX, 1)
    outside.bind((rloc, DATA_PORT))
    head, edge, orders = struct.pack("!B3xI", HAS_INSTANCE_ID, int(tenant) << 8), "", open(0, "rb", buffering=0)
    print("ready", flush=True)
    while True:
        for ready in select.select([orders, inside, outside], [], [])[0]:
            with contextlib.suppress(OSError):
                if ready is orders:
                    edge = orders.readline().decode().strip() or sys.exit()
                elif ready is outside:
                    os.write(inside, outside.recv(2000)[len(head):])
                elif (packet := os.read(inside, 2000)) and edge:
                    outside.sendto(head + packet, (edge, DATA_PORT))
