"""Watches the processes of a trial: what their probes say, and how much processor time they use."""

import fcntl
import os
import socket
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from glob import glob
from pathlib import Path

# probe.go has the reason for this place.
SOCKETS = Path("/var/cache/schism/images")
TICKS = os.sysconf("SC_CLK_TCK")
# The seconds between two looks at the processes that own clusters.
BEAT = 0.1


def now() -> float:
    """Returns the time on the clock by which the kernel dates the start of a process."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def machine_seconds() -> float:
    """Returns the processor time that this machine has used, or has lost to other guests of its host."""
    user, nice, system, _, _, hard, soft, stolen = map(int, Path("/proc/stat").read_text().split()[1:9])
    return (user + nice + system + hard + soft + stolen) / TICKS


def start_of(pid: int) -> float | None:
    """Returns when a process began, or None if it has ended."""
    try:
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    except OSError:
        return None
    return None if fields[0] == "Z" else int(fields[19]) / TICKS


def open_files(pid: int) -> list[str]:
    """Returns the paths that a process has open."""
    paths = []
    for link in glob(f"/proc/{pid}/fd/*"):
        with suppress(OSError):
            paths.append(os.readlink(link))
    return paths


class Group:
    """A cgroup. It also counts the processes that outlive their parents, as servers do."""

    def __init__(self) -> None:
        mounts = (line.split() for line in Path("/proc/mounts").read_text().splitlines())
        root = next((it[1] for it in mounts if it[2] == "cgroup2"), None) or sys.exit("this machine has no cgroup2")
        own = Path("/proc/self/cgroup").read_text().rpartition("0::/")[2].strip()
        self.path = Path(root, own, f"schism-yield-{os.getpid()}")
        self.path.mkdir()

    def around(self, command: list[str]) -> list[str]:
        """Returns a command that runs `command` in the group."""
        return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(self.path / "cgroup.procs"), *command]

    def has(self, pid: int) -> bool:
        """Returns whether a process is in the group."""
        return str(pid) in (self.path / "cgroup.procs").read_text().split()

    def seconds(self) -> float:
        """Returns the processor time so far."""
        return round(int((self.path / "cpu.stat").read_text().split()[1]) / 1e6, 1)

    def remove(self) -> None:
        """Removes the group. What still runs in it after half a minute is killed."""
        began = now()
        while "populated 1" in (self.path / "cgroup.events").read_text():
            if now() > began + 30:
                (self.path / "cgroup.kill").write_text("1")
            time.sleep(BEAT)
        self.path.rmdir()


@dataclass
class Heard:
    """What the servers of one cluster have said, and the life of the process that owns it."""

    began: float
    ended: float
    # The files that the process had open. Some are in the folder of its run.
    files: list[str]
    # The processor time of the trial at which each bug was first `near`, and at which it `fired`.
    events: dict[str, dict[str, float]] = field(default_factory=lambda: {"near": {}, "fired": {}})


class Listener:
    """Collects the messages of the probes."""

    def __init__(self, group: Group) -> None:
        self.group = group
        self.clusters: dict[int, Heard] = {}
        # One bit for each block that a server has reached.
        self.blocks = 0
        self.loads: list[float] = []
        self.stopped = threading.Event()

    def take(self, message: bytes) -> None:
        """Enters a message, unless it comes from a lab that is no part of the trial."""
        owner, kind, rest = message.split(b" ", 2)
        pid = int(owner)
        if pid not in self.clusters:
            began = start_of(pid)
            if began is None or not self.group.has(pid):
                return
            self.clusters[pid] = Heard(began, now(), open_files(pid))
        if kind == b"blocks":
            self.blocks |= int.from_bytes(rest, "little")
        else:
            self.clusters[pid].events[kind.decode()].setdefault(rest.decode(), self.group.seconds())

    def serve(self, inbox: socket.socket) -> None:
        """Listens until it is stopped."""
        looked = now()
        while not self.stopped.is_set():
            with suppress(TimeoutError):
                self.take(inbox.recv(1 << 16))
            if now() >= looked + BEAT:
                last, looked = looked, now()
                self.loads.append(os.getloadavg()[0])
                for pid, cluster in self.clusters.items():
                    if cluster.ended >= last and start_of(pid) is not None:
                        cluster.ended = looked


@contextmanager
def listening(program: str) -> Iterator[Listener]:
    """Listens to the servers of this name that run in a new group."""
    SOCKETS.mkdir(mode=0o700, parents=True, exist_ok=True)
    path = SOCKETS / f".probes-{program}"
    with ExitStack() as stack:
        try:
            fcntl.flock(stack.enter_context(open(f"/run/schism-yield-{program}.lock", "w")), fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit(f"another trial of {program} is running")
        inbox = stack.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        path.unlink(missing_ok=True)
        inbox.bind(str(path))
        stack.callback(path.unlink)
        inbox.settimeout(BEAT)
        listener = Listener(Group())
        stack.callback(listener.group.remove)
        thread = threading.Thread(target=listener.serve, args=[inbox])
        thread.start()
        stack.callback(thread.join)
        stack.callback(listener.stopped.set)
        yield listener
