"""An upgrade as docs/operations.md and the changelog describe it: new programs are installed, and one node after the other is reloaded.

$GLOCAL_RELEASED_PACKAGE is the path of the last release's Debian package."""

import contextlib
import functools
import os
import shutil
import subprocess
from pathlib import Path

import pytest

from testbed import TOOLS, Lab, eventually
from testbed.cluster_file import nft
from testbed.functions import instances
from testbed.provider.day import Day, Event, reference_file
from testbed.provider.events import plan
from testbed.provider.network import public_address
from testbed.store import SteadyWriter

pytestmark = pytest.mark.long


def install_this_build(directory):
    """As dpkg does it: a running program keeps its former file."""
    for program in filter(Path.is_file, TOOLS.glob("glocal*")):
        Path(shutil.copy(program, directory / "new")).replace(directory / program.name)


@contextlib.contextmanager
def upgrade(node, day):
    """With the changelog's step for an edge that has stateful instances."""
    lab = day.lab
    stateful = [each for each in lab.file["instances"] if lab.file.vnf_class(each["class"]).get("stateful", True)]
    others = [each["name"] for each in stateful if each["node"] != node] if any(each["node"] == node for each in stateful) else []
    for name in others:
        lab.glocal("vnf", "drain", name, "--no-wait")
    eventually(lambda: not any(name in lab.glocal("scan", "digests").stdout for name in others), "edges know of the drains")
    lab.reload(node)
    for name in others:
        lab.glocal("vnf", "drain", name, "--undo")
    yield


def stored(lab):
    commands = (("set", "export", "kids"), ("set", "export", "adult"), ("service", "history", "court-order"),
                ("service", "show", "internet"), ("vnf", "show", "cgnat"))
    return [sorted(lab.glocal(*command).stdout.splitlines()) for command in commands]


def test_a_provider_on_the_last_release_is_upgraded_under_traffic(report, tmp_path):
    if not (package := os.environ.get("GLOCAL_RELEASED_PACKAGE")):
        pytest.skip("$GLOCAL_RELEASED_PACKAGE names no package")
    subprocess.run(["dpkg-deb", "--extract", package, tmp_path], check=True)
    installed = tmp_path / "usr" / "bin"
    with Lab(tools=installed) as lab:
        file = reference_file()
        for node in file.names("mano"):  # 0.2.0 takes the secret only from a file
            radius = file.node(node)["radius"]
            radius["secret_file"] = lab.write("radius.secret", radius.pop("secret"), 0o600)
        file.remove("services", "suspension")  # and has no actions
        cgnat = file.vnf_class("cgnat")  # nor `nat`
        pool = cgnat.pop("nat")["pool"]
        for each in file["vnf_classes"]:
            each.pop("bypass", None)
        addresses = ", ".join(f"10.1.0.{first}/28 : {public_address(f'10.1.0.{first}')}" for first in range(0, 256, 16))
        cgnat.update(rewrites=True, tenants=[0], setup=[nft(f"""table ip cgnat {{ chain postrouting {{
            type nat hook postrouting priority srcnat; oifname "out.*" snat to ip saddr map {{ {addresses} }} fully-random; }}; }}""")])
        for border in ("border1", "border2"):
            file.attachment(border)["bgp"]["announce"] += pool
        lab.up(file)
        day = Day(lab, report)
        comes, change, goes = plan(["laptop", "block a site by a service", "laptop"])
        day.live(comes)
        day.live(change)
        before = stored(lab)

        install_this_build(installed)
        with SteadyWriter(lab) as writer:
            for node in ("store3", "dc1", "dc2", "sub1", "border1", "sub2", "border2"):
                day.live(Event(f"upgrade {node}", functools.partial(upgrade, node), loses_records=node.startswith("sub")))

        for name, node in lab.nodes().items():
            assert int(lab[name].sh(f"stat --dereference --format=%i /proc/{node['pid']}/exe")) == (installed / "glocald").stat().st_ino
        assert not writer.lost()
        assert stored(lab) == before
        day.live(goes)
        day.end()

        def firewalls_carry_sessions():
            return {row["carries_sessions"] for row in instances(lab).values() if row["class"] == "firewall"}

        assert firewalls_carry_sessions() == {False}
        lab.apply(vnf_classes=[file.vnf_class("firewall") | {"sessions": True, "drain_timeout": "5s"}])
        eventually(lambda: firewalls_carry_sessions() == {True}, "the firewalls are replaced", 60)
