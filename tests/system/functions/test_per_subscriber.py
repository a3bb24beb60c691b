"""A subscriber with running flows keeps its instance of a `per_subscriber` class."""

from testbed import eventually
from testbed.functions import await_health, start_function, use_chain
from testbed.puppet import Puppet
from testbed.web import GOOD

ADDRESSES = [f"10.1.0.{number}" for number in range(100, 132)]


def test_new_instances_get_only_subscribers_without_flows(lab, web):
    def chosen_for(address):
        walk = lab.glocal("trace", "--simulate", f"tcp {address}:9 > {GOOD}:80", "--at", "sub-edge").stdout
        return walk.split("chain ")[1].split(",")[0]

    busy, idle = ADDRESSES[::2], ADDRESSES[1::2]
    start_function(lab, {"name": "meter", "per_subscriber": True}, "meter-1")
    use_chain(lab, "meter")
    lab["subscriber"].sh("; ".join(f"ip address add {address}/24 dev eth0" for address in busy))
    client = Puppet(lab["subscriber"])
    client("held = []")
    for address in busy:
        client(f"held.append(socket.create_connection(({GOOD!r}, 80), source_address=({address!r}, 0)))")

    for name in "meter-2", "meter-3":
        lab.glocal("vnf", "start", name, "--class", "meter", "--at", "dc2")
    await_health(lab, "meter-2", "meter-3")
    eventually(lambda: len({chosen_for(address) for address in idle}) > 1, "the new instances are chosen")
    assert {chosen_for(address) for address in busy} == {"meter-1"}
