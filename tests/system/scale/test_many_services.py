"""A provider sells many services. Their modules share the watches of the store."""

from testbed import eventually
from testbed.large_clusters import FIRST_SOLD_PORT, with_services
from testbed.web import GOOD, WebServer, url

SERVICES, WITH_OWN_CLASS = 300, 40


def check_they_decide(lab, numbers):
    for n in numbers:
        lab["subscriber"].run("curl", "-sS", "--noproxy", "*", "--fail", "--head", "--max-time", 20, "--local-port", FIRST_SOLD_PORT + n,
                              url(GOOD))
    assert {f"sold-{n}" for n in numbers} <= {flow["service"] for flow in lab.glocal.json("flow", "ls")["flows"]}


def await_watches(lab):
    eventually(lambda: lab.actor("store/client", "sub-edge")["watches_not_live"] == 0, "all watches are live", 60)


def test_all_decide_with_few_watches_also_by_the_tuned_classifier_and_after_a_store_node_has_died(lab):
    last = SERVICES + WITH_OWN_CLASS - 1
    lab.up(with_services(SERVICES, WITH_OWN_CLASS))
    WebServer(lab)
    await_watches(lab)
    check_they_decide(lab, range(last, -1, -16))
    assert int(lab.actor("store/client", "sub-edge")["watches"]) < 100

    lab["store2"].run("kill", "-KILL", lab.nodes()["store2"]["pid"])
    await_watches(lab)
    eventually(lambda: lab.actor("edge/sub-edge/switch/rules", "sub-edge")["untuned_rules"] == 0, "the classifier is tuned", 300)
    check_they_decide(lab, range(last - 1, -1, -16))
