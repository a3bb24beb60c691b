"""A node works with a real etcd that wants TLS, a client certificate and a user who may only touch the cluster's keys."""

import json
import pathlib
import subprocess
import tempfile
import unittest

from testbed import GLOCALD, CommandLine, Failure, eventually
from testbed.loopback import lone_store, reserved_port

PASSWORD = 'with-"quotes"'


class SecuredEtcd(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.glocal = CommandLine(GLOCAL_RUN_DIR=self.root / "run")
        self.url, peers = (f"{scheme}://127.0.0.1:{self.enterContext(reserved_port())}" for scheme in ("https", "http"))
        self.control_port = self.enterContext(reserved_port())
        self.certify("ca")
        self.certify("other")
        # The gateway dials its own etcd with the server's certificate, and takes no client's that has a common name.
        for name in ("server", "client"):
            self.certify(name, "-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE")
        (self.root / "password").touch(0o600)
        (self.root / "password").write_text(PASSWORD + "\n")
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
        try:
            eventually(holds, what, 40)
        except Failure as failure:
            self.fail(f"{failure}\n" + "".join(log.read_text()[-2000:] for log in self.root.glob("*.log")))

    def start_node(self, role, cluster="lone", **changes):
        etcd = {"etcd": self.url, "cacert": "ca.crt", "cert": "client.crt", "key": "client.key", "user": "glocal", "password_file": "password"}
        (self.root / "cluster.yaml").write_text(lone_store(cluster, self.control_port, **{role: etcd | changes}).text())
        return self.start("s1", [GLOCALD, "--config", "cluster.yaml", "--node", "s1", "--run-dir", "run", "--data-dir", "data"])

    def put(self, value):
        self.eventually(f"{value} is written", lambda: self.glocal.succeeds("put", "user", "k", value, "--cluster", "cluster.yaml", cwd=self.root))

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
            watch = self.start("watch", self.glocal.words("watch", "user", "k", "-o", "json", "--cluster", "cluster.yaml"),
                               env=self.glocal.environment, stdout=subprocess.PIPE)
            self.put(value)
            self.assertTrue(any(json.loads(line).get("value") == value for line in watch.stdout))

    def test_the_log_says_why_etcd_can_not_be_used(self):
        self.etcdctl("auth", "enable")
        for changes, reason in (({"cacert": "other.crt"}, "certificate"), ({"cert": "other.crt", "key": "other.key"}, ""),
                                ({"user": "nobody"}, "invalid user ID or password"), ({"cluster": "other"}, "permission denied")):
            node = self.start_node("backend", **changes)
            self.eventually(reason, lambda: any(f"etcd at {self.url}: " in line and reason in line for line in (self.root / "s1.log").read_text().splitlines()))
            node.kill()
            node.wait()
            self.assertNotIn("quotes", (self.root / "s1.log").read_text())

    def test_a_new_authority_counts_without_a_restart(self):
        self.start_node("backend", cacert="other.crt")
        self.eventually("etcd is not believed", lambda: "certificate" in (self.root / "s1.log").read_text())
        (self.root / "other.crt").write_text((self.root / "ca.crt").read_text())
        self.put("v")

    def test_a_node_does_not_start_without_its_files(self):
        (self.root / "password").chmod(0o644)
        self.assertEqual(self.start_node("register").wait(60), 4)
        self.assertIn("chmod 600", (self.root / "s1.log").read_text())
        for node, status in (("s1", 3), ("e1", 0)):  # an edge does not speak to the register
            self.glocal.exits(status, "check", "--node", node, "cluster.yaml", cwd=self.root)
