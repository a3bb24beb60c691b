"""A table that is larger than any queue on its way, through the command line."""

import json
import os
import re
import shutil
import signal
import time
from concurrent.futures import ThreadPoolExecutor, wait

import pytest

from tests.system.store.three_nodes import NODES, SLOTS, grant_lease, put_all, start

ROWS, BATCH = 300_000, 4000


def fill(api, prefix, count, **more):
    for first in range(0, count, BATCH):
        put_all(api, {f"{prefix}{n:09}": f"{n:0100}" for n in range(first, first + BATCH)}, **more)


def check_watchers_get_all_rows(lab):
    watch = ("watch", "user", "--count", ROWS, "--for", "120s", "-o", "json")
    late = lab.start(*watch, stderr=None)
    with ThreadPoolExecutor() as beside:
        # Nobody reads `late` until another watch has had all; but after 30 s it would be cut off, and begin anew.
        prompt = beside.submit(lab.glocal, *watch)
        wait([prompt], timeout=15)
        for said in (late.finish(), prompt.result().stdout):
            assert len({json.loads(line).get("key") for line in said.splitlines()} - {None}) == ROWS


def stop_amid_a_slot(backup, partial):
    """The slot that it has less than a third of as it stands still, so more is to come than a socket holds; None if it ends first."""
    while True:
        backup.send_signal(signal.SIGSTOP)
        if backup.returncode is not None:
            return None
        if os.waitid(os.P_PID, backup.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT).si_code != os.CLD_STOPPED:
            return None
        for file in partial.glob("slot-*"):
            if 0 < file.stat().st_size < ROWS // SLOTS * 50:
                return int(re.search(r"\d+", file.name)[0])
        backup.send_signal(signal.SIGCONT)
        time.sleep(0.002)


def back_up_while_the_node_that_is_read_dies(lab, to):
    for _ in range(5):
        backup = lab.start("store", "backup", to)
        if (slot := stop_amid_a_slot(backup, to.with_suffix(".partial"))) is not None:
            primary = next(node for node in NODES for each in lab.api(node).json("store/status")["slots"]
                           if each["slot"] == slot and each["serving"])
            lab[primary].run("kill", "-KILL", lab.nodes()[primary]["pid"])
        backup.send_signal(signal.SIGCONT)
        said = backup.finish()
        assert backup.returncode == 0, said
        if slot is not None:
            return
        shutil.rmtree(to)
    pytest.fail("no backup was caught amid a slot")


def test_it_is_watched_by_a_slow_reader_backed_up_while_a_node_dies_and_restored(lab):
    s1, _, _ = start(lab)
    fill(s1, "row/", ROWS)
    check_watchers_get_all_rows(lab)

    lease = grant_lease(s1)
    fill(s1, "leased/", 40_000, lease=lease)
    s1.json("store/lease/revoke", {"lease": lease})
    back_up_while_the_node_that_is_read_dies(lab, lab.directory / "backup")
    lab.down()
    start(lab)
    lab.glocal("store", "restore", lab.directory / "backup")
    shown = lab.glocal("scan", "user", "-o", "json").stdout
    assert (shown.count('"row/'), shown.count('"leased/')) == (ROWS, 0)
