"""Figure 3 with jumbo frames on attachments, arms and underlay, and a DPDK function in the chain beside those of the kernel."""

from testbed import TOOLS, ClusterFile, eventually
from testbed.web import GOOD, WebServer, url

MTU = 9216


def test_jumbo_frames_cross_the_chain_in_one_piece(lab):
    file = ClusterFile.shipped("figure3")
    file["underlay"]["mtu"] = MTU + 100
    file.attachment("sub-edge")["mtu"] = file.attachment("inet-edge")["mtu"] = MTU
    del file.vnf_class("tcp-optimiser")["setup"]  # it clamps the segment size
    file.add("vnf_classes", name="shield", driver="memif", setup=[f"{TOOLS}/glocal-ddos-filter --rate 0"])
    file.add_instance("shield-1", "shield", "dc1")
    file.service("web").update(match=[{"source": "10.1.0.0/24"}], chain=["shield", "firewall", "tcp-optimiser"])
    lab.up(file)
    web, subscriber = WebServer(lab), lab["subscriber"]

    for size in 9000, MTU:
        said = subscriber.sh(f"ping -c 1 -W 20 -M do -s {size - 28} {GOOD}")
        assert f"{size - 20} bytes from" in said and "wrong data" not in said
    assert "IpReasmReqds" not in subscriber.sh("nstat -as IpReasmReqds")

    before = subscriber.interface_counters("eth0")
    assert subscriber.sh(f"curl -s --noproxy '*' --max-time 30 {url(GOOD)} | sha256sum").startswith(web.sha256)
    after = subscriber.interface_counters("eth0")
    assert after["rx_bytes"] - before["rx_bytes"] > 3000 * (after["rx_packets"] - before["rx_packets"])
    eventually(lambda: all(lab.edge(name)["exact_hits"] > 0 for name in file.names("edge")), "all edges have carried it")
    assert not [drop for drop in lab.drops() if "mtu_exceeded" in drop]
