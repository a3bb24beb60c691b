"""A table that is larger than any queue on its way, through the command line: scanned, watched by a reader who takes its time,
backed up while a node dies, and restored. Usage: store_large.py [ROWS]"""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor, wait

from store_api import CLUSTER, NODES, SLOTS, TEXT, TOKEN, answer, row

from lab import GLOCAL, Failure, glocal, in_host, run_scenario, status_by_node

ROWS = int(sys.argv[1]) if len(sys.argv) > 1 else 300_000
LEASED = 40_000
BATCH = 4000


def fill(prefix, count, **more):
    for first in range(0, count, BATCH):
        rows = [row(f"{prefix}{n:09}", f"{n:0100}", operation="put", **more) for n in range(first, min(first + BATCH, count))]
        status, said = answer("s1", "batch", body={"operations": rows, "timeout_ms": 10_000})
        if status != 200:
            raise Failure(f"a batch: {status} {said}")


def stop_amid_a_slot(backup, partial):
    """The slot that it has less than a third of as it stands still, so more is to come than a socket holds; None if it ends first."""
    while True:
        backup.send_signal(signal.SIGSTOP)
        if backup.returncode is not None or os.waitid(os.P_PID, backup.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT).si_code != os.CLD_STOPPED:
            return None
        for file in partial.glob("slot-*"):
            if 0 < file.stat().st_size < ROWS // SLOTS * 50:
                return int(re.search(r"\d+", file.name)[0])
        backup.send_signal(signal.SIGCONT)
        time.sleep(0.002)


def back_up_while_a_node_dies(report, to):
    for _ in range(5):
        with subprocess.Popen([GLOCAL, "store", "backup", to], text=True, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as backup:
            try:
                if (slot := stop_amid_a_slot(backup, to.with_suffix(".partial"))) is not None:
                    serves = lambda node: any(each["slot"] == slot and each["serving"] for each in answer(node, "status")[1]["slots"])
                    primary = next(filter(serves, NODES))
                    in_host(primary, "kill", "-KILL", status_by_node()[primary]["pid"])
            finally:
                backup.send_signal(signal.SIGCONT)
            said = backup.communicate()[1]
        if slot is not None:
            return report.check(backup.returncode == 0, "a backup goes on when the node it reads from dies", f"{primary}, slot {slot} {said if backup.returncode else ''}".strip())
        shutil.rmtree(to)
    raise Failure("no backup was caught amid a slot")


def run(report, directory):
    def timed(*arguments):
        began = time.monotonic()
        done = glocal(*arguments)
        report.figure(" ".join(arguments[:2]), f"{time.monotonic() - began:.1f} s")
        return done.stdout

    config = directory / "cluster.yaml"
    config.write_text(TEXT)
    (directory / "token").write_text(TOKEN)
    (directory / "token").chmod(0o600)
    glocal("up", config)
    fill("row/", ROWS)

    watch = ("watch", "user", "--count", str(ROWS), "--for", "120s", "-o", "json")
    with subprocess.Popen([GLOCAL, *watch], text=True, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as late, ThreadPoolExecutor() as beside:
        # Nobody reads what it says until another watch has had all; but after 30 s it would be cut off, and begin anew.
        told = beside.submit(timed, *watch)
        wait([told], timeout=15)
        read_late = late.stdout.readlines()
        for who, lines in (("a watcher", told.result().splitlines()), ("one that reads late", read_late)):
            keys = {json.loads(line).get("key") for line in lines} - {None}
            report.check(len(keys) == ROWS, f"{who} gets each row once", len(keys))

    lease = answer("s1", "lease/grant", body={"ttl_ms": 600_000})[1]["lease"]
    fill("leased/", LEASED, lease=lease)
    answer("s1", "lease/revoke", body={"lease": lease})
    back_up_while_a_node_dies(report, directory / "backup")
    glocal("down", CLUSTER)
    glocal("up", config)
    timed("store", "restore", directory / "backup")
    shown = timed("scan", "user", "-o", "json")
    report.check(shown.count('"row/') == ROWS, "all rows are restored", shown.count('"row/'))
    report.check('"leased/' not in shown, "and none of a lease that had just ended", shown.count('"leased/'))


if __name__ == "__main__":
    sys.exit(run_scenario(run, CLUSTER))
