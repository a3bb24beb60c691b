"""configs/three-machines.yaml, by the steps of docs/operations.md, "Real machines". The test's directory stands in for /etc/glocal."""

import secrets
import sys

from testbed import TOP, ClusterFile, eventually
from testbed.machines import Machines
from testbed.web import GOOD, WebServer, fetches

NODES = {"access": 11, "border": 12, "dc": 13}
# It runs on the machine of the console, which listens only on loopback.
OPERATOR = """
import sys
from testbed.browser import browser
with browser() as page:
    page.enter(sys.argv[1])
    page.see(".hero", "Healthy", 60)
    page.see(".figure", "3 / 3nodes answer")
    page.open("/events")
    page.see("td", "node access is up")
    page.open("/help?q=10.1.0.7")
    page.click("tbody a", ":45000")
    page.see("[aria-label='Why it has this chain']", "ago it chose")
    page.click("button", "Trace packets")
    page.see("summary", "delivered")
    page.click("nav a", "Functions")
    page.click("[aria-label=Instances] a")
    for label in "Drain", "Undo drain":
        page.click(".changes > button", label)
        page.see("dialog pre", "cluster.yaml")
        page.click("dialog button", "Confirm")
        page.see("dialog output", "Done.", 70)
        page.click("dialog button", "Close")
    assert not page.shows(".changes > button", "Kill"), "the file does not allow faults"
"""


def cable(lab):
    lab.add("switches", "subscriber", "web", *NODES)
    lab.ip("switches", "link add eth0 up type bridge", "link add eth1 up mtu 1700 type bridge")
    for node, number in NODES.items():
        for device, mtu in ("eth0", 1500), ("eth1", 1700):
            lab.cable((node, device), ("switches", f"{node}-{device}"), mtu=mtu)
            lab.ip("switches", f"link set {node}-{device} master {device}")
        lab.ip(node, f"address add 10.255.0.{number}/24 dev eth0")
    lab.cable(("access", "eth2"), ("subscriber", "eth0"))
    lab.cable(("border", "eth2"), ("web", "eth0"))
    lab.ip("subscriber", "address add 10.1.0.7/24 dev eth0", "route add default via 10.1.0.1")
    lab.ip("web", "address add 203.0.113.254/24 dev eth0", f"address add {GOOD}/24 dev eth0", "route add default via 203.0.113.1")


def test_from_the_file_to_the_status_a_backup_and_the_console():
    with Machines() as lab:
        cable(lab)
        lab.glocal("init", "three-machines", lab.directory / "written.yaml")
        file = ClusterFile.read(lab.directory / "written.yaml")
        file["security"]["certificates"] = "tls"
        path = lab.use(file)
        lab.glocal("check", path)
        lab.glocal("certs", "init", path, "--dir", lab.directory / "tls")
        lab.glocal("certs", "issue", path, "--all", "--dir", lab.directory / "tls")
        lab.write("token", secrets.token_hex(24), 0o600)
        for node in NODES:  # each has only its own node's socket
            lab.start_daemon(node, node, lab.tools / "glocald", "--config", path, "--node", node,
                             "--run-dir", lab.run_directory / f"of-{node}" / node)

        program = "env", f"GLOCAL_RUN_DIR={lab.run_directory}/of-dc", lab.tools / "glocal"

        def glocal(*words, **options):
            return lab["dc"].run(*program, *words, "--cluster", path, **options)

        WebServer(lab)
        eventually(lambda: fetches(lab["subscriber"], GOOD, 2), "the subscriber is served", 60)
        eventually(lambda: glocal("store", "status", check=False).returncode == 0, "the store is healthy", 60)
        assert "unreachable" not in glocal("status").stdout
        glocal("store", "backup", lab.directory / "backup")
        eventually(lambda: 'state="healthy"} 1' in glocal("metrics").stdout, "a MANO has judged the cluster")
        address = lab["dc"].start(*program, "ui", "--allow-changes", "--cluster", path, stderr=None).line()
        lab["subscriber"].start("curl", "-s", "--noproxy", "*", "--rate", "5/s", "--local-port", 45000, "-o", "/dev/null",
                                f"http://{GOOD}/?[1-9999]")
        eventually(lambda: glocal("flow", "show", "10.1.0.7:45000", check=False).returncode == 0, "it has a flow")
        lab["dc"].run("env", f"PYTHONPATH={TOP}", sys.executable, "-B", "-c", OPERATOR, address, timeout=300)
