"""A network that is sent to by a peering answers by way of transit (RFC 3704 section 2.2)."""

from testbed import ClusterFile, eventually
from testbed.puppet import Puppet

FAR = "198.51.100.9"


def test_transit_may_bring_the_replies_of_known_flows_and_nothing_else(lab):
    def refused():
        return sum(count for reason, count in lab.edge("inet-edge")["drops"].items() if reason == "spoofed_source")

    file = ClusterFile.shipped("figure3")
    file.node("dc2")["attachments"] = [{"name": "peering", "gateway": "192.0.2.1/30", "prefixes": ["192.0.2.0/30", "198.51.100.0/24"],
                                        "via": "192.0.2.2", "host": {"name": "peer", "addresses": ["192.0.2.2/30"]}}]
    file.service("web").update(match=[{"source": "10.1.0.0/24"}], chain=["firewall"])
    lab.up(file)
    lab.await_edges("web")
    subscriber, peering, transit = (Puppet(lab[host]) for host in ("subscriber", "peer", "web"))
    for host, puppet in ("peer", peering), ("web", transit):
        lab[host].run("ip", "address", "add", f"{FAR}/32", "dev", "lo")
        puppet(f"udp = socket.socket(type=socket.SOCK_DGRAM); udp.settimeout(20); udp.bind(({FAR!r}, 5000))")
    subscriber(f"udp = socket.socket(type=socket.SOCK_DGRAM); udp.settimeout(20); udp.bind(('', 4000)); udp.connect(({FAR!r}, 5000))")

    subscriber("udp.send(b'question')")
    assert peering("out = udp.recv(99).decode()") == "question"
    transit("udp.sendto(b'answer', ('10.1.0.7', 4000))")
    assert subscriber("out = udp.recv(99).decode()") == "answer"

    before = refused()
    transit("udp.sendto(b'unasked', ('10.1.0.7', 4001))")
    eventually(lambda: refused() > before, "a packet of no flow is dropped")
