"""What stands in a provider's access network: DHCP clients, and a broadband gateway's RADIUS accounting."""

from testbed.host import Host
from testbed.lab import Lab
from testbed.waiting import eventually

# Configures the lease, and notes the address. Of a delegated prefix the host takes the first.
SCRIPT = """#!/bin/sh -e
case $reason in
BOUND) address=$new_ip_address; ip address replace "$address/$new_subnet_mask" dev eth0; ip route replace default via "$new_routers" ;;
BOUND6) address=${new_ip6_address:-${new_ip6_prefix%/*}1}; ip address replace "$address/128" dev lo ;;
*) exit 0 ;;
esac
echo "$address" > "$0.address"
"""


class DhcpClient:
    """ISC's dhclient, which has its lease when this is made. `options` are its own: "-6" for an address, "-6", "-P" for a prefix."""

    def __init__(self, lab: Lab, host: str, *options: str) -> None:
        self._host, name = lab[host], "".join(("dhclient-", host, *options))
        script, noted = lab.write(name, SCRIPT, 0o755), lab.write(f"{name}.address", "")
        self._command = ("/usr/sbin/dhclient", *options, "-d", "--no-pid", "-sf", script, "-lf", lab.write(f"{name}.leases", ""))
        self._program = self._host.start(*self._command, "eth0")
        self.address = eventually(lambda: noted.read_text().strip(), f"{host} gets a lease", 60)

    def release(self) -> None:
        """Gives the lease back. The host keeps the address."""
        self._program.stop()
        self._host.run(*self._command, "-r", "eth0")

    def leave(self) -> None:
        """As when its cable is pulled: the lease is not released."""
        self._program.stop()
        self._host.run("ip", "address", "flush", "to", self.address)


def account(gateway: Host, server: str, secret: str, status: str, user: str, *attributes: str) -> bool:
    """Whether the server answers this Accounting-Request of FreeRADIUS's radclient."""
    request = ", ".join((f"Acct-Status-Type = {status}", f'Acct-Session-Id = "of-{user}"', f'User-Name = "{user}"', *attributes))
    return gateway.succeeds("radclient", "-r", 1, "-t", 3, server, "acct", secret, input=request)
