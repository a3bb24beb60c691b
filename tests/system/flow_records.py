"""Flow records, read by nfcapd and nfdump: each flow once and with exact counts, through two borders, the offload and a restart; who had a
NAT's port; a collector that is away. And what else shows flows: `flow ls`, `scan`, `watch`, and the metrics with their alert rules."""

import json
import pathlib
import re
import subprocess
import sys

from observed_cluster import (CLUSTER, DOWNLOAD_BYTES, INBOUND, PLAIN, PUBLIC, REPLY_BYTES, REQUEST_BYTES, SERVER, SERVER6, SUBSCRIBER,
                              SUBSCRIBER6, TRANSLATED, ask, await_offloaded, start_asking, start_cluster, tshark_fields)
from lab import TOP, eventually, glocal, glocal_json, in_host, run_scenario, start_in_host, status_by_node

COLLECTOR, ABSENT = "10.255.0.30:4739", "10.255.0.30:4740"
ALERTS = TOP / "configs/grafana/alerts.yaml"
HEADERS, HEADERS6 = 28, 48
IDLE, ACTIVE, CLOSED = 1, 2, 3


class Collector:
    """nfcapd at the store node, and tcpdump beside it for the fields that nfdump does not show."""

    def __init__(self, directory):
        self.files, self.packets = directory / "flows", directory / "ipfix.pcap"
        self.files.mkdir()
        nfcapd = start_in_host("store1", "nfcapd", "-w", self.files, "-p", 4739, "-t", 2)
        while "Startup" not in (line := nfcapd.stdout.readline()):
            assert line
        start_in_host("store1", "sh", "-c",
                      f"exec tcpdump -i mgmt0 -U --immediate-mode -w - udp port 4739 > {self.packets}").stdout.readline()

    def nfdump(self, *arguments):
        return subprocess.run(["nfdump", "-R", self.files, *arguments], capture_output=True, text=True).stdout

    def records(self, which):
        """Each as the fields of `-o raw`, with the first word of their values."""
        blocks = self.nfdump("-o", "raw", which).split("Flow Record:")[1:]
        return [dict(re.findall(r"^  (\S.*?) *= +(\S+)", block, re.M)) for block in blocks]

    def ended(self, source_port):
        """The counts of a flow both ways, and the end reasons of its records, once the last has come."""
        def look():
            found = [each for each in self.records(f"src port {source_port}") if "nat event" not in each]
            return any(int(each["end reason"], 16) != ACTIVE for each in found) and found

        found = eventually(look, f"the last record of port {source_port}", 40)
        counts = [sum(int(each[name]) for each in found) for name in ("in packets", "in bytes", "out packets", "out bytes")]
        return counts, [int(each["end reason"], 16) for each in found]


def counts_of(datagrams, headers=HEADERS):
    return [datagrams, datagrams * (REQUEST_BYTES + headers), datagrams, datagrams * (REPLY_BYTES + headers)]


def check_shown(report):
    ask(4000, PLAIN, 50)
    ask(4001, TRANSLATED, 3)
    flow, = glocal_json("flow", "show", f"udp {SUBSCRIBER}:4000 > {SERVER}:{PLAIN}")["flows"]
    usage = flow["usage"]
    report.check([usage[name] for name in ("packets", "bytes", "reply_packets",
                                           "reply_bytes")] == counts_of(50) and 0 < usage["age_s"] < 60,
                 "flow show has a flow's age and counts", usage)
    for port in range(4100, 4106):
        ask(port, PLAIN, 2)
    listed = glocal("flow", "ls").stdout
    report.check(re.search(r":4105 .* \d+ s +2 +256 +2 +656", listed), "and so has flow ls", "\n" + listed)
    lasting = start_asking(4002, TRANSLATED, 10_000, 0.1)
    eventually(lambda: f"{SUBSCRIBER}:4002" in glocal("scan", "translations", check=False).stdout, "a translation")
    tables = {table: glocal("scan", table).stdout for table in
              ("catalogue", "instances", "flows", "paths", "status", "digests", "links", "mappings", "placement", "translations")}
    escaped = [table for table, rows in tables.items() if "\\x" in rows]
    report.check(not escaped and '"service":"translated"' in tables["flows"], "scan decodes every table",
                 escaped or tables["flows"].splitlines()[0])
    watched = glocal("watch", "flows", "--for", "1s").stdout
    report.check(re.search(rf'^put\t0/udp {SUBSCRIBER}:4002 <> {SERVER}:{TRANSLATED}\t\d+\t{{"tuple"', watched, re.M), "and so does watch",
                 watched[:200])
    row = json.loads(glocal("scan", "paths", "-o", "json").stdout.splitlines()[0])
    report.check(row["value_decoded"]["instances"][0] == "fw-1" and {"value", "value_base64"} & set(row), "JSON has both forms",
                 row["value_decoded"])
    lasting.terminate()
    lasting.wait()


def check_records(report, collector):
    inbound = range(4010, 4018)  # so that some are answered by the other border
    for port in inbound:
        ask(port, INBOUND, 2, source=SERVER, destination=SUBSCRIBER)
    ask(4020, PLAIN, 3, source=SUBSCRIBER6, destination=SERVER6)
    public_port = ask(4021, TRANSLATED, 4)
    in_host("subscriber", "/usr/bin/python3", "-c",
            f"import socket; c = socket.create_connection(('{SERVER}', {PLAIN}), 5, ('{SUBSCRIBER}', 4022))\n"
            "while c.recv(65536): pass")
    lasting = start_asking(4023, PLAIN, 1000, 0.008)
    await_offloaded("home")
    lasting.communicate()

    for port, wanted, what in ((4020, counts_of(3, HEADERS6), "IPv6"), (4021, counts_of(4), "through a NAT")):
        report.check((found := collector.ended(port)) == (wanted, [IDLE]), f"a flow has one record with its counts: {what}", found)
    found = [collector.ended(port) for port in inbound]
    report.check(found == [(counts_of(2), [IDLE])] * len(inbound), "so have flows from outside, which use both borders", found)
    counts, reasons = collector.ended(4022)
    report.check(DOWNLOAD_BYTES < counts[3] < 1.2 * DOWNLOAD_BYTES and reasons == [CLOSED], "and a download, when it is closed",
                 (counts, reasons))
    counts, reasons = collector.ended(4023)
    report.check(counts == counts_of(1000) and len(reasons) > 1 and set(reasons[:-1]) == {ACTIVE},
                 "the records of a long, offloaded flow add up", (counts, reasons))

    question = f"src xip {PUBLIC} and src xport {public_port}"
    events = eventually(lambda: len(found := collector.records(question)) > 1 and found, "both NAT events")
    report.check([(each["nat event"], each["src addr"], each["src port"]) for each in events] == [("4:", SUBSCRIBER, "4021"),
                                                                                                  ("5:", SUBSCRIBER, "4021")],
                 "nfdump says who had a public port, and when", "\n" + collector.nfdump("-q", "-o", "fmt:%ts %te %pr %sap %xsap", question))
    names = tshark_fields(collector.packets, ["cflow.appl_name", "cflow.appl_desc"], "-d", "udp.port==4739,cflow", "-Y",
                          "cflow.srcport == 4021")
    report.check(any("translated" in service and "fw-1 > cgnat-1" in chain for service, chain in names), "tshark reads service and chain",
                 names)
    wrong = tshark_fields(collector.packets, ["_ws.expert.message"], "-d", "udp.port==4739,cflow", "-Y", "_ws.malformed or _ws.expert")
    report.check(not wrong, "and finds no fault in lengths, templates or sequence numbers", wrong)


def check_restart(report, collector):
    """The counts are in the flow file."""
    ask(4030, PLAIN, 5)
    pid = status_by_node()["home"]["pid"]
    in_host("home", "kill", "-KILL", pid)
    eventually(lambda: (now := status_by_node()["home"]).get("ready") and now["pid"] != pid, "home is back", 60)
    report.check((found := collector.ended(4030)) == (counts_of(5), [IDLE]), "a flow keeps its counts when its edge crashes", found)


def check_metrics(report):
    def records():
        found = re.findall(r'^glocal_flow_records_(\w+)_total.*collector="(.*)"} (\d+)', glocal("metrics", "--node", "home").stdout, re.M)
        count = {(what, collector): int(number) for what, collector, number in found}
        return count["lost", COLLECTOR] == 0 and count["lost", ABSENT] == count["sent", ABSENT] == count["sent", COLLECTOR] > 0 and count

    report.check_eventually(records, "all records of the collector that is away are counted as lost, and none of the other")
    texts = [glocal("metrics", "--node", node).stdout for node in ("home", "dc1", "store1")]
    counted = re.findall(r"^(glocal_(?:edge|store_client|actor)_\w+_duration_seconds)_count.* [1-9]\d*$", texts[0], re.M)
    report.check(len(set(counted)) == 4, "latencies are histograms", sorted(set(counted)))
    exported = set(re.findall(r"^glocal_\w+", "".join(texts), re.M))
    absent_here = {"glocal_edge_port_link_up", "glocal_node_certificate_expiry_timestamp_seconds", "glocal_actor_restarts_total",
                   "glocal_edge_switch_connected"}
    unknown = set(re.findall(r"glocal_\w+", ALERTS.read_text())) - exported - absent_here
    report.check(not unknown, "the alert rules ask for what nodes export", unknown)
    for arguments, text in ((["check", "metrics"], texts[0]), (["check", "rules", ALERTS], ""),
                            (["test", "rules", pathlib.Path(__file__).with_name("alerts_test.yaml")], "")):
        done = subprocess.run(["promtool", *arguments], input=text, capture_output=True, text=True)
        report.check(done.returncode == 0, f"promtool {arguments[0]} {arguments[1]}", " ".join((done.stdout + done.stderr).split()))


def check_refusals(report, directory):
    sound = (directory / "cluster.yaml").read_text().split("\n", 1)[1]
    for settings, text in (("{collectors: [10.0.0.1]}", "add the port"), ("{collectors: [flows.example:4739]}", "not a unicast IP address"),
                           ("{collectors: []}", "1 to 8"), (f"{{collectors: [{ABSENT}, {ABSENT}]}}", "twice"),
                           ("{interval: 5s}", "collectors")):
        (directory / "wrong.yaml").write_text(f"flow_records: {settings}\n{sound}")
        done = glocal("check", directory / "wrong.yaml", check=False)
        report.check(done.returncode == 3 and text in done.stdout + done.stderr, f"{settings} is refused", text)


def scenario(report, directory):
    start_cluster(directory, f"flow_records: {{collectors: [{COLLECTOR}, {ABSENT}], interval: 3s}}\n")
    collector = Collector(directory)
    check_shown(report)
    check_records(report, collector)
    check_metrics(report)
    check_restart(report, collector)
    check_refusals(report, directory)


if __name__ == "__main__":
    sys.exit(run_scenario(scenario, CLUSTER))
