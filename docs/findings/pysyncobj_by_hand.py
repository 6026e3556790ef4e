"""Repeats the bugs of PySyncObj with nothing but the library and its default settings.

Usage: python3 pysyncobj_by_hand.py commit|catch-up

Three nodes run in this process, on loopback. A node that gets no ticks is paused.
"""
import os
import sys
import tempfile
import time
from collections.abc import Callable

from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf  # type: ignore[import-not-found]
from pysyncobj.batteries import ReplDict  # type: ignore[import-not-found]

ADDRESSES = ["127.0.0.1:24321", "127.0.0.1:24322", "127.0.0.1:24323"]
acknowledged: set[str] = set()


class Node:
    def __init__(self, address: str) -> None:
        self.address = address
        self.start()

    def start(self) -> None:
        self.data = ReplDict()
        conf = SyncObjConf(autoTick=False, journalFile=f"{self.address}.journal", fullDumpFile=f"{self.address}.dump")
        self.raft = SyncObj(self.address, ADDRESSES, conf, consumers=[self.data])

    def send(self, key: str, size: int = 1) -> None:
        self.data.set(key, os.urandom(size), callback=lambda _, error: acknowledged.update([key] if error == FAIL_REASON.SUCCESS else []))


def run(nodes: list[Node], seconds: float, until: Callable[[], bool] = lambda: False) -> bool:
    end = time.monotonic() + seconds
    while time.monotonic() < end and not until():
        for node in nodes:
            node.raft.doTick(0.002)
    return until()


def write(nodes: list[Node], keys: list[str], size: int = 1) -> Node:
    """Writes through the leader, waits until these nodes have the keys, and returns the leader."""
    assert run(nodes, 30, lambda: any(it.raft._isLeader() for it in nodes))
    leader = next(it for it in nodes if it.raft._isLeader())
    for key in keys:
        leader.send(key, size)
    assert run(nodes, 30, lambda: all(keys[-1] in it.data for it in nodes))
    return leader


def replace_leader(nodes: list[Node], size: int) -> tuple[Node, list[Node]]:
    """Lets the leader take writes that nobody else gets. While it is paused, the others write 100 values of this size."""
    old = write(nodes, ["first"])
    others = [it for it in nodes if it is not old]
    for node in others:
        node.raft.destroy()
    for _ in range(20):
        old.send("lonely")
    run([old], 1)
    for node in others:
        node.start()
    write(others, [str(n) for n in range(100)], size)
    return old, others


def commit(nodes: list[Node]) -> None:
    old, others = replace_leader(nodes, 10_000)
    for node in others:
        node.raft.forceLogCompaction()
    run(others, 2)
    assert run(nodes, 30, lambda: "99" in old.data)
    print(f"the write was acknowledged: {'lonely' in acknowledged}; nodes that have it: {sum('lonely' in it.data for it in nodes)}")


def catch_up(nodes: list[Node]) -> None:
    old, others = replace_leader(nodes, 1000)
    # After another election, the leader no longer knows where the logs part.
    for node in others:
        node.raft.destroy()
        node.start()
    write(others, ["last"])
    run(nodes, 60, lambda: "99" in old.data)
    print(f"the old leader has {len(old.data)} of {len(others[0].data)} keys; it follows {old.raft._getLeader()}")


with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    {"commit": commit, "catch-up": catch_up}[sys.argv[1]]([Node(it) for it in ADDRESSES])
