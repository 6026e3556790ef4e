"""Finds out how many of the places that a later release has changed were reached."""

import difflib
import json
import re
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from building import source_of
from scoring import markdown
from systems import System

# The number of functions that are listed.
LISTED = 60


@dataclass
class Place:
    """Neighbouring lines that have changed."""

    file: str
    function: str
    # One bit for each block that has such a line, and for each block of the function.
    blocks: int
    of_function: int


def changes(old: list[str], new: list[str]) -> Iterator[tuple[int, int]]:
    """Yields the first and the last old line of each change, or the line before an insertion. Comments and spacing do not count."""

    def code(lines: list[str]) -> dict[int, str]:
        bare = (re.sub(r"(^|\s)//.*|\s", "", line) for line in lines)
        return {number: line for number, line in enumerate(bare, 1) if line}

    before = code(old)
    numbers = list(before)
    for how, first, end, _, _ in difflib.SequenceMatcher(None, list(before.values()), list(code(new).values())).get_opcodes():
        if how != "equal" and end > 0:
            yield numbers[min(first, end - 1)], numbers[end - 1]


def places(system: System, built: Path) -> Iterator[Place]:
    """Yields the changes of code that has counters."""
    old, new = (source_of(system, system.facts[it]) for it in ("release", "later"))
    files = defaultdict(list)
    for number, (file, first, last) in enumerate(json.loads((built / "blocks.json").read_text())):
        files[file].append((number, first, last))
    for file, blocks in files.items():
        lines = (old / file).read_text().split("\n")
        heads = (re.match(r"func (?:\((?:\w+ )?\*?(\w+).*?\) )?(\w+)", line) for line in lines)
        names = {number: ".".join(filter(None, head.groups())) for number, head in enumerate(heads, 1) if head}
        later = (new / file).read_text().split("\n") if (new / file).exists() else lines
        for first, last in changes(lines, later):
            touched = [it for it in blocks if it[1] <= last and first <= it[2]]
            if touched:
                start = max((it for it in names if it <= touched[0][1]), default=0)
                end = min((it for it in names if it > start), default=len(lines))
                of_function = sum(1 << it[0] for it in blocks if start <= it[1] < end)
                yield Place(file, names.get(start, "-"), sum(1 << it[0] for it in touched), of_function)


def table(system: System, built: Path, arms: dict[str, int]) -> str:
    """Returns as Markdown what the arms have reached. Each comes with one bit for each block that one of its trials has reached."""
    every = list(places(system, built))

    def shares(some: list[Place]) -> list[str]:
        return [str(len(some)), *(f"{sum(bool(it.blocks & bits) for it in some) / len(some):.0%}" for bits in arms.values())]

    lines = [f"The share of the places that were reached, of those that have changed up to {system.facts['later']}.", ""]
    files = Counter(it.file for it in every).most_common()
    rows = [["**all**", *shares(every)], *([file, *shares([it for it in every if it.file == file])] for file, _ in files)]
    lines += markdown(["file", "places", *arms], rows)
    reached = 0
    for bits in arms.values():
        reached |= bits
    missed = Counter((it.file, it.function, it.of_function) for it in every if not it.blocks & reached)
    lines += ["The functions with the most changed places that no arm has reached.", ""]
    rows = [[name, file, str(count), "yes" if own & reached else "no"] for (file, name, own), count in missed.most_common(LISTED)]
    return "\n".join(lines + markdown(["function", "file", "places", "entered"], rows))
