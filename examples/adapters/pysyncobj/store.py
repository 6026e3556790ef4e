"""Registers and sets on PySyncObj, served over HTTP. Every call goes through the library's log, also a read.

Usage: store.py DATA HTTP-PORT OWN-ADDRESS:PORT OTHERS [SETTING=VALUE ...]
"""
import json
import logging
import sys
import zlib
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from pysyncobj import (  # type: ignore[import-not-found]
    FAIL_REASON,
    SyncObj,
    SyncObjConf,
    SyncObjException,
    replicated,
)

# LEADER_CHANGED is not among these, because the old leader may have replicated the command.
NOT_APPLIED = (FAIL_REASON.QUEUE_FULL, FAIL_REASON.MISSING_LEADER, FAIL_REASON.NOT_LEADER, FAIL_REASON.DISCARDED)


class Store(SyncObj):
    def __init__(self, own: str, others: list[str], conf: SyncObjConf) -> None:
        super().__init__(own, others, conf)
        self.values: dict[str, Any] = {}
        # The number of changes, and a checksum of them all.
        self.digest = (0, 0)

    @replicated
    def call(self, words: list[str]) -> str:
        """Carries out a call, and returns its result as JSON."""
        match words:
            case ["read", key]:
                return json.dumps(self.values.get(key))
            case ["list", key]:
                return json.dumps(self.values.get(key, []))
            case ["write", key, value]:
                self.values[key] = int(value)
            case ["cas", key, old, value] if self.values.get(key) == int(old):
                self.values[key] = int(value)
            case ["add", key, value]:
                self.values.setdefault(key, []).append(int(value))
            case _:
                return "false"
        self.digest = (self.digest[0] + 1, zlib.crc32("/".join(words).encode(), self.digest[1]))
        return "true"


def answer(words: list[str]) -> tuple[int, str]:
    """Returns the status and the body for the parts of a path."""
    match words:
        case ["leads"]:
            return 200 if store._isLeader() else 503, ""
        case ["digest"]:
            return 200, "{} {}".format(*store.digest)
        case ["snapshot"]:
            store.forceLogCompaction()
            return 200, ""
    # An exception in a replicated method would stop every node for good.
    if not all(word.isdecimal() for word in words[2:]):
        return 400, "values must be numbers"
    try:
        return 200, store.call(words, sync=True, timeout=4)
    except SyncObjException as e:
        return 503 if e.errorCode in NOT_APPLIED else 500, f"FAIL_REASON {e.errorCode}"


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        status, body = answer(self.path.split("/")[1:])
        self.wfile.write(f"HTTP/1.1 {status} \r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())

    do_POST = do_GET


class Server(ThreadingHTTPServer):
    request_queue_size = 256

    def handle_error(self, request: Any, client_address: Any) -> None:
        # Clients hang up when a call takes too long.
        if not isinstance(sys.exc_info()[1], ConnectionError):
            super().handle_error(request, client_address)


def report(_old: int, new: int) -> None:
    logging.getLogger("store").info("became %s", ["follower", "candidate", "leader"][new])


logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
data, port, own, others, *settings = sys.argv[1:]
values = {name: int(value[:-2]) / 1000 if value.endswith("ms") else json.loads(value) for name, value in (it.split("=") for it in settings)}
conf = SyncObjConf(journalFile=f"{data}/journal", fullDumpFile=f"{data}/dump", onStateChanged=report, **values)
store = Store(own, others.split(","), conf)
Server((own.split(":")[0], int(port)), Handler).serve_forever()
