"""A small client of MongoDB for the nodes, because a release of the server comes without a shell.

It sends commands as OP_MSG, and logs in with the key that the members share. The key is the file `key` beside this one.
"""

from __future__ import annotations

import base64
import hashlib
import hmac
import json
import os
import secrets
import socket
from pathlib import Path
from struct import pack, unpack_from
from typing import Any

PORT = 27017
# During a chore, the beginning of the lines that are recorded with the fault, and those of the commands that are left out there.
TELLS = os.environ.get("schism_tells")
UNTOLD = ("hello", "ismaster", "sasl", "list", "find")
OP_MSG = 2013
# The formats of the BSON types that are numbers: double, boolean, int32 and int64.
NUMBERS = {1: "<d", 8: "<?", 16: "<i", 18: "<q"}
# The sizes of other types: ObjectId, date, null, timestamp, decimal, and the greatest and the least key.
SIZES = {7: 12, 9: 8, 10: 0, 17: 8, 19: 16, 127: 0, 255: 0}

Document = dict[str, Any]


class RefusedError(Exception):
    """A command did not have the wanted result."""


class Long(int):
    """A number that is sent with 64 bits, however small it is."""


def encode(document: Document) -> bytes:
    """Returns a document as BSON. A tuple is a type with its bytes, as `decode` returns it."""
    body = b""
    for name, value in document.items():
        if isinstance(value, tuple):
            kind, data = value
        elif isinstance(value, str):
            kind, data = 2, pack("<i", len(value.encode()) + 1) + value.encode() + b"\0"
        elif isinstance(value, bytes):
            kind, data = 5, pack("<ib", len(value), 0) + value
        elif isinstance(value, dict):
            kind, data = 3, encode(value)
        elif isinstance(value, list):
            kind, data = 4, encode({str(at): item for at, item in enumerate(value)})
        else:
            kind = {float: 1, bool: 8, Long: 18}.get(type(value), 16 if abs(value) < 2**31 else 18)
            data = pack(NUMBERS[kind], value)
        body += bytes([kind]) + name.encode() + b"\0" + data
    return pack("<i", len(body) + 5) + body + b"\0"


def decode(data: bytes) -> Document:
    """Reads a BSON document."""
    document: Document = {}
    at = 4
    while kind := data[at]:
        end = data.index(0, at + 1)
        name, at = data[at + 1 : end].decode(), end + 1
        if kind in NUMBERS:
            (value,) = unpack_from(NUMBERS[kind], data, at)
            size = len(pack(NUMBERS[kind], value))
        elif kind in SIZES:
            size = SIZES[kind]
            value = (kind, data[at : at + size])
        else:
            size = unpack_from("<i", data, at)[0] + {2: 4, 3: 0, 4: 0, 5: 5}[kind]
            value = sized(kind, data[at : at + size])
        document[name] = value
        at += size
    return document


def sized(kind: int, data: bytes) -> str | bytes | tuple[int, bytes] | Document | list[Any]:
    """Reads a value that begins with its length."""
    if kind == 2:
        return data[4:-1].decode(errors="replace")
    if kind == 5:
        # Only the subtype 0 is plain bytes. Others, such as a UUID, must keep theirs.
        return (kind, data) if data[4] else data[5:]
    return decode(data) if kind == 3 else list(decode(data).values())


def spelled(value: object) -> str:
    """Writes a value for MongoDB's shell."""
    if isinstance(value, dict):
        return "{" + ", ".join(f"{json.dumps(name)}: {spelled(item)}" for name, item in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(spelled, value)) + "]"
    if isinstance(value, Long):
        return f'NumberLong("{value}")'
    ends: dict[object, str] = {(255, b""): "MinKey()", (127, b""): "MaxKey()"}
    return ends.get(value) or json.dumps(value, default=str)


class Server:
    """A connection to one server."""

    def __init__(self, address: str) -> None:
        self.address = address
        self.socket = socket.create_connection((address, PORT), timeout=2)
        self.answers = self.socket.makefile("rb")
        self.is_router = False
        self.hello = self.call("admin", isMaster=1)
        self.is_router = self.hello.get("msg") == "isdbgrid"

    def call(self, database: str, /, **command: object) -> Document:
        """Runs a command, and returns its answer."""
        if TELLS and not next(iter(command)).lower().startswith(UNTOLD):
            print(f"{TELLS}db.getSiblingDB('{database}').runCommand({spelled(command)})", flush=True)
        body = encode({**command, "$db": database, "$readPreference": {"mode": "primary" if self.is_router else "nearest"}})
        self.socket.sendall(pack("<iiiiib", len(body) + 21, 1, 0, OP_MSG, 0, 0) + body)
        header = self.read(21)
        answer = decode(self.read(unpack_from("<i", header)[0] - len(header)))
        error = answer.get("writeConcernError") if answer["ok"] else answer
        if error:
            raise RefusedError(f"{next(iter(command))} on {self.address}: {error['errmsg']}")
        return answer

    def read(self, size: int) -> bytes:
        """Reads a part of an answer."""
        data = self.answers.read(size)
        if len(data) < size:
            raise ConnectionError(f"{self.address} closed the connection")
        return data

    def log_in(self) -> Server:
        """Logs in with SCRAM-SHA-256 (RFC 5802). From now on, an answer may take longer."""
        user, source = ("schism", "admin") if self.is_router else ("__system", "local")
        first = f"n={user},r={secrets.token_hex(16)}".encode()
        options = {"skipEmptyExchange": True}
        begun = self.call(source, saslStart=1, mechanism="SCRAM-SHA-256", payload=b"n,," + first, options=options)
        told = dict(field.split(b"=", 1) for field in begun["payload"].split(b","))
        key = Path(__file__).with_name("key").read_bytes()
        salted = hashlib.pbkdf2_hmac("sha256", key, base64.b64decode(told[b"s"]), int(told[b"i"]))
        own = hmac.digest(salted, b"Client Key", "sha256")
        last = b"c=biws,r=" + told[b"r"]
        signature = hmac.digest(hashlib.sha256(own).digest(), b",".join([first, begun["payload"], last]), "sha256")
        proof = base64.b64encode(bytes(own[at] ^ byte for at, byte in enumerate(signature)))
        self.call(source, saslContinue=1, conversationId=begun["conversationId"], payload=last + b",p=" + proof)
        self.socket.settimeout(12)
        return self
