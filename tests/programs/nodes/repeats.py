"""A broken node for the workload `unique-ids`: each node has its own counter, so different nodes return the same ids."""

import itertools

from node import Node

node = Node()
numbers = itertools.count()


@node.on("generate")
def generate(_):
    return {"id": next(numbers)}


node.run()
