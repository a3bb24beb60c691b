"""registry.py LAYOUT PORT: serves the blobs of an OCI layout on loopback, as a registry does. Prints a line when it listens."""

import http.server
import sys
from pathlib import Path


class Registry(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        body = b"{}" if self.path == "/v2/" else Path(sys.argv[1], "blobs/sha256", self.path.split(":")[-1]).read_bytes()
        self.send_response(200)
        self.send_header("Content-Type", "application/vnd.oci.image.manifest.v1+json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    server = http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[2])), Registry)
    print("listening", flush=True)
    server.serve_forever()
