"""A provider has many customers with the same addresses, each with firewalls of its own, in all datacentres."""

import json

from testbed import ClusterFile, eventually, nft
from testbed.programs.tenant_hosts import port_of


def cluster(sizes):
    def sites(side, subnet):
        return [{"name": f"t{n}", "tenant": n, "gateway": f"{subnet}.1/24",
                 "host": {"name": f"{side}-{n}", "addresses": [f"{subnet}.7/24"]}} for n in tenants]

    tenants = range(1, sizes.tenants + 1)
    file = ClusterFile.empty("tenants", poll="adaptive")
    file["flow"] = {"capacity": 4096, "idle_timeout": "3s", "closed_linger": "1s", "paths": 4096}
    file.add_edge("west", *sites("client", "10.1.0"))
    file.add_edge("east", *sites("server", "10.2.0"))
    for n in range(sizes.datacentres):
        file.add_edge(f"dc{n}")
    for n in (1, 2, 3):
        file.add_store(f"store{n}")
    for n in tenants:
        only_its_port = nft(f"""add table inet fw; add chain inet fw f {{ type filter hook forward priority 0; }}
                                add rule inet fw f iifname in tcp dport != {port_of(n)} reject with tcp reset""")
        file.add("vnf_classes", name=f"fw{n}", tenants=[n], scale={"min": sizes.each, "max": sizes.each}, health={"period": sizes.period},
                 setup=[only_its_port])
        file.add("services", name=f"s{n}", tenant=n, match=[{"protocol": "tcp", "source": "10.1.0.0/24"}], chain=[f"fw{n}"])
    return file


def test_each_is_served_by_its_own_firewalls_also_while_a_datacentre_stands_still_and_all_are_replaced(lab, pytestconfig):
    def check_flows():
        told = json.loads(lab["core"].program("tenant_hosts", sizes.tenants, timeout=600).stdout)
        assert told == [[f"server-{n + 1}", "ConnectionRefusedError"] for n in range(sizes.tenants)]

    def finds_a_flow_by_its_tuple():
        check_flows()
        flow = max(lab.glocal.json("flow", "ls")["flows"], key=lambda each: each["tenant"], default=None)
        shown = lab.glocal.json("flow", "show", flow["tuple"], check=False)["flows"] if flow else []  # it may have ended since
        return any(each | {"usage": None} == flow | {"usage": None} for each in shown)

    def await_instances(what, fits):
        def all_fit():
            instances = lab.glocal.json("vnf", "instances")["instances"]
            serving = [each for each in instances if each["phase"] == "running" and each.get("healthy")]
            return len(serving) == count and all(map(fits, serving))

        eventually(all_fit, f"{count} instances serve, {what}", 120 + count)

    sizes = pytestconfig.option
    count = sizes.tenants * sizes.each
    lab.up(cluster(sizes), timeout_s=120 + count)
    await_instances("after the start", lambda instance: True)
    eventually(finds_a_flow_by_its_tuple, "a tenant's flow is found", 60)

    pid = lab.nodes()["dc0"]["pid"]
    lab["dc0"].run("kill", "-STOP", pid)
    check_flows()
    await_instances("none at dc0", lambda instance: instance["node"] != "dc0")
    lab["dc0"].run("kill", "-CONT", pid)
    eventually(lambda: lab.edge("dc0").get("ready"), "dc0 is back", 60)

    for firewall in lab.file["vnf_classes"]:
        firewall["setup"].insert(0, "sleep 1")  # so that starts overlap
    lab.glocal("vnf", "apply", lab.use(lab.file))
    check_flows()
    await_instances("all of the new version", lambda instance: not instance["outdated"])
    check_flows()
