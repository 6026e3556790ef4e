"""A store with three roles. Arguments: ROLE DATA FLAW SHARD…, with the address of each shard.

The router passes calls on, moves keys, and lists the voters. A shard keeps each key in a file. A voter only joins and leaves.
"""

import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.request import urlopen

role, data, flaw, *shards = sys.argv[1:]
owners, voters, lock = {}, set(), threading.Lock()


def ask(address, *words):
    return urlopen(f"http://{address}:7000/" + "/".join(words), timeout=2).read().decode()


def shard(verb, key, value=None):
    file = Path(data, key)
    if verb == "put":
        Path(data, "new").write_text(value)
        Path(data, "new").rename(file)
    return file.read_text() if file.exists() else "null"


def router(verb, key=None, *more):
    if verb in ("get", "put"):
        return ask(owners.setdefault(key, shards[0]), verb, key, *more)
    if verb == "owner":
        return owners[key]
    if verb == "move":
        for moved in [it for it in owners if owners[it] == key]:
            if flaw != "moves-nothing":
                ask(more[0], "put", moved, ask(key, "get", moved))
            owners[moved] = more[0]
        shards.sort(key=lambda it: it != more[0])
    elif verb == "join":
        voters.add(key)
    elif verb == "leave":
        if key == "voter-1":
            return "the first voter must stay"
        voters.discard(key)
    return " ".join(shards + sorted(voters))


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/hang":
            time.sleep(60)
        with lock:
            try:
                status, text = 200, (router if role == "router" else shard)(*self.path.split("/")[1:])
            except OSError as error:
                status, text = 503, str(error)
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    do_POST = do_GET


ThreadingHTTPServer(("", 7000), Handler).serve_forever()
