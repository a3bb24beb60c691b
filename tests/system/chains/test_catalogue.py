"""Services change in versions under traffic, without a failed request, and no change lets a connection past the firewall.
Of two MANOs one acts, and the other one when it is gone; with both stopped new flows are decided as ever."""

import pytest

from testbed import ClusterFile, eventually
from testbed.puppet import Puppet
from testbed.web import MALICIOUS, PageRequests, WebServer, fetches

pytestmark = pytest.mark.quick

MANOS = ("mano1", "mano2")


@pytest.fixture(scope="module")
def lab(module_lab):
    file = ClusterFile.shipped("figure3")
    for name in file.names("mano"):
        file.node(name)["roles"] = ["store"]
    for name in MANOS:
        file.add_store(name, ["mano"])
    module_lab.up(file)
    WebServer(module_lab)
    return module_lab


def service(name, port, *chain):
    return {"name": name, "match": [{"protocol": "tcp", "source": "10.1.0.0/24", "destination_ports": port}], "chain": chain}


def test_a_misspelt_class_is_refused_with_its_place(lab):
    path = lab.write("web.yaml", ClusterFile(services=[service("web", 80, "firewall", "tcp-optimizer")]))
    refused = lab.glocal("service", "apply", path, check=False)
    assert refused.returncode == 3
    assert f"{path}:" in refused.stderr and "did you mean 'tcp-optimiser'?" in refused.stderr


def test_a_service_changes_and_is_rolled_back_under_traffic(lab):
    branch = {"when": [{"protocol": "tcp", "destination_ports": 8080}], "classes": ["tcp-optimiser"]}
    path = lab.write("web.yaml", ClusterFile(services=[lab.file.service("web") | {"chain": ["firewall", branch]}]))
    difference = lab.glocal("service", "diff", path).stdout
    assert "-     chain: [firewall, tcp-optimiser]" in difference and "+       - {when: " in difference
    with PageRequests(lab["subscriber"]) as requests:
        lab.glocal("service", "apply", path)
        eventually(lambda: any(each["instances"][1:] == ["-"] for each in lab.glocal.json("chain", "ls")["paths"]),
                   "new flows go past a branch that is not for them")
        requests.await_more()
        lab.glocal("service", "rollback", "web")
        requests.await_more()
    assert requests.failed == 0
    present = lab.glocal.json("service", "show", "web")
    assert present["version"] == 3 and present["descriptor"]["chain"] == ["firewall", "tcp-optimiser"]


def test_a_standby_mano_takes_over_and_flows_and_changes_need_none(lab):
    def states():
        return {name: node.get("mano", {}).get("state") or "" for name, node in lab.nodes().items() if name in MANOS}

    assert sorted(states().values()) == ["active", "standby"]
    active, standby = sorted(MANOS, key=states().get)
    pids = [lab.nodes()[name]["pid"] for name in (active, standby)]
    lab[active].run("kill", "-STOP", pids[0])
    eventually(lambda: states()[standby].startswith("active"), "the other MANO acts", 30)
    lab[standby].run("kill", "-STOP", pids[1])
    eventually(lambda: not lab.glocal.json("service", "ls", "--node", "dc1")["mano"], "no MANO is active")
    with PageRequests(lab["subscriber"]) as requests:
        lab.apply(services=[service("web", 80, "firewall")])
        requests.await_more()
    assert requests.failed == 0
    lab[active].run("kill", "-CONT", *pids)
    eventually(lambda: sorted(states().values()) == ["active", "standby"], "one of them acts when they are back", 30)


def test_no_connection_passes_while_two_services_swap_their_ports_and_chains(lab):
    others = [service(f"other-{n}", 10_000 + n, "firewall") for n in range(300)]  # they make the rules slow to compile
    knocker = lab["subscriber"].start_program("knocker", MALICIOUS, 80)
    for guarded, unguarded in [("web", "spare"), ("spare", "web")] * 6 + [("web", "spare")]:
        lab.apply(services=[service(guarded, 80, "firewall"), service(unguarded, 8080, "tcp-optimiser"), *others])
        knocker.tell()
        tried, accepted = map(int, knocker.line().split())
        assert tried > 100 and accepted == 0
    knocker.stop()


def test_a_connection_of_no_service_meets_the_firewall_once_a_service_matches_it(lab):
    ask = "link.request('HEAD', '/body.bin'); reply = link.getresponse(); reply.read(); out = reply.status"
    client = Puppet(lab["subscriber"])
    lab.glocal("service", "rm", "web")
    eventually(lambda: fetches(lab["subscriber"], MALICIOUS, 1), "traffic of no service passes")
    # Not from an ephemeral port: the knocker's flows still have many of those, and keep their chain.
    connect = f"import http.client; link = http.client.HTTPConnection('{MALICIOUS}', timeout=3, source_address=('', 5000))"
    assert client(f"{connect}; {ask}") == 200
    lab.glocal("service", "rollback", "web")
    assert eventually(lambda: (said := client(ask)) != 200 and said, "an answer stays out", 30) == "timeout"
