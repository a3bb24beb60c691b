"""The provider under traffic, with its checkers. They ask hosts and peers, and never glocal, what has happened."""

import contextlib
import itertools
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass

from testbed import ClusterFile, Failure, Lab, eventually
from testbed.access import account
from testbed.provider import records
from testbed.provider.forbidden import Counter, Knocking
from testbed.provider.network import ADULT, DELEGATED, DELEGATOR, GOOD, MALICIOUS, SUBSCRIBER, Addresses, await_whole, public_address
from testbed.provider.status import StatusWatch
from testbed.provider.traffic import Traffic
from testbed.report import Report

# More addresses of the host `subscriber`: enough for both NATs to have some.
KID = Addresses("10.1.0.8", "2001:db8:100::8")
RESIDENTS = [*SUBSCRIBER, *KID, "10.1.0.42", "10.1.0.73", "10.1.0.90"]
PUBLIC = sorted({public_address(address) for address in RESIDENTS if ":" not in address})
# Subscribers whose only traffic is that of an event.
DEBTOR, REDIALLED = Addresses("10.1.0.12", "2001:db8:100::12"), Addresses("10.1.0.11", "2001:db8:100::11")
SAVER = Addresses("10.1.0.13", "2001:db8:100::13")
FRIEND = Addresses("10.1.0.14", "2001:db8:100::14")
# The host `neighbour`.
NEIGHBOUR = Addresses("10.1.0.15", "2001:db8:100::15")
# A site that events block and open again.
NEWS = Addresses("192.0.2.77", "2001:db8:f::77")
# Dan's and Lee's addresses come from the broadband gateway.
BILLING = f"""Username,IPv4,IPv6,Down Mbps,Up Mbps,Sets
kim,{KID.v4},{KID.v6},,,kids
sue,{SAVER.v4},{SAVER.v6},,,
nora,{NEIGHBOUR.v4},{NEIGHBOUR.v6},,,
dan,,,200,50,
lee,,,200,50,
"""
# No outcome is judged by its time: this only ends the wait for one that does not come.
TIMEOUT_S = 40
PORTS_PER_VISIT = 5000
# Younger connections need not outlive their function.
SESSION_AGE_S = 2


@dataclass(frozen=True)
class Event:
    name: str
    # Carries it out. What is a fault holds within the block.
    happen: Callable[["Day"], contextlib.AbstractContextManager[object]]
    is_outage: bool = False
    loses_records: bool = False


def reference_file() -> ClusterFile:
    file = ClusterFile.shipped("isp")
    file["flow_records"]["interval"] = f"{records.INTERVAL_S}s"
    file["flow"]["idle_timeout"] = f"{records.IDLE_TIMEOUT_S}s"
    for border in ("border1", "border2"):  # so that whatever gets past the NAT has a way, in both directions
        file.attachment(border)["bgp"]["announce"].append("10.1.0.0/24")
    file.link("transit")["hosts"][0]["loopback"] += NEWS
    file.link("access")["hosts"][0]["addresses"] = [f"{address}/{64 if ':' in address else 24}"
                                                    for address in (*RESIDENTS, *REDIALLED, *DEBTOR, *SAVER, *FRIEND)]
    file.link("access")["hosts"].append({"name": "neighbour", "addresses": [f"{NEIGHBOUR.v4}/24", f"{NEIGHBOUR.v6}/64"]})
    return file


class Day:
    """Made for a lab that runs reference_file(). live() takes it through one event, and end() judges the records.
    A release before 0.4.0 needs `has_billing=False`, and can't live the events that change a subscriber's record."""

    def __init__(self, lab: Lab, report: Report, has_billing: bool = True) -> None:
        self.lab, self._report, self._event = lab, report, "the morning"
        self.traffic: dict[str, Traffic] = {}
        self.forbidden: dict[str, Counter] = {}
        self._all_traffic: list[Traffic] = []
        self._first_ports = itertools.count(10_000, PORTS_PER_VISIT)
        self._findings: dict[str, list[str]] = {}
        await_whole(lab)
        lab["upstream"].start_program("sites", *GOOD, *NEWS).expect("listening")
        lab["delegator"].start_program("delegator", DELEGATOR, DELEGATED).expect("listening")
        self._records = records.Records(lab)
        if has_billing:
            self.load_billing()
        else:
            lab.glocal("set", "load", "kids", "-", input="".join(f"{address} kim\n" for address in KID))
        self._forbid()
        self.begin_traffic("subscriber", RESIDENTS)
        self._check_public_addresses()
        self._check_both_nats()
        self._status = StatusWatch(lab, self.traffic["subscriber"])
        self._conclude()

    def load_billing(self) -> None:
        self.lab.glocal("subscriber", "load", "-", input=BILLING)

    def tell(self, node: str, status: str, user: str, addresses: Sequence[str], *attributes: str) -> None:
        """As the broadband gateway, of a session with an address of each IP version."""
        radius = self.lab.file.node(node)["radius"]
        secret = radius.get("secret") or (self.lab.directory / radius["secret_file"]).read_text()
        if not account(self.lab["store3"], radius["listen"], secret, status, user, f"Framed-IP-Address = {addresses[0]}",
                       f"Framed-IPv6-Address = {addresses[1]}", *attributes):
            raise Failure(f"{node} does not answer the RADIUS {status}")

    def _forbid(self) -> None:
        inside, outside = self.lab["subscriber"], self.lab["upstream"]
        self.lab.glocal("set", "load", "adult", "-", input="\n".join(ADULT))
        self.lab.glocal("set", "load", "suspended", "-", "--allow-empty", input="")
        self.await_open("subscriber", SUBSCRIBER, ADULT)
        self.forbidden = {
            "nothing reaches the malicious site": Knocking(inside, outside, list(zip(SUBSCRIBER, MALICIOUS))),
            "nothing of a kid reaches the adult site": Knocking(inside, outside, list(zip(KID, ADULT))),
            "nothing unasked comes in": Knocking(outside, inside, [(GOOD.like(target), target) for target in (*SUBSCRIBER, *PUBLIC)]),
            "no private address gets out": Counter(outside, "ip saddr 10.0.0.0/8 meta l4proto { tcp, udp }")}

    def await_open(self, host: str, sources: Sequence[str], site: Addresses) -> None:
        """Until attempts arrive, of each address. So a silent counter means that they are stopped."""
        attempts = {source: Knocking(self.lab[host], self.lab["upstream"], [(source, site.like(source))]) for source in sources}
        for source, knocking in attempts.items():
            eventually(knocking.take, f"{source} reaches {site.like(source)}", TIMEOUT_S)
            knocking.end()

    @contextlib.contextmanager
    def forbidding(self, check: str, host: str, sources: Sequence[str], site: Addresses) -> Iterator[None]:
        """Within the block, nothing of these addresses may reach the site."""
        knocking = Knocking(self.lab[host], self.lab["upstream"], [(source, site.like(source)) for source in sources])
        self.forbidden[check] = knocking
        yield
        knocking.end()
        self._check_forbidden()
        del self.forbidden[check]

    def begin_traffic(self, host: str, sources: Sequence[str]) -> None:
        self.traffic[host] = Traffic(self.lab[host], sources, next(self._first_ports))
        self._all_traffic.append(self.traffic[host])
        self._check_traffic([host], 0)
        time.sleep(SESSION_AGE_S)

    def find(self, check: str, problems: list[str]) -> None:
        self._findings.setdefault(check, []).extend(problems)

    def show(self, what: str, value: str) -> None:
        self._report.figure(what, value)

    def _check_traffic(self, hosts: Iterable[str], since: float) -> None:
        for host in hosts:
            check = f"new flows of {host} are answered"
            self.find(check, self.traffic[host].await_outcome(True, since, TIMEOUT_S))
            check = f"connections of {host} live"
            self.find(check, self.traffic[host].broken_connections(TIMEOUT_S))

    def _check_forbidden(self) -> None:
        for check, counter in self.forbidden.items():
            self.find(check, [f"{packets} packets"] if (packets := counter.take()) else [])

    def _check_public_addresses(self) -> None:
        seen = {(probe.source, probe.seen_as) for probe in self.traffic["subscriber"].probes if probe.seen_as}
        self.find("subscribers have their public addresses",
                  [f"{source} had {as_seen}" for source, as_seen in seen
                   if as_seen != (source if ":" in source else public_address(source))])

    def _check_both_nats(self) -> None:
        def idle() -> list[str]:
            return [nat for nat in ("cgnat-1", "cgnat-2") if "dst=198.51.100." not in self.lab[nat].sh("conntrack -L")]

        with contextlib.suppress(Failure):
            eventually(lambda: not idle(), "both translate", TIMEOUT_S)
        self.find("IPv4 leaves by both NATs", [f"{nat} has no connection" for nat in idle()])

    def _conclude(self) -> None:
        held = [check for check, problems in self._findings.items() if not problems]
        for check, problems in self._findings.items():
            evidence = "; ".join(problems[:3]) + (f"; {len(problems) - 3} more" if problems[3:] else "")
            if problems:
                self._report.check(False, f"{self._event}: {check}", evidence)
        self._report.check(held, self._event, f"{len(held)} of {len(self._findings)} checks hold")
        self._findings.clear()

    def live(self, event: Event) -> None:
        self._event, began = event.name, time.monotonic()
        with event.happen(self):
            since = time.monotonic()
            if event.is_outage:
                self.find("no new flow is answered", self.traffic["subscriber"].await_outcome(False, since, TIMEOUT_S))
                since = time.monotonic()
            else:
                self._check_traffic(self.traffic, since)
            self.find("status is true", self._status.take_problems(since))
        await_whole(self.lab)
        since = time.monotonic()
        self._check_traffic(self.traffic, since)
        self._check_public_addresses()
        for host, traffic in self.traffic.items():
            if self._findings[f"connections of {host} live"]:  # the next event needs new ones in their place
                self.find(f"new connections of {host} are made", traffic.broken_connections(TIMEOUT_S))
        self._check_forbidden()
        if event.loses_records:
            self._records.excuse(began)
        self._conclude()

    def end(self) -> None:
        self._event = "the evening"
        self.find("status is true", self._status.take_problems(time.monotonic()))
        self._status.end()
        for traffic in self.traffic.values():
            traffic.end()
        probes = [probe for traffic in self._all_traffic for probe in traffic.probes]
        with contextlib.suppress(Failure):
            eventually(lambda: not self._records.compare(probes)[1], "the last records come", TIMEOUT_S)
        too_many, too_few = self._records.compare(probes)
        self.find("records count nothing twice", too_many)
        self.find("records lose only what the manual lists", too_few)
        self._check_forbidden()
        self._conclude()
        self._report.figure("datagrams answered", f"{sum(bool(probe.seen_as) for probe in probes)} of {len(probes)}")
