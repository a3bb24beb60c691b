"""An upgrade as docs/operations.md and the changelog describe it: new programs are installed, and one node after the other is reloaded.

$GLOCAL_RELEASED_PACKAGE is the path of the Debian package of the last release, 0.3.0."""

import functools
import os
import shutil
import subprocess
from pathlib import Path

import pytest

from testbed import TOOLS, Lab, eventually
from testbed.provider.day import Day, Event, reference_file
from testbed.provider.events import plan, reload
from testbed.store import SteadyWriter

pytestmark = pytest.mark.long


def install_this_build(directory):
    """As dpkg does it: a running program keeps its former file."""
    for program in filter(Path.is_file, TOOLS.glob("glocal*")):
        Path(shutil.copy(program, directory / "new")).replace(directory / program.name)


def stored(lab):
    commands = (("set", "export", "kids"), ("set", "export", "adult"), ("service", "history", "court-order"),
                ("service", "show", "internet"), ("vnf", "show", "cgnat"))
    return [sorted(lab.glocal(*command).stdout.splitlines()) for command in commands]


def oldest_version(lab):
    return lab.glocal("get", "placement", "oldest-version", check=False).stdout.strip()


def test_a_provider_on_the_last_release_is_upgraded_under_traffic(report, tmp_path):
    if not (package := os.environ.get("GLOCAL_RELEASED_PACKAGE")):
        pytest.skip("$GLOCAL_RELEASED_PACKAGE names no package")
    subprocess.run(["dpkg-deb", "--extract", package, tmp_path], check=True)
    installed = tmp_path / "usr" / "bin"
    with Lab(tools=installed) as lab:
        lab.up(reference_file())
        assert all(node["version"].startswith("0.3.0") for node in lab.nodes().values())
        day = Day(lab, report, has_billing=False)
        comes, change, goes = plan(["laptop", "block a site by a service", "laptop"])
        day.live(comes)
        day.live(change)
        before = stored(lab)

        install_this_build(installed)
        with SteadyWriter(lab) as writer:
            for node in ("store3", "dc1", "dc2", "sub1", "border1", "sub2", "border2"):
                if node == "border2":
                    eventually(lambda: oldest_version(lab) == "0.3.0 told border2", "the last node keeps new features off", 30)
                    for change in (("subscriber", "set", "dan"), ("set", "add", "suspended", "name=dan")):
                        assert "Upgrade that node first" in lab.glocal.exits(1, *change, "--node", "dc1").stderr
                day.live(Event(f"upgrade {node}", functools.partial(reload, node), loses_records=node.startswith("sub")))
        eventually(lambda: oldest_version(lab).startswith(lab.nodes()["store3"]["version"] + " told"), "all have the new version", 30)

        for name, node in lab.nodes().items():
            assert int(lab[name].sh(f"stat --dereference --format=%i /proc/{node['pid']}/exe")) == (installed / "glocald").stat().st_ino
        assert not any("damaged_files" in node for node in lab.nodes().values())
        assert not writer.lost()
        assert stored(lab) == before
        day.load_billing()
        day.live(goes)
        day.end()
