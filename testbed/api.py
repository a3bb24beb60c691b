"""A client of a node's HTTP API (docs/api.md), on its Unix socket: Api(lab.run_directory / "store1.sock"), or lab.api("store1")."""

import contextlib
import http.client
import json
import socket
import threading
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

from testbed.waiting import Failure, eventually

Event = dict[str, Any]


class Answer(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def json(self) -> Any:
        return json.loads(self.body)


class EventStream:
    """Collects server-sent events until the node ends the stream, or until the end of its `with` block."""

    def __init__(self, connection: socket.socket, response: http.client.HTTPResponse) -> None:
        self.events: list[Event] = []  # with the fields "event", "data" (parsed) and "id", as far as they were sent
        self._connection = connection
        self._reader = threading.Thread(target=self._read, args=(response,), daemon=True)
        self._reader.start()

    def _read(self, response: http.client.HTTPResponse) -> None:
        event: Event = {}
        with response, contextlib.suppress(OSError, http.client.HTTPException):
            for line in response:
                name, _, value = line.decode().rstrip("\n").partition(":")
                if name:
                    event[name] = json.loads(value) if name == "data" else value.removeprefix(" ")
                elif event and line == b"\n":
                    self.events.append(event)
                    event = {}

    def __enter__(self) -> "EventStream":
        return self

    def __exit__(self, *_: object) -> None:
        with self._connection, contextlib.suppress(OSError):
            self._connection.shutdown(socket.SHUT_RDWR)
        self._reader.join()

    def of(self, *kinds: str) -> list[Event]:
        return [event for event in list(self.events) if event.get("event") in kinds]

    def await_event(self, *kinds: str) -> Event:
        """The first of one of these kinds."""
        return eventually(lambda: self.of(*kinds), f"the stream brings {' or '.join(kinds)}")[0]

    def await_end(self) -> None:
        eventually(lambda: not self._reader.is_alive(), "the stream ends")

    @property
    def last_id(self) -> str:
        return next((event["id"] for event in reversed(self.events) if event.get("id")), "")


class Api:
    """A target is below /api/v1/ unless it begins with a slash. A request with a body, of bytes or of JSON data, is a POST.
    Each request has a connection of its own. OSError means that the node does not answer."""

    def __init__(self, path: Path, timeout_s: float = 30) -> None:
        self.path, self._timeout_s = path, timeout_s

    def connect(self) -> socket.socket:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(self._timeout_s)
            connection.connect(str(self.path))
            return connection.dup()

    def _send(self, connection: socket.socket, target: str, body: object, headers: Mapping[str, str]) -> http.client.HTTPResponse:
        client = http.client.HTTPConnection("node")
        client.sock = connection.dup()
        target = (target if target.startswith("/") else f"/api/v1/{target}").replace(" ", "%20").replace(">", "%3E")
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):  # a refusal may come before the body's end
            if body is None:
                client.request("GET", target, headers=headers)
            else:
                content = body if isinstance(body, bytes) else json.dumps(body).encode()
                client.request("POST", target, content, {"Content-Type": "application/json", **headers})
        client.close()
        response = http.client.HTTPResponse(connection)
        response.begin()
        return response

    def request(self, target: str, body: object = None, headers: Mapping[str, str] = {}) -> Answer:
        """Whatever its status is."""
        with self.connect() as connection, self._send(connection, target, body, headers) as response:
            return Answer(response.status, response.headers, response.read())

    def json(self, target: str, body: object = None) -> Any:
        """Raises Failure for a status other than 200."""
        answer = self.request(target, body)
        if answer.status != 200:
            raise Failure(f"{target} at {self.path.stem}: status {answer.status}\n{answer.body.decode(errors='replace')}")
        return answer.json

    def stream(self, target: str, headers: Mapping[str, str] = {}) -> EventStream:
        connection = self.connect()
        response = self._send(connection, target, None, headers)
        connection.settimeout(None)
        return EventStream(connection, response)
