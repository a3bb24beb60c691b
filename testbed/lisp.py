"""LISP between machines: a routed underlay, Open Overlay Router (OOR), and Map-Servers of ours."""

import json
import re
from collections.abc import Mapping, Sequence

from testbed.cluster_file import ClusterFile, Entry
from testbed.machines import Machines
from testbed.waiting import eventually

# OOR's control socket has a fixed path, so each gets a /tmp of its own. It also writes beside its configuration.
RUN_OOR = 'mount -t tmpfs none /tmp && cd /tmp && echo "$1" > oor.conf && exec stdbuf -oL oor -f /tmp/oor.conf'


def add_underlay(lab: Machines, **numbers: int) -> None:
    """A machine for each name, at 10.0.NUMBER.2 and fd00:0:0:NUMBER::2 behind the machine `gateway`.
    OOR sends all that goes to locators to its default gateway."""
    lab.add("gateway", *numbers)
    lab["gateway"].sh("sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1")
    for name, number in numbers.items():
        ipv4, ipv6 = f"10.0.{number}.", f"fd00:0:0:{number}::"
        lab[name].sh("sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.default.rp_filter=0")
        lab.cable((name, "eth0"), ("gateway", name))
        lab.ip("gateway", f"address add {ipv4}1/24 dev {name}", f"address add {ipv6}1/64 dev {name} nodad")
        lab.ip(name, f"address add {ipv4}2/24 dev eth0", f"address add {ipv6}2/64 dev eth0 nodad",
               f"route add default via {ipv4}1", f"route add default via {ipv6}1")
    # An OOR that starts before its link is up finds no control interface, and ends.
    eventually(lambda: all(json.loads(lab[name].sh("ip -j link show eth0"))[0]["operstate"] == "UP" for name in numbers), "links are up")


def add_site_host(lab: Machines, xtr: str, network: str) -> None:
    """The machine host-XTR at NETWORK.3/24, behind the xTR at NETWORK.1."""
    host = f"host-{xtr}"
    lab.add(host)
    lab.cable((host, "eth0"), (xtr, "site"), mtu=1400, offloads=False)  # what a tunnel adds must fit the underlay
    lab.ip(xtr, f"address add {network}.1/24 dev site")
    lab.ip(host, f"address add {network}.3/24 dev eth0", f"route add default via {network}.1")
    lab[xtr].sh("sysctl -qw net.ipv4.ip_forward=1")


def _section(name: str, *lines: str) -> str:
    return "\n".join((name + " {", *lines, "}"))


def _start_oor(lab: Machines, machine: str, *config: str) -> None:
    lab.start_daemon(machine, machine, "unshare", "-m", "sh", "-c", RUN_OOR, "sh", "\n".join(config))


def start_oor_map_server(lab: Machines, machine: str, sites: Mapping[str, int], key: str = "secret") -> None:
    """`sites` has the instance ID of each prefix. The daemon is named like its machine."""
    _start_oor(lab, machine, "debug = 0", "operating-mode = MS", "control-iface = eth0",
               *(_section("lisp-site", f"eid-prefix = {prefix}", f"iid = {iid}", "key-type = 1", f"key = {key}",
                          "accept-more-specifics = true") for prefix, iid in sites.items()))


def start_oor_xtr(lab: Machines, machine: str, *prefixes: str, resolver: str, servers: Sequence[str] = (), key: str = "secret",
                  iid: int = 0, proxy_reply: bool = True) -> None:
    """It registers the prefixes with `servers`, by default with its resolver. The daemon is named like its machine."""
    rloc = json.loads(lab[machine].sh("ip -j -4 address show eth0"))[0]["addr_info"][0]["local"]
    _start_oor(lab, machine, "debug = 1", "operating-mode = xTR", "encapsulation = LISP", f"map-resolver = {{ {resolver} }}",
               _section("rloc-probing", "rloc-probe-interval = 0"),
               *(_section("map-server", f"address = {server}", "key-type = 1", f"key = {key}",
                          f"proxy-reply = {'on' if proxy_reply else 'off'}") for server in servers or [resolver]),
               *(_section("database-mapping", f"eid-prefix = {prefix}", f"iid = {iid}", "ttl = 10",
                          _section("rloc-address", f"address = {rloc}", "priority = 1", "weight = 100")) for prefix in prefixes))


def oor_site(name: str, *prefixes: str, key: str = "secret", **keys: object) -> Entry:
    """An entry of `lisp.sites`, for xTRs of OOR unless `keys` say otherwise."""
    return {"name": name, "prefixes": prefixes, "accept_more_specifics": True, "profile": "oor", "keys": [{"secret": key}], **keys}


def lisp_cluster(name: str, *sites: Entry) -> ClusterFile:
    """For nodes on the underlay, which are yet to be added."""
    return ClusterFile.empty(name, management="10.0.0.0/16", underlay={}, security={"tls": "off"},
                             lisp={"rate_limit": "off", "sites": list(sites)})


def add_absent_edge(file: ClusterFile) -> None:
    """Every file needs an edge. Nobody starts this one."""
    file.add_edge("edge", {"name": "none", "gateway": "198.18.0.1/24", "interface": "none1"}, control="10.0.250.2:7400",
                  underlay={"rloc": "172.31.1.2/24", "gateway": "172.31.1.1", "interface": "none0"})


def start_nodes(lab: Machines, *names: str) -> None:
    """Each on the machine of its name. Waits until all are ready."""
    for name in names:
        lab.start_node(name, name)
    for name in names:
        lab.await_ready(name)


def metric(lab: Machines, node: str, name: str, label: str = "") -> int:
    """The first of glocal_lisp_NAME that has a label with this value."""
    page = lab.api(node).request("/metrics").body.decode()
    wanted = f'.*"{label}"' if label else ""
    return int(float(re.findall(rf"^glocal_lisp_{name}\b{wanted}.* (\S+)$", page, re.MULTILINE)[0]))
