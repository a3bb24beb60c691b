"""delegator.py ADDRESS PREFIX: a DHCPv6 server (RFC 8415) that delegates this /56 to whoever asks for a prefix through a relay.
dnsmasq delegates none. Prints `listening`."""

import socket
import struct
import sys

SOLICIT, ADVERTISE, REPLY, RELAY_REPLY = 1, 2, 7, 13
CLIENT_ID, SERVER_ID, RELAY_MESSAGE, IA_PD, IA_PREFIX = 1, 2, 9, 25, 26
RELAY_HEADER_BYTES = 34
OWN_ID = bytes([0, 3, 0, 1, 2, 0, 0, 0, 0, 1])


def option(code: int, value: bytes) -> bytes:
    return struct.pack("!HH", code, len(value)) + value


def options(data: bytes) -> dict[int, bytes]:
    found = {}
    while data:
        code, length = struct.unpack("!HH", data[:4])
        found[code], data = data[4:4 + length], data[4 + length:]
    return found


def main(address: str, prefix: str) -> None:
    server = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
    server.bind((address, 547))
    print("listening", flush=True)
    lease = option(IA_PREFIX, struct.pack("!IIB", 1800, 3600, 56) + socket.inet_pton(socket.AF_INET6, prefix))
    while True:
        relayed, relay = server.recvfrom(2000)
        message = options(relayed[RELAY_HEADER_BYTES:])[RELAY_MESSAGE]
        asked = options(message[4:])
        if IA_PD in asked:
            answer = (bytes([ADVERTISE if message[0] == SOLICIT else REPLY]) + message[1:4] + option(CLIENT_ID, asked[CLIENT_ID])
                      + option(SERVER_ID, OWN_ID) + option(IA_PD, asked[IA_PD][:4] + bytes(8) + lease))
            server.sendto(bytes([RELAY_REPLY]) + relayed[1:RELAY_HEADER_BYTES] + option(RELAY_MESSAGE, answer), relay)


if __name__ == "__main__":
    main(*sys.argv[1:])
