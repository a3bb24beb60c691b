"""Edges with two ways into the underlay."""

from testbed import ClusterFile, eventually
from testbed.web import LongDownload, WebServer, fetches


def test_connections_take_the_second_link_while_the_first_is_cut(lab):
    def dc1_uses_the_second():
        return "172.17.1.2" in str(lab.actor("edge/dc1/links", "dc1"))

    file = ClusterFile.shipped("figure3")
    file["underlay"].update(routers=["core", "spare"], links=[{"between": ["core", "spare"], "subnet": "172.17.0.0/30"}])
    for n, edge in enumerate(("sub-edge", "dc1"), 1):
        file.node(edge)["underlay"]["also"] = [{"router": "spare", "rloc": f"172.17.{n}.2/30", "gateway": f"172.17.{n}.1"}]
    lab.up(file)
    web = WebServer(lab)
    download = LongDownload(lab["subscriber"])

    lab["core"].sh("ip link set port0 down")
    eventually(dc1_uses_the_second, "dc1 sends to the other RLOC")
    assert download.finish() == web.sha256
    assert fetches(lab["subscriber"], timeout_s=10)
    lab["core"].sh("ip link set port0 up")
    eventually(lambda: not dc1_uses_the_second(), "dc1 sends to the first RLOC again")
