"""A register whose state is its version and its value."""

import json
import sys


def step(state: list, call: dict) -> list:
    version, held = state
    after = state
    if call["f"] == "write":
        after = [version + 1, call["value"]]
    elif call["f"] == "cas" and held == call["value"][0]:
        after = [version + 1, call["value"][1]]
    elif call["f"] == "cas":
        return [state] if call.get("returned", False) is False else []
    return [after] if call.get("returned", after) == after else []


for asked in map(json.loads, sys.stdin):
    said = {"states": [[0, None]], "observes": ["read"]} if "begin" in asked else {"states": step(asked["state"], asked["call"])}
    print(json.dumps(said), flush=True)
