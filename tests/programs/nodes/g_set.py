# A node for the workload `g-set`, which tests a replicated set that only grows.
"""Every node has a copy of the set, and merges the copies of the others into its own."""

from node import Node

node = Node()
elements = set()


@node.on("add")
def add(body):
    with node.lock:
        elements.add(body["element"])
    return {}


@node.on("read")
def read(_):
    with node.lock:
        return {"value": list(elements)}


@node.on("merge")
def merge(body):
    with node.lock:
        elements.update(body["elements"])


def gossip():
    with node.lock:
        copy = list(elements)
    for other in node.others():
        node.send(other, {"type": "merge", "elements": copy})


node.every(0.2, gossip)
node.run()
