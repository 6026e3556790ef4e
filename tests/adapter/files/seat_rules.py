"""The rules of a seat."""

from collections.abc import Iterator


def step(holder: object, f: str, value: object, known: bool, returned: object) -> Iterator[object]:
    if f == "look" and (not known or returned == holder):
        yield holder
    if f == "cancel":
        yield None
    if f == "book" and (not known or returned == (holder is None)):
        yield value if holder is None else holder
