# A correct node for the workload unique-ids.
"""The name of the node and a number are unique together. The time of the start tells a restarted node from its earlier self."""

import itertools
import time

from node import Node

node = Node()
numbers = itertools.count()
start = time.time_ns()


@node.on("generate")
def generate(_):
    return {"id": f"{node.id}-{start}-{next(numbers)}"}


node.run()
