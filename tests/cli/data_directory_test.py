"""A store node that is run as its systemd unit says keeps its rows when its run directory goes. Usage: data_directory_test.py GLOCALD"""

import contextlib
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest

GLOCALD = sys.argv.pop(1)
UNIT = (pathlib.Path(__file__).resolve().parents[2] / "configs" / "glocald@.service").read_text().replace("%i", "s1")
CLUSTER = """cluster: lone
management: 127.0.0.0/8
underlay: {routers: [r]}
store: {slots: 4}
nodes:
  - {name: s1, roles: [store], control: "127.0.0.1:PORT"}
  - {name: e1, roles: [edge, mano], control: "127.0.0.2:PORT", underlay: {router: r, rloc: 172.16.1.2/30, gateway: 172.16.1.1}}
"""


def of_unit(key):
    return re.search(f"^{key}=(.*)$", UNIT, re.MULTILINE)[1]


class DataDirectory(unittest.TestCase):
    def setUp(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        held = self.enterContext(socket.socket())
        held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        held.bind(("127.0.0.1", 0))
        (root / "etc/glocal").mkdir(parents=True)
        (root / "etc/glocal/cluster.yaml").write_text(CLUSTER.replace("PORT", str(held.getsockname()[1])))
        self.command = [GLOCALD, *of_unit("ExecStart").replace(" /", f" {root}/").split()[1:]]
        self.run_dir = root / "run" / of_unit("RuntimeDirectory")

    @contextlib.contextmanager
    def running(self, command):
        with subprocess.Popen(command, stderr=subprocess.DEVNULL) as node:
            try:
                yield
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

    def test_a_store_in_the_run_directory_is_not_left_behind(self):
        self.write(self.command[:self.command.index("--data-dir")])
        refused = subprocess.run(self.command, text=True, capture_output=True, timeout=60)
        self.assertEqual(refused.returncode, 4)
        subprocess.run(re.search("mv .*", refused.stderr)[0], shell=True, check=True)
        self.check_kept()


if __name__ == "__main__":
    unittest.main()
