"""`glocal store backup` and `restore`."""

import base64
import json
import subprocess

import pytest

from testbed.store import SteadyWriter
from tests.system.store.three_nodes import SLOTS, put_all, start


def contents(lab):
    """Without what SteadyWriter wrote."""
    rows = [each for each in lab.glocal.rows("scan", "user") if not each.get("key", "").startswith("row-")]
    return sorted((each.get("key", each.get("key_base64")), each.get("value", each.get("value_base64"))) for each in rows)


def test_a_backup_under_writes_is_restored_over_changes_and_into_a_new_cluster(lab):
    def refused(*arguments):
        done = lab.glocal("store", *arguments, check=False)
        return done.returncode, done.stderr

    s1, _, _ = start(lab)
    put_all(s1, {"kept": "as it was", "large": "v" * (256 << 10)} | {f"page/{n}": str(n) for n in range(250)})
    all_bytes = base64.b64encode(bytes(range(256))).decode()
    s1.json("store/put", {"table": "user", "key_base64": all_bytes, "value_base64": all_bytes})
    before, backup = contents(lab), lab.directory / "backup"
    with SteadyWriter(lab):
        lab.glocal("store", "backup", backup)
    subprocess.run(["sha256sum", "--check", "--strict", "--quiet", "SHA256SUMS"], cwd=backup, check=True)
    code, said = refused("backup", backup)
    assert code == 2 and "already exists" in said

    put_all(s1, {"kept": "changed", "later": "x"})
    code, said = refused("restore", backup)
    assert code == 1 and "not empty" in said and ("kept", "changed") in contents(lab)
    lab.glocal("store", "restore", backup, "--overwrite")
    assert contents(lab) == sorted([*before, ("later", "x")])

    lab.down()
    start(lab)
    assert lab.glocal("scan", "user", check=False).returncode == 6
    lab.glocal("store", "restore", backup)
    assert contents(lab) == before
    lab.glocal("store", "restore", backup)  # finds it done

    (backup / "slot-0000.jsonl").write_text("{}\n")
    code, said = refused("restore", backup)
    assert code == 2 and "slot-0000.jsonl: its checksum" in said


@pytest.fixture
def restore(lab):
    """Of a backup that is made up. Each slot is a pair: its leases with their milliseconds, and its keys with their leases."""
    def restore_slots(*slots):
        manifest = json.loads((backup / "manifest.json").read_text())
        heads = manifest["slots"][:len(slots)]
        for head, (leases, rows) in zip(heads, slots):
            lines = [{}, *({"lease": f"{lease:016x}", "ttl_ms": ttl_ms} for lease, ttl_ms in leases.items())]
            lines += ({"table": "user", "key_base64": base64.b64encode(key.encode()).decode(), "value_base64": ""}
                      | ({"lease": f"{lease:016x}"} if lease else {}) for key, lease in rows.items())
            size = (backup / head["file"]).write_text("".join(json.dumps(each) + "\n" for each in lines))
            head.update(entries=len(rows), leases=len(leases), bytes=size)
        manifest.update(slot_count=len(heads), entries=sum(head["entries"] for head in heads), slots=heads)
        (backup / "manifest.json").write_text(json.dumps(manifest))
        sums = subprocess.check_output(["sha256sum", "manifest.json", *(head["file"] for head in heads)], cwd=backup)
        (backup / "SHA256SUMS").write_bytes(sums)
        return lab.glocal("store", "restore", backup, "--overwrite").stdout

    start(lab)
    backup = lab.directory / "backup"
    lab.glocal("store", "backup", backup)
    return restore_slots


def in_every_slot(leases, without_lease=0):
    """As edges have their rows."""
    return [(leases, {f"{slot}/{n}": lease for n, lease in enumerate([*leases, *[None] * without_lease])}) for slot in range(SLOTS)]


def test_a_slot_may_take_longer_to_restore_than_its_leases_last(restore):
    rows = dict.fromkeys(map(str, range(149_999))) | {"last": 0xAA}
    assert restore(({0xAA: 1000}, rows)).startswith("150000 rows")


def test_the_rows_of_hundreds_of_leases_are_restored_with_their_leases(lab, restore):
    restore(*in_every_slot(dict.fromkeys(range(1000, 1300), 3_600_000)))
    assert len(lab.glocal.rows("scan", "user")) == SLOTS * 300
    lab.api("s1").json("store/lease/revoke", {"lease": f"{1000:016x}"})
    assert len(lab.glocal.rows("scan", "user")) == SLOTS * 299


def test_where_leases_end_meanwhile_each_row_is_written_or_said_to_be_left_out(restore):
    said = restore(*in_every_slot(dict.fromkeys(range(2000, 2300), 1000), without_lease=3000))
    assert sum(int(line.split()[0]) for line in said.splitlines()) == SLOTS * 3300
