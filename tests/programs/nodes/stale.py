"""A deliberately broken node for the workload `lin-kv`. It stores all values in the service seq-kv, whose reads may be stale."""

from node import Node

node = Node()


@node.on("read")
def read(body):
    return {"value": node.ask("seq-kv", {"type": "read", "key": body["key"]})["value"]}


@node.on("write")
def write(body):
    node.ask("seq-kv", {"type": "write", "key": body["key"], "value": body["value"]})
    return {}


@node.on("cas")
def cas(body):
    node.ask("seq-kv", {"type": "cas", "key": body["key"], "from": body["from"], "to": body["to"]})
    return {}


node.run()
