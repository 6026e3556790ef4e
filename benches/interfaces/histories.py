"""Makes correct histories of each model, and writes them in each format that schism reads."""

import csv
import gzip
import heapq
import io
import json
import random
from collections import defaultdict, deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

CLIENTS = 5


class Word(str):
    """A keyword of EDN."""


type Value = int | str | list[Value] | set[int] | None
# A call: its function, its argument, and its result, or REFUSED.
type Effect = tuple[str, Value, Value]
# Takes a client and a new number, and makes a call take effect.
type Model = Callable[[int, int], Effect]
REFUSED = Word("refused")


@dataclass
class Call:
    """A call, with the times of its start and its end in nanoseconds."""

    client: int
    start: int
    end: int
    effect: Effect


def register(rng: random.Random, has_cas: bool = False) -> Model:
    """Reads and writes one register."""
    held = 0

    def call(_: int, new: int) -> Effect:
        nonlocal held
        if new > 1 and rng.random() < 0.5:
            return "read", None, held
        old, held = held, new
        return ("cas", [old, new], [old, new]) if has_cas and old and rng.random() < 0.3 else ("write", new, new)

    return call


def versioned(rng: random.Random) -> Model:
    """Reads and writes a register with versions."""
    held: list[Value] = []
    version = 0

    def call(_: int, new: int) -> Effect:
        nonlocal held, version
        if held and rng.random() < 0.5:
            return "read", None, held
        version += 1
        held = [version, new]
        return "write", [None, new], held

    return call


def transactions(rng: random.Random, write: str) -> Model:
    """Reads one key and writes another: lists if `write` is append, and else registers. Each key is in use for a hundred calls."""
    held: dict[int, list[Value]] = defaultdict(list)

    def call(_: int, new: int) -> Effect:
        read, written = (new // 20 + it for it in rng.sample(range(5), 2))
        seen = list(held[read]) if write == "append" else next(reversed(held[read]), None)
        held[written].append(new)
        step: Value = [Word(write), written, new]
        return "txn", [[Word("r"), read, None], step], [[Word("r"), read, seen], step]

    return call


def strings(rng: random.Random) -> Model:
    """Gets, puts and appends to a string."""
    held = ""

    def call(_: int, new: int) -> Effect:
        nonlocal held
        function = rng.choice(["get", "put", "append"])
        if function == "get":
            return function, None, held
        held = (held if function == "append" else "") + f"x {new} y"
        return function, f"x {new} y", f"x {new} y"

    return call


def lock(permits: int = 1, has_tokens: bool = False) -> Model:
    """Acquires and releases permits."""
    owners: set[int] = set()

    def call(client: int, new: int) -> Effect:
        if client in owners:
            owners.remove(client)
            return "release", None, None
        if len(owners) == permits:
            return "acquire", None, REFUSED
        owners.add(client)
        return "acquire", None, new if has_tokens else None

    return call


def counter(rng: random.Random) -> Model:
    """Adds to a counter, and reads it."""
    total = 0

    def call(*_: int) -> Effect:
        nonlocal total
        if rng.random() < 0.5:
            return "read", None, total
        total += (amount := rng.randint(1, 5))
        return "add", amount, amount

    return call


def container(rng: random.Random, put: str, take: str, choose: Callable[[deque[int]], int]) -> Model:
    """Puts in up to ten elements, and takes out those that `choose` names."""
    held: deque[int] = deque()

    def call(_: int, new: int) -> Effect:
        if len(held) > rng.randrange(10):
            held.remove(taken := choose(held))
            return take, None, taken
        held.append(new)
        return put, new, new

    return call


def growing_set() -> Model:
    """Adds elements, and reads them all at each power of two."""
    held: set[int] = set()

    def call(_: int, new: int) -> Effect:
        if new.bit_count() == 1:
            return "read", None, set(held)
        held.add(new)
        return "add", new, new

    return call


def members(rng: random.Random) -> Model:
    """Adds, removes and looks for ten elements."""
    held: set[int] = set()

    def call(*_: int) -> Effect:
        function, element = rng.choice(["add", "remove", "contains"]), rng.randrange(10)
        answer = (element in held) != (function == "add")
        {"add": held.add, "remove": held.discard}.get(function, id)(element)
        return function, element, answer

    return call


def log(rng: random.Random) -> Model:
    """Sends to one log, and polls it."""
    held: list[Value] = []
    positions = [0] * CLIENTS

    def call(client: int, new: int) -> Effect:
        if rng.random() < 0.5:
            held.append([len(held), new])
            return "send", new, held[-1]
        start, positions[client] = positions[client], len(held)
        return "poll", start, held[start:]

    return call


MODELS: dict[str, Callable[[random.Random], Model]] = {
    "register": register,
    "cas-register": lambda rng: register(rng, has_cas=True),
    "versioned-register": versioned,
    "multi-register": lambda rng: transactions(rng, "w"),
    "append-list": lambda rng: transactions(rng, "append"),
    "kv-append": strings,
    "mutex": lambda _: lock(),
    "owner-mutex": lambda _: lock(),
    "reentrant-mutex": lambda _: lock(),
    "fenced-mutex": lambda _: lock(has_tokens=True),
    "semaphore": lambda _: lock(permits=2),
    "counter": counter,
    "fifo-queue": lambda rng: container(rng, "enqueue", "dequeue", lambda it: it[0]),
    "unordered-queue": lambda rng: container(rng, "enqueue", "dequeue", rng.choice),
    "priority-queue": lambda rng: container(rng, "enqueue", "dequeue", min),
    "stack": lambda rng: container(rng, "push", "pop", lambda it: it[-1]),
    "set": lambda _: growing_set(),
    "members": members,
    "log": log,
}


def history(model: str, count: int) -> list[Call]:
    """Returns so many calls of clients that all work at once. Each takes effect at one moment within its time."""
    rng = random.Random(1)
    apply = MODELS[model](rng)
    due = [(client + 1, client, 0) for client in range(CLIENTS)]
    calls = []
    for new in range(1, count + 1):
        now, client, start = due[0]
        end = now + rng.randint(1, 1_000_000)
        calls.append(Call(client, start, end, apply(client, new)))
        heapq.heapreplace(due, (end + rng.randint(2, 1_000_000), client, end + 1))
    return calls


def events(calls: list[Call]) -> Iterator[dict[str, Value]]:
    """Yields Jepsen's operations, in the order of their times."""
    ends = [(time, is_end, call) for call in calls for time, is_end in ((call.start, False), (call.end, True))]
    for time, is_end, call in sorted(ends, key=lambda it: it[:2]):
        function, argument, result = call.effect
        kind = "invoke" if not is_end else "fail" if result is REFUSED else "ok"
        yield {"time": time, "process": call.client, "type": Word(kind), "f": Word(function), "value": result if kind == "ok" else argument}


def edn(value: Value) -> str:
    """Writes a value as EDN."""
    match value:
        case None:
            return "nil"
        case Word():
            return f":{value}"
        case list():
            return f"[{' '.join(map(edn, value))}]"
        case set():
            return f"#{{{' '.join(map(str, value))}}}"
        case _:
            return json.dumps(value)


def as_edn(calls: list[Call]) -> str:
    """Writes Jepsen's history.edn."""
    return "".join(f"{{{', '.join(f':{key} {edn(it)}' for key, it in op.items())}}}\n" for op in events(calls))


def as_text(calls: list[Call], prefix: str = "") -> str:
    """Writes Jepsen's history.txt, or its log if each line has a prefix."""
    return "".join(prefix + "\t".join(edn(op[key]) for key in ("process", "type", "f", "value")) + "\n" for op in events(calls))


def records(calls: list[Call]) -> Iterator[dict[str, Value]]:
    """Yields a record for each call of a register."""
    for it in calls:
        yield {"client": it.client, "op": it.effect[0], "key": "x", "value": it.effect[2], "start_ns": it.start, "end_ns": it.end}


def as_csv(calls: list[Call]) -> str:
    """Writes the records as CSV."""
    text = io.StringIO()
    writer = csv.DictWriter(text, list(next(records(calls))))
    writer.writeheader()
    writer.writerows(records(calls))
    return text.getvalue()


def as_plume(calls: list[Call]) -> str:
    """Writes each call of a register as a transaction in Plume's text."""
    return "".join(f"{it.effect[0][0]}(0,{it.effect[2]},{it.client},{number})\n" for number, it in enumerate(calls))


# Each format of a register's history, with the name of its file.
FORMATS: dict[str, tuple[str, Callable[[list[Call]], str]]] = {
    "Jepsen's EDN": ("history.edn", as_edn),
    "the same with gzip": ("history.edn.gz", as_edn),
    "Jepsen's JSON": ("history.json", lambda calls: json.dumps(list(events(calls)))),
    "Jepsen's text": ("history.txt", as_text),
    "Jepsen's log": ("jepsen.log", lambda calls: as_text(calls, "INFO  jepsen.util - ")),
    "records in CSV": ("calls.csv", as_csv),
    "records in JSON": ("calls.jsonl", lambda calls: "".join(json.dumps(it) + "\n" for it in records(calls))),
    "Plume's text": ("plume.txt", as_plume),
}


def write(path: Path, text: str) -> Path:
    """Writes a file, compressed if its name says so."""
    path.write_bytes(gzip.compress(text.encode(), 1) if path.suffix == ".gz" else text.encode())
    return path
