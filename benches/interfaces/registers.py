"""A store of registers that costs as little as Python allows: an HTTP server on loopback, or with `stdio`, an adapter's program."""

import asyncio
import json
import sys
from contextlib import suppress

held: dict[bytes, bytes] = {}


async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Serves one connection. A write has its value in the path."""
    with suppress(asyncio.IncompleteReadError, ConnectionError):
        while True:
            key, _, value = (await reader.readuntil(b"\r\n\r\n")).split(b" ", 2)[1][1:].partition(b"/")
            body = held[key] = value or held.get(key, b"null")
            writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))


async def serve() -> None:
    """Prints its port, and serves until its input ends."""
    server = await asyncio.start_server(answer, "127.0.0.1", 0)
    print(server.sockets[0].getsockname()[1], flush=True)
    await asyncio.to_thread(sys.stdin.read)


def stdio() -> None:
    """Holds the registers itself, so it is correct for a single client only."""
    values: dict[int, int] = {}
    input()
    print('{"ready":{"v":1,"ops":["read","write"]}}', flush=True)
    for call in map(json.loads, sys.stdin):
        if call["op"] == "write":
            values[call["key"]] = call["value"]
        print(json.dumps({"id": call["id"], "ok": values.get(call["key"]) if call["op"] == "read" else None}), flush=True)


if __name__ == "__main__":
    stdio() if sys.argv[1:] == ["stdio"] else asyncio.run(serve())
