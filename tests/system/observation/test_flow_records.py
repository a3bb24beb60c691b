"""Flow records, read by nfcapd and nfdump; and what else shows flows: `flow ls`, `scan`, `watch`, and the metrics with their alerts."""

import re
import subprocess
from pathlib import Path

import pytest

from testbed import TOP, eventually
from testbed.offload import await_offloaded
from testbed.pcap import tshark_fields
from testbed.programs.exchange import DOWNLOAD_BYTES, REPLY_BYTES, REQUEST_BYTES
from tests.system.observation.observed_cluster import (INBOUND, PLAIN, PUBLIC, SERVER, SERVER6, STORE, SUBSCRIBER, SUBSCRIBER6, TRANSLATED,
                                                       ask, asking, start_cluster)

COLLECTOR, ABSENT = f"{STORE}:4739", f"{STORE}:4740"
ALERTS = TOP / "configs/grafana/alerts.yaml"
IDLE, ACTIVE, CLOSED = 1, 2, 3  # why a record ends
DOWNLOAD = f"import socket\nc = socket.create_connection(('{SERVER}', {PLAIN}), 5, ('{SUBSCRIBER}', 4022))\nwhile c.recv(65536): pass"


class Collector:
    """nfcapd at the store node, and tcpdump beside it for the fields that nfdump does not show."""

    def __init__(self, lab):
        self.files, self.packets = lab.directory / "flows", lab.directory / "ipfix.pcap"
        self.files.mkdir()
        nfcapd = lab["store1"].start("nfcapd", "-w", self.files, "-p", 4739, "-t", 2)
        while "Startup" not in nfcapd.line():
            pass
        lab["store1"].start("sh", "-c", f"exec tcpdump -i mgmt0 -U --immediate-mode -w - udp port 4739 > {self.packets}").line()

    def records(self, which):
        """Each as the fields of `-o raw`, with the first word of their values."""
        printed = subprocess.run(["nfdump", "-R", self.files, "-o", "raw", which], capture_output=True, text=True).stdout
        return [dict(re.findall(r"^  (\S.*?) *= +(\S+)", block, re.M)) for block in printed.split("Flow Record:")[1:]]

    def ended(self, source_port):
        """The counts of a flow both ways, and the end reasons of its records, once the last has come."""
        def look():
            found = [each for each in self.records(f"src port {source_port}") if "nat event" not in each]
            return any(int(each["end reason"], 16) != ACTIVE for each in found) and found

        found = eventually(look, f"the last record of port {source_port} comes", 40)
        counts = [sum(int(each[name]) for each in found) for name in ("in packets", "in bytes", "out packets", "out bytes")]
        return counts, [int(each["end reason"], 16) for each in found]

    def fields(self, names, which):
        return tshark_fields(self.packets, names, "-d", "udp.port==4739,cflow", "-Y", which)


@pytest.fixture(scope="module")
def lab(module_lab):
    return start_cluster(module_lab, flow_records={"collectors": [COLLECTOR, ABSENT], "interval": "3s"})


@pytest.fixture(scope="module", autouse=True)
def collector(lab):
    return Collector(lab)


def counts_of(datagrams, header_bytes=28):
    return [datagrams, datagrams * (REQUEST_BYTES + header_bytes), datagrams, datagrams * (REPLY_BYTES + header_bytes)]


def test_flow_show_and_flow_ls_have_a_flows_age_and_counts(lab):
    ask(lab, 4000, PLAIN, 50)
    flow, = lab.glocal.json("flow", "show", f"udp {SUBSCRIBER}:4000 > {SERVER}:{PLAIN}")["flows"]
    assert [flow["usage"][name] for name in ("packets", "bytes", "reply_packets", "reply_bytes")] == counts_of(50)
    assert 0 < flow["usage"]["age_s"] < 60
    for port in range(4100, 4106):
        ask(lab, port, PLAIN, 2)
    assert re.search(r":4105 .* \d+ s +2 +256 +2 +656", lab.glocal("flow", "ls").stdout)


def test_scan_and_watch_decode_every_table(lab):
    with asking(lab, 4002, TRANSLATED, 10_000, 0.1):
        eventually(lambda: f"{SUBSCRIBER}:4002" in lab.glocal("scan", "translations", check=False).stdout, "the flow is translated")
        for table in "catalogue instances flows paths status digests links mappings placement translations".split():
            assert "\\x" not in lab.glocal("scan", table).stdout, table
        assert '"service":"translated"' in lab.glocal("scan", "flows").stdout
        watched = lab.glocal("watch", "flows", "--for", "1s").stdout
        assert re.search(rf'^put\t0/udp {SUBSCRIBER}:4002 <> {SERVER}:{TRANSLATED}\t\d+\t{{"tuple"', watched, re.M)
        row = lab.glocal.rows("scan", "paths")[0]
        assert row["value_decoded"]["instances"][0] == "fw-1" and {"value", "value_base64"} & set(row)


def test_each_flow_is_recorded_once_with_exact_counts_and_a_nats_port_with_its_user(lab, collector):
    inbound = range(4010, 4018)  # so that some are answered by the other border
    for port in inbound:
        ask(lab, port, INBOUND, 2, source=SERVER, destination=SUBSCRIBER)
    ask(lab, 4020, PLAIN, 3, source=SUBSCRIBER6, destination=SERVER6)
    public_port = ask(lab, 4021, TRANSLATED, 4)
    lab["subscriber"].python(DOWNLOAD)
    lasting = asking(lab, 4023, PLAIN, 1000, 0.008)
    await_offloaded(lab, "home")
    lasting.finish()

    assert [collector.ended(port) for port in inbound] == [(counts_of(2), [IDLE])] * len(inbound)
    assert collector.ended(4020) == (counts_of(3, 48), [IDLE])
    assert collector.ended(4021) == (counts_of(4), [IDLE])
    counts, reasons = collector.ended(4022)
    assert DOWNLOAD_BYTES < counts[3] < 1.2 * DOWNLOAD_BYTES and reasons == [CLOSED]
    counts, reasons = collector.ended(4023)
    assert counts == counts_of(1000) and set(reasons[:-1]) == {ACTIVE}

    question = f"src xip {PUBLIC} and src xport {public_port}"
    events = eventually(lambda: len(found := collector.records(question)) > 1 and found, "both NAT events come")
    assert [(each["nat event"], each["src addr"], each["src port"]) for each in events] == [(n, SUBSCRIBER, "4021") for n in ("4:", "5:")]
    names = collector.fields(["cflow.appl_name", "cflow.appl_desc"], "cflow.srcport == 4021")
    assert any("translated" in service and "fw-1 > cgnat-1" in chain for service, chain in names)
    assert not collector.fields(["_ws.expert.message"], "_ws.malformed or _ws.expert")  # lengths, templates, sequence numbers


def test_metrics_count_the_records_of_an_absent_collector_as_lost_and_have_what_the_alerts_ask_for(lab):
    def are_counted():
        found = re.findall(r'^glocal_flow_records_(\w+)_total.*collector="(.*)"} (\d+)', metrics("home"), re.M)
        count = {(what, collector): int(number) for what, collector, number in found}
        return count["lost", COLLECTOR] == 0 and count["lost", ABSENT] == count["sent", ABSENT] == count["sent", COLLECTOR] > 0

    def metrics(node):
        return lab.glocal("metrics", "--node", node).stdout

    ask(lab, 4040, TRANSLATED, 3)
    eventually(are_counted, "all records of the absent collector are lost, and none of the other")
    home = metrics("home")
    assert len(set(re.findall(r"^(glocal_(?:edge|store_client|actor)_\w+_duration_seconds)_count.* [1-9]\d*$", home, re.M))) == 4
    subprocess.run(["promtool", "check", "metrics"], input=home, text=True, check=True)
    exported = set(re.findall(r"^glocal_\w+", home + metrics("dc1") + metrics("dc2") + metrics("store1"), re.M))
    assert set(re.findall(r"glocal_\w+", ALERTS.read_text())) - exported <= {
        "glocal_edge_port_link_up", "glocal_node_certificate_expiry_timestamp_seconds", "glocal_actor_restarts_total",
        "glocal_edge_switch_connected"}


def test_the_alert_rules_are_sound_and_fire_as_intended():
    subprocess.run(["promtool", "check", "rules", ALERTS], check=True)
    subprocess.run(["promtool", "test", "rules", Path(__file__).with_name("alerts_test.yaml")], check=True)


def test_a_flow_keeps_its_counts_when_its_edge_crashes(lab, collector):
    ask(lab, 4030, PLAIN, 5)
    lab.kill("home")
    assert collector.ended(4030) == (counts_of(5), [IDLE])


@pytest.mark.parametrize("settings, text", [
    ({"collectors": ["10.0.0.1"]}, "add the port"), ({"collectors": ["flows.example:4739"]}, "not a unicast IP address"),
    ({"collectors": []}, "1 to 8"), ({"collectors": [ABSENT, ABSENT]}, "twice"), ({"interval": "5s"}, "collectors")])
def test_wrong_settings_are_refused(lab, settings, text):
    wrong = lab.file.copy()
    wrong["flow_records"] = settings
    done = lab.glocal("check", lab.write("wrong.yaml", wrong), check=False)
    assert done.returncode == 3 and text in done.stdout + done.stderr
