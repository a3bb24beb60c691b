"""Two edges with one cable each, to an Ethernet switch that nobody here wrote (Open vSwitch). Underlay and attachments are VLANs on
it. Three tenants have the very same addresses; two of them have a firewall of their own.

    red, blue, green ── VLANs 10, 20, 30 ──┐ ┌── trunk ── west
                                          switch
    their web servers ── 11, 21, no tag ───┘ └── trunk ── east ── red-fw, blue-fw          the underlay is VLAN 2
"""

import signal

import pytest

from testbed import ClusterFile, eventually, nft
from testbed.machines import Machines
from testbed.ovs import start_open_vswitch
from testbed.web import WebServer, url

# The VLANs of a tenant's client and of its server.
VLANS = {"red": (10, 11), "blue": (20, 21), "green": (30, 99)}
NATIVE = 99
SERVER, PORTS = ("10.2.0.7", "fd00:2::7"), (80, 81, 82)
CURL_REFUSED = 7


def cluster_file():
    def edge(name, n, *attachments, **keys):
        file.add("nodes", name=name, control=f"127.0.0.{n}:7400", **keys,
                 underlay={"interface": name, "vlan": 2, "rloc": f"172.16.0.{n}/24", "gateway": "172.16.0.254"},
                 attachments=[{"interface": name, "gateway": [f"10.{n}.0.1/24", f"fd00:{n}::1/64"], **each} for each in attachments])

    file = ClusterFile.empty("trunks", management="127.0.0.0/8", security={"tls": "off"}, underlay={}, store={"slots": 4})
    edge("west", 1, {"name": "red", "tenant": 1, "vlan": 10}, {"name": "blue", "tenant": 2, "vlan": 20}, {"name": "green", "vlan": 30},
         {"name": "stacked", "outer_vlan": 500, "vlan": 10, "gateway": "10.3.0.1/24"}, roles=["edge"], lcores=2)
    edge("east", 2, {"name": "red", "tenant": 1, "vlan": 11}, {"name": "blue", "tenant": 2, "vlan": 21}, {"name": "green"},
         roles=["edge", "store", "mano"])
    for name, tenant, rule in ("red-fw", 1, "81 reject with icmpx admin-prohibited"), ("blue-fw", 2, "82 reject with tcp reset"):
        file.add("vnf_classes", name=name, tenants=[tenant],
                 setup=[nft(f"table inet fw {{ chain f {{ type filter hook forward priority 0; tcp dport {rule}; }}; }}")])
        file.add_instance(name, name, "east")
    file.add("services", name="red", tenant=1, priority=200, match=[{"protocol": "tcp", "destination_ports": "80-82"}], chain=["red-fw"])
    file.add("services", name="blue", tenant=2, match=[{"protocol": "tcp", "vlan": 20}], chain=["blue-fw"])
    return file


def plug_trunk(lab, edge):
    lab.cable(("switch", edge), ("edges", edge), 1700, offloads=False)
    lab["switch"].sh(f"ovs-vsctl add-port br0 {edge} tag={NATIVE} vlan_mode=native-untagged")


def add_host(lab, name, net, vlan):
    lab.add(name)
    lab.cable(("switch", name), (name, "eth0"), offloads=False)
    lab["switch"].sh(f"ovs-vsctl add-port br0 {name} tag={vlan}")
    lab.ip(name, f"address add 10.{net}.0.7/24 dev eth0", f"address add fd00:{net}::7/64 dev eth0 nodad",
           f"route add default via 10.{net}.0.1", f"route add default via fd00:{net}::1")


def whose_page(host, address, port=80, timeout_s=30):
    """Or "refused", or what else curl says."""
    got = host.run("curl", "-sSg", "--noproxy", "*", "--connect-timeout", timeout_s, "--max-time", 60,
                   url(address, "page", port), check=False)
    return next((tenant for tenant in VLANS if got.stdout == tenant * 250_000), "refused" if got.returncode == CURL_REFUSED else got.stderr)


def await_pages(lab):
    for tenant in VLANS:
        for address in SERVER:
            eventually(lambda: whose_page(lab[tenant], address, timeout_s=2) == tenant, f"{tenant} gets its page of {address}", 60)


@pytest.fixture(scope="module")
def lab():
    with Machines() as lab:
        lab.use(cluster_file())
        lab.add("switch", "edges")
        for machine in "switch", "edges":
            lab[machine].sh("sysctl -qw net.ipv6.conf.default.disable_ipv6=1")
        start_open_vswitch(lab, "switch")
        lab["switch"].sh("ovs-vsctl set Open_vSwitch . other_config:vlan-limit=2 -- add-br br0 -- set bridge br0 datapath_type=netdev")
        plug_trunk(lab, "east")
        for tenant, (client, server) in VLANS.items():
            add_host(lab, tenant, 1, client)
            add_host(lab, f"{tenant}-web", 2, server)
            (WebServer(lab, f"{tenant}-web", PORTS).root / "page").write_text(tenant * 250_000)
        lab.start_node("east", "edges")
        lab.start_node("west", "edges")
        lab.await_ready("west")  # before it has its cable
        plug_trunk(lab, "west")
        await_pages(lab)
        yield lab


@pytest.mark.parametrize("address", SERVER)
def test_each_tenant_has_its_own_server_and_its_own_firewall(lab, address):
    assert {tenant: [whose_page(lab[tenant], address, port) for port in PORTS] for tenant in VLANS} == {
        "red": ["red", "refused", "red"], "blue": ["blue", "blue", "refused"], "green": ["green"] * 3}


def test_a_host_in_another_vlan_reaches_nobody(lab):
    add_host(lab, "stranger", 1, 40)
    before = lab.edge("west")["drops"].get("unknown_vlan", 0)
    assert whose_page(lab["stranger"], SERVER[0], timeout_s=1) not in VLANS
    eventually(lambda: lab.edge("west")["drops"].get("unknown_vlan", 0) > before, "its frames are counted")


@pytest.mark.parametrize("tenant", VLANS)
def test_a_simulated_packet_is_of_the_attachment_that_has_its_vlan(lab, tenant):
    def said(what, *names):
        return [step["fields"][name] for step in walk["steps"] if step["what"] == what for name in names]

    walk = lab.api("west").json("trace/simulate", {"packet": "tcp 10.1.0.7:1 > 10.2.0.7:80", "vlan": VLANS[tenant][0]})
    assert said("received", "port", "vlan") == [tenant, VLANS[tenant][0]]
    assert said("rule", "service") == ([] if tenant == "green" else [tenant])
    assert said("verdict", "result") == ["delivered"]


def test_an_interface_that_is_made_anew_is_taken_again(lab):
    lab["switch"].sh("ovs-vsctl del-port east")
    lab.ip("edges", "link delete east")
    eventually(lambda: lab.edge("east")["missing_ports"] == 4, "the edge misses its ports")
    plug_trunk(lab, "east")
    await_pages(lab)
    eventually(lambda: lab.edge("east")["missing_ports"] == 0, "it misses none")


def test_an_edge_that_was_killed_has_its_flows_again(lab):
    lab.stop_daemon("west", signal.SIGKILL)
    lab.start_node("west", "edges")
    await_pages(lab)
    assert lab.edge("west")["flows_restored"] > 0


def test_two_tags_are_another_attachment_than_the_inner_one_alone(lab):
    add_host(lab, "stacked", 3, 41)
    lab["switch"].run("ovs-ofctl", "-O", "OpenFlow13", "add-flows", "br0", "-", input="""
        in_port=stacked,actions=push_vlan:0x8100,set_field:0x100a->vlan_vid,push_vlan:0x88a8,set_field:0x11f4->vlan_vid,output:west
        in_port=west,dl_vlan=500,actions=pop_vlan,goto_table:1
        table=1,dl_vlan=10,actions=pop_vlan,output:stacked""")
    assert whose_page(lab["stacked"], SERVER[0]) == "green"
