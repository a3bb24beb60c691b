"""`glocal lisp query` against Open Overlay Router: a Map-Server, and xTRs that register with it."""

import re

import pytest

from testbed import GLOCAL, ClusterFile, eventually
from testbed.lisp import add_underlay, start_oor_map_server, start_oor_xtr
from tests.system.lisp.peers import query, rlocs

pytestmark = pytest.mark.quick

SERVER = "10.0.2.2"


@pytest.fixture(scope="module")
def lab(oor_lab):
    oor_lab.use(ClusterFile(cluster="oor"))
    add_underlay(oor_lab, ms=2, xtr3=3, xtr4=4, xtr5=5, client=9)
    start_oor_map_server(oor_lab, "ms", {"192.168.0.0/16": 0, "fd00::/16": 0, "172.16.0.0/12": 7})
    start_oor_xtr(oor_lab, "xtr3", "192.168.1.0/24", "fd00:1::/64", resolver=SERVER)
    start_oor_xtr(oor_lab, "xtr4", "192.168.2.0/24", resolver=SERVER, proxy_reply=False)
    start_oor_xtr(oor_lab, "xtr5", "172.16.5.0/24", resolver=SERVER, iid=7)
    return oor_lab


def resolved(lab, eid, *options, code=0):
    """Who answers, and the record, as soon as the command exits with `code`."""
    def answered():
        exit_code, answer = query(lab["client"], eid, SERVER, "--timeout", 1, *options)
        return exit_code == code and (answer["from"], answer["records"][0])

    return eventually(answered, f"the query for {eid} exits with {code}", 40)


def test_a_registered_prefix_is_resolved_by_the_map_server(lab):
    sender, record = resolved(lab, "192.168.1.7")
    assert (sender, record["eid"], record["ttl_minutes"]) == (f"{SERVER}:4342", "192.168.1.0/24", 10)
    assert [(one["rloc"], one["priority"], one["weight"]) for one in record["locators"]] == [("10.0.3.2", 1, 100)]
    shown = lab["client"].run(GLOCAL, "lisp", "query", "192.168.1.7", "--server", f"{SERVER}:4342", "--ecm").stdout
    assert "192.168.1.0/24: TTL 10 min" in shown and re.search(r"10\.0\.3\.2 +1 +100", shown)


def test_ipv6_eids_are_resolved_over_ipv4(lab):
    _, record = resolved(lab, "fd00:1::7")
    assert (record["eid"], rlocs(record)) == ("fd00:1::/64", ["10.0.3.2"])


def test_without_proxy_reply_the_xtr_itself_answers(lab):
    sender, record = resolved(lab, "192.168.2.7")
    assert (sender.partition(":")[0], rlocs(record)) == ("10.0.4.2", ["10.0.4.2"])


def test_a_tenant_has_eids_of_its_own(lab):
    _, record = resolved(lab, "172.16.5.7", "--iid", 7)
    assert (record["eid"], rlocs(record)) == ("[7]172.16.5.0/24", ["10.0.5.2"])
    assert rlocs(resolved(lab, "172.16.5.7", code=6)[1]) == []


def test_an_xtr_answers_a_plain_request(lab):
    resolved(lab, "192.168.1.7")
    code, answer = query(lab["client"], "192.168.1.7", "10.0.3.2", "--plain")
    assert (code, answer["from"]) == (0, "10.0.3.2:4342")


def test_nobody_has_an_eid_that_is_not_registered(lab):
    resolved(lab, "192.168.1.7")
    assert rlocs(resolved(lab, "192.168.77.7", code=6)[1]) == []
