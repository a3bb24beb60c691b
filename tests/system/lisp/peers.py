"""What several tests do on the machines of testbed.lisp."""

import json

from testbed import GLOCAL, eventually

FIRST_SENDER = """
import socket
inbox = socket.socket(type=socket.SOCK_DGRAM)
inbox.bind(("", 4341))
print("listening", flush=True)
print(inbox.recvfrom(2000)[1][0])
"""


def query(asker, eid, server, *options):
    """The exit code of `glocal lisp query`, and the answer if there is one."""
    done = asker.run(GLOCAL, "lisp", "query", eid, "--server", server, "-o", "json", *options, check=False)
    return done.returncode, json.loads(done.stdout or "{}")


def rlocs(mapping):
    return [one["rloc"] for one in mapping["locators"]]


def registrations(lab, node):
    return {one["eid"]: one for one in lab.api(node).json("lisp/registrations")["registrations"]}


def sender_of_data(receiver, host, eid):
    """The RLOC from which `receiver` gets LISP data while `host` sends to `eid`."""
    with receiver.start_python(FIRST_SENDER).expect("listening") as listener:
        eventually(lambda: not host.reaches(eid) and listener.poll() is not None, f"packets for {eid} go to {receiver.name}", 30)
        return listener.line()
