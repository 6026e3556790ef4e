#!/usr/bin/env python3
"""A node of a distributed system. Every node runs this program, and the nodes communicate only by messages.

A message is one line of JSON: who sent it, who should get it, and what it says.

    {"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": 1, "echo": "Hello"}}

Messages to this node arrive on standard input. Every line that this program prints is sent as a message.
"""

import json
import sys

my_name, all_names = None, []


def send(dest, body):
    # Without flush, Python would buffer the message until there is more to print.
    print(json.dumps({"src": my_name, "dest": dest, "body": body}), flush=True)


def reply(message, body):
    # `in_reply_to` tells the sender which of its messages this one answers.
    send(message["src"], {**body, "in_reply_to": message["body"]["msg_id"]})


def log(text):
    # Standard output is for messages only. Standard error is saved in runs/latest/nodes/NAME/stderr.log.
    print(text, file=sys.stderr, flush=True)


for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]

    if body["type"] == "init":
        # The first message tells a node its own name and the names of all nodes.
        my_name, all_names = body["node_id"], body["node_ids"]
        log(f"I am {my_name} of {all_names}")
        reply(message, {"type": "init_ok"})

    elif body["type"] == "echo":
        reply(message, {"type": "echo_ok", "echo": body["echo"]})

    # The next exercise: every answer to "generate" needs an id that no node has returned before.
    #     schism run --program ./THIS --workload unique-ids
    # elif body["type"] == "generate":
    #     reply(message, {"type": "generate_ok", "id": ...})

    else:
        # The error code 10 means that this node does not support the request, and has done nothing.
        reply(message, {"type": "error", "code": 10, "text": f"unknown type {body['type']}"})
