"""Functions in the lab of configs/functions.yaml: the descriptors of examples/functions/, their images, and their instances."""

import os
import re
import subprocess
from pathlib import Path

from testbed.cluster_file import ClusterFile, Entry
from testbed.command_line import TOP
from testbed.lab import PROGRAMS, Lab
from testbed.waiting import Failure, eventually
from testbed.web import GOOD

SUBSCRIBER, SUBSCRIBER_V6 = "10.1.0.7", "2001:db8:1::7"
GOOD_V6, MALICIOUS_V6 = "2001:db8:ffff::9", "2001:db8:ffff::66"
USUAL_IMAGES = Path("/var/tmp/glocal-images")
# A `setup` that lets no connection through that it has not seen begin. Its sequence numbers may be those of a moment ago, after a move.
STRICT_CONNTRACK = [
    "sysctl -qw net.netfilter.nf_conntrack_tcp_loose=0 net.netfilter.nf_conntrack_tcp_be_liberal=1",
    "nft 'table inet strict { chain forward { type filter hook forward priority -1; meta l4proto tcp ct state invalid drop; }; }'"]


def build_images(directory: Path) -> Path:
    """Below `directory`, unless $GLOCAL_IMAGES names those of an earlier build."""
    if "GLOCAL_IMAGES" in os.environ:
        return Path(os.environ["GLOCAL_IMAGES"])
    done = subprocess.run([TOP / "examples/functions/build-images", directory / "images"], capture_output=True, text=True)
    if done.returncode != 0:
        raise Failure(f"build-images: {done.stderr}")
    return directory / "images"


def example_class(name: str, images: Path = USUAL_IMAGES) -> Entry:
    """That of examples/functions/NAME.yaml."""
    return {key: value.replace(str(USUAL_IMAGES), str(images)) if isinstance(value, str) else value
            for key, value in ClusterFile.example(name)["vnf_classes"][0].items()}


def frame_function(lab: Lab, arguments: str) -> str:
    """The `command` of a class that runs testbed/programs/frame_function.py. A function may read only what every user may."""
    return f"exec python3 {lab.write('frame_function.py', (PROGRAMS / 'frame_function.py').read_text())} {arguments}"


def instances(lab: Lab) -> dict[str, Entry]:
    return {row["name"]: row for row in lab.glocal.json("vnf", "instances")["instances"]}


def await_health(lab: Lab, *names: str, timeout_s: float = 20) -> None:
    """Of these instances, by default of all."""
    def are_healthy() -> bool:
        rows = instances(lab)
        return all(rows.get(name, {}).get("healthy") for name in names or rows)

    eventually(are_healthy, f"{', '.join(names) or 'all instances'} should be healthy", timeout_s)


def start_function(lab: Lab, vnf_class: Entry, name: str, edge: str = "dc1") -> None:
    """Applies the class, and starts a healthy instance of it."""
    lab.glocal("vnf", "apply", "-", input=ClusterFile(vnf_classes=[vnf_class]).text())
    lab.glocal("vnf", "start", name, "--class", vnf_class["name"], "--at", edge, timeout=200)
    await_health(lab, name)


def use_chain(lab: Lab, *classes: str) -> None:
    """For all traffic of the subscriber, as the service `web`. Returns when new flows cross these classes."""
    def is_chosen() -> bool:
        walk = lab.glocal("trace", "--simulate", f"tcp {SUBSCRIBER}:9 > {GOOD}:80", "--at", "sub-edge", check=False).stdout
        chosen, rows = re.search("chain (.*?), by", walk), instances(lab)
        return chosen is not None and [rows.get(name, {}).get("class") for name in chosen[1].split(", ")] == list(classes)

    lab.apply(services=[{"name": "web", "match": [{"source": "10.1.0.0/24"}, {"source": "2001:db8:1::/64"}], "chain": classes}])
    eventually(is_chosen, f"new flows cross {', '.join(classes)}", 60)
    lab.await_edges("web")


def processes_of(lab: Lab, name: str) -> list[str]:
    """The ids of an instance's processes, as its edge sees them."""
    row = lab.instance(name)
    return lab[row["node"]].run("ip", "netns", "pids", row["namespace"]).stdout.split()


def kill_function(lab: Lab, name: str, signal: str = "KILL") -> None:
    """All its processes at once. A child may end with its parent, before its own turn."""
    if not (pids := processes_of(lab, name)):
        raise Failure(f"{name} has no process")
    lab[lab.instance(name)["node"]].run("kill", f"-{signal}", *pids, check=False)


def log_of(lab: Lab, name: str) -> str:
    """Empty while the instance has none."""
    return lab.glocal("vnf", "logs", name, check=False).stdout
