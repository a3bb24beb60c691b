"""RADIUS accounting through FreeRADIUS, and at a node that has lost the store."""

import re

import pytest

from testbed import ClusterFile, eventually
from testbed.access import account
from testbed.cluster_file import TOP
from testbed.demos.subscribers import CONNECT, HOLD, LISTEN

SHARED, OTHER, SITE = "10.1.0.7", "10.1.0.8", "203.0.113.9"
GLOCAL, FREERADIUS, SECRET = "10.255.0.21:1813", "127.0.0.1:11813", "the-secret-of-glocal"
# As much of a FreeRADIUS as the manual's lines need.
RADIUSD = """
libdir = /usr/lib/freeradius
thread pool {{
}}
client gateways {{
    ipaddr = 127.0.0.0/8
    secret = of-the-gateways
}}
{proxy}
modules {{
    replicate {{
    }}
}}
server default {{
    listen {{
        type = acct
        ipaddr = 127.0.0.1
        port = 11813
    }}
    accounting {{
{accounting}
    }}
}}
"""


@pytest.fixture(scope="module")
def lab(module_lab):
    file = ClusterFile.empty("accounting", flow={"capacity": 4096}, store={"slots": 4}, sets=["suspended"])
    file.add_store("store1", ["store"])
    file.add_store("mano1", ["mano"], control="10.255.0.21:7400", radius={"listen": GLOCAL, "secret": SECRET})
    file.add_edge("edge",
                  {"name": "access", "gateway": "10.1.0.1/24", "host": {"name": "homes", "addresses": [f"{SHARED}/24", f"{OTHER}/24"]}},
                  {"name": "internet", "gateway": "203.0.113.1/24", "host": {"name": "web", "addresses": [f"{SITE}/24"]}})
    file.add("services", name="suspension", match=[{"source_set": "suspended"}], action="reject")
    module_lab.up(file)
    module_lab["web"].start_python(LISTEN).expect("listening")
    return module_lab


def tell(lab, status, user, address, *more):
    return account(lab["mano1"], GLOCAL, SECRET, status, user, f"Framed-IP-Address = {address}", *more)


def holders(lab, address):
    history = lab.api("mano1").json(f"subscribers/holders?address={address}")["holders"]
    return [each["label"] for each in history if not each["until_ms"]]


def reaches(lab, source):
    return lab["homes"].python(CONNECT, source, SITE, 80, check=False).returncode == 0


def health(lab):
    return lab.glocal("status", check=False).stdout


def test_the_manuals_lines_have_freeradius_send_a_copy_that_tells_gateways_of_one_name_apart(lab):
    section = (TOP / "docs" / "subscribers.md").read_text().partition("### A copy from FreeRADIUS")[2].partition("\n##")[0]
    proxy, accounting = re.findall(r"```\n(.*?)```", section, re.DOTALL)
    lab.write("dictionary", "")
    settings = lab.write("radiusd.conf", RADIUSD.format(proxy=proxy, accounting=accounting))

    def through(gateway, status, user, *more):
        return account(lab["mano1"], FREERADIUS, "of-the-gateways", status, user, f"Packet-Src-IP-Address = 127.0.0.{gateway}",
                       "NAS-IP-Address = 127.0.0.1", 'NAS-Identifier = "accel-ppp"', *more)

    with lab["mano1"].start("/usr/sbin/freeradius", "-f", "-l", "stdout", "-d", settings.parent):
        lab["mano1"].await_listener(11813)
        assert through(2, "Start", "anna", "Framed-IP-Address = 10.1.0.20", "Acct-Delay-Time = 5")
        assert through(3, "Start", "ben", "Framed-IP-Address = 10.1.0.21", "Acct-Delay-Time = 5")
        eventually(lambda: holders(lab, "10.1.0.20") + holders(lab, "10.1.0.21") == ["anna", "ben"], "both sessions hold their addresses")
        assert through(2, "Accounting-On", "nobody")
        eventually(lambda: not holders(lab, "10.1.0.20"), "the restart ends that gateway's session")
        assert holders(lab, "10.1.0.21") == ["ben"]


def test_without_the_store_requests_are_answered_from_the_disk_and_a_new_holder_gets_nothing_of_the_former(lab):
    lab.glocal("set", "add", "suspended", "10.1.0.99")
    assert tell(lab, "Start", "alice", SHARED) and tell(lab, "Start", "carol", OTHER)
    connection = lab["homes"].start_python(HOLD, SHARED, SITE).expect("open")
    in_the_way = lab.run_directory / "mano1.radius"
    lab["mano1"].run("touch", in_the_way)

    with lab.fault("pause", "store1", "--for", "300s"):
        assert not tell(lab, "Interim-Update", "carol", OTHER)
        assert "mano1 does not answer RADIUS accounting" in health(lab)
        lab["mano1"].run("rm", in_the_way)
        eventually(lambda: tell(lab, "Stop", "alice", SHARED), "the disk takes requests")
        assert tell(lab, "Start", "bob", SHARED, "Delegated-IPv6-Prefix = 2001:db8:7::/56")
        assert connection.line().strip() == "reset"
        assert not reaches(lab, SHARED) and reaches(lab, OTHER)
        assert "Holders are stale" in health(lab)

        for actor, node in ("radius/accountant", "mano1"), ("radius/listener", "mano1"), ("edge/edge/accounting", "edge"):
            lab.glocal("fault", "actor", actor, "--node", node, "--kill")
        eventually(lambda: tell(lab, "Start", "dave", "10.1.0.9"), "the actors are back")
        eventually(lambda: lab.actor("edge/edge/accounting", "edge")["held_addresses"] == 1, "the edge is told again")
        lab["mano1"].run("kill", "-KILL", lab.api("mano1").json("status")["pid"])
        eventually(lambda: tell(lab, "Stop", "dave", "10.1.0.9"), "the node is back", 60)
        assert not reaches(lab, SHARED)

    eventually(lambda: "accounting_backlog" not in lab.api("mano1").json("status"), "the store has the backlog", 60)
    assert [holders(lab, each) for each in (SHARED, "2001:db8:7::1", OTHER, "10.1.0.9")] == [["bob"], ["bob"], ["carol"], []]
    eventually(lambda: reaches(lab, SHARED), "the new holder is served")
    assert not list(in_the_way.iterdir())
