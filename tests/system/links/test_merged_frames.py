"""A function that is the kernel alone gets frames of more than the MTU, whatever links and kernel bring them, and whether the kernel
offload or an lcore does. test_debian_kernel.py runs this on Debian's kernel.

    subscriber ── west ═══ east ── web          a firewall is at each edge, and a function with a program at east
"""

import hashlib
import json
import random
import subprocess

import pytest

from testbed import ClusterFile, Lab, eventually, nft
from testbed.machines import AS_A_CARD, Machines
from testbed.web import GOOD, WebServer, fetches, url

pytestmark = pytest.mark.as_root

BODY = random.Random(5).randbytes(8_000_000)
# The function's own count of the frames that it forwards. A merged frame is one packet to nftables.
COUNTS = nft("""
table inet sizes {
  counter total {}
  counter over_mtu {}
  chain forward {
    type filter hook forward priority filter; policy drop;
    counter name "total"
    meta length > 1500 counter name "over_mtu"
    ct state established,related accept
    ct state new iifname "in" accept
  }
}""")
HOSTS = {"subscriber": ("west", "10.1.0.7", "2001:db8:1::7"), "web": ("east", GOOD, "2001:db8:9::9")}
FIREWALLS = {"west-fw": "west", "east-fw": "east"}


def cluster_file(offload="auto"):
    """An emulated machine is slow, so nothing is to be given up on soon."""
    file = ClusterFile.empty("merged", flow={"capacity": 4096, "offload": offload}, store={"slots": 4, "lease_ttl": "60s"})
    for host, (edge, ipv4, ipv6) in HOSTS.items():
        attachment = {"name": "hosts", "gateway": [f"{ipv4[:-1]}1/24", f"{ipv6[:-1]}1/64"],
                      "host": {"name": host, "addresses": [f"{ipv4}/24", f"{ipv6}/64"]}}
        file.add_edge(edge, attachment, roles=["edge", "store", "mano"] if edge == "east" else ["edge"])
    for name, edge, program in (*((name, edge, []) for name, edge in FIREWALLS.items()), ("reader", "east", ["sleep 9999 &"])):
        file.add("vnf_classes", name=name, setup=[COUNTS, *program], health={"period": "5s"}, startup_timeout="120s")
        file.add_instance(name, name, edge)
    file.add("services", name="all", chain=[*FIREWALLS, "reader"], match=[{"protocol": "tcp", "destination_ports": 80}])
    return file


def start_on_cards(machines, offload="auto"):
    """Links carry frames of their MTU, and their receivers have GRO."""
    file = cluster_file(offload)
    file.update(security={"tls": "off"}, underlay={})
    machines.add("west", "east", *HOSTS)
    machines.cable(("west", "mgmt"), ("east", "mgmt"))
    machines.cable(("west", "core"), ("east", "core"), mtu=1700)
    for n, (host, (edge, *addresses)) in enumerate(HOSTS.items(), start=1):
        node, attachment = file.node(edge), file.attachment(edge)
        node["underlay"] = {"interface": "core", "rloc": f"172.16.0.{n}/30", "gateway": f"172.16.0.{3 - n}"}
        del attachment["host"]
        attachment["interface"] = "hosts"
        machines.ip(edge, f"address add {node['control'].partition(':')[0]}/16 dev mgmt")
        machines[host].sh("sysctl -qw net.ipv6.conf.default.accept_dad=0 net.ipv6.conf.default.accept_ra=0")
        machines.cable((edge, "hosts"), (host, "eth0"))
        for address, length in zip(addresses, (24, 64)):
            machines.ip(host, f"address add {address}/{length} dev eth0", f"route add default via {address[:-1]}1")
        for machine, device in (host, "eth0"), (edge, "hosts"), (edge, "core"):
            machines[machine].sh(f"ethtool -K {device} {AS_A_CARD} gro on tx off")  # a wire has no unfinished checksums either
    machines.use(file)
    for edge in "east", "west":
        machines.start_node(edge, edge)


@pytest.fixture(scope="module", params=["cards", "lab", "lcores"])
def lab(request):
    with Machines() if request.param == "cards" else Lab() as lab:
        if request.param == "cards":
            start_on_cards(lab)
        else:
            lab.up(cluster_file("off" if request.param == "lcores" else "auto"), timeout_s=300)
        (WebServer(lab).root / "long.bin").write_bytes(BODY)
        eventually(lambda: fetches(lab["subscriber"], GOOD, 10), "a page is fetched", 300)
        eventually(lambda: fetches(lab["subscriber"], GOOD, 10) and counted_by(lab, "west-fw")[0], "the chain is in force", 300)
        yield lab


def counted_by(lab, function):
    """Bytes of all frames, and of those over the MTU."""
    command = ["nft", "-j", "list", "counters"]
    if isinstance(lab, Machines):
        namespace = f"/proc/{lab.pid(lab.file.instance(function)['node'])}/root/run/netns/vnf-{function}"
        listed = subprocess.run(["nsenter", f"--net={namespace}", *command], text=True, capture_output=True)
    else:
        listed = lab[function].run(*command)
    rows = json.loads(listed.stdout or '{"nftables": []}')["nftables"]
    counters = {row["counter"]["name"]: row["counter"]["bytes"] for row in rows if "counter" in row}
    return counters.get("total", 0), counters.get("over_mtu", 0)


@pytest.mark.parametrize("server", HOSTS["web"][1:])
def test_functions_that_take_whole_frames_get_merged_ones_and_others_do_not(lab, server):
    functions = [*FIREWALLS, "reader"]
    before = {name: counted_by(lab, name) for name in functions}
    downloaded = lab["subscriber"].sh(f"curl -sg --noproxy '*' --max-time 110 '{url(server, 'long.bin')}' | sha256sum")
    assert downloaded.startswith(hashlib.sha256(BODY).hexdigest())
    grown = {name: [now - then for now, then in zip(counted_by(lab, name), before[name])] for name in functions}
    print("bytes through each function, and those in frames over the MTU:", grown)
    assert all(total > len(BODY) for total, _ in grown.values())
    assert all(grown[name][1] > len(BODY) / 2 for name in FIREWALLS)  # those of west-fw have crossed the overlay
    assert grown["reader"][1] == 0
    assert [lab[host].tcp_counters()["InCsumErrors"] for host in HOSTS] == [0, 0]
    assert not any(lab.edge(edge)["drops"].get("mtu_exceeded") for edge in ("west", "east"))


@pytest.mark.parametrize("offload, gro", [("auto", "on"), ("off", "off")])
def test_an_edge_has_gro_on_only_for_its_offload(offload, gro):
    with Machines() as lab:
        start_on_cards(lab, offload)
        WebServer(lab)
        eventually(lambda: fetches(lab["subscriber"], GOOD, 10), "a page is fetched", 60)
        for device in "hosts", "core":
            assert f"generic-receive-offload: {gro}" in lab["west"].sh(f"ethtool -k {device}")
