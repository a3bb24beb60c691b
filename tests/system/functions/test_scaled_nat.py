"""A carrier-grade NAT that the MANO scales, places and heals, as root and without."""

from testbed import eventually
from testbed.functions import example_class, instances, use_chain
from testbed.puppet import Connection


def test_a_scaled_nat_shares_its_groups_and_a_connection_outlives_its_instance(users_lab):
    def owners():
        return lab.glocal.json("nat", "ls")["nats"][0]["owners"]

    lab = users_lab
    lab.apply(vnf_classes=[example_class("cgnat") | {"scale": {"min": 2, "max": 4}}])
    eventually(lambda: sorted(map(owners().count, set(owners()))) == [4, 4], "two instances share the groups", 60)
    use_chain(lab, "cgnat")
    connection, owner = Connection(lab, 7), instances(lab)[owners()[0]]
    assert connection.public[0] == "198.51.100.0"
    eventually(lambda: "yes" in lab.glocal("flow", "show", connection.private_tuple).stdout, "its session is stored")

    lab[owner["node"]].run("ip", "netns", "del", owner["namespace"])
    assert connection.carries(100_000, upstream=False) and connection.carries(100_000, upstream=True)
    assert Connection(lab, 8).public[0] == "198.51.100.0"
    eventually(lambda: owners().count(owner["name"]) == 4, "it is made anew, and has its share again", 90)
    assert connection.carries(100_000, upstream=False)
    lab.glocal("subscriber", "disconnect", "10.1.0.7")
    lab.glocal("service", "rm", "web")
    lab.glocal("vnf", "rm", "cgnat")
