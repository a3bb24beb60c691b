"""A function in the kernel's place, for the driver `process`. It hands frames from one arm to the other, with their path's tag.

    frame_function.py relay       changes nothing
    frame_function.py nat         for TCP of 10.1.0.7: instance nat-N gives it the address 198.18.N.TAG, and swaps the bytes of its port
    frame_function.py flip BIT    flips that bit in the third octet of the initiator's address, and sets it in the DSCP

None keeps state. The edge's health checks have no tag, and are never changed."""

import os
import select
import socket
import struct
import sys

SOL_PACKET, PACKET_AUXDATA, TAGGED, EVERYTHING = 263, 8, 1 << 4, 3
IP_SUM = 24  # offsets are those of a frame without options
SUM_AT = {6: 16, 17: 6, 58: 2}


def word(frame: bytearray, at: int) -> int:
    return int.from_bytes(frame[at:at + 2], "big")


def change(frame: bytearray, at: int, to: int, *sums: int) -> None:
    """One word, and the checksums that cover it (RFC 1624)."""
    difference = 0xffff - word(frame, at) + to
    struct.pack_into("!H", frame, at, to)
    for each in sums:
        struct.pack_into("!H", frame, each, 0xffff - (0xffff - word(frame, each) + difference) % 0xffff)


def nat(frame: bytearray, way: int, tag: int) -> None:
    public = bytes([198, 18, int(os.environ["GLOCAL_INSTANCE"].removeprefix("nat-")), tag & 0xff])
    address, port, tcp_sum = 26 + 4 * way, 34 + 2 * way, 34 + SUM_AT[6]
    if way == 0 or frame[address:address + 4] == public:
        for at, to in zip((address, address + 2), struct.unpack("!HH", socket.inet_aton("10.1.0.7") if way else public)):
            change(frame, at, to, IP_SUM, tcp_sum)
        change(frame, port, socket.htons(word(frame, port)), tcp_sum)


def flip(frame: bytearray, way: int, _: int) -> None:
    bit, first = 1 << int(sys.argv[2]), word(frame, 14)
    if first >> 12 == 4:
        address, protocol, offset, payload, own_sums = 28 + 4 * way, frame[23], word(frame, 20) & 0x1fff, 34, [IP_SUM]
        change(frame, 14, first | bit << 2, IP_SUM)
    else:
        address, protocol, offset, payload, own_sums = 24 + 16 * way, frame[20], 0, 54, []
        change(frame, 14, first | bit << 6)
        if protocol == socket.IPPROTO_FRAGMENT:
            protocol, offset, payload = frame[54], word(frame, 56) >> 3, 62
    sums = [payload + SUM_AT[protocol]] if offset == 0 and protocol in SUM_AT else []
    change(frame, address, word(frame, address) ^ bit << 8, *own_sums, *sums)


def open_arm(name: str) -> socket.socket:
    arm = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
    arm.setsockopt(SOL_PACKET, PACKET_AUXDATA, 1)
    arm.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)
    arm.bind((name, EVERYTHING))  # a socket for IP alone gets frames without their tag
    return arm


def main() -> None:
    rewrite = {"relay": None, "nat": nat, "flip": flip}[sys.argv[1]]
    arms = [open_arm("in"), open_arm("out")]
    heads = [bytes.fromhex((os.environ[f"GLOCAL_{arm}_EDGE_MAC"] + os.environ[f"GLOCAL_{arm}_MAC"]).replace(":", ""))
             for arm in ("IN", "OUT")]
    while True:
        for ready in select.select(arms, [], [])[0]:
            received, about, _, where = ready.recvmsg(2000, 64)
            if where[2] != socket.PACKET_HOST or received[12:14] not in (b"\x08\x00", b"\x86\xdd"):
                continue
            frame, way = bytearray(received), arms.index(ready)
            status, _, _, _, _, tag, _ = struct.unpack("IIIHHHH", about[0][2])
            if status & TAGGED and rewrite:
                rewrite(frame, way, tag)
            arms[1 - way].send(heads[1 - way] + (struct.pack("!HH", 0x8100, tag) if status & TAGGED else b"") + frame[12:])


if __name__ == "__main__":
    main()
