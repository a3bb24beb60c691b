"""What happens in a day, and in which order."""

import contextlib
import datetime
import functools
import random
from collections.abc import Iterator

from testbed import eventually
from testbed.access import DhcpClient
from testbed.provider.bypass import await_bypass, await_crossing, bypassed_share
from testbed.provider.connection import Connection
from testbed.provider.day import DEBTOR, KID, NEWS, REDIALLED, SAVER, TIMEOUT_S, Day, Event
from testbed.provider.neighbour import neighbour_stays
from testbed.provider.network import ADULT, GOOD, SUBSCRIBER, birdc
from testbed.provider.plans import SLOW, SLOW_KBPS, await_plan, exceed_slow_plan

NODES = ("sub1", "border1", "dc1", "store3", "sub2", "border2", "dc2")
MORE_PUBLIC = "198.19.0.0/23"


@contextlib.contextmanager
def kill(node: str, day: Day) -> Iterator[None]:
    with day.lab.fault("kill", node):
        yield


@contextlib.contextmanager
def cut_off(node: str, day: Day) -> Iterator[None]:
    with day.lab.fault("partition", node):
        yield


@contextlib.contextmanager
def drain(node: str, day: Day) -> Iterator[None]:
    """A datacentre's instances hand their connections to the other's. Three store nodes can't spare one, so that drain must be refused."""
    glocal = day.lab.glocal
    if node not in day.lab.file.names("edge"):
        refused = glocal("store", "drain", node, check=False)
        day.find("the drain is refused", [] if "too few store nodes" in refused.stderr else [f"exit code {refused.returncode}"])
        yield
        return
    instances = [instance["name"] for instance in day.lab.file["instances"] if instance["node"] == node]
    for name in instances:
        glocal("vnf", "drain", name)
    done = glocal("edge", "drain", node, check=False)
    day.find("no traffic stays", [] if done.returncode == 0 else [done.stderr.strip()])
    yield
    glocal("edge", "drain", node, "--undo")
    for name in instances:
        glocal("vnf", "drain", name, "--undo")


@contextlib.contextmanager
def reload(node: str, day: Day) -> Iterator[None]:
    day.lab.reload(node)
    yield


@contextlib.contextmanager
def lose_the_internet(day: Day) -> Iterator[None]:
    birdc(day.lab, "upstream", "disable", '"edge*"')
    yield
    birdc(day.lab, "upstream", "enable", '"edge*"')


@contextlib.contextmanager
def lose_the_store(day: Day) -> Iterator[None]:
    """The nodes go on, and so do their edges; only their management network fails."""
    with day.lab.fault("partition", "dc1", "--network", "management"), day.lab.fault("partition", "dc2", "--network", "management"):
        yield


@contextlib.contextmanager
def cut_the_direct_way(day: Day) -> Iterator[None]:
    """During downloads that bypass their functions. Subscribers' edges and borders still reach the datacentres."""
    def broken_ways() -> list[str]:
        return [line.strip() for line in day.lab.glocal("status", check=False).stdout.splitlines() if "The direct way from" in line]

    downloads = [Connection(day.lab, source) for source in SAVER]
    await_bypass(day.lab, downloads, TIMEOUT_S)
    with day.lab.fault("partition", "sub1", "sub2", "--from", "border1", "border2", "--network", "underlay"):
        downloads += [Connection(day.lab, source) for source in SAVER]
        await_crossing(day.lab, downloads, TIMEOUT_S)
        day.show("status", eventually(broken_ways, "`status` names the broken way", TIMEOUT_S)[0])
        yield
    await_bypass(day.lab, downloads, TIMEOUT_S)
    eventually(lambda: not broken_ways(), "`status` names no broken way", TIMEOUT_S)
    for each in downloads:
        each.end()


@contextlib.contextmanager
def block_by_set(day: Day) -> Iterator[None]:
    day.lab.glocal("set", "add", "adult", *NEWS)
    with day.forbidding("nothing reaches the newly blocked site", "subscriber", KID, NEWS):
        yield
    day.lab.glocal("set", "remove", "adult", *NEWS)
    day.await_open("subscriber", KID, NEWS)


@contextlib.contextmanager
def block_by_service(day: Day) -> Iterator[None]:
    match = [{"source": f"{source}/{128 if ':' in source else 32}", "destination": site} for source, site in zip(SUBSCRIBER, NEWS)]
    day.lab.apply(services=[{"name": "court-order", "priority": 300, "match": match, "chain": ["blocker"]}])
    day.lab.await_edges("court-order")
    with day.forbidding("nothing reaches the newly blocked site", "subscriber", SUBSCRIBER, NEWS):
        yield
    day.lab.glocal("service", "rm", "court-order")
    day.await_open("subscriber", SUBSCRIBER, NEWS)


@contextlib.contextmanager
def block_at_firewalls(day: Day) -> Iterator[None]:
    """During downloads from it that bypass the firewalls."""
    firewall = day.lab.file.copy().vnf_class("firewall")
    firewall["setup"] += [f"nft insert rule inet firewall forward {ip} daddr {site} drop" for ip, site in zip(("ip", "ip6"), NEWS)]
    downloads = [Connection(day.lab, source, site=NEWS) for source in SAVER]
    await_bypass(day.lab, downloads, TIMEOUT_S)
    day.show("bytes that never went to a datacentre", f"{bypassed_share(day.lab):.0%}")
    day.lab.apply(vnf_classes=[firewall])
    received = [each.received() for each in downloads]
    with day.forbidding("nothing reaches the newly blocked site", "subscriber", SUBSCRIBER, NEWS):
        yield
    day.find("the running downloads from it have stopped",
             [f"{each.name} went on" for each, then in zip(downloads, received) if each.received() > then])
    for each in downloads:
        each.end()
    day.lab.glocal("vnf", "rollback", "firewall")
    day.await_open("subscriber", SUBSCRIBER, NEWS)


@contextlib.contextmanager
def suspend(day: Day) -> Iterator[None]:
    """By name, during a download, and with a silent connection. The subscriber then redials with a capital letter, and gets other
    addresses, and billing's export is loaded again. The others' traffic goes on."""
    def is_in_force(address: str) -> bool:
        return all(day.lab.api(edge).json(f"subscribers/edge?wanted={address}")["subscribers"] for edge in ("sub1", "sub2"))

    day.tell("dc1", "Start", "dan", DEBTOR)
    connections = [Connection(day.lab, source, kind) for source in DEBTOR for kind in ("download", "quiet")]
    day.lab.glocal("set", "add", "suspended", "name=dan")
    for connection in connections:
        connection.await_reset(TIMEOUT_S)
    day.await_open("subscriber", REDIALLED, NEWS)
    day.tell("dc1", "Stop", "dan", DEBTOR)
    day.tell("dc2", "Start", "Dan", REDIALLED)
    eventually(lambda: all(map(is_in_force, REDIALLED)), "the edges know the new addresses", TIMEOUT_S)
    with day.forbidding("nothing of the suspended subscriber gets out", "subscriber", REDIALLED, NEWS):
        day.load_billing()
        day.await_open("subscriber", DEBTOR, NEWS)
        found = day.lab.glocal.json("set", "find", REDIALLED.v6)["members"]
        day.show("dan redials as Dan", f"{' and '.join(REDIALLED)} are in the set {', '.join(one['set'] for one in found)}")
        yield
    day.lab.glocal("set", "remove", "suspended", "name=dan")
    day.await_open("subscriber", REDIALLED, NEWS)
    day.tell("dc2", "Stop", "Dan", REDIALLED)


@contextlib.contextmanager
def give_faster_plan(day: Day) -> Iterator[None]:
    """During two downloads, one in each IP version, which share the plan."""
    glocal = day.lab.glocal
    glocal("subscriber", "set", "sue", "--down", SLOW)
    await_plan(day.lab, "sue", SLOW_KBPS)
    downloads = [Connection(day.lab, source) for source in SAVER]
    day.find("the downloads keep to their plan", ["they are faster"] if exceed_slow_plan(downloads) else [])
    glocal("subscriber", "set", "sue", "--down", "100M", "--up", "20M")
    eventually(lambda: exceed_slow_plan(downloads), "the same downloads get faster", TIMEOUT_S)
    received = sum(each.received() for each in downloads)
    for each in downloads:
        each.end()
    yield
    eventually(lambda: sum(int(one["down_bytes"]) for one in glocal.json("subscriber", "usage", "sue")["usage"]) >= received,
               "they are in the subscriber's usage", TIMEOUT_S)
    day.load_billing()


@contextlib.contextmanager
def grow_the_pool(day: Day) -> Iterator[None]:
    cgnat = day.lab.file.copy().vnf_class("cgnat")
    cgnat["nat"]["subscribers"].append("100.64.0.0/19")
    cgnat["nat"]["pool"].append(MORE_PUBLIC)
    day.lab.apply(vnf_classes=[cgnat])
    eventually(lambda: day.lab["upstream"].sh(f"ip route show {MORE_PUBLIC}").count("nexthop") == 2, "both borders announce it", TIMEOUT_S)
    yield
    day.lab.glocal("vnf", "rollback", "cgnat")


@contextlib.contextmanager
def laptop_stays(day: Day) -> Iterator[None]:
    """A kid's, with a lease and an address by SLAAC. The broadband gateway tells one datacentre of its start, the other of its stop."""
    def have_all_edges_the_change() -> bool:
        kids = day.lab.glocal.json("set", "show", "kids")
        return "position" in kids and all(edge["position"] == kids["position"] for edge in kids["edges"].values())

    client = DhcpClient(day.lab, "laptop")
    addresses = (client.address, day.lab["laptop"].sh(f"ip route get {GOOD.v6}").partition(" src ")[2].split()[0])
    day.tell("dc1", "Start", "lee", addresses, 'Filter-Id = "kids"')
    eventually(have_all_edges_the_change, "all edges know the new kid", TIMEOUT_S)
    day.begin_traffic("laptop", addresses)
    connection = day.lab["laptop"].start_program("connection", client.address, GOOD.v4, "quiet")
    public, then = connection.line().strip(), datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds")
    connection.finish()
    with day.forbidding("nothing of the laptop reaches the adult site", "laptop", addresses, ADULT):
        yield
    day.tell("dc2", "Stop", "lee", addresses, 'Filter-Id = "kids"')
    day.await_open("laptop", addresses, ADULT)
    day.traffic.pop("laptop").end()
    client.leave()
    if "nat" not in day.lab.file.vnf_class("cgnat"):  # a plain `snat` has no blocks
        return
    found = [(one["address"], one["label"]) for one in day.lab.glocal.json("nat", "who", public, "--at", then)["candidates"]]
    day.show(f"who had {public} at {then}", ", ".join(f"{label} at {address}" for address, label in found))
    day.find("the NAT knows who had the port", [] if (client.address, "lee") in found and len(set(dict(found))) == 1 else [f"{found}"])


@contextlib.contextmanager
def home_stays(day: Day) -> Iterator[None]:
    """A home router, with a delegated prefix."""
    client = DhcpClient(day.lab, "home", "-6", "-P")
    day.begin_traffic("home", [client.address])
    yield
    day.traffic.pop("home").end()
    client.leave()


class Visit:
    """Two events of one subscriber. Whichever happens first is its coming."""

    def __init__(self, host: str) -> None:
        self._host, self._stay = host, contextlib.ExitStack()
        self._has_come = False

    @contextlib.contextmanager
    def _come(self, day: Day) -> Iterator[None]:
        self._stay.enter_context({"laptop": laptop_stays, "home": home_stays, "neighbour": neighbour_stays}[self._host](day))
        yield

    @contextlib.contextmanager
    def _go(self, _: Day) -> Iterator[None]:
        self._stay.close()
        yield

    def next_event(self) -> Event:
        self._has_come = not self._has_come
        return Event(f"{self._host} comes", self._come) if self._has_come else Event(f"{self._host} goes", self._go)


FAULTS = {"kill": kill, "cut off": cut_off, "drain": drain, "reload": reload}


def fault_of(fault: str, node: str) -> Event:
    # A subscriber's flows are counted at its edge, and the collector is at store3.
    loses_records = (node.startswith("sub") and fault != "drain") or (node, fault) == ("store3", "cut off")
    return Event(f"{fault} {node}", functools.partial(FAULTS[fault], node), loses_records=loses_records)


EVENTS = {event.name: event for event in (
    Event("block a site by a set", block_by_set), Event("block a site by a service", block_by_service),
    Event("block a site at the firewalls", block_at_firewalls), Event("suspend a subscriber", suspend),
    Event("give a subscriber a faster plan", give_faster_plan), Event("grow the NAT's pool", grow_the_pool),
    Event("cut the direct way", cut_the_direct_way),
    Event("lose the Internet", lose_the_internet, is_outage=True), Event("lose the store", lose_the_store, is_outage=True),
    *(fault_of(fault, node) for fault in FAULTS for node in NODES))}
VISITORS = ("laptop", "home", "neighbour")
WHOLE_DAY = [*VISITORS, *EVENTS, *VISITORS]
SHORT_DAY = [*VISITORS, "block a site by a set", "suspend a subscriber", "drain border2", "reload sub2", "cut off border1",
             "kill sub1", "laptop", "kill dc2", "neighbour"]


def plan(names: list[str], seed: int = 0) -> list[Event]:
    """Seed 0 keeps the order. A visitor comes at its first mention, and goes at the next."""
    visits = {host: Visit(host) for host in VISITORS}
    order = random.Random(seed).sample(names, len(names)) if seed else names
    return [visits[name].next_event() if name in visits else EVENTS[name] for name in order]
