"""A deliberately broken node for the workload `broadcast`. If the node hears nothing for a while, it assumes that it was restarted,
and forgets all messages. It never gets them back, because the other nodes never send a message twice."""

import time

from node import Node

node = Node()
messages = set()
heard = time.monotonic()


@node.on("topology")
def topology(_):
    return {}


@node.on("broadcast")
def broadcast(body):
    with node.lock:
        messages.add(body["message"])
    for other in node.others():
        node.send(other, {"type": "tell", "message": body["message"]})
    return {}


@node.on("read")
def read(_):
    with node.lock:
        return {"messages": list(messages)}


@node.on("tell")
def tell(body):
    listen(body)
    with node.lock:
        messages.add(body["message"])


@node.on("listen")
def listen(_):
    global heard
    with node.lock:
        if time.monotonic() - heard > 0.5:
            messages.clear()  # The bug: the silence came from a partition, and no node will resend the old messages.
        heard = time.monotonic()


def call():
    for other in node.others():
        node.send(other, {"type": "listen"})


node.every(0.1, call)
node.run()
