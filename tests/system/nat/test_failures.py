"""Mappings, forwards and connections while the NAT's instances and the edges fail, are drained and come back."""

import time

import pytest

from testbed import eventually
from testbed.provider.day import SESSION_AGE_S
from testbed.provider.network import await_whole
from tests.system.nat.natted_provider import (OPEN, SERVER, SUBSCRIBERS, THIRD, Sockets, await_shares, carries, owners, passes,
                                              provider_file, start)

pytestmark = pytest.mark.long
FORWARDED = OPEN + 99


class Residents:
    """In each group a subscriber with a silent mapping, a forward, and connections out, in and to the next subscriber."""

    def __init__(self, lab):
        self.inside, self.outside = start(lab, provider_file())
        self.callers, self._rounds = Sockets(lab["subscriber"]), 0
        self.mapped = {own: passes(self.inside, (own, OPEN), self.outside, (SERVER, 7000)) for own in SUBSCRIBERS}
        self.forwarded = {own: (address, 1024 + 7 * 4032) for own, (address, _) in self.mapped.items()}
        self.outside.listen((SERVER, 7001))
        for own, public in self.forwarded.items():
            lab.glocal("nat", "forward", "add", "tcp", "{}:{}".format(*public), f"{own}:{FORWARDED}")
            self.inside.listen((own, FORWARDED))
            assert self.inside.connect(f"out {own}", (own, 0), (SERVER, 7001)) is None
            self.outside.accept(f"out {own}", (SERVER, 7001))
            self.call(f"in {own}", own)
        for own, caller in zip(SUBSCRIBERS, SUBSCRIBERS[3:] + SUBSCRIBERS[:3]):
            assert self.callers.connect(f"hairpin {own}", (caller, 0), self.forwarded[own]) is None
            self.inside.accept(f"hairpin {own}", (own, FORWARDED))
        time.sleep(SESSION_AGE_S)

    def call(self, name, own):
        eventually(lambda: self.outside.connect(name, (THIRD, 0), self.forwarded[own], wait=4) is None, f"{own} is called", 40)
        assert self.inside.accept(name, (own, FORWARDED))[0] == THIRD

    def assert_served(self):
        self._rounds += 1
        for own in SUBSCRIBERS:
            assert carries(self.outside, self.inside, f"out {own}") and carries(self.outside, self.inside, f"in {own}"), own
            assert carries(self.callers, self.inside, f"hairpin {own}"), own
            assert passes(self.outside, (THIRD, 8000 + self._rounds), self.inside, (own, OPEN), self.mapped[own])
            assert passes(self.inside, (own, 30_000 + self._rounds), self.outside, (SERVER, 7000))[0] == self.mapped[own][0]
            self.call("new", own)


@pytest.fixture(scope="module")
def residents(module_lab):
    return Residents(module_lab)


@pytest.fixture
def lab(module_lab, residents):
    yield module_lab
    await_whole(module_lab)
    await_shares(module_lab, cgnat_1=4, cgnat_2=4)
    residents.assert_served()


def allocating(lab, instance):
    """The groups whose ports its kernel gives out."""
    return lab[instance].sh("nft list set ip glocal_nat owned").count("expires")


def test_a_connection_from_outside_is_shown_with_its_translation_and_has_sessions(lab):
    flows = lab.glocal.json("flow", "show", THIRD)["flows"]
    assert len(flows) == len(SUBSCRIBERS) and all(flow["survives"] for flow in flows), flows
    assert all(flow["translations"][0]["tuple"].startswith("tcp 198.51.100.") for flow in flows), flows


def test_the_other_datacentre_takes_over_and_gives_back(lab, residents):
    with lab.fault("kill", "dc1"):
        residents.assert_served()
        assert set(owners(lab)) == {"cgnat-2"}


def test_an_instance_that_is_cut_off_stops_allocating_before_another_begins(lab, residents):
    with lab.fault("partition", "dc2"):
        eventually(lambda: allocating(lab, "cgnat-1") > 4, "the other instance allocates", 40)
        assert allocating(lab, "cgnat-2") == 0
        residents.assert_served()


def test_groups_follow_their_paths_from_an_edge_that_has_lost_only_the_underlay(lab, residents):
    with lab.fault("link", "dc2", "--down"):
        residents.assert_served()
        await_shares(lab, cgnat_1=8)


def test_a_function_that_is_lost_is_made_anew(lab, residents):
    lab["dc1"].run("ip", "netns", "del", lab.instance("cgnat-1")["namespace"])
    eventually(lambda: "cgnat-1" not in owners(lab), "its groups have gone")
    residents.assert_served()


def test_a_drain_hands_everything_on(lab, residents):
    lab.glocal("vnf", "drain", "cgnat-2")
    await_shares(lab, cgnat_1=8)
    residents.assert_served()
    lab.glocal("vnf", "drain", "cgnat-2", "--undo")


def test_a_third_instance_gets_its_share_and_an_upgrade_keeps_all(lab, residents):
    lab.glocal("vnf", "start", "cgnat-9", "--class", "cgnat", "--at", "dc1")
    eventually(lambda: owners(lab).count("cgnat-9") >= 2, "it has its share", 60)
    residents.assert_served()
    lab.glocal("vnf", "end", "cgnat-9")
    lab.apply(vnf_classes=[lab.file.vnf_class("cgnat") | {"setup": ["true"]}])
    residents.assert_served()


@pytest.mark.parametrize("edge", ["border1", "border2", "sub1"])
def test_the_loss_of_a_border_or_a_subscriber_edge(lab, residents, edge):
    with lab.fault("kill", edge):
        residents.assert_served()


def test_reloads_keep_the_owners_and_the_announcement(lab, residents):
    for edge in "dc1", "border1", "border2":
        lab.reload(edge)
        residents.assert_served()
