"""What ends a subscriber's running flows, and what moves them to another service: in the reference provider, so through its NAT."""

import datetime
import time

import pytest

from testbed import eventually
from testbed.access import account
from testbed.provider.connection import Connection
from testbed.provider.day import DEBTOR, SESSION_AGE_S, reference_file
from testbed.provider.network import GOOD, SUBSCRIBER, await_whole

OF_DEBTOR = [{"source": address} for address in DEBTOR]
WITH_NAT = {"when": [{"source": "10.1.0.0/24"}], "classes": "cgnat"}
# SOURCE SITE: prints what a connection and a datagram meet.
TRY = """
import socket, sys
for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
    with socket.socket(socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET, kind) as one:
        one.bind((sys.argv[1], 0)); one.settimeout(1.5)
        try: one.connect((sys.argv[2], 7)); one.send(b"x\\n"); one.recv(99); print("answered")
        except TimeoutError: print("dropped")
        except OSError: print("refused")
"""


@pytest.fixture(scope="module", params=["auto", "off"])
def lab(module_lab, request):
    file = reference_file()
    file["flow"]["offload"] = request.param
    file.add("vnf_classes", name="meter", stateful=False)
    file.add("vnf_classes", name="guard")
    for name in ("meter", "guard"):
        file.add_instance(f"{name}-1", name, "dc1")
    module_lab.up(file)
    await_whole(module_lab)
    module_lab["upstream"].start_program("sites", *GOOD).expect("listening")
    yield module_lab
    module_lab.down()


@pytest.fixture
def connections(lab):
    """Of the debtor. Another subscriber's live through each test."""
    others = [Connection(lab, source) for source in SUBSCRIBER]
    yield [Connection(lab, source, kind) for source in DEBTOR for kind in ("download", "quiet")]
    assert all(each.is_alive() for each in others)
    for each in others:
        each.end()
    lab.glocal("service", "rm", "other", check=False)
    lab.glocal("subscriber", "disconnect", DEBTOR.v4)
    lab.glocal("subscriber", "disconnect", DEBTOR.v6)


def flows(lab):
    return [flow for address in DEBTOR for flow in lab.glocal.json("subscriber", "show", address)["flows"]]


def instances(lab):
    return {address: {one["name"]: one["flows"] for one in lab.glocal.json("subscriber", "show", address)["instances"]}
            for address in DEBTOR}


def take_over(lab, **keys):
    lab.apply(services=[{"name": "other", "priority": 300, "match": OF_DEBTOR, **keys}])
    lab.await_edges("other")


def replies_on_former_paths(lab):
    """The subscribers' edges tell the others of such replies, twice a second."""
    def orders():
        return len(lab.glocal("scan", "sets", "--prefix", "end/", "--keys").stdout.splitlines())

    before = orders()
    time.sleep(1.2)
    return max(0, orders() - before)


def outcomes(lab):
    return {word for source in DEBTOR for word in lab["subscriber"].python(TRY, source, GOOD.like(source)).stdout.split()}


def tell(lab, status, user, *attributes):
    radius = lab.file.node("dc1")["radius"]
    assert account(lab["store3"], radius["listen"], radius["secret"], status, user, f"Framed-IP-Address = {DEBTOR.v4}",
                   f"Framed-IPv6-Address = {DEBTOR.v6}", *attributes)


@pytest.mark.parametrize("action, outcome", [("drop", "dropped"), ("reject", "refused")])
def test_a_block_resets_running_connections_and_stops_new_ones(lab, connections, action, outcome):
    take_over(lab, action=action)
    for each in connections:
        each.await_reset()
    assert outcomes(lab) == {outcome} and not flows(lab)
    walk = lab.glocal("trace", "--simulate", f"tcp {DEBTOR.v4}:999 > {GOOD.v4}:80", "--at", "sub1", check=False).stdout
    assert "other" in walk and "policy_drop" in walk


def test_flows_follow_a_service_that_adds_no_state_and_still_outlive_their_functions(lab, connections):
    time.sleep(SESSION_AGE_S)
    before = instances(lab)
    take_over(lab, chain=["firewall", "meter", WITH_NAT])
    eventually(lambda: [flow["service"] for flow in flows(lab)] == ["other"] * 4, "all flows are the new service's")
    assert instances(lab) == {address: {**its, "meter-1": 2} for address, its in before.items()}
    assert all(each.is_alive() for each in connections)
    eventually(lambda: all(each.is_alive() for each in connections) and replies_on_former_paths(lab) == 0, "replies have followed too")
    nat = next(name for name in before[DEBTOR.v4] if name.startswith("cgnat"))
    lab.glocal("vnf", "drain", nat)
    assert all(each.is_alive() for each in connections)
    lab.glocal("vnf", "drain", nat, "--undo")


def test_a_service_that_adds_a_stateful_class_ends_them(lab, connections):
    take_over(lab, chain=["firewall", "guard", WITH_NAT])
    for each in connections:
        each.await_reset()
    assert outcomes(lab) == {"answered"}


def test_a_service_that_passes_keeps_the_flows_that_no_nat_has_rewritten(lab, connections):
    take_over(lab, action="pass")
    for each in connections[:2]:
        each.await_reset()
    eventually(lambda: [flow["service"] for flow in flows(lab)] == ["other"] * 2, "IPv6 is the new service's")
    assert all(each.is_alive() for each in connections[2:]) and outcomes(lab) == {"answered"}
    assert not any(instances(lab).values())


def test_flow_end_ends_only_what_it_names(lab, connections):
    assert lab.glocal.json("flow", "end", DEBTOR.v4)["ended"] >= 2
    for each in connections[:2]:
        each.await_reset()
    assert all(each.is_alive() for each in connections[2:]) and outcomes(lab) == {"answered"}
    assert lab.glocal("flow", "end", "192.0.2.250", check=False).returncode != 0


def test_a_disconnected_subscriber_is_forgotten_by_its_functions(lab, connections):
    def sessions():
        keys = lab.glocal("scan", "sessions", "--keys").stdout.splitlines()
        return sum(key.startswith(("fw-", "cgnat-")) for key in keys)  # the table has the NAT's mappings too

    lab.glocal("set", "add", "homes", *DEBTOR, "--label", "dan")
    stream = lab["subscriber"].start_program("holder", DEBTOR.v4, GOOD.v4)
    stream.tell("10")
    assert stream.line().strip() == "[]"
    eventually(lambda: lab.glocal("flow", "show", DEBTOR.v4).stdout.count(" yes") == 5, "its sessions are stored")
    stream.stop()
    before = sessions()
    lab.glocal("subscriber", "disconnect", "dan")
    for each in connections:
        each.await_reset()
    eventually(lambda: sessions() <= 3 < before, "only the other subscriber's sessions are left")
    lab.glocal("set", "delete", "homes")


def test_a_new_holder_ends_the_formers_flows_and_the_history_names_both(lab, connections):
    tell(lab, "Start", "dan")
    lab.glocal("set", "add", "watched", *DEBTOR, "--label", "dan")
    tell(lab, "Interim-Update", "dan")
    assert all(each.is_alive() for each in connections)
    then = datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds")
    tell(lab, "Start", "eve")
    for each in connections:
        each.await_reset()
    assert not lab.glocal("set", "export", "watched").stdout and outcomes(lab) == {"answered"}
    assert [one["label"] for one in lab.glocal.json("subscriber", "show", DEBTOR.v4, "--at", then)["holders"]] == ["dan"]
    assert {one["address"] for one in lab.glocal.json("subscriber", "show", "eve")["holders"]} == set(DEBTOR)
    assert "is not a time" in lab.glocal("subscriber", "show", "eve", "--at", "noon", check=False).stderr
    tell(lab, "Stop", "eve")
