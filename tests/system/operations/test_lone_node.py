"""A store node that is run as its systemd unit says keeps its rows when its run directory goes, keeps to its processors and priority, and
begins no upgrade that would end it."""

import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest

from testbed import GLOCALD, TOP
from testbed.loopback import lone_store, reserved_port

UNIT = (TOP / "configs" / "glocald@.service").read_text().replace("%i", "s1")
NOT_HERE = "203.0.113.1"  # an address that the node is to listen at
TLS = {"tls": "on", "certificates": "pki"}


def of_unit(key):
    return re.search(f"^{key}=(.*)$", UNIT, re.MULTILINE)[1]


class LoneNode(unittest.TestCase):
    def setUp(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.port = self.enterContext(reserved_port())
        (root / "etc/glocal").mkdir(parents=True)
        self.file = root / "etc/glocal/cluster.yaml"
        self.configure()
        self.command = [GLOCALD, *of_unit("ExecStart").replace(" /", f" {root}/").split()[1:]]
        self.check = [GLOCALD, *of_unit("ExecReload").replace(" /", f" {root}/").split()[1:]]
        self.run_dir = root / "run" / of_unit("RuntimeDirectory")

    def configure(self, cluster="lone", slots=4, security=None, **keys_of_node):
        file = lone_store(cluster, self.port, slots=slots)
        file.node("s1").update(keys_of_node)
        if security:
            file["security"] = security
        self.file.write_text(file.text())

    @contextlib.contextmanager
    def running(self, command):
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as node:
            try:
                yield node
            finally:
                node.terminate()

    def ask(self, target, *more):
        return subprocess.run(["curl", "--silent", "--fail", "--retry", "5", "--retry-all-errors", "--unix-socket", self.run_dir / "s1.sock",
                               f"http://node/api/v1/store/{target}", *more], text=True, capture_output=True, check=True).stdout

    def write(self, command):
        with self.running(command):
            self.ask("put", "-d", '{"table": "user", "key": "k", "value": "kept"}')

    def check_kept(self):
        shutil.rmtree(self.run_dir)
        with self.running(self.command):
            self.assertIn("kept", self.ask("get?table=user&key=k"))

    def test_rows_outlast_the_run_directory(self):
        self.write(self.command)
        self.check_kept()

    def test_rows_outlast_a_move_to_a_machine_of_another_size(self):
        self.configure(slots=64)
        keys = []
        for processors, shards in (2, 1), (128, 32), (8, 4), (2, 1):
            with self.running([*self.command, "--processors", str(processors)]) as node:
                for _ in range(20):
                    keys.append(f"k{len(keys)}")
                    self.ask("put", "-d", json.dumps({"table": "user", "key": keys[-1], "value": "v"}))
                self.assertEqual(set(re.findall(r'"(k\d+)"', self.ask("scan?table=user"))), set(keys))
                self.assertEqual(len(set(re.findall(r'"store/shard/\d+"', self.ask("../actors")))), shards)
                node.kill()  # the latest rows are in the log alone

    def test_data_are_for_their_owner_alone(self):
        data = pathlib.Path(self.command[self.command.index("--data-dir") + 1])
        for _ in "made", "found open":
            self.write(self.command)
            self.assertEqual({path.stat().st_mode & 0o777 for path in (self.run_dir, data, *data.iterdir())}, {0o700})
            for path in data.iterdir():
                path.chmod(0o755)

    def test_a_keeper_starts_the_program_that_is_there_by_now(self):
        program = pathlib.Path(shutil.copy(GLOCALD, self.file.parent))
        with self.running([program, *self.command[1:], "--restarts", "5"]) as keeper:
            self.ask("scan?table=user")
            program.unlink()
            program.write_text("#!/bin/sh\nexit 0\n")
            program.chmod(0o700)
            os.kill(int(subprocess.check_output(["pgrep", "-P", str(keeper.pid)])), signal.SIGKILL)
            self.assertEqual(keeper.wait(60), 0)

    def test_a_store_in_the_run_directory_is_not_left_behind(self):
        self.write(self.command[:self.command.index("--data-dir")])
        refused = subprocess.run(self.command, text=True, capture_output=True, timeout=60)
        self.assertEqual(refused.returncode, 4)
        subprocess.run(re.search("mv .*", refused.stderr)[0], shell=True, check=True)
        self.check_kept()

    def cpus_of(self, node):
        self.ask("scan?table=user")
        found = set()
        for thread in os.listdir(f"/proc/{node.pid}/task"):
            with contextlib.suppress(ProcessLookupError):
                found |= os.sched_getaffinity(int(thread))
        return found

    def upgrade(self, node, until):
        node.send_signal(signal.SIGUSR2)
        for words in until:
            self.assertTrue(any(words in line for line in node.stderr))

    def test_all_threads_keep_to_the_cpu_set_until_an_upgrade_finds_none(self):
        usable = os.sched_getaffinity(0)
        self.configure(cpu_set=str(max(usable)))
        with self.running(self.command) as node:
            self.assertEqual(self.cpus_of(node), {max(usable)})
            self.configure(cpu_set="1023")
            self.upgrade(node, until=["no upgrade"])
            self.configure()
            self.upgrade(node, until=["upgrading", "is up"])
            self.assertEqual(self.cpus_of(node), usable)

    def realtime_threads_of(self, node):
        """By the flag that they keep while they are too busy for their priority."""
        self.ask("put", "-d", '{"table": "user", "key": "k", "value": "v"}')
        found = set()
        for thread in pathlib.Path(f"/proc/{node.pid}/task").iterdir():
            with contextlib.suppress(ProcessLookupError, FileNotFoundError):
                if os.sched_getscheduler(int(thread.name)) & os.SCHED_RESET_ON_FORK:
                    found.add((thread / "comm").read_text().strip())
        return found

    @unittest.skipUnless(subprocess.run(["chrt", "2", "true"], capture_output=True).returncode == 0, "it takes `ulimit -r 2`")
    def test_workers_and_log_are_realtime_until_an_upgrade_finds_that_gone(self):
        self.configure(realtime=True)
        with self.running(self.command) as node:
            self.assertEqual(self.realtime_threads_of(node), {"caf.multiplexer", "store/log"})  # CAF's name for its workers
            self.configure()
            self.upgrade(node, until=["upgrading", "is up"])
            self.assertEqual(self.realtime_threads_of(node), set())

    def test_realtime_without_the_right_is_refused(self):
        self.configure(realtime=True)
        for command in self.check, self.command:
            refused = subprocess.run(["prlimit", "--rtprio=0", "unshare", "--map-root-user", *command], text=True, capture_output=True, timeout=60)
            self.assertEqual(refused.returncode, 4, refused.stderr)
            self.assertRegex(refused.stderr, "node s1 has `realtime: true`, but .* CAP_SYS_NICE")

    def test_a_node_goes_on_as_it_is_when_it_would_not_start_again(self):
        changes = [({"slots": 8}, "that number can't change"),
                   ({"cluster": "other"}, "belongs to cluster 'lone'"),
                   ({"security": TLS}, "s1.key"),
                   ({"api": {"listen": "127.0.0.1:9", "token_file": "token"}}, "the API's token"),
                   ({"roles": ["store", "lisp"], "lisp": {"listen": NOT_HERE}}, f"can't listen at {NOT_HERE}")]
        with self.running(self.command) as node:
            self.ask("put", "-d", '{"table": "user", "key": "k", "value": "kept"}')
            for change, reason in changes:
                self.configure(**change)
                refused = subprocess.run(self.check, text=True, capture_output=True, timeout=60)
                self.assertEqual(refused.returncode, 4, refused.stderr)
                self.assertIn(reason, refused.stderr)
                self.upgrade(node, until=["no upgrade"])
                self.assertIn("kept", self.ask("get?table=user&key=k"))
            self.configure()
            subprocess.run(self.check, check=True, timeout=60)
            self.upgrade(node, until=["upgrading", "is up"])

    def test_a_long_header_overflows_no_stack(self):
        with self.running(["prlimit", f"--stack={2 << 20}", *self.command]) as node:
            self.ask("scan?table=user")
            self.ask("scan?table=user", "--header", f"Range: bytes={'0' * 8100}-")
            self.assertIsNone(node.poll())

    def test_a_body_of_brackets_is_refused_unparsed(self):
        with self.running(self.command):
            self.ask("scan?table=user")
            for body, words in ("[" * 900_000, "nested more than"), ("[" + "{}," * 300_000, "values"):
                said = subprocess.run(["curl", "--silent", "--unix-socket", self.run_dir / "s1.sock", "http://node/api/v1/store/put", "--json", "@-"],
                                      input=body, text=True, capture_output=True, check=True).stdout
                self.assertIn(words, said)

    def test_garbage_on_the_control_port_does_not_fill_the_log(self):
        with self.running(self.command) as node:
            self.ask("scan?table=user")
            for _ in range(200):
                with socket.create_connection(("127.0.0.1", self.port)) as stranger, contextlib.suppress(ConnectionError):
                    stranger.sendall(b"x" * 64)
                    stranger.recv(1)
            node.terminate()
            self.assertEqual(node.stderr.read().count("closed the connection"), 1)

    def is_restarted_after(self, command):
        ended = subprocess.run(command, text=True, capture_output=True, timeout=60)
        self.assertGreater(ended.returncode, 0, ended.stderr)
        return str(ended.returncode) not in of_unit("RestartPreventExitStatus").split()

    def test_a_start_that_may_yet_succeed_is_tried_again_without_end(self):
        self.assertEqual(of_unit("StartLimitIntervalSec"), "0")
        with socket.create_server(("127.0.0.1", 0)) as taken:
            self.configure(control=f"127.0.0.1:{taken.getsockname()[1]}")
            self.assertTrue(self.is_restarted_after(self.command))
        self.configure(control=f"{NOT_HERE}:{self.port}")
        self.assertTrue(self.is_restarted_after(self.command))

    def test_a_wrong_setup_is_not_tried_again(self):
        self.assertFalse(self.is_restarted_after([*self.command[:-1], self.file / "data"]))
        self.write(self.command)
        for change in {"slots": 8}, {"security": TLS}:
            self.configure(**change)
            self.assertFalse(self.is_restarted_after(self.command))

    def test_a_function_that_is_killed_for_memory_does_not_stop_the_unit(self):
        self.assertEqual(of_unit("OOMPolicy"), "continue")

    def test_a_check_makes_nothing(self):
        subprocess.run(self.check, check=True, timeout=60)
        self.assertEqual([path.name for path in self.file.parents[2].iterdir()], ["etc"])

    def test_a_processor_that_is_not_there_is_refused(self):
        self.configure(cpu_set="0,1023")
        refused = subprocess.run(self.command, text=True, capture_output=True, timeout=60)
        self.assertEqual(refused.returncode, 4)
        self.assertIn("cpu_set of node 's1' is 0,1023", refused.stderr)
