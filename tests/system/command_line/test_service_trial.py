"""`glocal service test`, and what `check` says of scripts."""

import json
import pathlib
import tempfile
import unittest

import pytest

from testbed import TOP, ClusterFile, CommandLine

pytestmark = pytest.mark.quick

FIGURE3 = TOP / "configs" / "figure3.yaml"
EXAMPLES = TOP / "examples" / "policies"
PREMIUM = EXAMPLES / "web.yaml"


def glocal(*arguments):
    return CommandLine()(*arguments, check=False, cwd="/")


def tried(*arguments):
    return json.loads(glocal("service", "test", *arguments, "-o", "json").stdout)


def chosen(*arguments):
    return {each["instance"]: each["chosen"] for each in tried(*arguments)["instances"]}


class ServiceTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def cluster_with(self, script):
        """Edited as text, since errors name its columns."""
        if script is not None:
            (self.folder / "mine.lua").write_bytes(script)
        file = self.folder / "cluster.yaml"
        file.write_text(FIGURE3.read_text().replace("policy: least-loaded", "policy: {name: script, file: mine.lua}"))
        return file

    def test_named_flows_get_chains_of_the_clusters_instances(self):
        flows = tried(PREMIUM, "--config", FIGURE3, "--flow", "tcp 10.1.0.7:1 > 203.0.113.9:80",
                      "--flow", "tcp 10.1.0.77:1 > 203.0.113.9:80")["flows"]
        self.assertEqual([(each["edge"], each["chain"]) for each in flows],
                         [("sub-edge", ["fw-1", "opt-1"]), ("sub-edge", ["fw-2", "opt-2"])])
        self.assertEqual(flows[0]["because"], "premium.lua: a premium subscriber")

    def test_drawn_flows_fit_the_match_and_classes_without_instances_get_some(self):
        counts = chosen(PREMIUM, "--flows", 3200)
        self.assertEqual(sum(counts.values()), 2 * 3200)
        self.assertTrue(120 < counts["firewall-1"] < 280, counts)  # a /28 of the /24

    def test_a_script_sees_the_loads_delays_and_failures_that_are_given(self):
        file, web = self.folder / "web.yaml", ClusterFile.read(PREMIUM)
        web.service("web")["policy"]["file"] = EXAMPLES / "nearest.lua"
        file.write_text(web.text())
        links = ["--flows", 1, "--edge", "edge-1", "--delay", "edge-1:edge-2=9ms", "--delay", "edge-1:edge-3=2.5ms"]
        self.assertEqual(chosen(file, *links)["firewall-1"], 1)
        self.assertEqual(chosen(file, *links, "--down", "firewall-1")["firewall-3"], 1)
        self.assertEqual(chosen(file, *links, "--load", "firewall-1=1000")["firewall-3"], 1)

    def test_failures_are_counted_and_exit_with_1(self):
        file = self.cluster_with(b"function choose(flow)\n  error(flow.destination_edge)\nend\n")
        done = glocal("service", "test", file)
        self.assertEqual(done.returncode, 1)
        self.assertIn("1000 x least-loaded decided, as the script failed: mine.lua:2: inet-edge", done.stdout)
        self.assertEqual(glocal("service", "test", FIGURE3).returncode, 0)
        self.assertEqual(glocal("service", "test", FIGURE3, "--down", "fw-1", "--down", "fw-2").returncode, 1)

    def test_check_names_the_file_and_line_of_a_script_that_is_wrong(self):
        for script, said in ((None, "script 'mine.lua' cannot be read: No such file"), (b"", "is empty"), (b"\x1bLuaT\0", "is not text"),
                             (b"--" * 20000, "is larger than 32 KiB"),
                             (b"function choose()\n\nend end", "mine.lua:3: <eof> expected near 'end'")):
            with self.subTest(said):
                done = glocal("check", self.cluster_with(script))
                self.assertEqual(done.returncode, 3)
                self.assertRegex(done.stderr, r"cluster.yaml:\d+:34: error")
                self.assertIn(said, done.stderr)

    def test_options_that_do_not_fit_are_refused(self):
        for options in (["wbe"], ["--down", "fw-9"], ["--load", "fw-1"], ["--load", "fw-1=-1"], ["--delay", "dc1=5ms"],
                        ["--delay", "dc1:dc2=5"], ["--delay", "dc1:dc9=5ms"], ["--edge", "store1"], ["--flow", "tcp"], ["--flows", 0]):
            with self.subTest(options):
                done = glocal("service", "test", FIGURE3, *options)
                self.assertEqual((done.returncode, done.stdout), (2, ""))
