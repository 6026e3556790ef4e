"""Adapter for the workloads bank and list-append on Redis. Each call is one atomic Lua script. Needs nothing but Python."""
import json
import socket
import sys

SCRIPTS = {  # S is this run's own Redis key (or key prefix), and V is the value of the call.
    # A stored value that is not a number is returned as it is, so that schism reports it.
    ("bank", "prepare"): "for i = 0, V.accounts - 1 do redis.call('hsetnx', S, i, V.balance) end",
    ("bank", "read"): """local all, list = {}, redis.call('hgetall', S)
        for i = 1, #list, 2 do all[list[i]] = tonumber(list[i + 1]) or list[i + 1] end return cjson.encode(all)""",
    ("bank", "transfer"): """if tonumber(redis.call('hget', S, V.from)) < V.amount then return redis.error_reply('no money') end
        redis.call('hincrby', S, V.from, -V.amount)
        redis.call('hincrby', S, V.to, V.amount)""",
    ("list-append", "txn"): """for _, step in ipairs(V) do
            if step[1] == 'append' then redis.call('rpush', S .. step[2], step[3]) else
                local list = redis.call('lrange', S .. step[2], 0, -1)
                for i, element in ipairs(list) do list[i] = tonumber(element) or element end
                step[3] = #list > 0 and list or cjson.null
            end
        end
        return cjson.encode(V)""",
}


class Refused(Exception):
    """Raised if a call certainly did not take effect."""


def ask(*words):
    global stream
    if stream is None:
        try:
            stream = socket.create_connection((host.strip("[]"), int(port)), hello["deadline_ms"] / 2000).makefile("rwb")
        except OSError as e:
            raise Refused(f"no-connection: {e}")
    words = [str(word).encode() for word in words]
    try:
        stream.write(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words))
        stream.flush()
        line = stream.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("connection lost")
        if line[:1] == b"-":
            raise Refused(line[1:-2].decode())
        return json.loads(stream.read(int(line[1:]) + 2)) if line[:1] == b"$" and line != b"$-1\r\n" else None
    except (OSError, ValueError):
        stream = None
        raise


hello, stream = json.loads(sys.stdin.readline())["hello"], None
host, _, port = hello["addr"].rpartition(":")
print(json.dumps({"ready": {"v": 2, "ops": ["bank", "list-append"]}}), flush=True)
for call in map(json.loads, sys.stdin):
    try:
        script = SCRIPTS.get((hello["workload"], call["f"]))
        words = "local S, V = KEYS[1], cjson.decode(ARGV[1]) " + str(script), 1, hello["space"], json.dumps(call.get("value"))
        said = {"ok": ask("EVAL", *words)} if script else {"fail": "unsupported"}
    except Exception as e:
        said = {"fail" if isinstance(e, Refused) else "info": str(e)}
    print(json.dumps({"id": call["id"], **said}), flush=True)
