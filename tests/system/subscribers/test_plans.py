"""Rate plans, usage and DHCP leases: in the reference provider, so through its NAT, with and without the kernel's offload."""

import csv
import io
import json

import pytest

from testbed import eventually
from testbed.access import DhcpClient, account
from testbed.provider.connection import Connection
from testbed.provider.day import SAVER, reference_file
from testbed.provider.network import GOOD, SUBSCRIBER, await_whole
from testbed.provider.plans import SLOW, SLOW_KBPS, await_plan, exceed_slow_plan

# SOURCE SITE: exchanges datagrams until 300 are answered. Prints the bytes of IP that were sent, and that have come.
EXCHANGE = """
import socket, sys
is_v6 = ":" in sys.argv[1]
one = socket.socket(socket.AF_INET6 if is_v6 else socket.AF_INET, socket.SOCK_DGRAM)
one.bind((sys.argv[1], 0)); one.connect((sys.argv[2], 7)); one.settimeout(3)
headers, up, down = 48 if is_v6 else 28, 0, 0
for size in range(700, 1000):
    up += headers + one.send(b"x" * size)
    down += headers + len(one.recv(2000))
print(down, up)
"""


@pytest.fixture(scope="module", params=["auto", "off"])
def lab(module_lab, request):
    file = reference_file()
    file["flow"]["offload"] = request.param
    file["cluster"] = f"isp-{request.param}"  # so that it has a store of its own
    module_lab.up(file)
    await_whole(module_lab)
    module_lab["upstream"].start_program("sites", *GOOD).expect("listening")
    yield module_lab
    module_lab.down()


@pytest.fixture
def downloads(lab):
    made = [Connection(lab, source) for source in SAVER]
    yield made
    for each in made:
        each.end()
    lab.glocal("set", "delete", "homes", check=False)


def usage(lab, label):
    said = lab.glocal("subscriber", "usage", label, "-o", "json", check=False).stdout
    return [sum(day[key] for day in json.loads(said)["usage"]) for key in ("down_bytes", "up_bytes")]


def await_slow(lab, downloads):
    await_plan(lab, SAVER.v4, SLOW_KBPS)
    eventually(lambda: not exceed_slow_plan(downloads, 0.5), "the downloads slow down")
    assert not exceed_slow_plan(downloads)


def test_usage_is_what_the_host_has_counted_through_a_reload_a_failover_and_a_crash(lab):
    label, counted = "=1+1", [0, 0]

    def exchange():
        for source in SUBSCRIBER:
            said = lab["subscriber"].python(EXCHANGE, source, GOOD.like(source)).stdout
            counted[:] = [old + int(more) for old, more in zip(counted, said.split())]

    lab.glocal("set", "add", "billed", *SUBSCRIBER, "--label", label)
    await_plan(lab, SUBSCRIBER.v4, None)
    exchange()
    lab.reload("sub1")
    exchange()
    eventually(lambda: usage(lab, label) == counted, "all is counted")
    with lab.fault("kill", "sub1"):
        eventually(lambda: all(lab["subscriber"].succeeds("ping", "-c1", "-W1", site) for site in ("10.2.0.67", "2001:db8:101::67")),
                   "sub2 takes over")
        exchange()
        eventually(lambda: all(billed > own for billed, own in zip(usage(lab, label), counted)), "the other edge's share is added")
    await_whole(lab)
    total, most_of_pings = usage(lab, label), 10_000
    assert all(billed - own < most_of_pings for billed, own in zip(total, counted))
    rows = list(csv.DictReader(io.StringIO(lab.glocal("subscriber", "usage", "--csv").stdout)))
    assert [(row["subscriber"], int(row["down_bytes"])) for row in rows] == [("'" + label, total[0])]
    assert lab.glocal.json("subscriber", "show", SUBSCRIBER.v6)["usage"][-1]["up_bytes"] == total[1]
    assert "no month or day" in lab.glocal("subscriber", "usage", "--period", "2027-02-30", check=False).stderr


def test_a_sets_plan_reaches_running_downloads_and_outlasts_a_reload(lab, downloads):
    lab.glocal("set", "add", "homes", *SAVER, "--label", "sue")
    eventually(lambda: exceed_slow_plan(downloads), "without a plan they are fast")
    lab.glocal("set", "plan", "homes", "--down", SLOW, "--up", "1G")
    await_slow(lab, downloads)
    assert "down=800k up=1G" in lab.glocal("subscriber", "show", "sue").stdout
    assert 'reason="plan_policed"' in lab.glocal("metrics", "--node", "sub1").stdout
    lab.reload("sub1")
    assert not exceed_slow_plan(downloads, edges=2)  # without an offload, sub2 is the gateway for a moment
    lab.glocal("set", "plan", "homes", "--down", "unlimited", "--up", "unlimited")
    eventually(lambda: exceed_slow_plan(downloads), "they are fast again")
    assert "with its unit" in lab.glocal("set", "plan", "homes", "--down", "50", "--up", "1M", check=False).stderr


def test_a_file_and_radius_give_plans(lab, downloads):
    def tell(status, *attributes):
        radius = lab.file.node("dc1")["radius"]
        assert account(lab["store3"], radius["listen"], radius["secret"], status, "sue", f"Framed-IP-Address = {SAVER.v4}",
                       f"Framed-IPv6-Address = {SAVER.v6}", *attributes)

    billing = lab.write("billing.csv", f"id;addresses;Down kbps;up\nsue;{SAVER.v4} {SAVER.v6};{SLOW_KBPS};1G\n")
    lab.glocal("set", "load", "homes", billing, "--column", "addresses", "--label-column", "id", "--down-column", 3, "--up-column", "up")
    await_slow(lab, downloads)
    lab.glocal("set", "load", "homes", "-", input=lab.glocal("set", "export", "homes").stdout.replace(SLOW, "1G"))
    eventually(lambda: exceed_slow_plan(downloads), "the file's faster plan holds")
    tell("Start", f'Mikrotik-Rate-Limit = "1G/{SLOW}"')
    await_slow(lab, downloads)
    tell("Interim-Update", "WISPr-Bandwidth-Max-Down = 90000000")
    await_plan(lab, "sue", 90_000)
    tell("Stop")
    await_plan(lab, "sue", 1_000_000)
    eventually(lambda: all(each.is_alive() for each in downloads), "both go on, once TCP has stopped backing off")


def test_the_leases_of_one_client_are_one_subscriber(lab):
    server = lab["dhcp"].start("tcpdump", "-lnvi", "eth0", "-c", 1, "udp dst port 67")
    assert "listening" in server.line()
    clients = [DhcpClient(lab, "home"), DhcpClient(lab, "home", "-6")]
    mac = lab["home"].sh("ip -br link show eth0").split()[2]

    def addresses():
        said = lab.glocal("subscriber", "show", mac, "-o", "json", check=False).stdout
        return [set(one["addresses"]) for one in json.loads(said or "{}").get("subscribers", [])]

    eventually(lambda: addresses() == [{each.address for each in clients}], "the edges know the client")
    assert [one["label"] for one in lab.glocal.json("subscriber", "show", clients[0].address)["holders"]] == [mac]
    lab["home"].run("ping", "-c1", "-W3", "10.2.0.67")
    eventually(lambda: usage(lab, mac)[0] >= 84, "its traffic is counted")
    assert "Circuit-ID SubOption 1, length 11: subscribers" in server.finish()
    for each in clients:
        each.leave()
