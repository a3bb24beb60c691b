"""The addresses of configs/isp.yaml, and when its network is whole."""

from typing import NamedTuple

from testbed import Lab, eventually


class Addresses(NamedTuple):
    v4: str
    v6: str

    def like(self, other: str) -> str:
        """The one of that address's IP version."""
        return self.v6 if ":" in other else self.v4


SUBSCRIBER = Addresses("10.1.0.7", "2001:db8:100::7")
GATEWAY = Addresses("10.1.0.1", "2001:db8:100::1")
GOOD, ADULT, MALICIOUS = (Addresses(f"192.0.2.{number}", f"2001:db8:f::{number}") for number in (9, 18, 66))
DELEGATOR, DELEGATED = "2001:db8:101::68", "2001:db8:100:100::"


def public_address(subscriber: str) -> str:
    """Sixteen subscribers share one."""
    return f"198.51.100.{int(subscriber.rpartition('.')[2]) // 16}"


def masters(lab: Lab, address: str) -> list[str]:
    rows = lab.glocal.json("vrrp", "status", check=False)["addresses"]
    return sorted(row["node"] for row in rows if (row["address"], row["state"]) == (address, "master"))


def birdc(lab: Lab, router: str, *command: str) -> str:
    """Asks the BIRD of a host with `bgp`."""
    return lab[router].run("/usr/sbin/birdc", "-s", f"/run/{router}.ctl", *command).stdout


def is_routed(lab: Lab) -> bool:
    """The upstream router has both borders for all that they announce, and the preferred edge is the subscribers' gateway."""
    announced = [*lab.file.attachment("border1")["bgp"]["announce"], *lab.file.vnf_class("cgnat").get("nat", {}).get("pool", [])]
    routes = lab["upstream"].sh("; ".join(f"ip -{6 if ':' in prefix else 4} route show {prefix}" for prefix in announced))
    return routes.count("nexthop") == 2 * len(announced) and all(masters(lab, address) == ["sub1"] for address in GATEWAY)


def await_whole(lab: Lab) -> None:
    """Until the provider has all its redundancy."""
    def are_instances_serving() -> bool:
        rows = lab.glocal.json("vnf", "instances")["instances"]
        return all(row.get("healthy") and row["phase"] == "running" and not row.get("successor_of") for row in rows)

    lab.await_edges(*(service["name"] for service in lab.file["services"]), timeout_s=60)
    lab.await_store()
    eventually(are_instances_serving, "all instances serve", 60)
    eventually(lambda: is_routed(lab), "both borders announce, and sub1 is the gateway", 60)
