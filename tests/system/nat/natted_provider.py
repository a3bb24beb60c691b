"""The reference provider for the tests of its NAT. Its firewalls let connections from outside reach the ports of OPEN."""

from testbed import eventually
from testbed.provider.day import reference_file
from testbed.provider.network import ADULT, GOOD, await_whole
from testbed.puppet import Puppet

OPEN, CLOSED = 5000, 6000
SERVER, SECOND, THIRD = GOOD.v4, ADULT.v4, "192.0.2.77"
# Each has another public address. Any two instances own some of each.
SUBSCRIBERS = [f"10.1.0.{16 * group + 7}" for group in range(8)]
OUTSIDER = "10.1.0.200"
SOCKETS = """
import select, time
held = {}
def udp(address, port):
    if (address, port) not in held:
        held[address, port] = socket.socket(socket.AF_INET6 if ':' in address else socket.AF_INET, socket.SOCK_DGRAM)
        held[address, port].bind((address, port))
    return held[address, port]
def hear(one, wait, text=None):
    end = time.monotonic() + wait
    while select.select([one], [], [], max(0, end - time.monotonic()))[0]:
        data, sender = one.recvfrom(70000)
        if text in (None, data):
            return sender
def hold(name, one):
    held[name] = one
    return one
"""


class Sockets:
    """Those of one host. A socket is named by its address and port."""

    def __init__(self, host):
        self.run = Puppet(host)
        self.run(f"exec({SOCKETS!r})")

    def send(self, own, to, text="x", size=1):
        self.run(f"udp(*{own}).sendto({text!r}.encode() * {size}, {tuple(to)})")

    def hear(self, own, text="x", size=1, wait=0.5):
        sender = self.run(f"out = hear(udp(*{own}), {wait}, {text!r}.encode() * {size})")
        return tuple(sender) if isinstance(sender, list) else None

    def listen(self, own):
        self.run(f"hold({own}, socket.create_server({own}))")

    def connect(self, name, source, to, wait=15):
        """None, or the name of the error."""
        return self.run(f"hold({name!r}, socket.create_connection({tuple(to)}, {wait}, {source}))")

    def accept(self, name, listener):
        return tuple(self.run(f"one, out = held[{listener}].accept(); hold({name!r}, one)"))


def passes(sender, own, receiver, at, to=None, size=1):
    """The sender as the receiver sees it, once a datagram has arrived."""
    text = f"{own}>{to or at};"
    receiver.hear(at, wait=0)
    return eventually(lambda: sender.send(own, to or at, text, size) or receiver.hear(at, text, size), f"{text} arrives", 40)


def never_passes(sender, own, receiver, at, to):
    receiver.hear(at, wait=0)
    return not any(sender.send(own, to, "unasked") or receiver.hear(at, "unasked", wait=0.3) for _ in range(3))


def carries(one, other, name):
    """Both ways, on the TCP connection that both hold under this name."""
    return all(sender.run(f"held[{name!r}].settimeout(40); held[{name!r}].sendall(bytes(9000))") is None
               and receiver.run(f"held[{name!r}].settimeout(40); out = read(held[{name!r}], 9000)") == 9000
               for sender, receiver in ((one, other), (other, one)))


def owners(lab):
    return lab.glocal.json("nat", "ls")["nats"][0]["owners"]


def await_shares(lab, **shares):
    """Until these instances give out the ports of so many groups, and no other of any."""
    def owned():
        return {each["instance"].replace("-", "_"): each["owned_groups"] for each in lab.glocal.json("nat", "ls")["instances"]
                if each["owned_groups"]}

    eventually(lambda: owned() == shares, f"the groups are shared as {shares}", 90)


def provider_file(ports=4032):
    file = reference_file()
    file.vnf_class("cgnat")["nat"].update(subscribers=["10.1.0.0/25"], ports=ports)
    file.vnf_class("firewall")["setup"].append(f'nft add rule inet firewall forward iifname "out" th dport {OPEN}-{CLOSED - 1} accept')
    file.link("access")["hosts"][0]["addresses"] = [f"{address}/24" for address in (*SUBSCRIBERS, "10.1.0.8", OUTSIDER)]
    return file


def start(lab, file):
    """The sockets of the subscribers, and those of the Internet."""
    lab.up(file)
    await_whole(lab)
    await_shares(lab, cgnat_1=4, cgnat_2=4)
    return Sockets(lab["subscriber"]), Sockets(lab["upstream"])
