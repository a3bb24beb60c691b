"""Bypass on the reference provider, with an OpenFlow switch at each subscriber edge and border."""

import pytest

from testbed import eventually
from testbed.ovs import Switch, add_switches
from testbed.provider.bypass import await_bypass
from testbed.provider.connection import Connection
from testbed.provider.day import SAVER, reference_file
from testbed.provider.network import GOOD, await_whole

pytestmark = pytest.mark.long
BORDERS = ("border1", "border2")


def test_a_switch_leads_past_a_firewall_and_leaves_the_translation_to_the_lcore(lab):
    def carried(download):
        port = download.seen_as.rpartition(":")[2]
        return sum(entry.packets for border in BORDERS for entry in Switch(lab, border).flows(f"tp_dst={port}"))

    file = reference_file()
    add_switches(file, "sub1", "sub2", *BORDERS)
    lab.up(file)
    await_whole(lab)
    lab["upstream"].start_program("sites", *GOOD).expect("listening")
    translated, plain = downloads = [Connection(lab, source) for source in SAVER]
    await_bypass(lab, downloads)
    before = carried(plain)
    await_bypass(lab, downloads)
    eventually(lambda: carried(plain) > before + 500, "a switch carries the download of IPv6")
    assert translated.is_alive()
    for firewall in "fw-1", "fw-2":
        lab[firewall].sh("conntrack -F")
    for each in downloads:
        eventually(lambda: each.state() == "silent", f"{each.name} stops with its entry")
