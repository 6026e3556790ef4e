# A node program that implements the workload `broadcast`. The tests of schism run it.
"""Every node keeps sending each message to each neighbour until that neighbour confirms the message."""

from node import Error, Node

node = Node()
messages, neighbours = set(), {}


@node.on("topology")
def topology(body):
    with node.lock:
        neighbours.update({name: set() for name in body["topology"][node.id]})
    return {}


@node.on("broadcast")
def broadcast(body):
    with node.lock:
        messages.add(body["message"])
    return {}


@node.on("read")
def read(_):
    with node.lock:
        return {"messages": list(messages)}


@node.on("tell")
def tell(body):
    with node.lock:
        messages.update(body["messages"])
    return {}


def spread():
    for name, confirmed in list(neighbours.items()):
        with node.lock:
            new = list(messages - confirmed)
        if new:
            try:
                node.ask(name, {"type": "tell", "messages": new}, within=0.1)
                confirmed.update(new)
            except Error:
                pass  # Perhaps the network was cut. The next round tries again.


node.every(0.05, spread)
node.run()
