"""A correct node for the workload `lin-kv`. It stores all values in schism's linearizable service, also named lin-kv."""

from node import Node

node = Node()


@node.on("read")
def read(body):
    return {"value": node.ask("lin-kv", {"type": "read", "key": body["key"]})["value"]}


@node.on("write")
def write(body):
    node.ask("lin-kv", {"type": "write", "key": body["key"], "value": body["value"]})
    return {}


@node.on("cas")
def cas(body):
    node.ask("lin-kv", {"type": "cas", "key": body["key"], "from": body["from"], "to": body["to"]})
    return {}


node.run()
