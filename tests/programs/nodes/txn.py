# A node for the workloads `txn-list-append` and `txn-rw-register`, which test transactions.
"""The first node runs all transactions, one at a time. The other nodes forward their transactions to the first node."""

from node import Node

node = Node()
values = {}


@node.on("run")
def run(body):
    done = []
    with node.lock:
        for function, key, value in body["txn"]:
            if function == "r":
                value = values.get(key)
            elif function == "w":
                values[key] = value
            else:
                values[key] = values.get(key, []) + [value]
            done.append([function, key, value])
    return {"txn": done}


@node.on("txn")
def txn(body):
    if node.id == node.all[0]:
        return run(body)
    return {"txn": node.ask(node.all[0], {"type": "run", "txn": body["txn"]})["txn"]}


node.run()
