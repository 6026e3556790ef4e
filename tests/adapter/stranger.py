"""Keeps sets, lists or registers behind Redis's protocol, with errors of its own: stranger.py HABIT HOST PORT...

All ports share the data, and the last one leads. Prints the ports.
"""

import os
import socket
import sys
import threading

habit, host, *wanted = sys.argv[1:]
servers = [socket.create_server((host, int(port))) for port in wanted]
ports = [server.getsockname()[1] for server in servers]
data: dict[str, list[str]] = {}
lock = threading.Lock()
has_restarted = os.path.exists("started")
open("started", "w").close()


def small(name: str, key: str = "", *values: str) -> str:
    """A clone with four commands. One that "forgets" keeps only the first value of a key."""
    if name == "SET" and (habit != "forgets" or key not in data):
        data[key] = list(values)
    if name == "DEL":
        with open("deleted", "a") as deleted:
            deleted.write(f"{key}\n")
    if name == "GET":
        return f"${len(data[key][0])}\r\n{data[key][0]}" if key in data else "$-1"
    return {"SET": "+OK", "DEL": ":1", "PING": "+PONG"}.get(name, f"-ERR unknown command '{name}'")


def run(name: str, key: str = "", *values: str) -> str:
    if habit in ("small", "forgets"):
        return small(name, key, *values)
    if name in ("SMEMBERS", "LRANGE"):
        if habit == "sulks" and has_restarted:
            return "-LOADING the snapshot"
        held = data.get(key, [])
        return "\r\n".join([f"*{len(held)}", *(f"${len(it)}\r\n{it}" for it in held)])
    if name in ("SADD", "RPUSH"):
        data.setdefault(key, []).extend(values)
        return "-ERR timed out" if habit == "times-out" and len(data[key]) % 5 == 0 else ":1"
    return {"INFO": "+redis_version:7.0.0", "SCAN": "*2\r\n+0\r\n*0", "CONFIG": "*0"}.get(name, "+OK")


def serve(client: socket.socket, leads: bool) -> None:
    lines = client.makefile()
    queued: list[list[str]] | None = None
    while count := lines.readline():
        words = [lines.readline().strip() for _ in range(2 * int(count[1:]))][1::2]
        with lock:
            if words[0] == "MULTI":
                queued, answer = [], "+OK"
            elif queued is not None and words[0] != "EXEC":
                queued, answer = [*queued, words], "+QUEUED"
            elif not leads and words[0] in ("EXEC", "SADD", "SMEMBERS"):
                queued, answer = None, f"-{habit} {host}:{ports[-1]}"
            elif queued is not None:
                queued, answer = None, "\r\n".join([f"*{len(queued)}", *(run(*it) for it in queued)])
            else:
                answer = run(*words)
        client.sendall(f"{answer}\r\n".encode())


def accept(server: socket.socket) -> None:
    server.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    while True:
        threading.Thread(target=serve, args=(server.accept()[0], server is servers[-1])).start()


print(*ports, flush=True)
for follower in servers[:-1]:
    threading.Thread(target=accept, args=(follower,)).start()
accept(servers[-1])
