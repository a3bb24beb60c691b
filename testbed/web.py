"""HTTP traffic: a web server, and clients that go on while a test does something else. The defaults are those of Figure 3."""

import hashlib
import os
import random
import threading

from testbed.host import Host
from testbed.lab import Lab
from testbed.waiting import eventually

GOOD, MALICIOUS = "203.0.113.9", "203.0.113.66"
BODY_BYTES = 1_000_000


def url(site: str, path: str = "body.bin", port: int = 80) -> str:
    host = f"[{site}]" if ":" in site else site
    return f"http://{host}/{path}" if port == 80 else f"http://{host}:{port}/{path}"


def fetches(client: Host, site: str = GOOD, timeout_s: float = 20, port: int = 80) -> bool:
    """Whether /body.bin arrives, over a new connection."""
    return client.succeeds("curl", "-sg", "--noproxy", "*", "--fail", "--max-time", timeout_s, "-o", "/dev/null", url(site, port=port))


def await_page(client: Host, site: str = GOOD) -> None:
    """Until a new connection is served, as it must be soon after a fault."""
    eventually(lambda: fetches(client, site, 5), f"{client.name} fetches a page from {site}", 60)


def address_seen(client: Host, site: str = GOOD, timeout_s: float = 2) -> str:
    """The client's address as the server sees it; empty if that is not reached."""
    return client.run("curl", "-sg", "--noproxy", "*", "--max-time", timeout_s, url(site, ""), check=False).stdout


class WebServer:
    """nginx on all addresses of a host. It serves the files of `root`, among them /body.bin; the page / is the client's address."""

    def __init__(self, lab: Lab, host: str = "web", ports: tuple[int, ...] = (80,), directives: str = "") -> None:
        self._directory = lab.directory / f"nginx-{host}"
        self.root = self._directory / "www"
        self.root.mkdir(parents=True, exist_ok=True)
        os.chown(self._directory, lab.uid, -1)  # nginx insists on owning it
        body = random.Random(3).randbytes(BODY_BYTES)
        (self.root / "body.bin").write_bytes(body)
        self.sha256 = hashlib.sha256(body).hexdigest()
        # Inside a cluster everybody is root, and in a user namespace there is no other user to become.
        temporary = " ".join(f"{kind}_temp_path .;" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        listen = " ".join(f"listen {port} backlog=4096; listen [::]:{port} backlog=4096;" for port in ports)
        (self._directory / "nginx.conf").write_text(f"""
            daemon off; master_process off; user root; pid nginx.pid; error_log error.log; events {{ worker_connections 1024; }}
            http {{ access_log access.log; {temporary}
                server {{ {listen} {directives} root www; location = / {{ return 200 $remote_addr; }} }} }}""")
        self.program = lab[host].start("nginx", "-p", self._directory, "-e", "error.log", "-c", "nginx.conf")
        lab[host].await_listener(ports[-1])

    def serves(self, client: Host, site: str = GOOD) -> bool:
        """Whether /body.bin arrives there unchanged, over a new connection."""
        return client.sh(f"curl -sg --noproxy '*' --max-time 20 '{url(site)}' | sha256sum").startswith(self.sha256)

    def requests_served(self) -> list[str]:
        return (self._directory / "access.log").read_text().splitlines()


class LongDownload:
    """Of /body.bin. It has begun when this is made, and trickles; a fifth of it at least has not crossed the network before finish()."""

    def __init__(self, client: Host, site: str = GOOD) -> None:
        self._program = client.start_program("long_download", site).expect("begun")

    def is_running(self) -> bool:
        return self._program.poll() is None

    def finish(self) -> str:
        """The SHA-256 of what has arrived, or else why the connection broke."""
        return self._program.finish().strip()


class PageRequests:
    """Within its `with` block, /body.bin is fetched again and again, each time over a new connection."""

    def __init__(self, client: Host, site: str = GOOD) -> None:
        self.outcomes: list[bool] = []
        self._is_over = threading.Event()
        self._thread = threading.Thread(target=self._fetch, args=(client, site))

    def _fetch(self, client: Host, site: str) -> None:
        while not self._is_over.is_set():
            self.outcomes.append(fetches(client, site))

    def __enter__(self) -> "PageRequests":
        self._thread.start()
        self.await_more()
        return self

    def __exit__(self, *_: object) -> None:
        self._is_over.set()
        self._thread.join()

    def await_more(self) -> None:
        """Until four requests that began after this call have ended."""
        served = len(self.outcomes)
        eventually(lambda: len(self.outcomes) > served + 4, "pages are fetched", 60)

    @property
    def failed(self) -> int:
        return self.outcomes.count(False)
