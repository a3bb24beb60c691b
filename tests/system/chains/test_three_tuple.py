"""Flows that are 3-tuples: all connections between two hosts are one decision and one row of the store."""

from testbed import ClusterFile
from testbed.web import GOOD, WebServer

REFUSAL = "can't be matched where flows are 3-tuples"


def with_3_tuples():
    file = ClusterFile.shipped("figure3")
    file["flow"].update(key="3-tuple", exact_match="services")
    return file


def test_a_file_whose_service_matches_ports_is_refused(lab):
    assert REFUSAL in lab.glocal.exits(3, "check", lab.write("ports.yaml", with_3_tuples())).stderr


def test_all_connections_between_two_hosts_are_one_flow(lab):
    file = with_3_tuples()
    del file.service("web")["match"][0]["destination_ports"]
    lab.up(file)
    web = WebServer(lab)
    for _ in range(5):
        assert web.serves(lab["subscriber"])
    for command in ["ls"], ["show", f"tcp {GOOD}:80 > 10.1.0.7:5000"]:
        assert [one["tuple"] for one in lab.glocal.json("flow", *command)["flows"]] == [f"tcp 10.1.0.7 > {GOOD}"]

    assert "refused" in lab["subscriber"].program("closed_port", GOOD, 1).stdout, "traffic of no service passes, and so do errors about it"
    assert {lab.edge(name)["flows"] for name in file.names("edge")} == {1}
    assert "hit" in [step["what"] for step in lab.glocal.json("chain", "explain", "10.1.0.7")["now"]["steps"]]

    applied = lab.apply(services=with_3_tuples()["services"], check=False)
    assert applied.returncode != 0 and REFUSAL in applied.stderr
