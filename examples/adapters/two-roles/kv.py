"""A key-value service with two roles, and one planted flaw. See docs/guides/adapters.md.

kv.py store PORT FOLDER    keeps the values in SQLite
kv.py router PORT STORE    passes requests on to the store at HOST:PORT
"""

import sqlite3
import sys
import threading
import urllib.error
import urllib.request
from contextlib import closing
from http.client import HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

ROLE, PORT, WHERE = sys.argv[1:]
lock = threading.Lock()
cache: dict[str, bytes] = {}


def store(method: str, key: str, value: bytes) -> tuple[int, bytes]:
    with lock, closing(sqlite3.connect(f"{WHERE}/kv.db", isolation_level=None)) as db:
        db.execute("PRAGMA synchronous = EXTRA")
        db.execute("CREATE TABLE IF NOT EXISTS kv (key PRIMARY KEY, value)")
        if method == "PUT":
            db.execute("REPLACE INTO kv VALUES (?, ?)", (key, value))
            return 200, value
        row = db.execute("SELECT value FROM kv WHERE key = ?", (key,)).fetchone()
        return (200, row[0]) if row else (404, b"")


def router(method: str, key: str, value: bytes) -> tuple[int, bytes]:
    request = urllib.request.Request(f"http://{WHERE}{key}", value or None, method=method)
    try:
        with urllib.request.urlopen(request, timeout=0.5) as answer:
            value = cache[key] = answer.read()
            return 200, value
    except urllib.error.HTTPError as error:
        return error.code, b""
    except (OSError, HTTPException):
        if method == "GET" and key in cache:  # the flaw
            return 200, cache[key]  # the flaw
        return 504, b""


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def serve(self) -> None:
        value = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        try:
            if self.path == "/health":
                status, body = 200, b"ok"
            else:
                status, body = (store if ROLE == "store" else router)(self.command, self.path, value)
        except sqlite3.Error as error:
            status, body = 500, str(error).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = serve

    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        """Keeps the log for errors."""


class Server(ThreadingHTTPServer):
    request_queue_size = 128


Server(("", int(PORT)), Handler).serve_forever()
