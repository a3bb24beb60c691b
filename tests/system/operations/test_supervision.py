"""A crash in one role restarts no actor of another. A node whose supervisors give up, or that crashes, is started again and
finds its state; and what is secret is in no answer and no log, whatever is asked and however much is logged."""

import http.client
import secrets

import pytest

from testbed import ClusterFile, Failure, eventually
from testbed.web import WebServer, fetches

pytestmark = pytest.mark.quick

VICTIM, FRAGILE = "store3", "api/store"
RESTARTS_ALLOWED = 5  # of a role's supervisor, within 10 s
API, TOKEN = "127.0.0.1:9100", secrets.token_hex(32)
ALL_ROLES = "dc2"
EDGE = {f"edge/{ALL_ROLES}{part}" for part in ("", "/switch", "/controller", "/vnfs", "/xtr")}
STORE = {"store/embedded-register", "store", "store/placement"}
CLIENT_USERS = EDGE | {"store/placement", "store/digests", "store/resolver", "store/cache", f"lisp/{ALL_ROLES}", "mano", "api/watches",
                       "api/store"}
WATCHED = STORE | CLIENT_USERS | {"store/client"}
# The actor that is killed, and all of WATCHED that are restarted then.
CRASHES = {"store/digests": {"store/digests"},
           "store/resolver": {"store/resolver"},
           "store": {"store", "store/placement"},
           "store/cache": EDGE | {"store/cache"},
           f"lisp/{ALL_ROLES}": {f"lisp/{ALL_ROLES}"},
           "mano": {"mano"},
           "api/watches": {"api/watches"},
           "role/store": STORE,
           "store/client": CLIENT_USERS | {"store/client"}}


@pytest.fixture(scope="module")
def lab(module_lab):
    file = ClusterFile.shipped("figure3")
    file.node("dc1")["api"] = {"listen": API, "token_file": module_lab.write("token", TOKEN + "\n", 0o600)}
    file.node(ALL_ROLES)["roles"] = ["edge", "store", "lisp", "mano"]
    module_lab.up(file)
    WebServer(module_lab)
    assert fetches(module_lab["subscriber"])
    return module_lab


def ask(lab, node, target):
    """Empty while the node does not answer."""
    try:
        return lab.api(node).json(target)
    except (OSError, http.client.HTTPException, Failure):
        return {}


def actor_ids(lab, node):
    return {one["name"]: one["id"] for one in ask(lab, node, "actors").get("actors", [])}


def test_a_crash_restarts_only_what_depends_on_it(lab):
    def watched():
        """Empty while one of them does not run."""
        ids = actor_ids(lab, ALL_ROLES)
        return {name: ids[name] for name in WATCHED} if WATCHED <= set(ids) else {}

    def restarted():
        return {name for name, now in watched().items() if now != before[name]}

    for victim, expected in CRASHES.items():
        before = eventually(watched, f"{ALL_ROLES} runs all its actors")
        lab.glocal("actors", "kill", victim, "--node", ALL_ROLES)
        eventually(lambda: restarted() >= expected, f"{sorted(expected)} are restarted after {victim}")
        eventually(lambda: ask(lab, ALL_ROLES, "status").get("ready"), f"{ALL_ROLES} is ready after {victim}")
        assert eventually(restarted, f"{ALL_ROLES} lists its actors") == expected, victim
    lab.await_edges("web")
    assert fetches(lab["subscriber"])


def test_failing_too_often_ends_the_node_and_it_is_started_again(lab):
    pid = lab.nodes()[VICTIM]["pid"]
    for _ in range(RESTARTS_ALLOWED + 1):
        before = actor_ids(lab, VICTIM).get(FRAGILE)
        # Exit 5: the node gave up before it had answered.
        assert lab.glocal("actors", "kill", FRAGILE, "--node", VICTIM, check=False).returncode in (0, 5)
        eventually(lambda: ask(lab, VICTIM, "status").get("pid") != pid or actor_ids(lab, VICTIM).get(FRAGILE) not in (None, before),
                   f"{FRAGILE} is started again or the node gives up")
    lab.await_restart(VICTIM, pid)
    assert "giving up:" in lab.log(VICTIM) and "ended with status 1; starting it again" in lab.log(VICTIM)
    assert fetches(lab["subscriber"])


def test_a_killed_node_is_started_again_and_its_copies_catch_up(lab):
    def all_copies_are_current():
        state = next((one["state"] for one in ask(lab, VICTIM, "actors").get("actors", []) if one["kind"] == "store node"), {})
        return int(state.get("current", 0)) > 0 and state["current"] == state["replicas"]

    lab.kill(VICTIM)
    assert "ended with status 137; starting it again" in lab.log(VICTIM)
    eventually(all_copies_are_current, "the killed node's copies are current again")


def test_the_token_is_in_no_answer_and_no_log(lab):
    def over_tcp(token, target, *options):
        return lab["dc1"].run("curl", "--silent", "-H", f"Authorization: Bearer {token}", *options, f"http://{API}/api/v1/{target}").stdout

    lab.glocal("log", "trace")
    nodes = [node["name"] for node in lab.file["nodes"]]
    targets = ["/metrics", "/api/v1", "status", "actors", "counters", "deadletters", "flows", "paths", "log"]
    answers = [lab.api(node).request(target).body.decode() for node in nodes for target in targets]
    opened, longer, wrong = (over_tcp(shown, "status") for shown in (TOKEN, TOKEN + "x", "wrong"))
    assert '"ready"' in opened and "error" in wrong
    for answer in *answers, opened, longer, wrong, over_tcp(TOKEN, "log", "-d", '{"level": "trace"}'):
        assert answer and TOKEN not in answer

    lab.glocal("actors", "trace", "*", "--for", "500ms", "--count", "10000")
    for name in "state.json", *(f"{node}.log" for node in nodes):
        assert TOKEN.encode() not in (lab.run_directory / name).read_bytes(), name
