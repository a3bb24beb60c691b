"""The clients and servers of many tenants, in one process that has a socket in each one's namespace.

tenant_hosts.py TENANTS: each client asks its server at its own tenant's port, and at the next one's. Prints the answers as JSON."""

import concurrent.futures
import ctypes
import json
import socket
import sys
import threading

SERVER = "10.2.0.7"


def port_of(tenant: int) -> int:
    return 1000 + tenant


def socket_in(host: str) -> socket.socket:
    """The calling thread stays there."""
    with open(f"/run/netns/{host}", "rb") as namespace:
        if ctypes.CDLL(None).setns(namespace.fileno(), 0) != 0:
            raise OSError(f"can't enter {host}")
    return socket.socket()


def serve(listener: socket.socket, tenant: int) -> None:
    while True:
        with listener.accept()[0] as connection:
            connection.sendall(f"server-{tenant}".encode())


def ask(tenant: int, port: int) -> str:
    with socket_in(f"client-{tenant}") as connection:
        connection.settimeout(30)
        try:
            connection.connect((SERVER, port))
            return connection.recv(100).decode()
        except OSError as error:
            return type(error).__name__


def main(tenants: range) -> None:
    for tenant in tenants:
        for port in (port_of(tenant), port_of(tenant + 1)):
            listener = socket_in(f"server-{tenant}")
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            listener.bind(("", port))
            listener.listen()
            threading.Thread(target=serve, args=(listener, tenant), daemon=True).start()
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        print(json.dumps(list(pool.map(lambda tenant: [ask(tenant, port_of(tenant)), ask(tenant, port_of(tenant + 1))], tenants))))


if __name__ == "__main__":
    main(range(1, int(sys.argv[1]) + 1))
