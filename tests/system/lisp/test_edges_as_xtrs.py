"""Our edges as xTRs. A site of Open Overlay Router (OOR) reaches a web server behind them, through a firewall at another edge. And the
web server reaches sites that other Map-Servers know: OOR's, which is asked, and that of another cluster, which is subscribed to.

    host ── xtr3 (OOR) ──┬── inet (edge, store, mano, lisp) ── web
    host ── xtr5 (OOR) ──┼── dc (edge) ── fw-1
       abroad (OOR's MS) ┴── partner (Map-Server of another cluster)"""

import pytest

from testbed import GLOCALD, ClusterFile, eventually
from testbed.lisp import (add_absent_edge, add_site_host, add_underlay, lisp_cluster, oor_site, start_nodes, start_oor_map_server,
                          start_oor_xtr)
from testbed.web import GOOD, MALICIOUS, WebServer, fetches
from tests.system.lisp.peers import query, registrations, rlocs, sender_of_data

pytestmark = pytest.mark.quick

OURS, ABROAD, PARTNER = "10.0.51.2", "10.0.66.2", "10.0.67.2"
COMMON_SITE = {"name": "common", "prefixes": ["198.19.0.0/16"], "profile": "full", "site_id": 9, "keys": [{"secret": "common"}]}


@pytest.fixture(scope="module")
def lab(oor_lab):
    lab = oor_lab
    add_underlay(lab, inet=51, dc=52, xtr3=3, xtr5=5, abroad=66, partner=67, moved=6)
    file = lisp_cluster("sites", oor_site("branch", "192.168.0.0/16"), COMMON_SITE)
    for number, name in enumerate(("inet", "dc"), 1):
        file.add_edge(name, control=f"10.0.5{number}.2:7400",
                      underlay={"rloc": f"172.31.{number}.2/24", "gateway": f"172.31.{number}.1", "interface": "wan0"})
        lab.cable((name, "wan0"), ("gateway", f"wan-{name}"), mtu=1700, offloads=False)
        lab.ip("gateway", f"address add 172.31.{number}.1/24 dev wan-{name}")
    file.node("inet").update(roles=["edge", "store", "mano", "lisp"],
                             attachments=[{"name": "internet", "gateway": "203.0.113.1/24", "interface": "att0"}])
    file["vnf_classes"] = [ClusterFile.shipped("figure3").vnf_class("firewall")]
    file.add_instance("fw-1", "firewall", "dc")
    file.add("services", name="web", match=[{"protocol": "tcp", "destination_ports": 80}], chain=["firewall"])
    lab.use(file)
    lab.add("web")
    lab.cable(("inet", "att0"), ("web", "eth0"), offloads=False)
    lab.ip("web", f"address add {GOOD}/24 dev eth0", f"address add {MALICIOUS}/24 dev eth0", "route add default via 203.0.113.1")
    start_nodes(lab, "inet", "dc")
    start_oor_xtr(lab, "xtr3", "192.168.1.0/24", resolver=OURS)
    add_site_host(lab, "xtr3", "192.168.1")
    return lab


def answer_for(lab, eid):
    code, answer = query(lab["xtr3"], eid, OURS)
    assert code == 0
    return rlocs(answer["records"][0])


def is_found_at(lab, eid, rloc):
    known = registrations(lab, "inet").get(eid)
    return known and (known["site"], rlocs(known)) == ("(found elsewhere)", [rloc])


def test_a_sites_connections_cross_the_firewall_of_another_edge(lab):
    web, inet = WebServer(lab), lab.api("inet")
    eventually(lambda: web.serves(lab["host-xtr3"]), "a page arrives", 60)
    assert not fetches(lab["host-xtr3"], MALICIOUS, 3)

    flow = next(one for one in inet.json("flows")["flows"] if f"> {GOOD}:80" in one["tuple"])
    assert (flow["service"], flow["initiator"]) == ("web", "inet")
    assert [one["instances"] for one in inet.json("paths")["paths"] if one["id"] == flow["path"]] == [["fw-1"]]
    # Whoever asks for the flow is told its chain, in its direction; for the function, where it is.
    assert answer_for(lab, flow["tuple"]) == ["path (172.31.2.2! > 172.31.1.2)"]
    source, _, destination = flow["tuple"].removeprefix("tcp ").partition(" > ")
    assert answer_for(lab, f"tcp {destination} > {source}") == ["path (172.31.2.2! > 10.0.3.2)"]
    assert answer_for(lab, "vnf:fw-1") == ["172.31.2.2"]


def test_the_site_of_another_map_server_is_asked_for_and_reached(lab):
    start_oor_map_server(lab, "abroad", {"198.18.0.0/16": 0}, key="abroad")
    # It registers there, and asks us: replies find their way.
    start_oor_xtr(lab, "xtr5", "198.18.5.0/24", resolver=OURS, servers=[ABROAD], key="abroad")
    add_site_host(lab, "xtr5", "198.18.5")
    eventually(lambda: query(lab["moved"], "198.18.5.3", ABROAD, "--source-port", 4342)[0] == 0, "the site is registered abroad", 60)
    assert not lab["web"].reaches("198.18.5.3"), "nobody has said where it is"

    lab.api("inet").json("lisp/map", {"eid": "198.18.0.0/16", "map_resolver": ABROAD})
    eventually(lambda: lab["web"].reaches("198.18.5.3"), "the other system's site is reached", 60)
    assert is_found_at(lab, "198.18.5.0/24", "10.0.5.2")
    assert answer_for(lab, "198.18.5.7") == ["10.0.5.2"]


def test_changes_at_another_map_server_are_heard_of(lab):
    file = lisp_cluster("partner", COMMON_SITE)
    file.add_store("partner", ["store", "mano", "lisp"], control=f"{PARTNER}:7400")
    add_absent_edge(file)
    lab.start_daemon("partner", "partner", GLOCALD, "--config", lab.write("partner.yaml", file), "--node", "partner",
                     "--run-dir", lab.run_directory)
    lab.await_ready("partner")
    partner, eid, host = lab.api("partner"), "198.19.5.0/24", "198.19.5.3"

    partner.json("lisp/map", {"eid": eid, "rlocs": ["10.0.5.2"]})
    lab.api("inet").json("lisp/map", {"eid": "198.19.0.0/16", "map_resolver": PARTNER})
    eventually(lambda: not lab["web"].reaches(host) and is_found_at(lab, eid, "10.0.5.2"), "a packet makes the edge ask", 60)
    eventually(lambda: [(one["eid"], one["rloc"]) for one in partner.json("lisp/subscribers")["subscribers"]] == [(eid, OURS)],
               "our Map-Server subscribes", 60)

    partner.json("lisp/map", {"eid": eid, "rlocs": ["10.0.6.2"]})
    eventually(lambda: is_found_at(lab, eid, "10.0.6.2"), "the change is heard of", 60)
    assert sender_of_data(lab["moved"], lab["web"], host) == "172.31.1.2"

    lab.api("inet").json("actors/kill", {"name": "edge/inet/xtr"})
    partner.json("lisp/map", {"eid": eid, "rlocs": ["10.0.5.2"]})
    eventually(lambda: is_found_at(lab, eid, "10.0.5.2"), "a change is heard of by an xTR that has forgotten what it asked for", 60)
