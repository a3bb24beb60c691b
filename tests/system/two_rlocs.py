"""Edges with two ways into the underlay: one is cut in the middle of a download, which goes on by the other."""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts" / "demo.d"))

from figure3 import CLUSTER, CONFIG, EDGES, GOOD, WebSites  # noqa: E402
from lab import await_edges, edited, eventually, glocal, glocal_json, in_host, run_scenario  # noqa: E402
from long_download import LongDownload  # noqa: E402


def config(directory):
    """Figure 3 with a second router, to which the subscribers' edge and datacentre 1 have a second link."""
    file = directory / "two_rlocs.yaml"
    file.write_text(edited(CONFIG.read_text(), [
        ("routers: [core]", "routers: [core, spare]\n  links: [{between: [core, spare], subnet: 172.17.0.0/30}]"),
        ("gateway: 172.16.1.1}", "gateway: 172.16.1.1, also: [{router: spare, rloc: 172.17.1.2/30, gateway: 172.17.1.1}]}"),
        ("gateway: 172.16.2.1}", "gateway: 172.16.2.1, also: [{router: spare, rloc: 172.17.2.2/30, gateway: 172.17.2.1}]}"),
    ]))
    return file


def ways_of(edge):
    """What the edge's link prober says of the ways to others."""
    return str(glocal_json("actors", "show", f"edge/{edge}/links"))


def scenario(report, directory):
    sites = WebSites(directory)
    glocal("up", config(directory), timeout=120)
    sites.start()
    await_edges(EDGES, "web")
    download = LongDownload(GOOD)
    in_host("core", "ip", "link", "set", "port0", "down")
    eventually(lambda: "172.17.1.2" in ways_of("dc1"), "datacentre 1 sends to the other RLOC")
    arrived = download.finish()
    report.check(arrived == sites.sha256, "the download comes through whole", f"SHA-256 {arrived[:16]}")
    done = in_host("subscriber", "curl", "--silent", "--max-time", 10, "--output", "/dev/null", "--write-out", "%{time_total}",
                   f"http://{GOOD}/body.bin", check=False)
    report.check(done.returncode == 0, "new connections take the other way at once", f"{done.stdout} s")
    in_host("core", "ip", "link", "set", "port0", "up")
    eventually(lambda: "172.17.1.2" not in ways_of("dc1"), "datacentre 1 sends to the first RLOC again")


if __name__ == "__main__":
    sys.exit(run_scenario(scenario, CLUSTER))
