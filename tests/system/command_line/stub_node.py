#!/usr/bin/python3
"""A stand-in for glocald in the tests of the launcher and the command line: answers GET on its Unix socket with canned
JSON and does nothing else. Behaviour is chosen by files in $STUB_DIR: NODE.fails (exits at once, saying so), NODE.slow
(never ready), NODE.json (answers by path, each with its "status" unless that is 200; of
/api/v1/status what it says beside the basics)."""

import argparse
import collections
import functools
import http.server
import json
import os
import pathlib
import re
import socketserver
import sys

parser = argparse.ArgumentParser()
parser.add_argument("--config")
parser.add_argument("--node")
parser.add_argument("--run-dir")
parser.add_argument("--restarts")
parser.add_argument("--processors")
parser.add_argument("--certificates")
parser.add_argument("--allow-faults", action="store_true")
options = parser.parse_args()
stub = pathlib.Path(os.environ.get("STUB_DIR", "/nonexistent"))


def of_node(suffix):
    return stub / f"{options.node}.{suffix}"


print(f"stub {options.node} starts", flush=True)
if of_node("fails").exists():
    sys.exit("this stub was told to fail")


@functools.cache
def answers(_changed_at):
    return json.loads(of_node("json").read_text())


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        pages = {"/api/v1/status": {"node": options.node, "ready": not of_node("slow").exists(), "pid": os.getpid(), "uptime_s": 75.5}}
        if of_node("json").exists():
            for path, more in answers(of_node("json").stat().st_mtime_ns).items():
                pages.setdefault(path, {}).update(more)
        # It selects no flows, but counts them.
        path = re.sub(r"(?<=/flows\?)(contains|path|count)=[^&]*&?", "", self.path).removesuffix("?")
        page = pages.get(path, {"error": "no such resource", "status": 404})
        if "count=by_path" in self.path:
            page["by_path"] = collections.Counter(flow["path"] for flow in page.pop("flows", []))
        body = json.dumps(page).encode()
        self.send_response(page.get("status", 200))
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def address_string(self):
        return "cli"

    def log_message(self, *_):
        pass


class Server(socketserver.ThreadingMixIn, socketserver.UnixStreamServer):
    daemon_threads = True


with Server(os.path.join(options.run_dir, options.node + ".sock"), Handler) as server:
    server.serve_forever()
