# A correct node for the workload unique-ids.
"""Each id consists of the node's name, its start time and a counter. The start time keeps ids unique when a restart resets the
counter."""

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
