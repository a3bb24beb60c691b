"""`glocal replay` as a user meets it: captures, pipes, output files, exit codes."""

import bz2
import gzip
import json
import lzma
import pathlib
import re
import socket
import struct
import tempfile
import unittest

import pytest

from testbed import TOP, ClusterFile, CommandLine

pytestmark = pytest.mark.quick

FIGURE3 = TOP / "configs" / "figure3.yaml"
glocal = CommandLine()


def checksum(data):
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    total = (total >> 16) + (total & 0xFFFF)
    return ~(total + (total >> 16)) & 0xFFFF


def frame(source, destination, sport, dport, flags=0x02, ttl=64):
    tcp = struct.pack("!HHIIBBHHH", sport, dport, 1, 0, 0x50, flags, 1000, 0, 0)
    head = struct.pack("!BBHHHBBH4s4s", 0x45, 0, 20 + len(tcp), 1, 0x4000, ttl, 6, 0, socket.inet_aton(source),
                       socket.inet_aton(destination))
    head = head[:10] + struct.pack("!H", checksum(head)) + head[12:]
    return bytes.fromhex("aabbccddeeff1122334455660800") + head + tcp


def piece(offset, data, more):
    head = struct.pack("!BBHHHBBH4s4s", 0x45, 0, 20 + len(data), 9, more << 13 | offset // 8, 64, 17, 0,
                       socket.inet_aton("10.1.0.7"), socket.inet_aton("203.0.113.9"))
    head = head[:10] + struct.pack("!H", checksum(head)) + head[12:]
    return bytes.fromhex("aabbccddeeff1122334455660800") + head + data


def pcap(*packets):
    out = struct.pack("<IHHiIII", 0xA1B2C3D4, 2, 4, 0, 0, 65535, 1)
    for time, data in packets:
        out += struct.pack("<IIII", 1_700_000_000 + int(time), int(time % 1 * 1e6), len(data), len(data)) + data
    return out


REQUEST = frame("10.1.0.7", "203.0.113.9", 51514, 80)
CAPTURE = pcap((0, REQUEST), (0.01, frame("203.0.113.9", "10.1.0.7", 80, 51514, 0x12)),
               (0.02, frame("10.1.0.7", "203.0.113.9", 51514, 80, 0x10)),
               (0.03, frame("10.1.0.7", "203.0.113.9", 51514, 80, 0x10, ttl=1)))


def replay(capture, *words, edge="sub-edge", config=FIGURE3):
    return glocal("replay", "-", "--config", config, "--edge", edge, *words, input=capture, text=False, check=False)


class ReplayTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = ClusterFile.shipped("figure3")

    def written(self):
        (self.directory / "cluster.yaml").write_text(self.cluster.text())
        return self.directory / "cluster.yaml"

    def test_each_packet_has_a_line_and_all_have_a_sum(self):
        done = replay(CAPTURE)
        self.assertEqual(done.returncode, 0, done.stderr)
        lines = done.stdout.decode().splitlines()
        self.assertRegex(lines[0], r"1 +0\.000000  tcp 10\.1\.0\.7:51514 > 203\.0\.113\.9:80  in subscribers  "
                                   r"classifier: web #0 \(.*figure3\.yaml:\d+\), decide  chain fw-\d, opt-\d  "
                                   r"→ forwarded to RLOC 172\.16\.2\.2")
        self.assertRegex(lines[1], "not here: 203.0.113.9 lives at inet-edge")
        self.assertRegex(lines[2], "exact match, on path  → forwarded to RLOC 172.16.2.2")
        self.assertRegex(lines[3], "→ dropped: ttl_expired")
        self.assertIn("4 packets, 3 of them at this edge, 3 frames sent", lines)
        self.assertEqual(done.stderr, b"")

    def test_a_fragment_that_waits_for_the_first_one_has_its_end(self):
        first, last = piece(0, struct.pack("!HHHH", 5000, 53, 128, 0) + bytes(56), True), piece(64, bytes(64), False)
        self.assertIn(b"verdicts    forwarded: 2\n", replay(pcap((0, last), (0.01, first))).stdout)
        self.assertIn("→ dropped: fragment_unknown", replay(pcap((0, last), (5, REQUEST))).stdout.decode())

    def test_the_line_of_the_rule_is_that_of_the_file(self):
        place = re.search(r"figure3\.yaml:(\d+)", replay(CAPTURE).stdout.decode())
        line = FIGURE3.read_text().splitlines()[int(place[1]) - 1]
        self.assertIn("protocol: tcp", line)

    def test_json_has_every_step(self):
        done = json.loads(replay(CAPTURE, "-o", "json").stdout)
        first = done["packets"][0]
        self.assertEqual((first["stage"], first["port"], first["verdict"]["result"]),
                         ("classifier", "subscribers", "forwarded"))
        self.assertEqual(first["rule"]["action"], "decide")
        walk = [step["what"] for step in first["steps"]]
        for what in ("received", "miss", "rule", "packet_in", "decided", "put_if_absent", "encapsulated", "sent"):
            self.assertIn(what, walk)
        candidates = next(step for step in first["steps"] if step["what"] == "decided")["choices"][0]["candidates"]
        self.assertEqual({each["instance"] for each in candidates}, {"fw-1", "fw-2"})
        self.assertEqual(done["summary"]["drops"], {"ttl_expired": 1})
        self.assertEqual(done["summary"]["elsewhere"], 1)

    def test_a_central_service_is_decided_by_an_imagined_mano(self):
        self.cluster.service("web")["decide"] = "central"
        shown = replay(CAPTURE, "--steps", config=self.written()).stdout.decode()
        self.assertIn("by least-loaded at MANO store1", shown)
        self.assertIn("3 frames sent", shown)

    def test_the_same_capture_gives_the_same_answer(self):
        self.assertEqual(replay(CAPTURE, "--steps").stdout, replay(CAPTURE, "--steps").stdout)

    def test_what_leaves_is_a_capture_that_the_next_edge_takes(self):
        out = self.directory / "left.pcap"
        self.assertEqual(replay(CAPTURE, "--out", out).returncode, 0)
        data = out.read_bytes()
        done = json.loads(replay(data, "-o", "json", edge="dc1").stdout)
        # The third tells the source of the last that its hops end: to a host, and so nothing for another edge.
        self.assertEqual([each["port"] for each in done["packets"]], ["underlay", "underlay", None])
        # The path was published in another store: this one does not know it.
        self.assertEqual(done["packets"][0]["verdict"], {"result": "dropped", "reason": "unknown_path", "to": None})
        self.assertEqual(done["packets"][0]["key"], "tcp 10.1.0.7:51514 > 203.0.113.9:80")

    def with_matches(self, matches):
        """A cluster file with one more service."""
        self.cluster["services"].insert(0, {"name": "odd", "match": matches, "chain": ["firewall"]})
        return self.written()

    def test_a_vlan_that_no_classifier_takes_is_refused(self):
        self.assertIn(b"0 to 4094", replay(CAPTURE, config=self.with_matches([{"vlan": 4095}])).stderr)

    def test_rules_that_are_beyond_the_classifier_let_nothing_past(self):
        file = self.with_matches([{"protocol": "udp", "destination_ports": f"{1000 + i}-{40000 + i}"} for i in range(200)])
        self.assertIn("an edge's classifier can't hold the matches of tenant 0", glocal.exits(3, "check", file).stderr)
        done = replay(CAPTURE, config=file)
        self.assertIn(b"cannot install the services' match rules: tenant 0", done.stderr)
        self.assertIn(b"policy_drop", done.stdout)
        self.assertNotIn(b"forwarded", done.stdout)

    def test_the_capture_is_not_written_over(self):
        both = self.directory / "x.pcap"
        both.write_bytes(CAPTURE)
        glocal.exits(2, "replay", both, "--config", FIGURE3, "--edge", "sub-edge", "--out", both)
        self.assertEqual(both.read_bytes(), CAPTURE)

    def test_a_full_disk_is_no_success(self):
        self.assertEqual(replay(CAPTURE, "--out", "/dev/full").returncode, 1)

    def verdicts(self, capture):
        done = replay(capture, "-o", "json")
        self.assertEqual(done.returncode, 0, done.stderr)
        return [(each["stage"], each["segments"], each["verdict"]["result"]) for each in json.loads(done.stdout)["packets"]]

    def test_a_silence_of_any_length_ends_the_flows_that_it_would(self):
        segment = frame("10.1.0.7", "203.0.113.9", 51514, 80, 0x10)
        for gap, stage in ((20, "exact match"), (3 * 86400, "classifier"), (1_700_000_000, "classifier")):
            with self.subTest(gap):
                self.assertEqual(self.verdicts(pcap((-gap, REQUEST), (0, segment)))[1], (stage, 1, "forwarded"))

    def test_a_compressed_capture_is_the_same(self):
        for compress in (gzip.compress, bz2.compress, lzma.compress):
            with self.subTest(compress.__module__):
                self.assertEqual(replay(compress(CAPTURE)).stdout, replay(CAPTURE).stdout)
        self.assertIn(replay(gzip.compress(CAPTURE)[:-30]).returncode, (1, 7))

    def test_what_a_host_leaves_to_its_card_is_done(self):
        segment = frame("10.1.0.7", "203.0.113.9", 51514, 80, 0x10)
        without_checksum = segment[:24] + bytes(2) + segment[26:]
        uncut = without_checksum[:16] + bytes(2) + without_checksum[18:] + bytes(40_000)
        self.assertEqual(self.verdicts(pcap((0, REQUEST), (1, without_checksum), (2, uncut)))[1:],
                         [("exact match", 1, "forwarded"), ("exact match", 28, "forwarded")])

    def test_a_frame_of_which_the_capture_has_the_start_is_forwarded(self):
        start = REQUEST[:16] + struct.pack("!H", 1040) + REQUEST[18:24] + bytes(2) + REQUEST[26:]
        capture = pcap() + struct.pack("<IIII", 1, 0, len(start), len(start) + 1000) + start
        self.assertEqual(self.verdicts(capture), [("classifier", 1, "forwarded")])

    def test_later_fragments_come_back_from_a_function(self):
        for firewall in "fw-1", "fw-2":
            self.cluster.instance(firewall)["node"] = "sub-edge"
        self.cluster.service("web")["match"][0]["protocol"] = "udp"
        head = struct.pack("!HHHH", 5000, 80, 32, 0)
        done = replay(pcap((0, piece(0, head + bytes(8), 1)), (0.1, piece(16, bytes(16), 0))), config=self.written())
        self.assertEqual(done.stdout.count(b"forwarded to RLOC"), 2, done.stdout)

    def test_exit_codes(self):
        for code, says, done in (
            (2, b"no edge of cluster figure3", replay(CAPTURE, edge="store1")),
            (2, b"has no port 'x'; it has: underlay, subscribers", replay(CAPTURE, "--port", "x")),
            (1, b"", replay(b"no capture")),
            (6, b"", replay(CAPTURE, edge="dc1")),
            (7, b"damaged after 4 packets", replay(CAPTURE + b"\1" * 20)),
        ):
            with self.subTest(code=code):
                self.assertEqual(done.returncode, code, done.stderr)
                self.assertIn(says, done.stderr)
        with tempfile.NamedTemporaryFile("w", suffix=".yaml") as wrong:
            wrong.write("cluster: x\nnodez: []\n")
            wrong.flush()
            done = replay(CAPTURE, config=wrong.name)
        self.assertEqual(done.returncode, 3)
        self.assertIn(b"nodez", done.stderr)
