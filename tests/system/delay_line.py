#!/usr/bin/python3
"""Makes the management network of a cluster on this machine a wide one: each frame that a node sends is held back for half a round trip. Unlike a relay
it leaves TCP its handshake, slow start and windows; unlike netem it needs no module of the kernel. Each port of the bridge gives its place to a tap.

    glocal exec core -- nsenter --net=/proc/1/ns/net tests/system/delay_line.py MILLISECONDS [PERCENT_LOST]

Process 1 of a cluster has the bridge. It prints a line when frames pass, and the network is broken once it has ended."""

import collections
import contextlib
import fcntl
import json
import os
import random
import select
import socket
import struct
import subprocess
import sys
import time

BRIDGE = "mgmt"
# With a header of virtio's, frames keep what is left to a card: their checksum, and to be cut into segments.
TUNSETIFF, TAP_WITH_HEADER = 0x400454CA, 0x0002 | 0x1000 | 0x4000
SOL_PACKET, PACKET_VNET_HDR, PACKET_IGNORE_OUTGOING, ETH_P_ALL = 263, 15, 23, 3
LARGEST_FRAME = 1 << 17


def ip(*arguments):
    return subprocess.run(["ip", *arguments], check=True, capture_output=True, text=True).stdout


def splice(port, number):
    """The descriptors of a node's end and of the bridge's."""
    node = socket.socket(socket.AF_PACKET, socket.SOCK_RAW | socket.SOCK_NONBLOCK)
    node.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)
    node.setsockopt(SOL_PACKET, PACKET_IGNORE_OUTGOING, 1)
    node.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)
    node.bind((port, ETH_P_ALL))
    name, bridge = f"far{number}", os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(bridge, TUNSETIFF, struct.pack("16sH", name.encode(), TAP_WITH_HEADER))
    ip("link", "set", port, "nomaster")
    ip("link", "set", name, "master", BRIDGE, "up")
    return node.detach(), bridge


def main():
    one_way_s = float(sys.argv[1]) / 2000
    lost = float(sys.argv[2]) / 100 if len(sys.argv) > 2 else 0
    ports = [link["ifname"] for link in json.loads(ip("-j", "link", "show", "master", BRIDGE))]
    leads_to = {}
    for node, bridge in map(splice, ports, range(len(ports))):
        leads_to[node], leads_to[bridge] = (bridge, one_way_s), (node, 0)
    with contextlib.suppress(PermissionError):  # else busy processors make the way longer still
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    print("frames pass", flush=True)
    held = collections.deque()
    while True:
        for ready in select.select(leads_to, [], [], max(0, held[0][0] - time.monotonic()) if held else None)[0]:
            to, delay_s = leads_to[ready]
            with contextlib.suppress(OSError):  # no more frames, or a link that is down
                while frame := os.read(ready, LARGEST_FRAME):
                    if not delay_s:
                        os.write(to, frame)
                    elif random.random() >= lost:
                        held.append((time.monotonic() + delay_s, to, frame))
        while held and held[0][0] <= time.monotonic():
            os.write(*held.popleft()[1:])


if __name__ == "__main__":
    main()
