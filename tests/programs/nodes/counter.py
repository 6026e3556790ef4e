# A node for the workloads `g-counter` and `pn-counter`, which test replicated counters.
"""Every node keeps the sum of its increments and the sum of its decrements, and gossips all sums that it knows.
A sum only grows, so when two copies of a sum differ, the larger copy is the newer one."""

from node import Node

node = Node()
sums = {}


@node.on("add")
def add(body):
    with node.lock:
        up, down = sums.get(node.id, (0, 0))
        delta = body["delta"]
        sums[node.id] = (up + max(delta, 0), down + max(-delta, 0))
    return {}


@node.on("read")
def read(_):
    with node.lock:
        return {"value": sum(up - down for up, down in sums.values())}


@node.on("merge")
def merge(body):
    with node.lock:
        for name, (up, down) in body["sums"].items():
            known = sums.get(name, (0, 0))
            sums[name] = (max(up, known[0]), max(down, known[1]))


def gossip():
    with node.lock:
        copy = dict(sums)
    for other in node.others():
        node.send(other, {"type": "merge", "sums": copy})


node.every(0.2, gossip)
node.run()
