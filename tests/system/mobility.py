"""A subscriber that appears behind another edge in mid-download keeps its address, its connection and its chain."""

import pathlib
import re
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts" / "demo.d"))

from balance import CLUSTER, EDGES, SITE, Stage  # noqa: E402
from balance import CONFIG as BALANCE  # noqa: E402
from lab import GLOCAL, await_edges, eventually, glocal, glocal_json, in_host, run_scenario  # noqa: E402

HOST = "10.1.0.7"
DOWNLOADS = 4


def config(directory):
    """The demo's cluster, with a cafe in datacentre 1 that subscribers may visit."""
    text = BALANCE.read_text()
    before, found, after = text.partition("    underlay: {router: core, rloc: 172.16.2.2/30, gateway: 172.16.2.1}\n")
    assert found
    file = directory / "mobility.yaml"
    file.write_text(before + found + f"""    attachments:
      - name: cafe
        gateway: 10.2.0.1/24
        roaming: [10.1.0.0/24]
        host: {{name: cafe, addresses: [10.2.0.7/24]}}
""" + after)
    return file


def location():
    """The edge the subscriber's own mapping names; none before it moved."""
    value = subprocess.run([GLOCAL, "get", "mappings", f"0/{HOST}/32", "--raw"], capture_output=True).stdout
    return next((edge for edge in EDGES if edge.encode() in value), None)


def brought():
    """Bytes that each download has brought, by its port here."""
    told = in_host("subscriber", "ss", "-Htin", "state", "established", "dst", SITE).stdout
    return {port: int(count) for port, count in re.findall(r":(\d+)\s+\S+:\d+.*\n.*bytes_received:(\d+)", told)}


def scenario(report, directory):
    stage = Stage(report, directory)
    glocal("up", config(directory), timeout=120)
    await_edges(EDGES, "web")
    try:
        stage.serve_steady()
        stage.fetch_steady(DOWNLOADS)
        before = {flow["tuple"]: flow["path"] for flow in stage.flows()}

        # The cable of the cafe's host is put into the subscriber: another port of another edge, the same machine.
        moved = time.monotonic()
        in_host("subscriber", "ip", "link", "set", "eth0", "down")
        # A device moves into the namespace of a process: the shell's.
        in_host("subscriber", "sh", "-c", "nsenter --net=/run/netns/cafe ip link set eth0 netns $$ name eth1; "
                f"ip addr del {HOST}/24 dev eth0; ip addr add {HOST}/32 dev eth1; ip link set eth1 up; "
                "ip route add 10.2.0.1 dev eth1; ip route add default via 10.2.0.1 dev eth1")
        # A host that only listens is found by nobody. This one says something, as any does that comes to another network.
        in_host("subscriber", "curl", "--silent", "--max-time", 2, f"http://{SITE}:1/", check=False)
        eventually(lambda: location() == "dc1", "all edges know where the subscriber is")
        time.sleep(5)  # waits for nothing: what is checked is that the downloads are still alive after a while
        pauses, broken = stage.pauses(moved)
        longest = max((pause for pause, _ in pauses), default=0)
        earlier = brought()
        eventually(lambda: all(brought().get(port, 0) > count for port, count in earlier.items()), "each download brings more")
        now = brought()
        report.check(len(earlier) == DOWNLOADS and not broken and all(now.get(port, 0) > count for port, count in earlier.items()),
                     "the downloads go on behind the other edge", f"longest noted pause {longest:.1f} s, {broken} broken, {earlier} bytes, then {now}")
        after = {flow["tuple"]: flow["path"] for flow in glocal_json("flow", "ls")["flows"]}
        report.check(all(after.get(name) == path for name, path in before.items()), "each has the chain it had", f"{len(before)} flows")
    finally:
        stage.stop_traffic()


if __name__ == "__main__":
    sys.exit(run_scenario(scenario, CLUSTER))
