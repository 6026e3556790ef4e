"""An example model. A model describes how an object must behave, so that schism can check whether a history is linearizable.

    schism check history.edn --model ./register.py

This model is a register with read, write and cas. Edit INITIAL, OBSERVES and step() to describe what your system promises.
"""
import json
import sys

# The initial state: any JSON value. `schism check --initial VALUE` overrides it.
INITIAL = None

# The operations that never change the state. Listing them here lets schism give shorter proofs.
OBSERVES = ["read"]


def step(state, f, value, known, returned):
    """Yields each state in which the call may leave the system. Yields nothing if the call is impossible in `state`.

    `f` is the name of the operation, `value` is its argument, and `returned` is its result. If the result is unknown, `known` is
    False.
    """
    if f == "read":
        if not known or returned == state:
            yield state
    elif f == "write":
        yield value
    elif f == "cas":
        old, new = value
        if state == old:
            yield new
    else:
        raise ValueError(f"this model has no function {f}")


# schism sends one JSON question per line. It asks for the initial state, or for the states that can follow a call.
for line in map(json.loads, sys.stdin):
    if "begin" in line:
        first = line["begin"].get("initial", INITIAL)
        said = {"states": [first], "observes": OBSERVES}
    else:
        call = line["call"]
        known = "returned" in call
        said = {"states": list(step(line["state"], call["f"], call["value"], known, call.get("returned")))}
    print(json.dumps(said), flush=True)
