"""What an edge learns from BIRD neighbours, what it refuses, and what it says of sessions that fail.

$GLOCAL_ROUTES is the size of the large table; `pytest -s` shows what that costs."""

import ipaddress
import os
import time

import pytest

from testbed import ClusterFile, eventually
from testbed.access import DhcpClient
from testbed.provider.network import birdc

PASSWORD = "it's #1 {$x}\n"
BY_TRANSIT, BY_PEER = "203.0.113.9", "198.51.100.9"
# From another neighbour of the border: to its BFD port as that would send, and to its closed ports.
FLOOD = """
import socket, time
out = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
opener = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_TCP)
syn = bytes.fromhex("9c40 00b3 00000001 00000000 5002 ffff 0000 0000")
for _ in range(1200):
    for _ in range(20):
        opener.sendto(syn, ("192.0.2.1", 0))
        out.sendto(bytes(24), ("192.0.2.1", 3784))
    time.sleep(0.002)  # some 15,000 a second: what is limited is the exception path, and not the link
"""


def router(name, address, number, *announce, **keys):
    return {"name": name, "addresses": [f"{address}/24"], "bgp": {"as": number, **({"announce": announce} if announce else {})}, **keys}


def cluster_file():
    file = ClusterFile.empty("learnt", flow={"capacity": 4096})
    file.add_edge("inner", {"name": "homes", "link": "access", "gateway": ["10.1.0.1/24", "fd00:1::1/64"],
                            "prefixes": ["10.1.0.0/24", "fd00:1::/48"], "dhcp_relay": "fd00:2::67"},
                  {"name": "servers", "gateway": "fd00:2::1/64", "host": {"name": "server", "addresses": ["fd00:2::67/64"]}},
                  roles=("edge", "store", "mano"))
    neighbours = [{"address": f"192.0.2.{last}", "as": number} for last, number in ((10, 64496), (11, 64497), (12, 64444), (13, 64499))]
    neighbours[0]["password_file"] = "password"
    uplink = {"local_as": 64500, "announce": ["10.1.0.0/16"], "offer": ["0.0.0.0/0"], "bfd": "300ms", "neighbours": neighbours,
              "accept": ["0.0.0.0/0", "16.0.0.0/4 le 24", "198.51.100.0/24", "10.0.0.0/8 le 32"]}
    customer = {"local_as": 64500, "max_routes": 2, "neighbours": [{"address": "192.0.3.10", "as": 64510}]}
    file.add_edge("border", {"name": "uplink", "link": "exchange", "gateway": "192.0.2.1/24", "bgp": uplink},
                  {"name": "customer", "link": "private", "gateway": "192.0.3.1/24", "bgp": customer}, lcores=2)
    file.add("links", name="access", hosts=[{"name": "home", "addresses": ["10.1.0.7/24"]}])
    file.add("links", name="private", hosts=[router("leaker", "192.0.3.10", 64510, "9.1.0.0/16", "9.2.0.0/16", "9.3.0.0/16")])
    file.add("links", name="exchange", hosts=[
        router("transit", "192.0.2.10", 64496, "0.0.0.0/0", "10.1.0.128/25", "10.1.7.0/24", loopback=[BY_TRANSIT]),
        router("peer", "192.0.2.11", 64497, "198.51.100.0/24", loopback=[BY_PEER]),
        router("impostor", "192.0.2.12", 64498), router("filtered", "192.0.2.13", 64499, "198.18.0.0/24")])
    return file


@pytest.fixture(scope="module")
def border(module_lab):
    module_lab.write("password", PASSWORD, 0o600)
    module_lab.up(cluster_file())
    eventually(lambda: all(map(module_lab["home"].reaches, (BY_TRANSIT, BY_PEER))), "each destination goes to its own next hop")
    return module_lab


def session(lab, neighbour="192.0.2.10"):
    return next(row for row in lab.glocal.json("bgp", "status")["sessions"] if row["neighbour"] == neighbour)


def learnt(lab, source):
    rows = lab.glocal.json("route", "ls", check=False)["routes"]
    return {row["prefix"]: (row["next_hop"], row["offered"]) for row in rows if row["source"] == source}


def test_a_snippet_that_bird_refuses_is_named(lab):
    file = cluster_file()
    file.attachment("border")["bgp"]["snippet"] = {"session": "no such option;"}
    lab.write("password", PASSWORD, 0o600)
    refused = lab.glocal("up", lab.use(file), check=False)
    assert refused.returncode != 0 and "'snippet'" in refused.stderr


def test_routes_are_learnt_but_none_inside_the_clusters_prefixes(border):
    wanted = {"0.0.0.0/0": ("192.0.2.10", True), "198.51.100.0/24": ("192.0.2.11", False)}
    eventually(lambda: session(border)["refused"] == 2 and learnt(border, "bgp") == wanted, "two are learnt, and two refused")


@pytest.mark.parametrize("neighbour, words", [("192.0.2.12", "Bad peer AS"), ("192.0.2.13", "'accept'"), ("192.0.3.10", "'max_routes'")])
def test_the_status_of_a_session_names_its_problem(border, neighbour, words):
    eventually(lambda: words in (session(border, neighbour)["problem"] or ""), f"it says {words}")


def test_a_delegated_prefix_is_routed_to_its_client(border):
    border["home"].run("ip", "address", "add", "fd00:1:0:1ff::1", "dev", "lo")
    assert not border["server"].reaches("fd00:1:0:1ff::1")
    border["server"].start_program("delegator", "fd00:2::67", "fd00:1:0:100::").expect("listening")
    DhcpClient(border, "home", "-6", "-P")
    eventually(lambda: "fd00:1:0:100::/56" in learnt(border, "dhcp") and border["server"].reaches("fd00:1:0:1ff::1"), "it is routed")


def test_a_session_outlives_a_flood_and_a_reload(border):
    def as_the_neighbour_sees_it():
        withdrawals = birdc(border, "transit", "show", "protocols", "all", "edge1").partition("Import withdraws:")[2].split()[0]
        return border["transit"].sh("ss -Htn state established").split()[2:], withdrawals

    before = as_the_neighbour_sees_it()
    border["filtered"].python(FLOOD)
    assert border.edge("border")["drops"].get("control_policed", 0) > 1000
    assert as_the_neighbour_sees_it() == before
    border.reload("border")
    eventually(lambda: border["home"].reaches(BY_PEER) and " 0.900" in birdc(border, "transit", "show", "bfd", "sessions"), "BFD is quick")
    assert as_the_neighbour_sees_it() == before


def test_a_large_table_stays_at_its_edge(border):
    count, first = int(os.environ.get("GLOCAL_ROUTES", 20_000)), ipaddress.ip_address("16.0.0.0")
    with (border.run_directory / "transit.bird.conf").open("a") as file:
        routes = (f"route {first + 256 * n}/24 blackhole;" for n in range(count))
        print("protocol static many { disabled; ipv4;", *routes, "}", sep="\n", file=file)
    birdc(border, "transit", "configure")
    began = time.monotonic()
    birdc(border, "transit", "enable", "many")
    eventually(lambda: session(border)["accepted"] == count + 1, "BIRD has the table", 120)
    eventually(lambda: border.glocal.json("route", "ls", "16.0.0.0/4", check=False)["total"] == count + 1, "the edge has the table", 120)
    pids = (border.run_directory / "border.routers" / "0" / "bird.pid").read_text().strip(), border.nodes()["border"]["pid"]
    print(f"{count} routes in {time.monotonic() - began:.1f} s; BIRD and glocald have used at most",
          *(border["border"].sh(f"grep VmHWM /proc/{pid}/status") for pid in pids), sep="\n")
    assert len(border.glocal.rows("scan", "mappings")) < 10 and border["home"].reaches(BY_TRANSIT)


def test_a_wrong_password_is_named_and_that_neighbours_routes_go(border):
    border.write("password", "another\n", 0o600)
    border.reload("border")
    eventually(lambda: "password" in (session(border)["problem"] or ""), "the status names it")
    eventually(lambda: "0.0.0.0/0" not in learnt(border, "bgp") and not border["home"].reaches(BY_TRANSIT), "the routes go")
