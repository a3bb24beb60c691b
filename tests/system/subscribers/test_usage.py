"""Usage by name, in the cluster's time zone and by the hour, and while nodes of the last release read it."""

import datetime
import json
import os
import subprocess
from zoneinfo import ZoneInfo

import pytest

from testbed import ClusterFile, Lab, eventually
from testbed.demos.subscribers import ALICE, CAROL, HOSTS, SITE
from tests.system.provider.test_upgrade import install_this_build, oldest_version


def without_services():
    shipped = ClusterFile.shipped("subscribers")
    return ClusterFile({key: shipped[key] for key in ("cluster", "management", "underlay", "flow", "nodes")})


def give_names(lab):
    """One customer behind two edges, in two spellings."""
    for address, name, edge in (ALICE, "Dave", "sub1"), (CAROL, "dave", "sub2"):
        lab.glocal("set", "add", "homes", address, "--label", name)
        eventually(lambda: lab.api(edge).json(f"subscribers/edge?wanted={address}")["subscribers"], f"{edge} meters it")
        eventually(lambda: lab[HOSTS[address]].succeeds("ping", "-c1", "-W1", "-I", address, SITE), "it reaches the site")


def exchange(lab, address, kilobytes):
    lab[HOSTS[address]].run("ping", "-c", kilobytes, "-i", 0.01, "-s", 972, "-I", address, SITE)


def usage(lab, *arguments):
    return json.loads(lab.glocal("subscriber", "usage", *arguments, "-o", "json", check=False).stdout)["usage"]


def kilobytes_of(rows):
    """Without the few small pings of give_names()."""
    return sum(row["down_bytes"] for row in rows) // 1000


def test_usage_is_by_name_in_the_clusters_days_and_hours():
    now = datetime.datetime.now(datetime.UTC)
    zone = "Pacific/Kiritimati" if now.time() > datetime.time(10, 30) else "Pacific/Pago_Pago"  # where it is another day than in UTC
    today = now.astimezone(ZoneInfo(zone)).date().isoformat()
    file = without_services()
    with Lab() as lab:
        wrong = lab.write("wrong.yaml", "subscribers:\n  time_zone: Europe/Atlantis\n" + file.text())
        assert "wrong.yaml:2:14: error: unknown time zone 'Europe/Atlantis'" in lab.glocal("check", wrong, check=False).stderr
        file["subscribers"] = {"time_zone": zone}
        lab.up(file)
        give_names(lab)
        exchange(lab, ALICE, 20)
        lab.glocal("fault", "actor", "edge/sub1/usage", "--node", "sub1", "--kill")
        exchange(lab, ALICE, 10)
        lab.reload("sub1")
        exchange(lab, CAROL, 5)

        eventually(lambda: kilobytes_of(usage(lab)) == kilobytes_of(usage(lab, "DAVE", "--hours")) == 35, "all is counted once")
        assert [(row["label"], row["period"]) for row in usage(lab)] == [("Dave", today[:7])]
        assert usage(lab, "Dave") == usage(lab, "dave") == usage(lab, "--period", today)
        assert [row["period"] for row in lab.glocal.json("subscriber", "show", "dAVE")["usage"]] == [today, today[:7]]
        hours = usage(lab, "dave", "--hours")
        begins = [datetime.datetime.fromtimestamp(row["since_ms"] / 1000, ZoneInfo(zone)).isoformat(timespec="minutes") for row in hours]
        assert len(hours) == 48 and [row["period"] for row in hours] == begins and begins[-1].startswith(today)
        assert len(lab.glocal("subscriber", "usage", "dave", "--hours", "--csv").stdout.splitlines()) == 49
        assert "requires LABEL" in lab.glocal("subscriber", "usage", "--hours", check=False).stderr
        assert "has had traffic" in lab.glocal("subscriber", "usage", "nobody", "--hours", check=False).stderr


@pytest.mark.long
def test_nodes_of_the_last_release_count_all_usage_during_an_upgrade(tmp_path):
    if not (package := os.environ.get("GLOCAL_RELEASED_PACKAGE")):
        pytest.skip("$GLOCAL_RELEASED_PACKAGE names no package")
    subprocess.run(["dpkg-deb", "--extract", package, tmp_path], check=True)
    installed = tmp_path / "usr" / "bin"
    with Lab(tools=installed) as lab:
        lab.up(without_services())
        give_names(lab)
        exchange(lab, CAROL, 5)
        install_this_build(installed)
        lab.reload("store1")
        exchange(lab, ALICE, 10)
        lab.reload("sub1")
        exchange(lab, ALICE, 10)
        eventually(lambda: kilobytes_of(lab.api("border").json("subscribers/usage?label=Dave")["usage"]) == 20, "an old node reads it")

        for node in "sub2", "border":
            lab.reload(node)
        eventually(lambda: oldest_version(lab).startswith(lab.nodes()["store1"]["version"] + " told"), "all have the new version", 30)
        exchange(lab, CAROL, 5)
        eventually(lambda: kilobytes_of(usage(lab, "DAVE")) == 30, "old and new rows are added")
        assert [row["label"] for row in usage(lab)] == ["Dave"]
