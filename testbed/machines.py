"""A lab without `glocal up`: machines are network namespaces, which a test cables and on which it starts programs as an operator would."""

import contextlib
import os
import signal
from pathlib import Path
from typing import Any

from testbed.command_line import CommandLine
from testbed.host import Host, Program
from testbed.lab import Lab
from testbed.waiting import Failure, eventually

# Takes the words of `glocal exec NAME -- COMMAND`, so that a Host works here too.
EXEC = ("sh", "-c", 'name=$2; shift 3; exec ip netns exec "$name" "$@"', "sh")
# For `ethtool -K`: a veth then sends frames of its MTU, as a card does, and its peer can merge them with `gro on`.
AS_A_CARD = "tso off gso off tx-udp-segmentation off tx-udp_tnl-segmentation off tx-udp_tnl-csum-segmentation off"


def _child_of(program: Program) -> int:
    children = Path(f"/proc/{program.pid}/task/{program.pid}/children")
    eventually(lambda: program.poll() is not None or children.read_text() != "", f"{program.args!r} starts")
    if program.returncode is not None:
        raise Failure(f"{program.args!r} ended with exit code {program.returncode}")
    return int(children.read_text())


class Machines(Lab):
    """All machines share one /run and one PID namespace, whose end ends all their processes. An ordinary user is root there.

    Call use() before starting daemons. Of a Lab, files, hosts, api() and log() work; what needs `glocal up` does not."""

    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self._holder = Program([*self.become, "unshare", *(["-Ur"] if self.uid else []), "-nmpf", "--kill-child", "--mount-proc",
                                "sh", "-ec", "mount -t tmpfs none /run; echo ready; cat; exit"]).expect("ready")
        enter = [*self.become, "nsenter", "-t", _child_of(self._holder), "-n", "-m", "-p",
                 *(["-U", "--preserve-credentials"] if self.uid else []), "env", f"--chdir={self.directory}"]
        self._daemons: dict[str, Program] = {}
        path = os.environ["PATH"] + ":/usr/sbin"
        self._ip, self._exec = CommandLine([*enter, "ip"], PATH=path), CommandLine([*enter, *EXEC], PATH=path)

    def __getitem__(self, name: str) -> Host:
        return Host(name, self._exec, self._start_inside, self._programs)

    def _start_inside(self, *arguments: object, **options: Any) -> Program:
        self._started.append(Program(self._exec.words(*arguments), env=self._exec.environment, **options))
        return self._started[-1]

    def down(self) -> None:
        self._holder.finish()
        for program in self._started:
            program.stop(signal.SIGKILL)

    def add(self, *names: str) -> None:
        for name in names:
            self._ip("netns", "add", name)
            self.ip(name, "link set lo up")

    def ip(self, machine: str, *commands: str) -> None:
        """ip("red", "address add 10.1.0.7/24 dev eth0", "route add default via 10.1.0.1")"""
        for command in commands:
            self._ip("-n", machine, *command.split())

    def cable(self, one: tuple[str, str], other: tuple[str, str], mtu: int = 1500, offloads: bool = True) -> None:
        """Each end is a machine and a device. Without `offloads`, frames are as on a wire, which a switch in user space needs."""
        self._ip("link", "add", one[1], "netns", one[0], "mtu", mtu, "type", "veth", "peer", other[1], "netns", other[0], "mtu", mtu)
        for machine, device in one, other:
            if not offloads:
                self[machine].sh(f"ethtool -K {device} tx off gso off tso off gro off")
            self.ip(machine, f"link set {device} up")

    def start_daemon(self, name: str, machine: str, *command: object) -> None:
        """log(name) has what it prints, after that of earlier daemons of this name."""
        for directory in self.runs, self.run_directory:
            directory.mkdir(0o700, exist_ok=True)
            os.chown(directory, self.uid, -1)
        with (self.run_directory / f"{name}.log").open("a") as log:
            self._daemons[name] = self[machine].start(*command, stdout=log)

    def pid(self, daemon: str) -> int:
        """As this machine sees it. Failure if the daemon has ended."""
        return _child_of(self._daemons[daemon])

    def signal_daemon(self, name: str, signal_number: int) -> None:
        os.kill(self.pid(name), signal_number)

    def stop_daemon(self, name: str, signal_number: int = signal.SIGTERM) -> None:
        """Waits for its end."""
        self.signal_daemon(name, signal_number)
        self._daemons[name].wait(60)

    def kill_daemons(self, *names: str) -> None:
        """All at once, as a power failure does."""
        for pid in [self.pid(name) for name in names]:
            os.kill(pid, signal.SIGKILL)
        for name in names:
            self._daemons[name].wait(60)

    def start_node(self, name: str, machine: str) -> None:
        self.start_daemon(name, machine, self.tools / "glocald", "--config", self.directory / "cluster.yaml", "--node", name,
                          "--run-dir", self.run_directory)

    def await_ready(self, node: str) -> None:
        def is_ready() -> bool:
            with contextlib.suppress(OSError, Failure):
                return bool(self.api(node).json("status")["ready"])
            return False

        eventually(is_ready, f"{node} is ready", 60)

    def edge(self, name: str) -> dict[str, Any]:
        return dict(self.api(name).json("status")["edge"])
