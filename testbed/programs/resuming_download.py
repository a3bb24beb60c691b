"""resuming_download.py SERVER PATH BYTES: asks for the rest when its connection breaks or stalls, as a browser does.

It reads 500 kB a second until its input ends, and then the rest; it prints the SHA-256 of the whole. It answers a line with the
bytes that have come, the connections that this took, and the longest wait, in seconds, since the line `reset`."""

import hashlib
import http.client
import socket
import sys
import threading
import time

RATE_BYTES_PER_S = 500_000


class Download:
    def __init__(self) -> None:
        self.got, self.connections, self.longest_s, self.hurries = 0, 0, 0.0, False

    def answer_questions(self) -> None:
        for line in sys.stdin:
            print(self.got, self.connections, self.longest_s, flush=True)
            if line == "reset\n":
                self.longest_s = 0
        self.hurries = True

    def fetch(self, server: str, path: str, size: int) -> str:
        whole, last = hashlib.sha256(), time.monotonic()
        while self.got < size:
            link = http.client.HTTPConnection(server, timeout=2)
            try:
                link.connect()
                link.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
                link.request("GET", path, headers={"Range": f"bytes={self.got}-"})
                reply = link.getresponse()
                self.connections += 1
                while block := reply.read1(20000):
                    whole.update(block)
                    self.got, now = self.got + len(block), time.monotonic()
                    self.longest_s, last = max(self.longest_s, now - last), now
                    if not self.hurries:
                        time.sleep(len(block) / RATE_BYTES_PER_S)
            except (OSError, http.client.HTTPException):
                time.sleep(0.1)
            link.close()
        return whole.hexdigest()


if __name__ == "__main__":
    download = Download()
    threading.Thread(target=download.answer_questions).start()
    print(download.fetch(sys.argv[1], sys.argv[2], int(sys.argv[3])), flush=True)
