#!/usr/bin/env python3
# A node program that implements the workload `broadcast`. The tests of schism run it.
"""Every node passes each new message once to its other neighbours, so the number of messages is known exactly."""

import json
import sys

me, neighbours, messages = None, [], set()


def send(dest, body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)


for line in sys.stdin:
    request = json.loads(line)
    sender, body = request["src"], request["body"]
    answer = {"type": body["type"] + "_ok", "in_reply_to": body.get("msg_id")}
    if body["type"] == "init":
        me = body["node_id"]
        print("my arguments are", sys.argv[1:], file=sys.stderr, flush=True)
    elif body["type"] == "topology":
        neighbours = body["topology"][me]
        print("my neighbours are", *neighbours, file=sys.stderr, flush=True)
    elif body["type"] == "read":
        answer["messages"] = list(messages)
    elif body["message"] not in messages:
        messages.add(body["message"])
        for other in set(neighbours) - {sender}:
            send(other, {"type": "tell", "message": body["message"]})
    if "msg_id" in body:
        send(sender, answer)
