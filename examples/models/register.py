"""A model: the rules of one object, by which schism checks whether a history is linearizable.

    schism check history.edn --model ./register.py

This model is a register with read, write and cas. Edit INITIAL, OBSERVES and step() to describe what your system promises.
"""

import json
import sys
from collections.abc import Iterator
from typing import Any

# The initial state: any JSON value. `schism check --initial VALUE` overrides it.
INITIAL: Any = None

# The functions that never change the state. Listing them makes the check faster.
OBSERVES = ["read"]

# Any of "process", "start" and "end". step() gets each as a further argument of that name. Times are in nanoseconds.
NEEDS: list[str] = []


def step(state: Any, f: str, value: Any, known: bool, returned: Any) -> Iterator[Any]:
    """Yields each state in which the call may leave the object. Yields nothing if the call is impossible in `state`.

    `f` is the name of the function, `value` is its argument, and `returned` is its result. If the result is unknown, `known` is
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


def serve() -> None:
    """Answers schism's questions, each a line of JSON. You need not change this."""
    answers, sys.stdout = sys.stdout.buffer, sys.stderr  # so that step() can print
    decode, encode = json.JSONDecoder().raw_decode, json.JSONEncoder(separators=(",", ":")).encode
    for line in sys.stdin.buffer:
        asked = decode(line.decode())[0]
        if "begin" in asked:
            said = encode({"states": [asked["begin"].get("initial", INITIAL)], "observes": OBSERVES, "needs": NEEDS})
        else:
            call = asked["call"]
            more = {name: call[name] for name in NEEDS}
            states = list(step(asked["state"], call["f"], call["value"], "returned" in call, call.get("returned"), **more))
            said = '{"states":' + (encode(states) if states else "[]") + "}"
        answers.write(said.encode() + b"\n")
        answers.flush()


if __name__ == "__main__":
    serve()
