"""The JSON of the nodes, the commands and the console, and the nodes' metrics, are as pinned_answers.txt and pinned_metrics.txt say.

After a change that is meant, run this file with GLOCAL_PINS=renew, and read the diff. If an answer differs from run to run and both are
right, GLOCAL_PINS=vary marks the difference as optional. shapes.py explains the file."""

import contextlib
import http.client
import json
import os
import re
import subprocess
import time
import urllib.parse
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from testbed import TOP, ClusterFile, Failure, eventually
from testbed.access import account
from testbed.provider.network import GOOD, SUBSCRIBER, await_whole
from testbed.web import WebServer, url
from tests.system.observation.shapes import Shapes, differences, facts_text, read_facts, renewed, varied

pytestmark = pytest.mark.quick

ANSWERS, METRICS = (Path(__file__).with_name(f"pinned_{name}.txt") for name in ("answers", "metrics"))
MODE = os.environ.get("GLOCAL_PINS")
WORDS = r"HTTP|EXIT|code|phase|action|state|word|role|roles\[]|bfd|holder|result|stage|driver|policy|encryption"
VARYING = "|".join((r"\.(drops|drops_by_reason|by_path|missing|failures|problems|latency_buckets|nodes|edges|sets|chains|rules)\.[^.]*",
                    r"\.(dc\d|sub\d|border\d|store3|cgnat)", r"@state_of_(supervisor|vnf_host)\.[^.]*", r"@state_of_mano\.[^.]*-\d",
                    r"@state_of_flow_exporter\.\w+\.[^.]*", r"\.value_decoded\.(service|class)_[^.]*"))
SHARED = {
    "actor": r"^(?!.*brief).*\.actors\[]", "state of {kind}": r"@actor\.state", "fields of {what}": r"\.steps\[]\.fields",
    "edge": r"^(GET status|glocal status|console cluster).*\.edge", "store": r"(EACH\[]|nodes\[]|status)\.store", "mano": r"\.mano",
    "service": r"(catalogue at \w+|service ls|\.tables)\.services\[]", "class": r"(catalogue at \w+|vnf ls|\.tables)\.classes\[]",
    "instance": r"(instances at \w+|vnf instances|\.tables)\.instances\[]|explain\.chain\[]", "match": r"\.(match|when)\[]",
    "event": r"^(glocal|console) events.*\.(events|BODY)\[]", "usage of a flow": r"\.flows\[]\.usage", "bypass": r"\.bypass\[]",
    "dead letter": r"\.dead_letters\[]", "change": r"\.changes\[]", "health": r"\.health", "message": r"\.messages\[]",
    "move": r"\.moves\[]", "peer": r"\.peers\[]", "plan": r"\.plan", "position": r"\.position",
}

EDGE, BORDER, DATA_CENTRE, STORE = "sub1", "border1", "dc1", "store3"
STORES = DATA_CENTRE, "dc2", STORE
PORT, MAP_SERVER, RADIUS = 20000, "10.255.0.23", "10.255.0.21:1813"
FLOW, FLOW6 = f"tcp {SUBSCRIBER.v4}:{PORT} > {GOOD.v4}:80", f"tcp [{SUBSCRIBER.v6}]:{PORT + 1} > [{GOOD.v6}]:80"
NEW_FLOW, REJECTED_FLOW = f"tcp {SUBSCRIBER.v4}:1234 > {GOOD.v4}:80", f"tcp 10.1.0.99:1234 > {GOOD.v4}:80"
MATCH = f"src={SUBSCRIBER.v4},proto=tcp,dport=80"
SERVICE_ACTOR = f"edge/{EDGE}/service/internet"
SERVICE = "services: [{name: extra, priority: 300, match: [{protocol: tcp, destination_ports: %d}], chain: [firewall]}]"
PLAN = """traffic: [{name: rows, store: user, rate: 20}]
steps: [{at: 100ms, link: border2, delay: 1ms, for: 200ms}]
duration: 1s
expect: {lost_writes: 0}"""


class Survey:
    """Asks questions, and keeps the last answer to each."""

    def __init__(self, lab):
        self.lab, self.answers, self.routes = lab, {}, set()
        self._pinned = read_facts(ANSWERS.read_text())
        self._repeatable = {}
        self._console = urllib.parse.urlsplit(lab.start("ui", "--allow-changes", stderr=None).line())

    def _ask(self, question, ask, is_repeatable):
        self.answers[question] = ask()
        if is_repeatable:
            self._repeatable[question] = ask
        return self.answers[question]

    def _request(self, node, target, body=None):
        self.routes.add(("get" if body is None else "post", target.partition("?")[0]))
        answer = self.lab.api(node).request(target, body)
        return {"HTTP": answer.status, **(answer.json if answer.headers.get_content_type() == "application/json" else {})}

    def get(self, node, target):
        self._ask(f"GET {target} at {node}", lambda: self._request(node, target), True)

    def get_each(self, nodes, target):
        self._ask(f"GET {target} at {', '.join(nodes)}", lambda: {"EACH": [self._request(node, target) for node in nodes]}, True)

    def post(self, node, target, body, note="", is_repeatable=False):
        return self._ask(f"POST {target} at {node}{note}", lambda: self._request(node, target, body), is_repeatable)

    def session(self, node, start, request, key, is_whole):
        """Starts a trace or a capture, which `key` names, reads it until the answer is whole, and stops it."""
        def ask():
            started = self._request(node, start, request)
            subject, session = start.removesuffix("/start"), {key: started[key]}
            since = {"after": started["next"]} if "next" in started else {}
            read = eventually(lambda: is_whole(got := self._request(node, f"{subject}/read", session | since)) and got, "it has data")
            return {"START": started, "READ": read, "STOP": self._request(node, f"{subject}/stop", session)}

        self._ask(f"POST {start} at {node}", ask, True)

    def stream(self, node, target, *kinds):
        def ask():
            with self.lab.api(node).stream(target) as stream:
                eventually(lambda: stream.of(*kinds) if kinds else stream.events, f"{target} brings events")
                return {"STREAM": list(stream.events)}

        self.routes.add(("get", target.partition("?")[0]))
        self._ask(f"GET {target} at {node}", ask, True)

    def command(self, line, *more, at=None, is_repeatable=True, **options):
        """`line` names the question. The words of `more` differ from run to run, or have spaces."""
        def ask():
            words = [*line.split(), *more, "-o", "json"]
            done = self.lab.glocal(*(["exec", at, "--", *self.lab.glocal.program] if at else []), *words, check=False, **options)
            if line.startswith(("scan", "watch")):
                return {"EXIT": done.returncode, "LINES": [json.loads(each) for each in done.stdout.splitlines()]}
            return {"EXIT": done.returncode, **(json.loads(done.stdout) if done.stdout else {"COMPLAINT": done.stderr})}

        return self._ask(f"glocal {line}", ask, is_repeatable)

    def change(self, line, *more, **options):
        return self.command(line, *more, is_repeatable=False, **options)

    def console(self, target, body=None):
        def ask():
            connection = http.client.HTTPConnection(self._console.netloc, timeout=60)
            connection.request("POST" if body else "GET", f"/api/{urllib.parse.quote(target, safe='/?&=')}", body and json.dumps(body),
                               {"Authorization": f"Bearer {self._console.fragment.removeprefix('token=')}"})
            with connection.getresponse() as response:
                answer = json.load(response)
            return {"HTTP": response.status, **(answer if isinstance(answer, dict) else {"BODY": answer})}

        self._ask(f"console {target} {json.dumps(body) if body else ''}".strip(), ask, True)

    def _shapes(self):
        return Shapes(self.answers, WORDS, VARYING, SHARED)

    def settle(self, timeout_s=30):
        """Before the cluster is changed. Nodes learn of a change one after the other, so what differs is asked again."""
        def is_settled():
            shapes = self._shapes()
            new, missing = differences(shapes.facts(self._pinned), self._pinned)
            concerned = {question for paragraph, _, _ in new | missing for question in shapes.questions_of[paragraph]}
            unsettled = concerned & self._repeatable.keys()
            self.answers |= {question: self._repeatable[question]() for question in unsettled}
            return not unsettled

        with contextlib.suppress(Failure):  # the test names what still differs
            eventually(is_settled, "all answers are as pinned", timeout_s)

    def differences(self):
        new, missing = differences(self._shapes().facts(self._pinned), self._pinned)
        return sorted(f"{paragraph}: {place} {verb} {found}" for verb, facts in (("is now", new), ("is no longer", missing))
                      for paragraph, place, found in facts)

    def renew(self, how):
        self._pinned = how(self._shapes().facts(self._pinned), self._pinned)
        ANSWERS.write_text(facts_text(self._pinned))


def start_provider(lab):
    """With a Map-Server, and a connection of each IP version that goes on."""
    file = ClusterFile.shipped("isp")
    file["faults"] = "allowed"
    file.node(STORE)["roles"].append("lisp")
    file["lisp"] = {"sites": [{"name": "branch", "prefixes": ["192.168.0.0/16"], "accept_more_specifics": True,
                               "keys": [{"secret": "word"}]}]}
    lab.up(file)
    await_whole(lab)
    WebServer(lab, "upstream", directives="keepalive_requests 100000;")
    for port, site, flow in zip((PORT, PORT + 1), GOOD, (FLOW, FLOW6)):
        lab["subscriber"].start("curl", "-s", "--noproxy", "*", "--local-port", port, "--rate", "10/s", url(site, "?[1-99999]"),
                                stdout=subprocess.DEVNULL)
        eventually(lambda: lab.glocal.succeeds("flow", "show", flow), "the flow is there")


def ask_for_changes(ask):
    """They also give the later questions something to show."""
    lab = ask.lab
    ask.change("set load kids -", input=f"{SUBSCRIBER.v4} alice\n{SUBSCRIBER.v6} alice\n")
    ask.change("set add suspended 10.1.0.99 10.1.0.98 --label bob --down 10M --up 1M")
    ask.change("set remove suspended 10.1.0.98")
    ask.post(STORE, "sets/plan", {"name": "kids", "down": "100M", "up": "unlimited"})
    upload = ask.post(STORE, "sets/upload", {"members": "192.0.2.18\n"})["upload"]
    ask.post(STORE, "sets/load", {"name": "adult", "members": "192.0.2.19\n", "upload": upload})
    ask.post(STORE, "sets/add", {"name": "spare", "members": "10.9.0.0/16\n10.8.0.0/16"})
    ask.post(STORE, "sets/add", {"name": "spare", "members": "nonsense"}, ", with a bad line")
    ask.post(STORE, "sets/remove", {"name": "spare", "members": "10.8.0.0/16"})
    ask.post(STORE, "sets/change", {"name": "spare", "add": "10.7.0.0/16", "remove": "10.9.0.0/16"})
    ask.post(STORE, "sets/delete", {"name": "spare"})
    ask.post(EDGE, "sets/delete", {"name": "spare"})
    ask.change("subscriber load -", input="10.1.0.97 erin down=10M up=1M sets=suspended\nname=fred\nname=gail\n")
    upload = ask.post(STORE, "subscribers/upload", {"records": "10.1.0.97 erin down=10M up=1M sets=suspended\n"})["upload"]
    ask.post(STORE, "subscribers/load", {"records": "name=fred\n", "upload": upload, "dry_run": True})
    ask.post(STORE, "subscribers/set", {"name": "fred", "add_sets": ["kids"]})
    ask.post(STORE, "subscribers/remove", {"names": ["gail"]})

    eventually(lambda: account(lab[DATA_CENTRE], RADIUS, "only-for-labs", "Start", "carol", "Framed-IP-Address = 10.1.0.50"),
               "RADIUS answers")
    lab["subscriber"].run("ip", "address", "add", "10.1.0.99/24", "dev", "eth0")
    lab["subscriber"].start("ping", "-I", "10.1.0.99", GOOD.v4, stdout=subprocess.DEVNULL)
    eventually(lambda: lab["subscriber"].succeeds("bash", "-c", f"echo > /dev/udp/{GOOD.v4}/53") and
               lab.glocal.succeeds("flow", "show", f"{GOOD.v4}:53"), "a flow is there that can end")
    ask.change(f"flow end {GOOD.v4}:53")

    ask.change("nat forward add tcp 198.51.100.0:30022 10.1.0.7:22")
    forward = {"protocol": "udp", "public": "198.51.100.0:30053"}
    ask.post(STORE, "nat/forwards/add", forward | {"to": "10.1.0.7:53"})
    ask.post(STORE, "nat/forwards/remove", forward)
    for eid in "192.168.8.0/24", "192.168.9.0/24":
        ask.post(STORE, "lisp/map", {"eid": eid, "rlocs": ["10.0.4.2"]}, f", {eid}")
    ask.post(STORE, "lisp/unmap", {"eid": "192.168.8.0/24"})
    ask.post(EDGE, "log", {"level": "info"})

    ask.change("service apply -", input=SERVICE % 1)
    ask.change("service diff -", input=SERVICE % 2)
    ask.post(STORE, "catalogue/apply", {"text": SERVICE % 2, "file": "extra.yaml"})
    ask.post(STORE, "catalogue/apply", {"text": SERVICE % -1, "file": "extra.yaml"}, ", invalid")
    ask.post(STORE, "catalogue/rollback", {"kind": "service", "name": "extra"})
    ask.post(STORE, "catalogue/remove", {"kind": "service", "name": "extra"})
    ask.change("service rollback extra")
    ask.change("service rm extra")
    ask.change("vnf apply -", input="vnf_classes: [{name: spare, stateful: false}]")
    ask.change("vnf diff -", input="vnf_classes: [{name: spare, stateful: true}]")
    ask.change("vnf rm spare")
    ask.change("vnf rollback spare")
    ask.post(STORE, "edge/drain", {"edge": "sub2"})
    ask.post(STORE, "edge/drain", {"edge": "sub1"}, ", the last edge")
    ask.change("fault link sub2 --delay 1ms")


def ask_for_instances(ask):
    def by_commands():
        ask.change("vnf start blocker-3 --class blocker --at dc1")
        ask.change("vnf move blocker-3 --to dc2")
        ask.change("vnf end blocker-3")

    def by_routes():
        instance = {"instance": "spare-1"}
        ask.post(STORE, "vnf/start", instance | {"class": "spare", "at": "dc1"})
        eventually(lambda: runs_at("dc1"), "spare-1 runs", 60)
        ask.post(STORE, "vnf/move", instance | {"to": "dc2"})
        eventually(lambda: runs_at("dc2"), "spare-1 has moved", 60)
        ask.post(STORE, "vnf/drain", instance)
        ask.post(STORE, "vnf/end", instance)
        eventually(lambda: not ask.lab.instance("spare-1"), "spare-1 has ended", 60)

    def runs_at(node):
        return ask.lab.instance("spare-1").items() >= {"node": node, "phase": "running", "healthy": True, "moves_to": ""}.items()

    with ThreadPoolExecutor() as pool:
        for each in pool.submit(by_commands), pool.submit(by_routes), pool.submit(ask.change, "vnf drain blocker-2"):
            each.result()


def ask_the_store(ask):
    row = {"table": "user", "key": "greeting", "value": "hello"}
    ask.change("put user count 1")
    ask.change("put user count 2 --if-absent")
    version = ask.post(EDGE, "store/put", row)["version"]
    ask.post(EDGE, "store/put-if-absent", row)
    ask.post(EDGE, "store/compare-and-set", row | {"expected": version, "value": "hi"})
    ask.post(EDGE, "store/compare-and-set", row | {"expected": version, "value": "late"}, ", too late")
    ask.post(EDGE, "store/batch", {"operations": [{"operation": "put", **row, "key": "other"}, {"operation": "put-if-absent", **row},
                                                  {"operation": "get", "table": "user", "key": "count"}]})
    ask.post(EDGE, "store/erase", {"table": "user", "key": "other"})
    ask.change("erase user count")
    lease = {"lease": ask.post(EDGE, "store/lease/grant", {"ttl_ms": 60_000})["lease"]}
    ask.post(EDGE, "store/lease/renew", lease)
    ask.post(EDGE, "store/lease/revoke", lease)
    ask.post(STORE, "store/rebalance", {"dry_run": True})
    ask.post(STORE, "store/drain", {"node": STORE, "undo": True})
    ask.change(f"store drain {STORE} --undo")
    for target in ("get?table=user&key=greeting", "get?table=user&key=greeting&encoding=base64", "get?table=user&key=none",
                   "scan?table=user", "scan?table=instances&limit=1&encoding=base64"):
        ask.get(STORE, f"store/{target}")
    ask.get_each((EDGE, *STORES), "store/status")
    ask.get_each(STORES, "store/slot?slot=0")
    ask.stream(EDGE, "store/watch?table=user&key=greeting", "live")
    for line in "get user greeting", "watch user greeting --count 1", "store status", "store rebalance --dry-run":
        ask.command(line)
    for table in "user catalogue instances flows translations paths status digests links mappings".split():
        ask.command(f"scan {table}")


def ask_for_traces(ask):
    limits = {"count": 1, "seconds": 60}
    ask.session(EDGE, "trace/start", {"match": MATCH, **limits}, "session", lambda read: "sent" in (step["what"] for step in read["steps"]))
    ask.session(EDGE, "capture/start", {"match": MATCH, **limits}, "session", lambda read: read["packets"])
    ask.session(EDGE, "actors/trace", {"match": "*", **limits}, "id", lambda read: read["messages"])
    ask.post(EDGE, "trace/pause-switch", {"seconds": 1})
    ask.post(EDGE, "trace/simulate", {"packet": NEW_FLOW}, is_repeatable=True)
    ask.command(f"actors trace * --node {EDGE} --count 3")
    ask.command("trace --count 1 --live", FLOW)
    ask.command("trace --simulate", NEW_FLOW)
    ask.command(f"trace --at {EDGE} --simulate", REJECTED_FLOW)

    captured = ask.lab.directory / "captured.pcapng"
    ask.lab.glocal("capture", f"{FLOW} port=subscribers", "--at", EDGE, "--count", 3, "-w", captured)
    ask.command(f"replay --edge {EDGE} --steps", captured, "--config", ask.lab.directory / "cluster.yaml")


def ask_the_nodes(ask):
    for target in "/api/v1", "status", "counters", "actors":
        ask.get_each((EDGE, *STORES), target)
    for target in (f"actors?state=brief&name={SERVICE_ACTOR}", "deadletters", "events", "log", "faults", "flows", "flows?count=by_path",
                   "flows?limit=1", f"flows?tuple={FLOW}", f"flows/decision?tuple={FLOW}", f"flows/sessions?tuples={FLOW}", "flows/usage",
                   "paths", "translations", "traffic", "links", "vrrp", "drops?addresses=10.1.0.99", "sets/edge",
                   "subscribers/edge?wanted=alice", "no-such-route"):
        ask.get(EDGE, target)
    for target in "flows/search", "translations/search":
        ask.get_each(STORES, target)
    for target in ("catalogue", "catalogue/show?kind=service&name=internet", "catalogue/history?kind=service&name=extra", "instances",
                   "edges", "secret", "sets", "sets/members?name=kids", "sets/find?label=bob", "subscribers/usage",
                   "subscribers/holders?label=carol", "nat", "nat/who?public=198.51.100.0:30001", "nat/forwards", "lisp/registrations",
                   "subscribers/hours?label=alice", "subscribers/record?name=erin", "subscribers/records", "subscribers/unknown",
                   "subscribers/export", "sets/find?label=erin", "lisp/subscribers", "lisp/requesters"):
        ask.get(STORE, target)
    for target in "health", "vnf/logs?instance=fw-1":
        ask.get(DATA_CENTRE, target)
    ask.get_each(STORES[:2], f"nat/edge?address={SUBSCRIBER.v4}")
    for target in "bgp", "routes":
        ask.get(BORDER, target)
    ask.stream(EDGE, "events/watch")


def ask_the_commands(ask):
    file = ask.lab.directory / "cluster.yaml"
    ask.command("check", file)
    ask.command("check /dev/stdin", input="cluster: 1\nnodez: []")
    ask.command("doctor")
    certificates = ask.lab.directory / "certs"
    ask.lab.glocal("certs", "init", file, "--dir", certificates)
    ask.lab.glocal("certs", "issue", file, EDGE, "--dir", certificates)
    ask.command("certs show --dir", certificates)
    ask.command("service test", file, "servers", "--flows", 10)
    ask.command("service test --flow", f"tcp {SUBSCRIBER.v4}:1234 > 10.2.0.67:80", file, "servers")
    ask.command(f"lisp query 192.168.9.1 --server {MAP_SERVER}", at=EDGE)
    ask.command("lisp decode", "10000001 1122334455667788 0000 0001 0a000302 0018 0001 c0a80200")
    ask.command("flow show", FLOW)
    ask.command("chain explain", FLOW)
    ask.command("chain show", str(ask.lab.glocal.json("flow", "show", FLOW)["flows"][0]["path"]))
    for line in ("status", "log", "events", "events --incidents", "flow ls", "chain ls", "service ls", "service show internet",
                 "service history extra", "service top --sample 0.3", "vnf ls", "vnf show cgnat", "vnf history spare", "vnf instances",
                 "vnf logs fw-1", "edge ls", "secret status", "bgp status", "vrrp status", "route ls", "set ls", "set show kids",
                 "set find bob", "subscriber show alice", "subscriber show bob", "subscriber show carol",
                 "subscriber usage", "subscriber usage alice --hours", "nat ls", "nat forward ls",
                 "nat who 198.51.100.0:30001", "lisp registrations", "lisp subscribers", "lisp cache", "fault ls", "fault history",
                 f"actors ls --node {STORE}", f"actors tree --node {STORE}", f"actors show {SERVICE_ACTOR}", "actors deadletters"):
        ask.command(line)
    ask.command("subscriber show carol --at", time.strftime("%FT%TZ", time.gmtime(time.time() + 1)))


def ask_the_console(ask):
    for target in ("cluster", "events", "events?kind=change", "flows", f"flows?q={FLOW}", "paths?service=internet", "nodes/nat/edge",
                   f"nodes/actors?node={EDGE}&name={SERVICE_ACTOR}", "nodes/vnf/logs?node=dc1&instance=fw-1",
                   "global/catalogue/show?kind=service&name=internet", "global/catalogue/history?kind=service&name=extra"):
        ask.console(target)
    ask.console("run", {"command": "trace", "options": {"simulate": NEW_FLOW}})
    ask.console("run", {"command": "vnf drain", "target": "fw-1", "only_show": True})
    ask.console("run", {"command": "vnf drain", "target": "none"})


def ask_for_disruptions(ask):
    """Last, as they would change the other answers."""
    ask.lab.glocal("fault", "heal")
    ask.change("fault run", ask.lab.write("plan.yaml", PLAN))
    ask.post("sub2", "faults/inject", {"id": "0123abcd", "fault": {"link": "sub2", "delay": "1ms", "for": "1min"}})
    ask.post("sub2", "faults/heal", {"id": "0123abcd"})
    ask.post("sub2", "actors/stall", {"name": "edge/sub2/service/internet", "ms": 1})
    ask.post("sub2", "actors/kill", {"name": "edge/sub2/service/internet"})
    ask.post(STORE, "secret/advance", {"step": ask.lab.api(STORE).json("secret")["step"]})
    ask.change("nat forward rm tcp 198.51.100.0:30022")
    ask.post(STORE, "flows/end", {"prefixes": ["10.1.0.99/32"]})
    ask.change("subscriber disconnect alice")


def metric_families(lab):
    """A line for each, with the names of its labels, its type and its help."""
    labels, said = defaultdict(set), defaultdict(dict)
    for node in EDGE, BORDER, *STORES:
        for line in lab.api(node).request("/metrics").body.decode().splitlines():
            if comment := re.fullmatch(r"# (HELP|TYPE) (\w+) (.*)", line):
                family = comment[2]
                said[family][comment[1]] = comment[3]
            elif line:
                labels[family] |= set(re.findall(r'(\w+)="(?:\\.|[^"\\])*"', line))
    return {f"{family}{{{','.join(sorted(labels[family]))}}} {its['TYPE']}: {its['HELP']}" for family, its in said.items()}


@pytest.fixture(scope="module")
def survey(module_lab):
    start_provider(module_lab)
    ask = Survey(module_lab)
    for questions in ask_for_changes, ask_for_instances, ask_the_store, ask_for_traces, ask_the_commands, ask_the_nodes, ask_the_console:
        questions(ask)
    ask.settle()
    ask.metrics = metric_families(module_lab)
    ask_for_disruptions(ask)
    return ask


def test_all_answers_have_their_pinned_shapes(survey):
    if MODE:
        survey.renew({"renew": renewed, "vary": varied}[MODE])
    if found := survey.differences():
        pytest.fail("\n".join(found), pytrace=False)


def test_the_metrics_are_the_pinned_ones(survey):
    """A line that begins with `?` is of a family that comes and goes."""
    lines = METRICS.read_text().splitlines()
    optional = {line[1:] for line in lines if line.startswith("?")}
    pinned, served = {line for line in lines if not line.startswith("?")}, survey.metrics - optional
    if MODE:
        optional |= pinned ^ served if MODE == "vary" else set()
        METRICS.write_text("".join(f"{'?' * (line in optional)}{line}\n" for line in sorted(served | optional)))
    elif found := [f"{'new' if line in served else 'gone'}: {line}" for line in sorted(pinned ^ served)]:
        pytest.fail("\n".join(found), pytrace=False)


def listed_routes(survey):
    answers = survey.answers[f"GET /api/v1 at {EDGE}, {', '.join(STORES)}"]["EACH"]
    return {(method, target.removeprefix("/api/v1/")) for answer in answers for method in ("get", "post") for target in answer[method]
            if target != "/metrics"}


def test_each_route_that_a_node_lists_is_asked(survey):
    assert listed_routes(survey) == survey.routes - {("get", "/api/v1"), ("get", "no-such-route")}


def test_the_manual_has_the_routes_that_the_nodes_list(survey):
    rows = re.findall(r"^\|`(GET|POST) /(.*?)`", (TOP / "docs/api-routes.md").read_text(), re.MULTILINE)
    assert {(method.lower(), name) for method, name in rows} == listed_routes(survey)
