"""A server that books seats. The first node keeps a file for each, and the others pass requests on to it.

    seats.py ADDRESS PORT DATA FIRST MODE

In the mode `racy`, a booking looks whether the seat is free, and takes it a moment later. In the mode `blind`, it does not look.
"""

import contextlib
import http.client
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

ADDRESS, PORT, DATA, FIRST, MODE = sys.argv[1:]
LOCK = threading.Lock()


def serve(method: str, seat: Path, body: bytes) -> tuple[int, bytes]:
    with LOCK:
        if method == "GET":
            return (200, seat.read_bytes()) if seat.exists() else (404, b"")
        if method == "DELETE":
            seat.unlink(missing_ok=True)
            return 200, b""
        if seat.exists() and MODE != "blind":
            return 412, b"taken"
        if MODE == "racy":
            LOCK.release()
            time.sleep(0.03)
            LOCK.acquire()
        (seat.parent / "new").write_bytes(body)
        (seat.parent / "new").replace(seat)
        return 200, b""


def forward(method: str, path: str, body: bytes) -> tuple[int, bytes]:
    try:
        with contextlib.closing(http.client.HTTPConnection(FIRST, int(PORT), timeout=1)) as first:
            first.request(method, path, body)
            answer = first.getresponse()
            return answer.status, answer.read()
    except (OSError, http.client.HTTPException):
        return 502, b"no answer from the first node"


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def answer(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if ADDRESS == FIRST:
            status, text = serve(self.command, Path(DATA, self.path.replace("/", "_")), body)
        else:
            status, text = forward(self.command, self.path, body)
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_GET = do_PUT = do_DELETE = answer

    def log_message(self, format: str, *args: object) -> None:
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 256

    def handle_error(self, request: object, client_address: object) -> None:
        pass


Path(DATA).mkdir(parents=True, exist_ok=True)
Server((ADDRESS, int(PORT)), Handler).serve_forever()
