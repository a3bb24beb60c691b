"""long_download.py SERVER: fetches /body.bin slowly until its input ends, and then the rest. Prints `begun`, and the SHA-256.

curl's --limit-rate does not do that: it takes at once what the kernel has, and the kernel may have all of it."""

import hashlib
import http.client
import select
import socket
import sys

TIMEOUT_S = 60


def download(server: str) -> None:
    connection = http.client.HTTPConnection(server, 80)
    connection.sock = socket.socket(socket.AF_INET6 if ":" in server else socket.AF_INET)
    connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16 << 10)  # or it grows to megabytes
    connection.sock.settimeout(TIMEOUT_S)
    connection.sock.connect((server, 80))
    connection.request("GET", "/body.bin")
    body = connection.getresponse()
    kept_back = (body.length or 0) // 4
    arrived = hashlib.sha256()
    print("begun", flush=True)
    while not select.select([sys.stdin], [], [], 0.05)[0]:
        if (body.length or 0) > kept_back:
            arrived.update(body.read(3000))
    arrived.update(body.read())
    print(arrived.hexdigest())


if __name__ == "__main__":
    download(sys.argv[1])
