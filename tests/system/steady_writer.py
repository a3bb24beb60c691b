"""Writes one row after the other while a scenario runs, and knows which were acknowledged."""

import itertools
import threading

from lab import glocal


class SteadyWriter(threading.Thread):
    def __init__(self):
        super().__init__(daemon=True)
        self.acknowledged, self.ends = set(), threading.Event()
        self.start()

    def run(self):
        for key in map("row-{}.".format, itertools.count()):
            if glocal("put", "user", key, "there", check=False).returncode == 0:
                self.acknowledged.add(key)
            if self.ends.wait(0.02):
                return

    def check_nothing_is_lost(self, report):
        self.ends.set()
        self.join()
        rows = glocal("scan", "user").stdout
        lost = [key for key in self.acknowledged if key not in rows]
        report.check(self.acknowledged and not lost, "no acknowledged write is lost", f"{len(lost)} of {len(self.acknowledged)}")
