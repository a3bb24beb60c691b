"""All that runs in the machine of scripts/cards:  client =card= west =card= router - east - server.
The edge west drives its two cards itself, and has a firewall; at the cards' other ends are cards of the kernel, which checks what
they send."""

import concurrent.futures
import contextlib
import os
import subprocess
import sys
import traceback
from pathlib import Path

from testbed import GLOCALD, ClusterFile, eventually, nft
from testbed.api import Api
from testbed.report import Report

DEVICES = Path("/sys/bus/pci/devices")
SLOTS = ("0000:01:00.0", "0000:02:00.0")
SERVER = "10.2.0.7"
FIREWALL = nft("""
table inet firewall {
  chain forward {
    type filter hook forward priority filter; policy drop;
    tcp dport 81 drop
    ct state established,related accept
    ct state new iifname "in" accept
  }
}""")
NETWORK = """
modprobe -a e1000 vfio-pci vfio_iommu_type1
for space in client router server; do ip netns add $space; done
for space in router server; do ip link add to-$space mtu 1700 up type veth peer name $space; done
plug() { ethtool -K $2 rx off tx off gso off gro off; ip link set $2 netns $1 mtu $3 up; ip -n $1 address add $4 dev $2; }
host() {
  plug $1 $2 1500 10.$3.0.7/24; ip -n $1 address add fd00:$3::7/64 dev $2 nodad
  ip -n $1 route add default via 10.$3.0.1; ip -n $1 route add default via fd00:$3::1
}
host client eth0 1
host server server 2
plug router eth1 1700 172.16.1.1/30
plug router router 1700 172.16.2.1/30
ip netns exec router sysctl net.ipv4.ip_forward=1
"""


def cluster_file(cards):
    file = ClusterFile.empty("cards", management="127.0.0.0/8", security={"tls": "off"}, underlay={"mtu": 1700}, store={"slots": 4},
                             flow={"capacity": 4096})
    file.add("nodes", name="west", roles=["edge"], control="127.0.0.1:7400", lcores=2,
             underlay={"interface": f"pci:{cards[1]}", "rloc": "172.16.1.2/30", "gateway": "172.16.1.1"},
             attachments=[{"name": "homes", "gateway": ["10.1.0.1/24", "fd00:1::1/64"], "interface": f"pci:{cards[0]}"}])
    file.add("nodes", name="east", roles=["edge", "store", "mano"], control="127.0.0.2:7400",
             underlay={"interface": "to-router", "rloc": "172.16.2.2/30", "gateway": "172.16.2.1"},
             attachments=[{"name": "web", "gateway": ["10.2.0.1/24", "fd00:2::1/64"], "interface": "to-server"}])
    file.add("vnf_classes", name="firewall", setup=[FIREWALL], health={"period": "5s"}, startup_timeout="120s")  # emulation is slow
    file.add_instance("fw-1", "firewall", "west")
    file.add("services", name="homes", chain=["firewall"],
             match=[{"protocol": "tcp", "source": source, "destination_ports": "80-81"} for source in ("10.1.0.0/24", "fd00:1::/64")])
    return file


def sh(script):
    subprocess.run(["sh", "-ec", script], check=True, stdout=subprocess.DEVNULL)


def interface_of(card):
    return next((DEVICES / card / "net").iterdir()).name


def virtual_function_of(card):
    """The physical function stays the kernel's."""
    sh(f"modprobe igb; echo 0 > {DEVICES / card}/sriov_drivers_autoprobe; echo 1 > {DEVICES / card}/sriov_numvfs")
    sh(f"ip link set {interface_of(card)} mtu 1700 up")
    return (DEVICES / card / "virtfn0").resolve().name


def node(name):
    return [GLOCALD, "--config", "cluster.yaml", "--node", name, "--run-dir", "/run/glocal"]


def start(command, log):
    with open(f"{log}.log", "a") as out:
        return subprocess.Popen(command, stdout=out, stderr=out)


def curl(host, address, *options):
    return ["ip", "netns", "exec", host, "curl", "--silent", "--connect-timeout", "5", "--max-time", "120", *options,
            f"http://{address}/body"]


def is_carried(host, address):
    return subprocess.run(curl(host, address), capture_output=True).stdout == Path("body").read_bytes()


def await_page():
    return eventually(lambda: is_carried("client", SERVER), "a page is fetched", 180)


def check_refusals(report, cards):
    def check(claim, advice):
        ended = subprocess.run(node("west"), text=True, capture_output=True, timeout=120)
        report.check(ended.returncode == 5 and advice in ended.stderr, claim, ended.stderr.splitlines()[-1])

    check("without huge pages the edge says how many it needs", "vm.nr_hugepages")
    Path("/proc/sys/vm/nr_hugepages").write_text("100")
    check("and what to do about a card that is not DPDK's", "vfio-pci")
    for card in cards:
        (DEVICES / card / "driver_override").write_text("vfio-pci")
        with contextlib.suppress(FileNotFoundError):
            (DEVICES / card / "driver" / "unbind").write_text(card)
        Path("/sys/bus/pci/drivers/vfio-pci/bind").write_text(card)


def check_chain(report):
    west = Api(Path("/run/glocal/west.sock"))

    def is_served():
        with contextlib.suppress(OSError):
            edge = west.json("status")["edge"]
            return "homes" in edge["services"] and not edge["services_without_instances"]

    eventually(is_served, "the edge has the service and its firewall", 180)
    await_page()
    for host, address in (("client", SERVER), ("client", "[fd00:2::7]"), ("server", "10.1.0.7"), ("server", "[fd00:1::7]")):
        report.check(is_carried(host, address), f"the {host} gets a megabyte in frames of full size", address)
    report.check(not is_carried("client", f"{SERVER}:81") and is_carried("server", f"{SERVER}:81"),
                 "the firewall keeps the client from a port that is open", 81)
    with concurrent.futures.ThreadPoolExecutor(8) as pool:  # a card hashes ports, so these come by all of its queues
        report.check(all(pool.map(is_carried, ["client"] * 8, [SERVER] * 8)), "eight downloads at once arrive", "a megabyte each")


def check_reset(report):
    """The kernel resets a physical function when its interface goes down."""
    for card in SLOTS:
        resets = Path("west.log").read_text().count("it runs again")
        with subprocess.Popen(curl("client", SERVER, "--no-buffer"), stdout=subprocess.PIPE, bufsize=0) as download:
            begun = download.stdout.read(1)  # the rest waits for this reader, and most of it at the server
            sh(f"ip link set {interface_of(card)} down; ip link set {interface_of(card)} up")
            report.check(eventually(lambda: Path("west.log").read_text().count("it runs again") > resets, "the edge resets its card", 60),
                         "after a reset of the physical function the edge resets its own", card)
            report.check(begun + download.stdout.read() == Path("body").read_bytes(), "and a download through the firewall goes on", card)
        report.check(await_page(), "as do new ones", card)


def run(report, model):
    sh(NETWORK)
    sh("ip netns exec client sysctl net.ipv4.tcp_rmem='4096 65536 65536'")
    cards = [virtual_function_of(card) for card in SLOTS] if model.endswith("-vf") else SLOTS
    Path("cluster.yaml").write_text(cluster_file(cards).text())
    Path("body").write_bytes(os.urandom(1 << 20))
    check_refusals(report, cards)

    sh("ip -n server link set lo up")
    for host, port in ("client", "80"), ("server", "80"), ("server", "81"):
        start(["ip", "netns", "exec", host, "busybox", "httpd", "-f", "-p", f"[::]:{port}"], host)
    start(node("east"), "east")
    west = start(node("west"), "west")
    check_chain(report)
    if model.endswith("-vf"):
        check_reset(report)
    west.kill()
    west.wait()
    west = start(node("west"), "west")
    report.check(await_page(), "an edge that was killed gets its cards and huge pages again", "a megabyte")
    west.terminate()
    report.check(west.wait(60) == 0, "and ends cleanly", f"exit {west.returncode}")


def main():
    os.chdir("/run")
    report = Report()
    try:
        run(report, sys.argv[1])
    except Exception:  # the machine ends with this program, so the logs have to be shown
        report.check(False, "it could be carried out", traceback.format_exc())
    for name in ("west", "east") if report.failed else ():
        with contextlib.suppress(FileNotFoundError):
            print(Path(f"{name}.log").read_text()[-4000:])
    print("not all held" if report.failed else "all held")
    return 1 if report.failed else 0


if __name__ == "__main__":
    sys.exit(main())
