"""A store with transactions over HTTP, which prints its port: transactions.py HABIT

`correct` refuses a commit if a key that it used has changed. `flaky` does, too, but answers some requests with 503 after carrying them out.
`unisolated` refuses nothing. `eager` writes without a commit.
"""

import itertools
import json
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

habit = sys.argv[1]
data: dict[str, Any] = {}
transactions: dict[str, tuple[dict[str, Any], dict[str, Any]]] = {}
numbers, requests = itertools.count(), itertools.count(1)
lock = threading.Lock()


def answer(method: str, key: str, name: str, value: Any) -> tuple[int, Any]:
    if key == "/begin":
        name = str(next(numbers))
        transactions[name] = ({}, data if habit == "eager" else {})
        return 200, name
    if name not in transactions:
        return 400, "no such transaction"
    seen, written = transactions[name]
    if key in ("/commit", "/abort"):
        del transactions[name]
        if key == "/commit":
            if habit in ("correct", "flaky") and any(data.get(k) != v for k, v in seen.items()):
                return 409, "conflict"
            data.update(written)
        return 200, None
    held = written.get(key, seen.setdefault(key, data.get(key)))
    if method == "GET":
        return (404 if held is None else 200), held
    written[key] = value if method == "PUT" else [*(held or []), value]
    return 200, None


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self) -> None:
        value = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "null")
        key, _, name = self.path.partition("?")
        with lock:
            status, result = answer(self.command, key, self.headers.get("Txn", name), value)
            if habit == "flaky" and next(requests) % 23 == 0:
                status = 503
        body = json.dumps({"value": result}).encode()
        self.send_response_only(status)
        if key == "/begin":
            self.send_header("Txn", result)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_PUT = do_POST = do_GET


ThreadingHTTPServer.request_queue_size = 64
server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()
