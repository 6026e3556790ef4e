"""The model of a seat. Its rules are in another file, which a run must keep too."""

import json
import sys

from seat_rules import step

for line in map(json.loads, sys.stdin):
    if "begin" in line:
        print(json.dumps({"states": [None], "observes": ["look"]}), flush=True)
    else:
        call = line["call"]
        states = step(line["state"], call["f"], call["value"], "returned" in call, call.get("returned"))
        print(json.dumps({"states": list(states)}), flush=True)
