"""`on_store_loss: pass`: connections that can't be decided go past their chain, and nobody else gets past its firewall."""

from testbed import ClusterFile, eventually
from testbed.web import GOOD, MALICIOUS, WebServer, fetches

UNASKED = 'import socket; out = socket.socket(); out.bind(("", 8080)); out.setblocking(False); out.connect_ex(("10.1.0.7", 22))'


def start(lab, exact_match):
    file = ClusterFile.shipped("figure3")
    file["flow"].update(hold_timeout="500ms", exact_match=exact_match)
    file.service("web")["on_store_loss"] = "pass"
    file.service("web")["match"][0]["destination_ports"] = [80, 8080]
    lab.up(file)
    WebServer(lab)


def set_management(edge, state):
    edge.run("ip", "link", "set", "mgmt0", state)


def test_an_edge_without_the_store_passes_connections_and_their_replies_only(lab):
    start(lab, "all")
    set_management(lab["sub-edge"], "down")
    assert fetches(lab["subscriber"], MALICIOUS)

    lab["web"].python(UNASKED)
    eventually(lambda: lab.edge("inet-edge")["drops"].get("reply_unknown_flow"), "what only looks like a reply is dropped")

    set_management(lab["sub-edge"], "up")
    eventually(lambda: not fetches(lab["subscriber"], MALICIOUS, 1), "new connections cross the firewall again", 60)
    assert fetches(lab["subscriber"], GOOD)


def test_an_edge_that_cannot_look_a_reply_up_lets_it_pass(lab):
    start(lab, "services")
    for edge in ("sub-edge", "inet-edge"):
        set_management(lab[edge], "down")
    assert fetches(lab["subscriber"], GOOD)
