"""For a store node that runs on this machine's loopback, without `glocal up`."""

import contextlib
import socket
from collections.abc import Iterator
from typing import Any

from testbed.cluster_file import ClusterFile


@contextlib.contextmanager
def reserved_port() -> Iterator[int]:
    """A TCP port that a server can listen on, and that the kernel gives to nobody else within the block."""
    with socket.socket() as held:
        held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        held.bind(("127.0.0.1", 0))
        yield held.getsockname()[1]


def lone_store(name: str, port: int, **store: Any) -> ClusterFile:
    """The store node s1, and the edge e1, which every file needs and nobody starts."""
    file = ClusterFile.empty(name, management="0.0.0.0/0", store=store)
    file.add_store("s1", ["store"], control=f"127.0.0.1:{port}")
    file.add_edge("e1", roles=["edge", "mano"], control=f"127.0.0.2:{port}",
                  underlay={"router": "core", "rloc": "fd00::2/64", "gateway": "fd00::1"})
    return file
