# A node program that implements the workload `kafka`: append-only logs with offsets. The tests of schism run it.
"""Each log is stored on one node, its owner. The other nodes forward requests for that log to the owner."""

from node import Node

node = Node()
logs, committed = {}, {}


def owner(key):
    return node.all[sum(key.encode()) % len(node.all)]


def at_owner(key, kind, **fields):
    """Sends a request to the owner of a log, and returns the answer. The owner may be this node."""
    body = {"type": kind, "key": key, **fields}
    return node.handlers[kind](body) if owner(key) == node.id else node.ask(owner(key), body)


@node.on("append")
def append(body):
    with node.lock:
        log = logs.setdefault(body["key"], [])
        log.append(body["msg"])
        return {"offset": len(log) - 1}


@node.on("fetch")
def fetch(body):
    with node.lock:
        first = body["from"]
        messages = logs.get(body["key"], [])[first:first + 100]
        return {"messages": [[first + i, message] for i, message in enumerate(messages)]}


@node.on("commit")
def commit(body):
    with node.lock:
        committed[body["key"]] = max(body["offset"], committed.get(body["key"], 0))
    return {}


@node.on("committed")
def was_committed(body):
    return {"offset": committed.get(body["key"])}


@node.on("send")
def send(body):
    return {"offset": at_owner(body["key"], "append", msg=body["msg"])["offset"]}


@node.on("poll")
def poll(body):
    offsets = body["offsets"].items()
    return {"msgs": {key: at_owner(key, "fetch", **{"from": offset})["messages"] for key, offset in offsets}}


@node.on("commit_offsets")
def commit_offsets(body):
    for key, offset in body["offsets"].items():
        at_owner(key, "commit", offset=offset)
    return {}


@node.on("list_committed_offsets")
def list_committed_offsets(body):
    found = {key: at_owner(key, "committed")["offset"] for key in body["keys"]}
    return {"offsets": {key: offset for key, offset in found.items() if offset is not None}}


node.run()
