"""The store of a lab under faults: a client that knows what was acknowledged, and the store nodes' own etcds."""

import itertools
import json
import subprocess
import threading

from testbed.lab import Lab
from testbed.waiting import Failure, eventually


class SteadyWriter:
    """Writes one row after the other within its `with` block."""

    def __init__(self, lab: Lab) -> None:
        self._glocal = lab.glocal
        self.acknowledged: set[str] = set()
        self._is_over = threading.Event()
        self._thread = threading.Thread(target=self._write)

    def _write(self) -> None:
        for key in map("row-{}.".format, itertools.count()):
            if self._glocal.succeeds("put", "user", key, "there"):
                self.acknowledged.add(key)
            if self._is_over.wait(0.02):
                return

    def __enter__(self) -> "SteadyWriter":
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._is_over.set()
        self._thread.join()

    def lost(self) -> list[str]:
        """The acknowledged rows that the store does not have."""
        if not (acknowledged := set(self.acknowledged)):
            raise Failure("no write was acknowledged")
        rows = self._glocal("scan", "user").stdout
        return [key for key in acknowledged if key not in rows]


def keys(lab: Lab, table: str, *options: object) -> set[str]:
    """Of all its rows; in base64 where a key is no text. `options` are those of `glocal scan`."""
    done = lab.glocal("scan", table, *options, "-o", "json", check=False)
    if done.returncode not in (0, 6):
        raise Failure(f"glocal scan {table}: exit {done.returncode}\n{done.stderr}")
    return {row.get("key") or row["key_base64"] for row in map(json.loads, done.stdout.splitlines())}


def await_service_gone(lab: Lab, service: str) -> None:
    eventually(lambda: not any(service in lab.edge(name)["services"] for name in lab.file.names("edge")), f"no edge has {service}", 60)


def etcds(lab: Lab, node: str = r"\S+") -> list[int]:
    """Their process ids, as this machine sees them."""
    found = subprocess.run(["pgrep", "-f", f"^etcd --name={node} --data-dir={lab.runs}/"], capture_output=True, text=True)
    return [int(pid) for pid in found.stdout.split()]


def await_tolerance(lab: Lab, failures: int) -> str:
    """Until `status` says that the store serves and tolerates so many failures. Returns its summary."""
    def summary() -> str | None:
        now = lab.status()
        return str(now["summary"]) if now["can_serve"] and now["failures_tolerated"] == failures else None

    return eventually(summary, f"status says that {failures} failures are tolerated", 90)


def active_manos(lab: Lab) -> set[str]:
    """The nodes that say so of themselves."""
    return {name for name, node in lab.nodes().items() if node.get("mano", {}).get("state", "").startswith("active")}
