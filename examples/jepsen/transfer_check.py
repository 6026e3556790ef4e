"""Each read must show a total of 0, and two versions for each transfer that has happened."""

import json
import sys
from collections import Counter
from pathlib import Path

acknowledged: Counter[int] = Counter()
possible: Counter[int] = Counter()
least: dict[int, int] = {}


def report(code: str, says: str, read: dict) -> None:
    print(json.dumps({"code": code, "says": says, "calls": [read["index"]]}))


for event in map(json.loads, Path(sys.argv[1]).read_text().splitlines()):
    bank, outcome = event["key"], event["type"]
    if event["f"] == "transfer":
        acknowledged[bank] += outcome == "ok"
        possible[bank] += (outcome == "invoke") - (outcome == "fail")
    elif outcome == "invoke":
        least[event["process"]] = 2 * acknowledged[bank]
    elif outcome == "ok":
        total, versions = event["value"]
        low, high = least[event["process"]], 2 * possible[bank]
        if total != 0:
            report("wrong-total", f"the balances add up to {total}, and not to 0", event)
        if not low <= versions <= high:
            report("wrong-versions", f"the versions add up to {versions}, and not to {low} to {high}", event)
