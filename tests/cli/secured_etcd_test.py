"""A node works with a real etcd that wants TLS, a client certificate and a user who may only touch the cluster's keys.
Usage: secured_etcd_test.py GLOCAL GLOCALD"""

import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import time
import unittest

GLOCAL, GLOCALD = sys.argv.pop(1), sys.argv.pop(1)
CLUSTER = """cluster: lone
management: 127.0.0.0/8
underlay: {routers: [r]}
store: {ROLE: {etcd: "https://127.0.0.1:CLIENTS", cacert: ca.crt, cert: client.crt, key: client.key, user: glocal, password_file: password}}
nodes:
  - {name: s1, roles: [store], control: "127.0.0.1:CONTROL"}
  - {name: e1, roles: [edge, mano], control: "127.0.0.2:CONTROL", underlay: {router: r, rloc: 172.16.1.2/30, gateway: 172.16.1.1}}
"""
PASSWORD = 'with-"quotes"'


class SecuredEtcd(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ports = {}
        for name in ("CLIENTS", "PEERS", "CONTROL"):
            held = self.enterContext(socket.socket())
            held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            held.bind(("127.0.0.1", 0))
            self.ports[name] = str(held.getsockname()[1])
        self.certify("ca")
        self.certify("other")
        # The gateway dials its own etcd with the server's certificate, and takes no client's that has a common name.
        for name in ("server", "client"):
            self.certify(name, "-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE")
        (self.root / "password").touch(0o600)
        (self.root / "password").write_text(PASSWORD + "\n")
        self.url, peers = f"https://127.0.0.1:{self.ports['CLIENTS']}", f"http://127.0.0.1:{self.ports['PEERS']}"
        self.start("etcd", ["etcd", "--listen-client-urls", self.url, "--advertise-client-urls", self.url, "--listen-peer-urls", peers, "--bcrypt-cost", "4",
                            "--initial-advertise-peer-urls", peers, "--initial-cluster", f"default={peers}",
                            "--cert-file", "server.crt", "--key-file", "server.key", "--trusted-ca-file", "ca.crt", "--client-cert-auth"])
        self.eventually("etcd runs", lambda: self.etcdctl("endpoint", "health", check=False).returncode == 0)
        for words in (["user", "add", "root:root"], ["user", "grant-role", "root", "root"], ["user", "add", f"glocal:{PASSWORD}"], ["role", "add", "lone"],
                      ["role", "grant-permission", "lone", "--prefix", "readwrite", "/glocal/lone/"], ["user", "grant-role", "glocal", "lone"]):
            self.etcdctl(*words)

    def certify(self, name, *more):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/O={name}",
                        "-keyout", f"{name}.key", "-out", f"{name}.crt", *more], cwd=self.root, check=True, capture_output=True)

    def start(self, name, command, **how):
        log = self.enterContext((self.root / f"{name}.log").open("w"))
        process = self.enterContext(subprocess.Popen(command, cwd=self.root, stderr=log, **how))
        self.addCleanup(process.kill)
        return process

    def etcdctl(self, *words, check=True):
        return subprocess.run(["etcdctl", "--endpoints", self.url, "--cacert", "ca.crt", "--cert", "client.crt", "--key", "client.key", "--user", "root:root", *words],
                              cwd=self.root, check=check, capture_output=True, timeout=60, input=PASSWORD.encode())

    def eventually(self, what, holds):
        end = time.monotonic() + 40
        while not holds():
            self.assertLess(time.monotonic(), end, f"not so: {what}\n" + "".join(log.read_text()[-2000:] for log in self.root.glob("*.log")))
            time.sleep(0.05)

    def start_node(self, role, *edit):
        text = CLUSTER.replace(*edit) if edit else CLUSTER
        for name, value in (self.ports | {"ROLE": role}).items():
            text = text.replace(name, value)
        (self.root / "cluster.yaml").write_text(text)
        return self.start("s1", [GLOCALD, "--config", "cluster.yaml", "--node", "s1", "--run-dir", "run", "--data-dir", "data"])

    def command(self, *words):
        return [GLOCAL, *words, "--cluster", "cluster.yaml"]

    def put(self, value):
        self.eventually(f"{value} is written", lambda: subprocess.run(self.command("put", "user", "k", value), cwd=self.root, capture_output=True).returncode == 0)

    def test_the_register_is_there(self):
        self.etcdctl("auth", "enable")
        self.start_node("register")
        self.put("v")
        self.assertIn(b"/glocal/lone/register/", self.etcdctl("get", "--prefix", "/glocal/").stdout)
        self.assertNotIn("etcd at", (self.root / "s1.log").read_text())

    def test_a_store_there_goes_on_when_users_are_asked_for_and_when_its_token_has_ended(self):
        self.start_node("backend")
        self.put("before")
        # A new password ends the user's tokens, as five idle minutes do.
        for value, words in (("asked for", ["auth", "enable"]), ("ended", ["user", "passwd", "glocal", "--interactive=false"])):
            self.etcdctl(*words)
            watch = self.start("watch", self.command("watch", "user", "k", "-o", "json"), stdout=subprocess.PIPE)
            self.put(value)
            self.assertTrue(any(json.loads(line).get("value") == value for line in watch.stdout))

    def test_the_log_says_why_etcd_can_not_be_used(self):
        self.etcdctl("auth", "enable")
        for edit, reason in ((("cacert: ca.crt", "cacert: other.crt"), "certificate"), (("cert: client.crt, key: client.key", "cert: other.crt, key: other.key"), ""),
                             (("user: glocal", "user: nobody"), "invalid user ID or password"), (("cluster: lone", "cluster: other"), "permission denied")):
            node = self.start_node("backend", *edit)
            self.eventually(reason, lambda: any(f"etcd at {self.url}: " in line and reason in line for line in (self.root / "s1.log").read_text().splitlines()))
            node.kill()
            node.wait()
            self.assertNotIn("quotes", (self.root / "s1.log").read_text())

    def test_a_new_authority_counts_without_a_restart(self):
        self.start_node("backend", "cacert: ca.crt", "cacert: other.crt")
        self.eventually("etcd is not believed", lambda: "certificate" in (self.root / "s1.log").read_text())
        (self.root / "other.crt").write_text((self.root / "ca.crt").read_text())
        self.put("v")

    def test_a_node_does_not_start_without_its_files(self):
        (self.root / "password").chmod(0o644)
        self.assertEqual(self.start_node("register").wait(60), 4)
        self.assertIn("chmod 600", (self.root / "s1.log").read_text())
        for node, status in (("s1", 3), ("e1", 0)):  # an edge does not speak to the register
            self.assertEqual(subprocess.run([GLOCAL, "check", "--node", node, "cluster.yaml"], cwd=self.root, capture_output=True).returncode, status)


if __name__ == "__main__":
    os.environ["GLOCAL_RUN_DIR"] = "run"
    unittest.main()
