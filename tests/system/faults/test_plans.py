"""A plan passes on a sound cluster, and each of its expectations fails when the damage that it is about is done behind its back."""

import json
import signal
import subprocess
from xml.etree import ElementTree

import pytest

from testbed import TOP, ClusterFile, eventually
from testbed.store import keys
from testbed.web import GOOD, MALICIOUS, WebServer

SHIPPED = TOP / "configs" / "faults" / "store-node-loss.yaml"


@pytest.fixture(autouse=True)
def figure3(lab):
    lab.up(ClusterFile.shipped("figure3"))


def start_plan(lab, **plan):
    running = lab.start("fault", "run", lab.write("plan.yaml", ClusterFile(plan)), "-o", "json", stderr=subprocess.PIPE)
    running.stderr.readline()  # its traffic flows
    return running


def test_a_plan_begins_only_if_its_traffic_flows_and_then_reports_and_tidies_up(lab):
    refused = lab.glocal("fault", "run", SHIPPED, check=False)
    assert refused.returncode == 1 and "before any fault" in refused.stderr
    assert not lab.glocal.json("fault", "history")["faults"]

    WebServer(lab)
    junit, page = lab.directory / "junit.xml", lab.directory / "report.html"
    lab.glocal("fault", "run", SHIPPED, "--junit", junit, "--report", page)
    assert [each.get("name") for each in ElementTree.parse(junit).iter("testcase")] == ["longest_outage", "lost_writes", "linearizable"]
    assert page.read_text().count("class='fault'") == 8, "both faults, in four charts"
    assert not keys(lab, "user")


def test_an_outage_over_the_limit_fails(lab):
    WebServer(lab)
    strict, junit = ClusterFile.read(SHIPPED), lab.directory / "junit.xml"
    strict["expect"]["longest_outage"] = "1ms"
    assert lab.glocal("fault", "run", lab.write("plan.yaml", strict), "--junit", junit, check=False).returncode == 1
    assert len(list(ElementTree.parse(junit).iter("failure"))) == 1


def test_ctrl_c_heals_all(lab):
    running = start_plan(lab, steps=[{"link": "dc1", "loss": "100%"}, {"vnf": "fw-1", "delay": "5ms"}], duration="1h")
    eventually(lambda: len(lab.glocal.json("fault", "ls")["faults"]) == 2, "both faults hold")
    running.send_signal(signal.SIGINT)
    running.communicate()
    assert running.returncode == 130 and not lab.glocal.json("fault", "ls")["faults"]


def test_each_check_notices_its_damage(lab):
    WebServer(lab)
    running = start_plan(lab, duration="8s", expect={"reset_connections": 0, "failed_requests": 0, "recovery": "2s"},
                         steps=[{"at": "0s", "link": "store3", "delay": "1ms", "for": "100ms"}],
                         traffic=[{"name": "films", "from": "subscriber", "download": f"{GOOD}:8080", "connections": 4},
                                  {"name": "calls", "from": "subscriber", "udp": f"{GOOD}:5004"},
                                  {"name": "rows", "store": "user", "rate": 30},
                                  {"name": "listed", "from": "subscriber", "never": f"{MALICIOUS}:80"}])
    own = eventually(lambda: [key for key in keys(lab, "user") if "/own/" in key], "the plan writes")[0]
    lab.glocal("erase", "user", own)
    for _ in range(10):  # until a client has surely read one
        lab.glocal("put", "user", own.split("/own/")[0] + "/shared/0", "999999")
    lab["web"].run("nft", "table inet harm { chain in { type filter hook input priority 0; tcp dport 8080 reject with tcp reset; "
                   "udp dport 5004 drop; }; }")
    for firewall in ("fw-1", "fw-2"):
        lab[firewall].run("nft", "flush set inet firewall malicious")

    checks = json.loads(running.communicate()[0])["checks"]
    assert len(checks) == 6
    assert not [check for check in checks if check["passed"] or check["measured"] == "nothing"]
