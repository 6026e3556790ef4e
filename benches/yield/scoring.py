"""Decides which bugs a trial has reported, and makes the tables. It reads only the records, so today's signatures judge old trials."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator
from itertools import combinations
from math import inf
from statistics import mean

from systems import Json


def alike(facts: Json, finding: Json) -> frozenset[str]:
    """Returns the bugs whose signature a finding has."""
    return frozenset(
        name
        for name, bug in facts["bugs"].items()
        if any(re.fullmatch(facts["codes"][kind], code, re.VERBOSE) for kind in bug["shows"] for code in finding["codes"])
        and re.search(bug.get("words", ""), finding["text"])
    )


def suspects(facts: Json, cluster: Json, finding: Json) -> frozenset[str]:
    """Returns the bugs that a finding may report: it has their signature, and they fired in its cluster."""
    return frozenset() if finding["standing"] == "documented" else alike(facts, finding).intersection(cluster["fired"])


def fewest(reports: Iterable[frozenset[str]]) -> set[str]:
    """Returns the fewest bugs that explain all reports. So one finding never counts for two bugs."""
    distinct = {it for it in reports if it}
    names = sorted(frozenset().union(*distinct))
    choices = (set(choice) for size in range(len(names) + 1) for choice in combinations(names, size))
    return next(choice for choice in choices if all(choice & it for it in distinct))


def fired(trial: Json, cut: float = inf) -> set[str]:
    """Returns the bugs that fired within so many processor seconds."""
    return {bug for cluster in trial["clusters"] for bug, cpu in cluster["fired"].items() if cpu <= cut}


def reports(facts: Json, clusters: Iterable[Json]) -> list[frozenset[str]]:
    """Returns the suspects of each finding."""
    return [suspects(facts, cluster, finding) for cluster in clusters for finding in cluster["findings"]]


def reported(facts: Json, trial: Json, cut: float = inf) -> set[str]:
    """Returns the bugs that were reported within so many processor seconds."""
    return fewest(reports(facts, (it for it in trial["clusters"] if it["cpu"] <= cut)))


def suspected(facts: Json, trial: Json, cut: float) -> set[str]:
    """Returns all bugs that may have been reported within so many processor seconds."""
    return set().union(*reports(facts, (it for it in trial["clusters"] if it["cpu"] <= cut)))


def is_valid(trial: Json) -> bool:
    """Returns whether a trial has judged a cluster whose probes were heard."""
    return any(it["heard"] and it["verdict"] in ("pass", "fail") for it in trial["clusters"])


def markdown(heads: list[str], rows: Iterable[list[str]]) -> list[str]:
    """Returns the lines of a table, and an empty one."""
    return [f"| {' | '.join(row)} |" for row in (heads, ["---"] * len(heads), *rows)] + [""]


def each(counts: Iterable[int]) -> str:
    """Formats a count of each trial, after their mean."""
    every = list(counts)
    return f"{mean(every):.1f} ({', '.join(map(str, every))})"


def arm_row(facts: Json, trials: list[Json], cut: float) -> list[str]:
    """Returns the distinct bugs of an arm, and the conditions of its trials."""
    return [
        each(len(fired(it, cut)) for it in trials),
        each(len(reported(facts, it, cut)) for it in trials),
        each(len(suspected(facts, it, cut)) for it in trials),
        each(len(reported(facts, it)) for it in trials),
        str(len(fewest(reports(facts, (cluster for it in trials for cluster in it["clusters"]))))),
        ", ".join(f"{it['cpu'] / 60:.1f}" for it in trials),
        ", ".join(f"{it['load']:.0f}" for it in trials),
        ", ".join(f"{it['others']:.0%}" for it in trials),
    ]


def bug_cell(facts: Json, trials: list[Json], bug: str) -> str:
    """Formats in how many clusters a bug was near, fired and reported, for each processor minute."""
    clusters = [cluster for it in trials for cluster in it["clusters"]]
    minutes = sum(it["cpu"] for it in trials) / 60
    naming = [[it for it in reports(facts, [cluster]) if bug in it] for cluster in clusters]
    alone = sum({bug} in it for it in naming)
    shared = sum(map(bool, naming)) - alone
    counts = [sum(bug in it["near"] for it in clusters), sum(bug in it["fired"] for it in clusters), alone]
    return " / ".join(f"{count / minutes:.2f}" if count else "0" for count in counts) + (f" (+{shared / minutes:.2f})" if shared else "")


def remarks(facts: Json, trial: Json) -> Iterator[str]:
    """Yields what the tables leave out of a trial: the findings that report no bug, and the clusters whose probes were not heard."""
    if not is_valid(trial):
        yield "it judged no cluster whose probes were heard, and does not count"
    unheard = sum(not it["heard"] and it["verdict"] != "error" for it in trial["clusters"])
    if unheard:
        yield f"no probe was heard in {unheard} of {len(trial['clusters'])} clusters"
    counts: Counter[str] = Counter()
    examples: dict[str, str] = {}
    for cluster in trial["clusters"]:
        for finding in cluster["findings"]:
            if not suspects(facts, cluster, finding):
                what = f"{'+'.join(sorted(set(finding['codes'])))}, {finding['standing']}; fired: {', '.join(sorted(cluster['fired'])) or 'none'}"
                counts[what] += 1
                if finding["run"]:
                    examples.setdefault(what, f"; run {finding['run']}")
    for what, count in counts.items():
        yield f"{count} × {what}{examples.get(what, '')}"


def table(facts: Json, trials: list[Json]) -> str:
    """Returns the results of one system as Markdown. All trials are cut at the processor time of the shortest."""
    valid = [it for it in trials if is_valid(it)]
    arms = {arm: [it for it in valid if it["arm"] == arm] for arm in dict.fromkeys(it["arm"] for it in valid)}
    lines = []
    if valid:
        cut = min(it["cpu"] for it in valid)
        lines += [f"Distinct bugs, of {len(facts['bugs'])}. The first three figures are of the first {cut / 60:.1f} processor minutes of each trial.", ""]
        heads = ["arm", "fired", "reported", "at most", "reported in a whole trial", "in all trials", "processor minutes", "load", "used by others"]
        lines += markdown(heads, ([arm, *arm_row(facts, own, cut)] for arm, own in arms.items()))
        lines += ["Clusters for each processor minute: near / fired / reported (+ reported, unless another bug was the cause).", ""]
        rows = (
            [f"[{name}]({bug['link']})", bug["about"], *(bug_cell(facts, own, name) for own in arms.values())] for name, bug in facts["bugs"].items()
        )
        lines += markdown(["bug", "what happens", *arms], rows)
    others = [f"- {it['folder']}: {remark}" for it in trials for remark in remarks(facts, it)]
    if others:
        lines += ["Not counted. Each finding is a further bug, a firing that no probe saw, or a false alarm:", "", *others, ""]
    return "\n".join(lines)
