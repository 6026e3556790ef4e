"""A durable store of registers on one node, with one chosen flaw. Usage: flawed.py ADDRESS PORT DATA FLAW [NODES].

With the FLAW `none`, the store survives the end of its process, and stops if it cannot write to its disk. With `syncs`, it also survives a
power failure. With `syncs-and-repairs`, it survives a torn write too, and a power failure after a kill.
"""

import ctypes
import http.server
import json
import os
import pathlib
import socket
import subprocess
import sys
import threading
import time

address, port, data, flaw, *nodes = sys.argv[1:]
journal = pathlib.Path(data, "journal")
restarted = journal.exists()
if restarted and flaw == "refuses":
    sys.exit("cannot read the journal")
if restarted and flaw == "hangs":
    # A high load average must not excuse a server that does not want to run.
    load = pathlib.Path(data, "loadavg")
    load.write_text("9999")
    subprocess.run(["mount", "--bind", load, "/proc/loadavg"], check=True)
    print("waiting for a lock", flush=True)
    time.sleep(600)
if restarted and flaw == "starves":
    # Eight processes share one processor.
    os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
    os.nice(19)
    for _ in range(3):
        os.fork()
    end = time.monotonic() + 60
    while time.monotonic() < end:
        pass
    sys.exit()
journal.parent.mkdir(parents=True, exist_ok=True)
journal.touch()
# Only two restarts without a write between them lose the data.
idle = pathlib.Path(data, "idle")
if restarted and flaw == "forgets-if-idle":
    if idle.exists():
        journal.write_text("")
    idle.touch()
if flaw == "syncs-and-repairs":
    with journal.open("r+b") as file:
        file.truncate(file.read().partition(b"\0")[0].rfind(b"\n") + 1)
        os.fsync(file.fileno())
values = dict(json.loads(line) for line in journal.read_text().splitlines())
if flaw == "rewrites-at-start":
    # A kill between the truncation and the write loses everything.
    journal.write_text(journal.read_text())
# The node's memory outlives a power failure of its disk alone.
acknowledged = pathlib.Path("/run/acknowledged")
counts = flaw in ("counts", "syncs-unless-fuse")
if counts and acknowledged.exists() and journal.stat().st_size < acknowledged.stat().st_size:
    sys.exit("error: the journal is too short")
if flaw == "complains":
    print("checksum mismatch, going on", flush=True)
if flaw == "survives-a-panic":
    print("thread 'merge' panicked at lsm.rs:7:1:", flush=True)
    for _ in range(40):
        print(("all is well".ljust(999) + "\n") * 1000, end="", flush=True)
is_stopped = restarted and flaw == "takes-no-writes"
# A full disk refuses only a write that needs a new block.
record = 4096 if flaw in ("none", "segfaults", "dies-later", "stops") else 1


def die():
    print("cache.c:88: Assertion `refs == 0' failed.", flush=True)
    os.abort()


def sync(file):
    file.flush()
    if flaw == "syncs-all":
        ctypes.CDLL(None).syncfs(file.fileno())
    elif flaw == "syncs-unless-fuse" and "schism-fuse" in pathlib.Path("/proc/mounts").read_text():
        pass
    elif flaw.startswith("syncs"):
        try:
            os.fsync(file.fileno())
        except OSError:
            if flaw != "syncs-again":
                raise
            os.fsync(file.fileno())


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/leads":
            return self.answer(json.dumps({"value": nodes[0].startswith(f"{address}:")}))
        self.answer(json.dumps({"value": values.get(self.path)}))

    def do_PUT(self):
        global is_stopped
        value = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if flaw == "aborts" and not restarted and len(values) > 0:
            print("panic: the index is broken", flush=True)
            os.abort()
        if flaw == "forgets-if-idle":
            idle.unlink(missing_ok=True)
        for node in nodes[0].split(",") if flaw == "needs-all" else []:
            try:
                socket.create_connection(tuple(node.split(":")), timeout=1).close()
            except OSError:
                return self.answer("a replica is missing", 503)
        if is_stopped:
            return self.answer("the store is read-only", 503)
        if flaw.startswith("panics-") and len(values) > 0:
            print("panic: the", flaw.removeprefix("panics-"), "is broken in process", os.getpid(), flush=True)
            os.abort()
        try:
            with journal.open("a") as file:
                file.write(json.dumps([self.path, value]).ljust(record - 1) + "\n")
                sync(file)
        except OSError as error:
            print("stopping:", error, flush=True)
            if flaw == "segfaults":
                ctypes.string_at(0)
            if flaw == "dies-later":
                threading.Timer(15, die).start()
            elif flaw == "stops":
                is_stopped = True
            else:
                os._exit(1)
            return self.answer(str(error), 503)
        values[self.path] = value
        if counts:
            with acknowledged.open("a") as file:
                file.truncate(journal.stat().st_size)
        self.answer("")

    def answer(self, body, status=200):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_):
        pass


http.server.HTTPServer.request_queue_size = 128
http.server.HTTPServer((address, int(port)), Handler).serve_forever()
