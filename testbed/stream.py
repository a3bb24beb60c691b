"""A UDP flow that knows whether a datagram was lost or repeated. It needs root. The defaults are those of Figure 3."""

from testbed.lab import Lab
from testbed.waiting import Failure, eventually
from testbed.web import GOOD

PORT = 9000


class Stream:
    """A datagram each millisecond, until stop() or the end of the lab."""

    def __init__(self, lab: Lab, sender: str = "subscriber", receiver: str = "web", address: str = GOOD, port: int = PORT) -> None:
        self._receiver = lab[receiver].start_program("datagrams", "receive", address, port).expect("listening")
        self._sender = lab[sender].start_program("datagrams", "send", address, port)

    def _counts(self) -> list[int]:
        self._receiver.tell()
        return [int(word) for word in self._receiver.line().split()]

    def arrived(self) -> int:
        return self._counts()[0]

    def silence_s(self) -> int:
        return self._counts()[2]

    def await_whole(self) -> int:
        """Pauses until each datagram that was sent has arrived, once. Returns their number."""
        self._sender.tell()
        sent = int(self._sender.line())
        try:
            eventually(lambda: self._counts()[:2] == [sent, sent], f"each of {sent} datagrams arrives once")
        except Failure as failure:
            raise Failure(f"{failure}; arrived, and different ones: {self._counts()[:2]}") from None
        self._sender.tell()
        return sent

    def stop(self) -> None:
        self._sender.stop()
        self._receiver.stop()
