"""TCP connections that say nothing for longer than `idle_timeout`, across firewalls that let none through that they have not seen begin."""

import pytest

from testbed import ClusterFile, eventually
from testbed.functions import STRICT_CONNTRACK, instances
from testbed.puppet import Puppet

CONNECTIONS = 15  # odd, so that taking turns anew gives each the other firewall
SERVER = "10.2.0.7"


def start(lab, sessions):
    file = ClusterFile.empty("silence", store={"slots": 8}, flow={"idle_timeout": "1s"})
    file.add_store("store1")
    for n, host in enumerate(("client", "server"), 1):
        file.add_edge(f"e{n}", {"name": f"{host}s", "gateway": f"10.{n}.0.1/24", "host": {"name": host, "addresses": [f"10.{n}.0.7/24"]}})
        file.add_instance(f"fw-{n}", "fw", "e2")
    file.add("vnf_classes", name="fw", setup=STRICT_CONNTRACK, drain_timeout="4s", sessions=sessions)
    file.add("services", name="all", match=[{"source": "10.1.0.0/24"}], chain=["fw"], policy="round-robin")
    lab.up(file)
    for name in b"fw-1", b"fw-2":
        eventually(lambda: name in lab.glocal("get", "digests", "fw", "--raw", check=False, text=False).stdout, f"{name} is a candidate")


def flows_by_instance(lab):
    return {name: row.get("flows", 0) for name, row in instances(lab).items()}


@pytest.mark.parametrize("sessions", [True, False])
def test_the_server_may_speak_first_on_idle_connections(lab, sessions):
    def connect(count):
        assert client(f"lines += [socket.create_connection(('{SERVER}', 7)) for _ in range({count})]") is None
        assert server(f"lines += [listener.accept()[0] for _ in range({count})]") is None

    def await_idle(edge):
        metric = f'glocal_edge_flows_dormant{{node="{edge}"}} {CONNECTIONS}\n'
        eventually(lambda: metric in lab.glocal("metrics", "--node", edge, check=False).stdout, f"all connections are idle at {edge}")

    def answered():
        return server("out = len(select.select(lines, [], [], 0)[0])")

    def assert_answers(count):
        def have_answered():
            client("for line in select.select(lines, [], [], 0)[0]: line.send(line.recv(1))")
            return answered() >= count

        server("for line in lines: line.send(b'?')")
        eventually(have_answered, f"{count} connections answer", 30)
        assert server("out = [line.recv(1).decode() for line in select.select(lines, [], [], 0)[0]]") == ["?"] * count

    start(lab, sessions)
    client, server = Puppet(lab["client"]), Puppet(lab["server"])
    client("import select; lines = []")
    server(f"import select; lines, listener = [], socket.create_server(('{SERVER}', 7))")
    connect(CONNECTIONS)
    await_idle("e1")
    await_idle("e2")
    assert_answers(CONNECTIONS)

    await_idle("e1")
    lab.kill("e1")
    await_idle("e1")
    assert_answers(CONNECTIONS)

    await_idle("e2")
    flows = eventually(lambda: sum((now := flows_by_instance(lab)).values()) == CONNECTIONS and now, "the firewalls count them")
    lab.glocal("vnf", "end", "fw-1")  # without sessions, after its drain_timeout
    assert list(instances(lab)) == ["fw-2"]
    connect(1)
    assert_answers((CONNECTIONS if sessions else flows["fw-2"]) + 1)
