"""Runs each line of its input, and answers with what that has left in `out`, as JSON, or with the name of its socket error."""

import errno
import json
import socket
import sys
import threading


def send_aside(to: socket.socket, size: int) -> None:
    threading.Thread(target=to.sendall, args=(bytes(size),)).start()


def read(source: socket.socket, size: int) -> int:
    got = 0
    while got < size and (part := source.recv(size - got)):
        got += len(part)
    return got


if __name__ == "__main__":
    socket.setdefaulttimeout(15)
    for line in sys.stdin:
        out = None
        try:
            exec(line)
        except OSError as error:
            out = errno.errorcode.get(error.errno or 0, "timeout")
        print(json.dumps(out), flush=True)
