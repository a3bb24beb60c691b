"""Changes of the catalogue on one store node: races, history, backups, and what 0.1.0 has stored.
backup-0.1.0 was written by that release; its service `web` has two versions, for ports 80 and 8080."""

import base64
import concurrent.futures
import json
import os
import pathlib
import subprocess
import tempfile
import unittest

from testbed import GLOCALD, ClusterFile, CommandLine
from testbed.loopback import lone_store, reserved_port

RELEASED_BACKUP = pathlib.Path(__file__).resolve().parent / "backup-0.1.0"


def vnf_class(name):
    return {"vnf_classes": [{"name": name, "scale": {"min": 1, "max": 2}}]}


def service(name, port, chain="firewall"):
    return {"services": [{"name": name, "match": [{"protocol": "tcp", "destination_ports": port}], "chain": [chain]}]}


class Catalogue(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.file = self.root / "cluster.yaml"
        self.file.write_text(lone_store("stored", self.enterContext(reserved_port()), slots=8).text())
        self.log = self.enterContext((self.root / "log").open("a"))
        self.start()
        self.addCleanup(self.stop)

    def start(self):
        self.node = subprocess.Popen([GLOCALD, "--config", self.file, "--node", "s1", "--run-dir", self.root / "run" / "s1",
                                      "--data-dir", self.root / "data"], stderr=self.log)
        while self.glocal("put", "user", "up", "yes", expect=None).returncode != 0:
            self.assertIsNone(self.node.poll(), (self.root / "log").read_text())

    def stop(self):
        self.node.kill()
        self.node.wait()

    def glocal(self, *words, expect=0, **options):
        glocal, words = CommandLine(GLOCAL_RUN_DIR=self.root / "run"), (*words, "--cluster", self.file)
        return glocal(*words, check=False, **options) if expect is None else glocal.exits(expect, *words, **options)

    def apply(self, descriptors, expect=0):
        return self.glocal("service", "apply", "-", "--timeout", "60", input=ClusterFile(descriptors).text(), expect=expect)

    def names(self, command="service", member="services"):
        return {each["name"] for each in json.loads(self.glocal(command, "ls", "-o", "json").stdout)[member]}

    def history(self, name):
        return json.loads(self.glocal("service", "history", name, "-o", "json").stdout)["history"]

    def check_released_catalogue(self):
        self.assertIn("destination_ports: 8080", self.glocal("service", "show", "web", "--timeout", "60").stdout)
        self.assertEqual([(each["version"], each["by"]) for each in self.history("web")], [(1, None), (2, None)])
        self.assertIn("version 2 -> 3", self.glocal("service", "rollback", "web").stdout)
        self.assertIn("destination_ports: 80}", self.glocal("service", "show", "web").stdout)

    def test_concurrent_changes_of_different_descriptors_all_take_effect(self):
        self.apply(vnf_class("firewall"))
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda n: self.apply(service(f"s{n}", 1000 + n)), range(32)))
        self.assertEqual(self.names(), {f"s{n}" for n in range(32)})

    def test_no_race_leaves_a_service_without_its_class(self):
        for n in range(20):
            self.apply(vnf_class(f"c{n}"))
            with concurrent.futures.ThreadPoolExecutor(2) as pool:
                using = pool.submit(self.apply, service(f"s{n}", 1000 + n, f"c{n}"), expect=None)
                removing = pool.submit(self.glocal, "vnf", "rm", f"c{n}", expect=None)
            self.assertIn((using.result().returncode, removing.result().returncode), [(0, 1), (3, 0)])
            self.assertEqual(f"s{n}" in self.names(), f"c{n}" in self.names("vnf", "classes"))

    def test_history_and_log_say_who_changed_a_descriptor(self):
        self.apply(vnf_class("firewall") | service("web", 80))
        self.glocal("service", "rm", "web")
        self.glocal("service", "rollback", "web")
        history = self.history("web")
        self.assertEqual([(each["version"], each["action"]) for each in history], [(1, "applied"), (1, "removed"), (2, "applied")])
        for each in history:
            self.assertIn(f"uid {os.getuid()}", each["by"])
            self.assertTrue(each["time"])
        self.assertIn(f"catalogue change 2 by {history[1]['by']}: service web removed", (self.root / "log").read_text())
        self.glocal("service", "history", "other", expect=6)

    def test_a_restore_brings_back_the_whole_catalogue_of_the_backup(self):
        self.apply(vnf_class("firewall") | service("web", 80))
        before = self.history("web")
        self.glocal("store", "backup", self.root / "backup")
        self.apply(service("web", 81))
        self.apply(service("later", 82))
        self.assertIn("catalogue", self.glocal("store", "restore", self.root / "backup", expect=1).stderr)
        self.glocal("store", "restore", self.root / "backup", "--overwrite")
        self.assertEqual((self.names(), self.history("web")), ({"web"}, before))
        self.glocal("store", "restore", self.root / "backup")

    def test_a_backup_of_the_first_release_replaces_the_catalogue(self):
        self.apply(vnf_class("firewall") | service("later", 82))
        self.glocal("store", "restore", RELEASED_BACKUP, "--overwrite")
        self.assertEqual(self.names(), {"web"})
        self.check_released_catalogue()

    def test_rows_of_the_first_release_are_migrated_once(self):
        rows = [row for slot in RELEASED_BACKUP.glob("slot-*") for row in map(json.loads, slot.read_text().splitlines())
                if row.get("table") in ("catalogue", "instances") and "lease" not in row]
        for row in sorted(rows, key=lambda row: base64.b64decode(row["key_base64"]) == b"seeded"):
            self.glocal("put", row["table"], row["key_base64"], row["value_base64"], "--base64")
        self.check_released_catalogue()
        self.glocal("service", "rm", "web")
        self.stop()
        self.start()
        self.assertEqual(self.names(), set())
