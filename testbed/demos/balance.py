"""VNFs are watched, balanced and replaced by the edges, while web traffic and downloads go on through firewall and
optimiser. Each act breaks or loads something, checks what the edges made of it by counters that are not glocal's, and
prints its figures. Exit 1 when one fails, 0 when all hold.

An act is a function below that takes a `Stage`, decorated with @act; acts run in the order they are written in."""

import signal
import time

from testbed import ClusterFile, Failure, eventually
from testbed.functions import instances
from testbed.report import add_offload_option, demo_parser, run_demo
from testbed.steady_downloads import SteadyDownloads, flows_to
from testbed.web import GOOD as SITE, WebServer

OPTIMISERS = ("opt-1", "opt-2")
SITE_PORT, MEDIA_PORT = 80, 8081
VISITOR, VISITOR_PORT = "10.1.0.99", 40001

# Begun by turns, so that each path gets some of both: wrk's connections carry more.
TURNS, DOWNLOADS_A_TURN, WRK_CONNECTIONS_A_TURN = 4, 6, 6
LONGEST_OUTAGE_S = 1.0
EVEN = 1.15
WINDOW_S = 3
ACTS = []


def act(function):
    ACTS.append(function)
    return function


class Stage:
    """The cluster, the traffic through it, and what the acts ask of both."""

    def __init__(self, lab, report):
        self.lab, self.report = lab, report
        web = WebServer(lab, ports=(SITE_PORT, MEDIA_PORT), directives="access_log off; keepalive_requests 1000000; limit_rate 40k;")
        (web.root / "page").write_bytes(bytes(20_000))
        (web.root / "film").write_bytes(bytes(600_000))
        self.downloads, self.wrks = SteadyDownloads(lab), []
        for _ in range(TURNS):
            self.downloads.add(DOWNLOADS_A_TURN)
            self.wrks.append(self.start_wrk(WRK_CONNECTIONS_A_TURN, "1h"))
            eventually(lambda: len(flows_to(lab, SITE_PORT)) >= len(self.wrks) * WRK_CONNECTIONS_A_TURN, "wrk is connected")

    def start_wrk(self, connections, duration):
        return self.lab["subscriber"].start("wrk", "-t1", f"-c{connections}", f"-d{duration}", "--timeout", "10s", f"http://{SITE}/page")

    def crossing(self, instance):
        """Flows whose published path crosses the instance."""
        paths = {path["id"]: path["instances"] for path in self.lab.glocal.json("chain", "ls")["paths"]}
        return sum(instance in paths.get(flow["path"], ()) for flow in self.lab.glocal.json("flow", "ls")["flows"])

    def packet_rates(self, names):
        """Packets per second into each, by the kernel's own counters."""
        def count():
            return {i: sum(self.lab[i].interface_counters(arm)["rx_packets"] for arm in ("in", "out")) for i in names}
        before, began = count(), time.monotonic()
        time.sleep(WINDOW_S)
        after, took = count(), time.monotonic() - began
        return {i: (after[i] - before[i]) / took for i in names}

    def check_outage(self, since, what):
        longest, broken = self.downloads.longest_pause_s(since), self.downloads.broken()
        self.report.check(longest <= LONGEST_OUTAGE_S and not broken, f"{what}: the downloads go on",
                          f"longest pause of {self.downloads.count} downloads {longest * 1e3:.0f} ms, {broken} broken")
        self.report.figure(f"longest outage, {what}", f"{longest * 1e3:.0f} ms")

    def check_lost(self, before, what):
        lost = {why: count - before.get(why, 0) for why, count in self.lab.drops().items() if count != before.get(why, 0)}
        self.report.check(not lost, f"no edge dropped a packet during {what}", f"{lost}")

    def instances(self, vnf_class):
        return [i for i in instances(self.lab).values() if i["class"] == vnf_class]

    def start_fetching(self, host, port, page="page", seconds=6):
        """Four requests at once, each on a connection of its own. It prints curl's exit codes."""
        return self.lab[host].start("sh", "-c", f"for i in 1 2 3 4; do (curl --silent --max-time {seconds} --output /dev/null "
                                                f"http://{SITE}:{port}/{page}; echo $?) & done; wait")

    def fetch(self, host, port, seconds=6):
        return [int(code) for code in self.start_fetching(host, port, seconds=seconds).finish().split()]

    def change_optimiser(self, **keys):
        optimiser = self.lab.file.vnf_class("tcp-optimiser")
        optimiser.update(keys)
        self.lab.apply(vnf_classes=[optimiser])

    def fail(self, instance, how, what):
        """Breaks a working instance under traffic, by a mode of `glocal fault vnf` or a command inside it: its flows have to be
        elsewhere before anybody notices."""
        eventually(lambda: self.crossing(instance) > 0, f"{instance} has flows")
        moving, began = self.crossing(instance), time.monotonic()
        self.lab.glocal(*(("fault", "vnf", instance, how) if how.startswith("--") else ("exec", instance, "--", "sh", "-c", how)))
        eventually(lambda: self.crossing(instance) == 0, f"no path crosses {instance}", timeout_s=10)
        self.lab.glocal("fault", "heal")
        time.sleep(3)  # for a pause that has yet to end
        self.check_outage(began, f"{what} at {instance}, {moving} flows")

    def check_web(self):
        lines = [line.strip() for wrk in self.wrks for line in wrk.stop(signal.SIGINT).splitlines()]  # it says what it saw
        failed = [line for line in lines if line.startswith(("Socket errors", "Non-2xx"))]
        served = sum(int(line.split()[0]) for line in lines if " requests in " in line)
        self.report.check(served and not failed, "no web request failed", "; ".join([f"{served} requests", *failed]))

    def await_healthy(self, instance):
        """By its edge's own word: the store's may be a moment old."""
        eventually(lambda: any(i["name"] == instance and i["healthy"] for node in self.lab.nodes().values()
                               for i in node.get("edge", {}).get("instances", ())), f"{instance} is healthy again")


@act
def overload(stage):
    """All flows on one optimiser, and the other comes back: the load evens out, and no download notices."""
    hot, cold = OPTIMISERS
    began = time.monotonic()
    with stage.lab.fault("vnf", cold, "--swallow"):
        eventually(lambda: stage.crossing(cold) == 0, f"all flows cross {hot}")
    stage.await_healthy(cold)
    restored = time.monotonic()

    def is_even():
        rates = stage.packet_rates((hot, cold))
        return max(rates.values()) / (sum(rates.values()) / 2) <= EVEN and rates

    rates = eventually(is_even, "the load is even", timeout_s=40)
    uneven = max(rates.values()) / (sum(rates.values()) / 2)
    stage.report.check(uneven <= EVEN, "the load evens out after an overload",
                       ", ".join(f"{i} {rate:.0f} packets/s" for i, rate in rates.items()))
    stage.report.figure("max/mean of the optimisers after an overload", f"{uneven:.2f}")
    stage.report.figure("time until the load was even", f"{time.monotonic() - restored - WINDOW_S:.0f} s")
    stage.check_outage(began, "overload")


@act
def forwarding_off(stage):
    """An instance that is there and swallows everything."""
    stage.fail("opt-1", "--swallow", "forwarding off")
    stage.await_healthy("opt-1")


@act
def link_down(stage):
    """An instance dies, and its links go down."""
    stage.fail("fw-1", "--kill", "link down")
    stage.await_healthy("fw-1")


@act
def process_killed(stage):
    """An instance that forwards, but not as it should: one of its processes is gone."""
    mine = "for p in /proc/[0-9]*; do [ \"$(readlink $p/ns/net)\" = \"$(readlink /proc/self/ns/net)\" ] && [ \"$(cat $p/comm)\" = nft ] && kill -9 ${p#/proc/}; done; true"
    stage.fail("fw-2", mine, "process killed")
    stage.await_healthy("fw-2")
    healthy = {i["name"] for of in ("tcp-optimiser", "firewall") for i in stage.instances(of) if i.get("healthy")}
    stage.report.check(healthy >= {"opt-1", "opt-2", "fw-1", "fw-2"}, "what broke was made anew, each in its place", ", ".join(sorted(healthy)))


@act
def moved(stage):
    """An operator moves an optimiser to the other datacentre and back."""
    began, lost = time.monotonic(), stage.lab.drops()
    for node in ("dc2", "dc1"):
        took = time.monotonic()
        stage.lab.glocal("vnf", "move", "opt-1", "--to", node)
        stage.report.figure(f"opt-1 to {node}, until its old place is gone", f"{time.monotonic() - took:.1f} s")
    stage.check_outage(began, "a move there and back")
    stage.check_lost(lost, "the moves")


@act
def drained(stage):
    """An optimiser is drained, so that one could work on it."""
    began, lost, moving = time.monotonic(), stage.lab.drops(), stage.crossing("opt-2")
    stage.lab.glocal("vnf", "drain", "opt-2")
    stage.report.check(stage.crossing("opt-2") == 0, "a drained instance has no flows", f"{moving} were led elsewhere")
    stage.check_outage(began, "a drain")
    stage.check_lost(lost, "the drain")
    stage.lab.glocal("vnf", "drain", "opt-2", "--undo")


@act
def upgraded(stage):
    """The optimisers get other rules: they are replaced one after the other."""
    began, lost = time.monotonic(), stage.lab.drops()
    stage.change_optimiser(setup=[each.replace("1360", "1300") for each in stage.lab.file.vnf_class("tcp-optimiser")["setup"]])
    eventually(lambda: not any(i["outdated"] or i["phase"] != "running" for i in stage.instances("tcp-optimiser")),
               "all optimisers have the new rules", timeout_s=40)
    took = time.monotonic() - began
    rules = [stage.lab[i].sh("nft list ruleset") for i in OPTIMISERS]
    stage.report.check(all("1300" in each for each in rules), "a changed class replaces its instances", f"{took:.0f} s for {len(rules)}")
    stage.check_outage(began, "an upgrade")
    stage.check_lost(lost, "the upgrade")


@act
def scaled(stage):
    """More connections than two optimisers are meant for, for a while."""
    def working():
        return [i["name"] for i in stage.instances("tcp-optimiser") if i.get("healthy")]

    began = time.monotonic()
    stage.change_optimiser(capacity=70, scale={"min": 2, "max": 4, "target_percent": 70})
    crowd = stage.start_wrk(60, "10s")
    eventually(lambda: len(working()) > 2, "another optimiser is there")
    stage.report.figure("from load to another instance that works", f"{time.monotonic() - began:.1f} s")
    said, _ = crowd.communicate(timeout=30)
    quiet = time.monotonic()
    served = next((line.strip() for line in said.splitlines() if "requests in" in line), said)
    stage.report.check("Socket errors" not in said, "the crowd's requests succeed", served)
    stage.report.check_eventually(lambda: len(stage.instances("tcp-optimiser")) == 2, "a class grows with its load and shrinks after it", 60,
                                  lambda _: f"shrunk {time.monotonic() - quiet:.0f} s after the load")
    stage.check_outage(began, "scaling out and in")


def owner_of(stage, source):
    """Edges whose decisions of the address's flows are published."""
    return [flow["initiator"] for flow in flows_to(stage.lab, MEDIA_PORT) if f" {source}:" in flow["tuple"]]


def same_connection(stage, host):
    """The host begins the one connection that both halves see begin: as of a subscriber who is in both."""
    stage.lab[host].run("ip", "addr", "replace", f"{VISITOR}/32", "dev", "eth0")
    return stage.lab[host].start("curl", "--silent", "--max-time", 40, "--output", "/dev/null", "--interface", VISITOR,
                                 "--local-port", VISITOR_PORT, f"http://{SITE}:{MEDIA_PORT}/film")


@act
def partitioned(stage):
    """The management network falls apart. The subscriber's edge is in the half with one store node of three."""
    half = ("sub-edge", "store3", "mano2")
    known = stage.fetch("subscriber", MEDIA_PORT)  # an edge decides alone on paths it knows
    stage.report.check(known == [0] * 4, "the media service is in use", f"curl exit {known}")
    began = time.monotonic()
    with stage.lab.fault("partition", *half, "--network", "management"):
        films = stage.start_fetching("subscriber", MEDIA_PORT, "film", 40)
        twice = [same_connection(stage, "office")]
        eventually(lambda: owner_of(stage, VISITOR), "the greater half has decided the visitor's flow")
        twice.append(same_connection(stage, "subscriber"))
        provisional = stage.fetch("subscriber", MEDIA_PORT)
        strict = stage.fetch("subscriber", SITE_PORT, seconds=4)
        majority = stage.fetch("office", SITE_PORT), stage.fetch("office", MEDIA_PORT)
        eventually(lambda: stage.lab.glocal("get", "links", "sub-edge/dc1", "--node", "dc2", "-o", "json", check=False).returncode == 6,
                   "the greater half takes the subscriber's edge for dead")
        time.sleep(2)  # what follows from that would show in the outage
    lasted = time.monotonic() - began
    stage.report.check(provisional == [0] * 4, "the smaller half serves new flows of a provisional one", f"curl exit {provisional}")
    stage.report.check(0 not in strict, "the smaller half refuses new flows of a strict service", f"curl exit {strict}")
    stage.report.check(all(codes == [0] * 4 for codes in majority), "the greater half serves both", f"curl exit {majority}")

    def published():
        """Chains by flow, when all films are known again."""
        rows = [flow for flow in flows_to(stage.lab, MEDIA_PORT) if flow["initiator"] == "sub-edge"]
        return len(rows) >= 4 and rows
    rows = eventually(published, "the smaller half's decisions are published")
    stage.report.check(len({row["tuple"] for row in rows}) == len(rows), "after it each flow has exactly one chain",
                       f"{len(rows)} flows, {time.monotonic() - began - lasted:.1f} s after the network was whole")
    eventually(lambda: int(stage.lab.actor("edge/sub-edge/service/media", "sub-edge")["yielded"]) > 0,
               "the smaller half gives up its decision of the visitor's flow")
    stage.report.check(owner_of(stage, VISITOR) == ["dc2"], "of a flow both halves decided the first published chain stands",
                       f"decided by {owner_of(stage, VISITOR)}")
    for process in twice:
        process.stop()
    said, _ = films.communicate(timeout=50)
    stage.report.check(said.split() == ["0"] * 4, "and these flows go on", f"curl exit {said.split()}")
    stage.check_outage(began, f"a partition of {lasted:.0f} s")


@act
def manos_killed(stage):
    """Every MANO is killed, for good."""
    began = time.monotonic()
    stage.lab.glocal("fault", "kill", "all of mano")
    eventually(lambda: stage.lab.glocal.json("vnf", "instances", "--node", "dc1")["mano"] == "", "no MANO is active")
    codes = stage.fetch("subscriber", SITE_PORT) + stage.fetch("office", SITE_PORT)
    stage.report.check(codes == [0] * 8, "new flows succeed without any MANO", f"curl exit {codes}")
    waiting = stage.lab.glocal("vnf", "drain", "opt-2", "--no-wait").stderr.strip()
    stage.report.check("no MANO is active" in waiting, "what waits for one says so", waiting)
    stage.check_outage(began, "without a MANO")


def run(lab, report, acts=ACTS, offload="auto"):
    file = ClusterFile.shipped("balance")
    file["flow"]["offload"] = offload
    lab.up(file)
    stage = Stage(lab, report)
    for one in acts:
        print(f"\n{one.__name__}: {one.__doc__}", flush=True)
        try:
            one(stage)
        except Failure as failure:
            report.check(False, f"{one.__name__} could be carried out", str(failure))
    print("\nall the while", flush=True)
    stage.check_web()


def main():
    parser = demo_parser(__doc__)
    parser.add_argument("acts", nargs="*", metavar="ACT", help=f"of {', '.join(one.__name__ for one in ACTS)}; all if none is given")
    add_offload_option(parser)
    options = parser.parse_args()
    unknown = set(options.acts) - {one.__name__ for one in ACTS}
    if unknown:
        parser.error(f"no act {', '.join(sorted(unknown))}")
    chosen = [one for one in ACTS if not options.acts or one.__name__ in options.acts]
    run_demo(lambda lab, report: run(lab, report, chosen, options.offload), options)


if __name__ == "__main__":
    main()
