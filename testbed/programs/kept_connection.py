"""kept_connection.py SERVER: opens one HTTP connection, and prints its own ADDRESS:PORT. At each line it fetches /body.bin and prints
the SHA-256. At the line `pause` it prints `begun` after the header, and reads the body at the next line."""

import hashlib
import http.client
import sys

if __name__ == "__main__":
    site = http.client.HTTPConnection(sys.argv[1], timeout=60)
    site.connect()
    site.auto_open = False
    print("%s:%d" % site.sock.getsockname(), flush=True)
    while line := sys.stdin.readline():
        site.request("GET", "/body.bin")
        page = site.getresponse()
        if line == "pause\n":
            print("begun", flush=True)
            sys.stdin.readline()
        print(hashlib.sha256(page.read()).hexdigest(), flush=True)
