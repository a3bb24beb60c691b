"""A download that is under way for as long as a test wants, however fast or slow the machine is.

curl's --limit-rate does not give that: it takes at once what the kernel has, and the kernel may have all of it."""

import hashlib
import http.client
import pathlib
import select
import socket
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts" / "demo.d"))

from lab import GLOCAL, Failure  # noqa: E402

PATIENCE_S = 60


class LongDownload:
    """Of /body.bin from `server` to the subscriber. It has begun when this is made, and trickles; a fifth of its
    megabyte at least has not crossed the network before finish()."""

    def __init__(self, server):
        self.program = subprocess.Popen([GLOCAL, "exec", "subscriber", "--", sys.executable, __file__, server],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        if self.program.stdout.readline() != "begun\n":
            raise Failure("the long download did not begin")

    def is_running(self):
        return self.program.poll() is None

    def finish(self):
        """The SHA-256 of what has arrived; empty when the connection broke."""
        return self.program.communicate()[0].strip()


def download(server):
    connection = http.client.HTTPConnection(server)
    connection.sock = socket.socket()
    connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16 << 10)  # or it grows to megabytes
    connection.sock.settimeout(PATIENCE_S)
    connection.sock.connect((server, 80))
    connection.request("GET", "/body.bin")
    body = connection.getresponse()
    kept_back = body.length // 4
    arrived = hashlib.sha256()
    print("begun", flush=True)
    while not select.select([sys.stdin], [], [], 0.05)[0]:
        if body.length > kept_back:
            arrived.update(body.read(3000))
    arrived.update(body.read())
    print(arrived.hexdigest())


if __name__ == "__main__":
    download(sys.argv[1])
