"""The cluster of the tests of captures and flow records: two borders, a firewall and a NAT, and hosts that count what they exchange.

subscriber ── home ── core ── border1, border2 ── (one link) ── web
                       ├ dc1: fw-1
                       └ dc2: cgnat-1"""

from testbed import ClusterFile

SUBSCRIBER, NEIGHBOUR, SERVER, PUBLIC = "10.1.0.7", "10.1.0.8", "203.0.113.9", "198.51.100.0"
SUBSCRIBER6, SERVER6, STORE = "fd00:1::7", "2001:db8::9", "10.255.0.30"
# Ports of the server, by the service that takes them. The subscriber answers at INBOUND.
PLAIN, TRANSLATED, INBOUND = 9000, 9001, 9002


def start_cluster(lab, **keys):
    file = ClusterFile.empty("observed", flow={"capacity": 4096, "idle_timeout": "4s"}, **keys)
    subscriber = {"name": "subscriber", "addresses": [f"{SUBSCRIBER}/24", f"{NEIGHBOUR}/24", f"{SUBSCRIBER6}/64"]}
    file.add_edge("home", {"name": "hosts", "gateway": ["10.1.0.1/24", "fd00:1::1/64"], "host": subscriber}, lcores=2)
    for n in 1, 2:
        file.add_edge(f"dc{n}")
        file.add_edge(f"border{n}", {"name": "transit", "link": "internet", "gateway": [f"203.0.113.{n}/24", f"2001:db8::{n}/64"],
                                     "prefixes": ["0.0.0.0/0", "::/0"]})
    file.add_store("store1", control=f"{STORE}:7400")
    file.add("links", name="internet", hosts=[{"name": "web", "addresses": [f"{SERVER}/24", f"{SERVER6}/64"]}])
    file.include(ClusterFile.example("cgnat"))
    file.add("vnf_classes", name="firewall", stateful=True)
    file.add_instance("fw-1", "firewall", "dc1")
    file.add_instance("cgnat-1", "cgnat", "dc2")
    file.add("services", name="plain", chain=["firewall"], match=[
        {"protocol": "udp", "source": "10.1.0.0/24", "destination_ports": PLAIN},
        {"protocol": "udp", "source": "fd00:1::/64", "destination_ports": PLAIN},
        {"protocol": "tcp", "source": "10.1.0.0/24", "destination_ports": PLAIN},
        {"protocol": "udp", "source": "203.0.113.0/24", "destination": "10.1.0.0/24", "destination_ports": INBOUND}])
    file.add("services", name="translated", chain=["firewall", "cgnat"],
             match=[{"protocol": "udp", "source": "10.1.0.0/24", "destination_ports": TRANSLATED}])
    lab.up(file)
    lab["web"].sh("ip route replace default via 203.0.113.1; ip -6 route replace default via 2001:db8::1")
    lab["web"].start_program("exchange", "serve", PLAIN, TRANSLATED).expect("listening")
    lab["subscriber"].start_program("exchange", "serve", INBOUND).expect("listening")
    return lab


def asking(lab, source_port, port, count, pause_s=0.0, source=SUBSCRIBER, destination=SERVER):
    host = lab["web" if source == SERVER else "subscriber"]
    return host.start_program("exchange", "ask", source, source_port, destination, port, count, pause_s)


def ask(*arguments, **options):
    """The source port, as the other end has seen it."""
    return int(asking(*arguments, **options).finish())
