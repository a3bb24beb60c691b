"""An appliance in another rack is a `static` function whose arms are VXLAN devices of the edge. Long frames cross it in the offload.

    subscriber ── access ═══ dc ┄┄ VXLAN ┄┄ appliance          the host `web` is at `access` too
"""

import pytest

from testbed import ClusterFile, eventually
from testbed.web import GOOD, WebServer, fetches, url

pytestmark = pytest.mark.as_root

SERVER_V6 = "2001:db8:9::9"
# Arm n has the addresses 4n - 3 at the edge, and 4n - 2 at the appliance.
WIRING = """set -e
ip netns add appliance
inside() { ip netns exec appliance "$@"; }
inside sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0 \
  net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.default.rp_filter=0
ip link add rack mtu 1700 up type veth peer name rack mtu 1700 netns appliance
ip address add 192.168.9.1/30 dev rack
inside ip address add 192.168.9.2/30 dev rack
inside ip link set rack up
for n in 1 2; do
  ip link add arm$n mtu 1500 arp off up type vxlan id $n local 192.168.9.1 remote 192.168.9.2 dstport 4789
  ethtool -K arm$n gro off  # as an edge without the offload leaves it
  inside ip link add arm$n mtu 1500 up type vxlan id $n local 192.168.9.2 remote 192.168.9.1 dstport 4789
  inside ip address add 192.0.2.$((4 * n - 2))/30 dev arm$n
done
for n in 1 2; do
  inside ip route add default via 192.0.2.$((9 - 4 * n)) dev arm$((3 - n)) table $n
  inside ip route add default via fe80::1 dev arm$((3 - n)) table $n
  for family in 4 6; do inside ip -$family rule add iif arm$n table $n; done
done
"""


@pytest.fixture(scope="module")
def lab(module_lab):
    def attachment(host, ipv4, ipv6):
        return {"name": f"to-{host}", "gateway": [f"{ipv4[:-1]}1/24", f"{ipv6[:-1]}1/64"],
                "host": {"name": host, "addresses": [f"{ipv4}/24", f"{ipv6}/64"]}}

    file = ClusterFile.empty("appliance", flow={"capacity": 4096}, store={"slots": 4})
    file.add_store("store1")
    file.add_edge("access", attachment("subscriber", "10.1.0.7", "2001:db8:1::7"), attachment("web", GOOD, SERVER_V6))
    file.add_edge("dc")
    file.add("vnf_classes", name="appliance", driver="static", stateful=False, ports={
        arm: {"interface": f"arm{n}", "address": f"192.0.2.{4 * n - 3}/30", "peer": f"192.0.2.{4 * n - 2}"}
        for n, arm in ((1, "in"), (2, "out"))})
    module_lab.up(file)
    module_lab["dc"].sh(WIRING)
    module_lab.glocal("vnf", "start", "appliance-1", "--class", "appliance", "--at", "dc")
    module_lab.apply(services=[{"name": "web", "match": [{"protocol": "tcp", "destination_ports": 80}], "chain": ["appliance"]}])
    module_lab.await_edges("web")
    (WebServer(module_lab).root / "long.bin").write_bytes(bytes(30_000_000))
    return module_lab


@pytest.mark.parametrize("server", [GOOD, SERVER_V6])
def test_a_download_crosses_it_in_the_offload_and_loses_little(lab, server):
    eventually(lambda: fetches(lab["subscriber"], server), "a page is fetched")
    offloaded, before = lab.edge("dc")["offload"]["packets"], lab["web"].tcp_counters()
    lab["subscriber"].run("curl", "-sg", "--fail", "--noproxy", "*", "--max-time", 60, "--output", "/dev/null", url(server, "long.bin"))
    sent, again = (lab["web"].tcp_counters()[name] - before[name] for name in ("OutSegs", "RetransSegs"))
    assert again < sent / 10
    eventually(lambda: lab.edge("dc")["offload"]["packets"] > offloaded + sent, "most segments have crossed the edge twice in the kernel")
