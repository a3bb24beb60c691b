"""Sockets in a host that a test works one call at a time."""

import json
from typing import Any

from testbed.host import Host
from testbed.lab import Lab
from testbed.web import GOOD


class Puppet:
    """Call it with a line of Python; programs/puppet.py says what comes back."""

    def __init__(self, host: Host) -> None:
        self._program = host.start_program("puppet")

    def __call__(self, line: str) -> Any:
        self._program.tell(line)
        return json.loads(self._program.line())


class Connection:
    """One TCP connection from the subscriber to the web server's host, and the client's address and port as each end sees them."""

    def __init__(self, lab: Lab, port: int, server: str = GOOD) -> None:
        self.client, self.server = Puppet(lab["subscriber"]), Puppet(lab["web"])
        self.server(f"listener = socket.create_server(({server!r}, {port}), family=socket.AF_INET{'6' if ':' in server else ''})")
        self.private = self.client(f"tcp = socket.create_connection(({server!r}, {port})); out = tcp.getsockname()")
        self.public = self.server("tcp, out = listener.accept(); listener.close()")
        self.private_tuple, self.public_tuple = (f"tcp {end[0]}:{end[1]} > {server}:{port}" for end in (self.private, self.public))

    def carries(self, size: int, upstream: bool) -> bool:
        sender, receiver = (self.client, self.server) if upstream else (self.server, self.client)
        sender(f"send_aside(tcp, {size})")
        return bool(receiver(f"out = read(tcp, {size})") == size)
