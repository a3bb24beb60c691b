"""A subscriber behind an Open vSwitch, which has no meters of ours."""

import json

from testbed import ClusterFile, eventually
from testbed.ovs import Switch, add_switches
from testbed.web import GOOD

PORT, DOWNLOADS = 80, 4


def test_the_switch_carries_and_counts_a_subscriber_until_it_gets_a_plan(lab):
    def usage():
        said = lab.glocal("subscriber", "usage", "alice", "-o", "json", check=False).stdout
        return sum(day["down_bytes"] for day in json.loads(said)["usage"])

    def carried():
        return [entry for entry in switch.flows(f"={PORT}") if entry.packets > 0]

    file = ClusterFile.shipped("figure3")
    add_switches(file, "sub-edge")
    lab.up(file)
    switch, log = Switch(lab, "sub-edge"), lab.write("pauses", "")
    lab.glocal("set", "add", "homes", "10.1.0.7", "--label", "alice")
    lab["web"].start_program("steady", "serve", GOOD, PORT)
    lab["web"].await_listener(PORT)
    with lab["subscriber"].start_program("steady", "fetch", GOOD, PORT, DOWNLOADS, log):
        eventually(lambda: len(carried()) == 2 * DOWNLOADS, "the switch carries the downloads")
        before = usage()
        eventually(lambda: usage() > before + 1_000_000, "what it carries is counted")
        lab.glocal("set", "plan", "homes", "--down", "100M", "--up", "100M")
        eventually(lambda: not switch.flows(f"={PORT}"), "the lcore has taken them back")
        before = usage()
        eventually(lambda: usage() > before + 500_000, "they go on")
        assert not switch.flows(f"={PORT}")
        lab.glocal("set", "delete", "homes")
        eventually(lambda: len(carried()) == 2 * DOWNLOADS, "the switch carries them again")
    assert "broken" not in log.read_text()
