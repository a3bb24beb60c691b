"""Figure 3, made large: with many edges, or with many services."""

from concurrent.futures import ThreadPoolExecutor

from testbed.cluster_file import ClusterFile
from testbed.lab import Lab
from testbed.web import GOOD, url

FIRST_SOLD_PORT = 20_000


def with_pops(count: int, instances_each: int = 0) -> ClusterFile:
    """With small tables, both classes in both datacentres, and more edges `pop-N`, each with a subscriber `home-N`
    and with so many instances, of either class in turn."""
    file = ClusterFile.shipped("figure3")
    file["management"] = "10.255.0.0/16"
    file["flow"].update(capacity=1024, paths=4096, neighbours=2048)
    for n in range(count):
        subnet = f"10.{2 + n // 250}.{n % 250}"
        file.add_edge(f"pop-{n}", {"name": "subscribers", "gateway": f"{subnet}.1/24", "prefixes": [f"{subnet}.0/24"], "mtu": 1500,
                                   "host": {"name": f"home-{n}", "addresses": [f"{subnet}.7/24"]}})
        for i in range(instances_each):
            file.add_instance(f"at-{n}-{i}", ("firewall", "tcp-optimiser")[i % 2], f"pop-{n}")
    file.instance("fw-2")["node"], file.instance("opt-1")["node"] = "dc2", "dc1"
    file.service("web")["match"][0]["source"] = "10.0.0.0/8"
    file.service("web")["policy"] = "lowest-latency"
    return file


def unserved_pops(lab: Lab, count: int) -> list[int]:
    """Opens a connection from each one's subscriber to the web server. Returns the numbers of those that got no answer."""
    def is_served(n: int) -> bool:
        return lab[f"home-{n}"].succeeds("curl", "--silent", "--noproxy", "*", "--fail", "--head", "--max-time", 30, url(GOOD))

    with ThreadPoolExecutor(4) as pool:
        return [n for n, served in enumerate(pool.map(is_served, range(count))) if not served]


def with_services(count: int, with_own_class: int = 0) -> ClusterFile:
    """With a service `sold-N` for each source port from FIRST_SOLD_PORT on. Some more have a class of their own."""
    file = ClusterFile.shipped("figure3")
    edges = file.names("edge")
    for n in range(with_own_class):
        file.add("vnf_classes", name=f"class-{n}")
        file.add_instance(f"own-{n}", f"class-{n}", edges[n % len(edges)])
    for n in range(count + with_own_class):
        match = {"protocol": "tcp", "source": "10.1.0.0/24", "source_ports": FIRST_SOLD_PORT + n}
        chain = ["firewall", "tcp-optimiser"] if n < count else [f"class-{n - count}"]
        file.add("services", name=f"sold-{n}", priority=200, match=[match], chain=chain)
    return file
