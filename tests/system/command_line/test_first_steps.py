"""What a newcomer meets: `glocal init`, typing errors, files as people write them, and what is installed beside the programs."""

import pathlib
import re
import subprocess
import tempfile
import unittest

import pytest

from testbed import CommandLine

pytestmark = pytest.mark.quick

MATCH = "{protocol: [udp, tcp], source: 10.1.0.0/24, destination_ports: dns}"


class FirstStepsTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def glocal(self, *words):
        return CommandLine(GLOCAL_RUN_DIR=self.directory / "run")(*words, check=False, cwd=self.directory)

    def check_lab(self, before, after):
        text = self.glocal("init", "lab", "-").stdout
        self.assertIn(before, text)
        (self.directory / "edited.yaml").write_text(text.replace(before, after))
        return self.glocal("check", "edited.yaml")

    def test_each_file_of_init_is_sound(self):
        for kind in ("lab", "isp", "three-machines"):
            with self.subTest(kind):
                self.assertEqual(self.glocal("init", kind, f"{kind}.yaml").returncode, 0)
                self.assertEqual(self.glocal("check", f"{kind}.yaml").returncode, 0)

    def test_radius_needs_exactly_one_secret(self):
        text = self.glocal("init", "isp", "-").stdout
        for secret, says in (("", "'radius' without a secret"), ("secret: a, secret_file: b, ", "with both"), ("secret: '', ", "is empty")):
            with self.subTest(secret):
                (self.directory / "isp.yaml").write_text(text.replace("secret: only-for-labs, ", secret))
                done = self.glocal("check", "isp.yaml")
                self.assertEqual(done.returncode, 3)
                self.assertIn(says, done.stderr)

    def test_init_replaces_a_file_only_when_it_is_told_to(self):
        file = self.directory / "cluster.yaml"
        file.write_text("mine")
        self.assertEqual((self.glocal("init").returncode, file.read_text()), (1, "mine"))
        self.assertEqual(self.glocal("init", "--force").returncode, 0)
        self.assertIn("cluster: lab", file.read_text())

    def test_an_unknown_command_is_named_with_a_suggestion(self):
        for words, says in ((["stauts"], "'glocal' has no command 'stauts'; did you mean 'status'?"),
                            (["flow", "shwo", "x"], "'glocal flow' has no command 'shwo'; did you mean 'show'?"),
                            (["flow", "everything"], "known commands: ls")):
            with self.subTest(words):
                done = self.glocal(*words)
                self.assertEqual(done.returncode, 2)
                self.assertIn(says, done.stderr)

    def test_options_take_durations_as_files_do(self):
        for time, code in (("30s", 6), ("1m30s", 6), ("1.5s", 6), ("2min", 6), ("30", 6), ("1d", 2), ("soon", 2)):
            for command in (["down", "--timeout"], ["get", "user", "k", "--timeout"]):
                with self.subTest(time=time, command=command):
                    self.assertEqual(self.glocal(*command, time).returncode, code)

    def test_a_mistake_in_a_match_is_named(self):
        for wrong, says in (("{protocol: tcp, destination_ports: htps}", "did you mean 'https'?"),
                            ("{protocol: [tcp, gre], destination_ports: 80}", "needs a protocol that has ports"),
                            ("{source: [10.1.0.0/24, 'fd00::/64'], destination: 10.2.0.0/24}", "different IP versions"),
                            ("{source: []}", "the list is empty"), ("{dscp: 64}", "unknown DSCP"),
                            ("{protocol:\u00a0tcp}", "no-break space")):
            with self.subTest(wrong):
                self.assertIn(says, self.check_lab(MATCH, wrong).stderr)

    def test_the_manual_page_and_the_completion_have_every_command(self):
        commands = re.findall(r"^  (\S+)  ", self.glocal("--help").stdout.partition("Subcommands:")[2].partition("Examples:")[0], re.M)
        self.assertGreater(len(commands), 20)
        page = self.glocal("--manual-page").stdout
        (self.directory / "completion").write_text(self.glocal("--completion").stdout)

        def completed(*words):
            script = '. ./completion; COMP_WORDS=(glocal "$@"); COMP_CWORD=$#; _glocal; echo "${COMPREPLY[@]}"'
            return subprocess.check_output(["bash", "-c", script, "bash", *words], text=True, cwd=self.directory).split()

        self.assertEqual([name for name in commands if f".SS glocal {name}\n" not in page or name not in completed("")], [])
        self.assertEqual(completed("flow", "sh"), ["show"])
        self.assertEqual(completed("up", "x.yaml", "--ti"), ["--timeout"])
        self.assertEqual(completed("up", ""), [])
