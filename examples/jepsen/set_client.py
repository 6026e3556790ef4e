"""Serves the built-in workload set-full with a set of Redis."""

import json
import subprocess

from protocol import Message, serve


def answer(hello: Message, call: Message) -> Message:
    key = f"{hello['space']}:{call.get('key')}"
    words = ["SADD", key, str(call["value"])] if call["f"] == "add" else ["SMEMBERS", key]
    said = json.loads(subprocess.check_output(["redis-cli", "-e", "--json", "-u", f"redis://{hello['addr']}", *words]))
    return {"ok": None if call["f"] == "add" else [int(it) for it in said]}


serve("set-full", ["add", "read"], answer)
