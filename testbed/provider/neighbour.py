"""A second subscriber on the access link, whose traffic with the first goes through their gateway."""

import contextlib
import time
from collections.abc import Iterator

from testbed import Failure, eventually
from testbed.provider.connection import Connection
from testbed.provider.day import FRIEND, NEIGHBOUR, SESSION_AGE_S, TIMEOUT_S, Day
from testbed.provider.forbidden import Knocking
from testbed.provider.network import GATEWAY

CHECK = "nothing unasked reaches the neighbour"


def verdicts(day: Day) -> set[str]:
    """What `trace --simulate` says of a new connection to the neighbour's server, in both IP versions."""
    def verdict(source: str, target: str) -> str:
        packet = f"tcp [{source}]:999 > [{target}]:7" if ":" in source else f"tcp {source}:999 > {target}:7"
        fields = day.lab.glocal.json("trace", "--simulate", packet)["steps"][-1]["fields"]
        return str(fields["reason"] if fields["result"] == "dropped" else fields["result"])

    return {verdict(source, target) for source, target in zip(FRIEND, NEIGHBOUR)}


def await_verdict(day: Day, when: str, wanted: str) -> None:
    eventually(lambda: verdicts(day) == {wanted}, f"a flow to the neighbour is {wanted} {when}", TIMEOUT_S)
    day.show(f"a flow between two subscribers, {when}", wanted if wanted == "delivered" else f"dropped as {wanted}")


@contextlib.contextmanager
def neighbour_stays(day: Day) -> Iterator[None]:
    """The connections that are let through cross the NAT in IPv4, and bypass their functions."""
    def connect(kind: str) -> list[Connection]:
        return [Connection(lab, source, kind, NEIGHBOUR, "neighbour") for source in FRIEND]

    lab = day.lab
    for host, others in (("subscriber", NEIGHBOUR), ("neighbour", FRIEND)):
        lab[host].sh("; ".join(f"ip route replace {other} via {GATEWAY.like(other)}" for other in others))
    server = lab["neighbour"].start_program("sites", *NEIGHBOUR).expect("listening")
    day.forbidden[CHECK] = knocking = Knocking(lab["subscriber"], lab["neighbour"], list(zip(FRIEND, NEIGHBOUR)))
    await_verdict(day, "by default", "receiver_guarded")
    eventually(lambda: lab.drops().get("receiver_guarded at sub1"), "the neighbour's edge drops the attempts", TIMEOUT_S)

    match = [{"source": source, "destination": target, "protocol": "tcp", "destination_ports": 7}
             for source, target in zip(FRIEND, NEIGHBOUR)]
    chain = ["firewall", {"when": [{"source": FRIEND.v4}], "classes": "cgnat"}]
    lab.apply(services=[{"name": "friends", "priority": 300, "match": match, "chain": chain}])
    lab.await_edges("friends")
    await_verdict(day, "with a service that names both", "delivered")
    connections = [*connect("download"), *connect("quiet")]
    lab.glocal("subscriber", "set", "nora", "--add-set", "suspended")
    for each in connections:
        each.await_reset(TIMEOUT_S)
    await_verdict(day, "with its receiver suspended", "receiver_blocked")
    lab.glocal("subscriber", "set", "nora", "--remove-set", "suspended")
    await_verdict(day, "with a service that names both", "delivered")

    connections = connect("download")
    time.sleep(SESSION_AGE_S)
    yield
    with contextlib.suppress(Failure):
        eventually(lambda: all(each.is_alive() for each in connections), "they answer", TIMEOUT_S)
    day.find("the connections to the neighbour live", [f"{each.name} is {each.state()}" for each in connections if not each.is_alive()])
    for each in connections:
        each.end()
    knocking.end()
    server.stop()
    lab.glocal("service", "rm", "friends")
