"""`glocal lisp query` against a responder on the loopback, which may lie."""

import json
import os
import socket
import struct
import threading
import time
import unittest

import pytest

from testbed import CommandLine

pytestmark = pytest.mark.quick

glocal = CommandLine()


class Responder:
    """Answers every Map-Request with what `answers(nonce)` says, and keeps the requests."""

    def __init__(self, answers):
        self.answers, self.requests = answers, []
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", 0))
        self.port = self.socket.getsockname()[1]
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        while True:
            request, sender = self.socket.recvfrom(65536)
            if not request:
                return
            self.requests.append(request)
            # Inside IPv4 and UDP when it is encapsulated.
            message = request[32:] if request[0] >> 4 == 8 else request
            for answer in self.answers(message[4:12]):
                self.socket.sendto(answer, sender)

    def stop(self):
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as end:
            end.sendto(b"", ("127.0.0.1", self.port))
        self.thread.join()
        self.socket.close()


def reply(nonce, prefix="192.168.2.0", length=24):
    record = struct.pack(">IBBHHH4s", 10, 1, length, 0x1000, 0, 1, socket.inet_aton(prefix))
    locator = struct.pack(">BBBBHH4s", 1, 100, 255, 0, 1, 1, socket.inet_aton("10.0.4.2"))
    return b"\x20\0\0\x01" + nonce + record + locator


class HostileResponderTest(unittest.TestCase):
    def ask(self, answers, *options, timeout="20", eid="192.168.2.7"):
        responder = Responder(answers)
        try:
            done = glocal("lisp", "query", eid, "--server", f"127.0.0.1:{responder.port}", "--timeout", timeout, *options, check=False)
            return done, responder.requests
        finally:
            responder.stop()

    def test_an_honest_answer_is_taken(self):
        began = time.monotonic()
        done, requests = self.ask(lambda nonce: [reply(nonce)])
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertLessEqual(len(requests), 1 + time.monotonic() - began)  # one more each second

    def test_lies_are_ignored_and_counted_and_the_truth_behind_them_is_found(self):
        oversized = lambda nonce: reply(nonce) + bytes(65000)
        lies = lambda nonce: [b"", b"\xff" * 1000, os.urandom(40), reply(b"12345678"), reply(nonce)[:-1], oversized(nonce), reply(nonce, "192.168.3.0")]
        asked = []
        done, _ = self.ask(lambda nonce: asked.append(nonce) or (lies(nonce) + [reply(nonce)] if len(asked) == 1 else []), "-o", "json")
        self.assertEqual(done.returncode, 0, done.stderr)
        ignored = json.loads(done.stdout)["ignored"]
        self.assertEqual((ignored["malformed"], ignored["other_eid"]), (2, 1))
        self.assertEqual(sum(ignored.values()), 7)
        done, _ = self.ask(lies, timeout="3")
        self.assertEqual(done.returncode, 5)
        self.assertRegex(done.stderr, r"no answer from 127\.0\.0\.1:\d+ to \d Map-Requests? in 3 s; ignored: .* about another EID, \d malformed \(")

    def test_requests_are_repeated_with_the_same_nonce(self):
        asked = []
        done, requests = self.ask(lambda nonce: asked.append(nonce) or ([reply(nonce)] if len(asked) == 2 else []))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(len(set(requests)), 1)
        self.assertIn(f"after {len(requests)} requests", done.stdout)

    def test_a_flow_is_asked_for_with_its_ends_and_ports(self):
        # LCAF 4 (TCP, 51514, 80) over LCAF 12 (10.1.0.7/32, 203.0.113.9/32), as an EID of length 0.
        ends = bytes.fromhex("40030000 0c000010 0000 2020 0001 0a010007 0001 cb007109")
        flow = bytes.fromhex("40030000 04000024 00000006 c93ac93a 00500050") + ends
        path = bytes.fromhex("40030000 0a000010 0000 0001 0a000502 0000 0001 0a000402")
        answer = lambda nonce: b"\x20\0\0\x01" + nonce + struct.pack(">IBBHH", 10, 1, 0, 0x1000, 0) + flow + struct.pack(">BBBBH", 1, 100, 255, 0, 1) + path
        done, requests = self.ask(lambda nonce: [answer(nonce)], eid="tcp 10.1.0.7:51514 > 203.0.113.9:80")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertTrue(requests[0].endswith(b"\0\0" + flow))
        self.assertIn("tcp 10.1.0.7:51514 > 203.0.113.9:80: TTL 10 min", done.stdout)
        self.assertIn("path (10.0.5.2 > 10.0.4.2)", done.stdout)

    def test_a_server_may_be_an_ipv6_one(self):
        with socket.socket(socket.AF_INET6, socket.SOCK_DGRAM) as server:
            server.bind(("::1", 0))
            server.settimeout(20)

            def serve():
                request, sender = server.recvfrom(65536)
                server.sendto(reply(request[52:][4:12]), sender)  # behind IPv6 and UDP

            thread = threading.Thread(target=serve)
            thread.start()
            glocal.exits(0, "lisp", "query", "192.168.2.7", "--server", f"[::1]:{server.getsockname()[1]}", "--timeout", "20")
            thread.join()

    def test_where_nobody_listens_is_said_at_once(self):
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as held:
            held.bind(("127.0.0.1", 0))
            port = held.getsockname()[1]
        done = glocal.exits(5, "lisp", "query", "10.0.0.1", "--server", f"127.0.0.1:{port}", "--timeout", "30", timeout=20)
        self.assertIn("connection refused", done.stderr)

    def test_what_is_no_eid_or_no_server_is_a_usage_error(self):
        for words in (["nonsense"], ["10.0.0.1/24"], ["10.0.0.1", "--server", "nonsense"], ["10.0.0.1", "--ecm", "--plain"], ["[7]10.0.0.1", "--iid", "8"]):
            with self.subTest(words):
                glocal.exits(2, "lisp", "query", *words)
