"""Makes one trial of an arm, and returns its record."""

import itertools
import json
import os
import random
import shutil
import signal
import subprocess
import threading
from collections import deque
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from listen import Heard, Listener, listening, machine_seconds, now
from scoring import reports
from systems import HERE, Json, System

# The seconds that the last clusters of a hunt get for their verdicts. It would then go on to shrink what it has found.
GRACE = 30
# The seconds beyond its own time after which a process is taken to hang.
SLACK = 300
# The longest and the shortest run of the arm `plain`, in seconds.
LONGEST, SHORTEST = 60, 10
# The seconds by which a hunt's times of a cluster may differ from those of its process.
TOLERANCE = 3
# The exit codes of schism for a wrong call, and for a run that broke.
BROKEN = (2, 4)


@dataclass
class Trial:
    """What all runs of a trial have in common."""

    system: System
    program: str
    folder: Path
    budget: int
    jobs: int | None
    listener: Listener

    def start(self, runs: Path, *words: str) -> subprocess.Popen[str]:
        """Starts schism on the build with probes, without any memory."""
        runs.mkdir(parents=True)
        command = [self.program, "--runs", str(runs), "--baseline", str(runs / "baseline.yaml"), *words]
        command += ["--json", "--progress", "none", "--set", f"target.version={self.system.version()}"]
        with (runs / "stderr.txt").open("w") as errors:
            return subprocess.Popen(self.listener.group.around(command), cwd=runs, stdout=subprocess.PIPE, stderr=errors, text=True)


def later(seconds: float, child: subprocess.Popen[str], number: int) -> None:
    """Sends a signal after a while, if the process then still runs."""
    timer = threading.Timer(seconds, child.send_signal, [number])
    timer.daemon = True
    timer.start()


def cluster_record(heard: Heard | None, verdict: str, cpu: float) -> Json:
    """Returns the record of a cluster, still without findings."""
    events = heard.events if heard else {"near": {}, "fired": {}}
    return {"verdict": verdict, "cpu": cpu, "heard": heard is not None, **events, "findings": []}


def finding_record(found: Json, codes: list[str], run: str | None) -> Json:
    """Returns what is kept of a finding."""
    text = f"{found['explanation']}\n{found.get('signature', '')}"
    return {"codes": codes, "title": found["title"], "text": text, "standing": found.get("standing", "new"), "run": run}


def owners(processes: dict[int, Heard], clusters: list[Json], origin: float) -> dict[int, int]:
    """Returns the process of each cluster of a hunt that began at `origin`, by the cluster's number.

    A hunt names the run of a cluster only if it keeps it. The others get the process that lived at their time, the best fits first.
    Further bugs of crash states come as clusters without a duration, at the end of the real one, and share its process.
    """

    def error(cluster: Json, process: Heard) -> float:
        if cluster["run"] and any(f"/{cluster['run']}/" in it for it in process.files):
            return -1
        began = origin + cluster["began"]
        return abs(process.ended - began - cluster["seconds"]) + (abs(process.began - began) if cluster["seconds"] else 0)

    found: dict[int, int] = {}
    free = set(processes)
    for off, number, pid in sorted((error(it, processes[pid]), number, pid) for number, it in enumerate(clusters) for pid in processes):
        is_further = not clusters[number]["seconds"]
        if off <= TOLERANCE and number not in found and (pid in free or is_further):
            found[number] = pid
            if not is_further:
                free.remove(pid)
    return found


def hunt(trial: Trial) -> list[Json]:
    """Hunts, and returns the clusters of the search. The tries that confirm and shrink a bug are not among them."""
    words = ["hunt", trial.system.name, "--lab", "3", "--budget", f"{trial.budget}s"]
    events: list[tuple[Json, float]] = []
    origin = float("inf")
    with (
        trial.start(trial.folder / "runs", *words, *(["--jobs", str(trial.jobs)] if trial.jobs else [])) as child,
        (trial.folder / "events.jsonl").open("w", buffering=1) as copy,
    ):
        later(trial.budget + SLACK, child, signal.SIGTERM)
        for line in child.stdout or []:
            copy.write(line)
            event = json.loads(line)
            origin = min(origin, now() - event["t"])
            if not events:
                later(trial.budget + GRACE - event["t"], child, signal.SIGINT)
            events.append((event, trial.listener.group.seconds()))
    if child.returncode in BROKEN:
        return []
    processes = dict(trial.listener.clusters)
    pids = owners(processes, [event for event, _ in events if event["type"] == "cluster"], origin)
    clusters: dict[int | str, Json] = {}
    numbers = itertools.count()
    for event, cpu in events:
        if event["type"] == "cluster":
            pid = pids.get(number := next(numbers))
            cluster = clusters.setdefault(pid or f"unheard {number}", cluster_record(processes[pid] if pid else None, event["verdict"], cpu))
        elif event["type"] == "finding":
            cluster["findings"].append(finding_record(event, event["codes"], event["run"]))
    return list(clusters.values())


def single_run(trial: Trial, name: str, *words: str) -> Json:
    """Makes an ordinary run, and returns its cluster. Only a run that does not pass is kept."""
    runs = trial.folder / name
    with trial.start(runs, "run", *words) as child:
        later(LONGEST + SLACK, child, signal.SIGTERM)
        last = json.loads((child.communicate()[0].splitlines() or ["{}"])[-1])
    cluster = cluster_record(trial.listener.clusters.get(child.pid), last.get("verdict", "error"), trial.listener.group.seconds())
    if cluster["verdict"] == "fail":
        findings = json.loads((runs / last["path"] / "verdict.json").read_text())["findings"]
        cluster["findings"] = [finding_record(found, [found["code"]], name) for found in findings]
    elif cluster["verdict"] == "pass":
        shutil.rmtree(runs)
    return cluster


def side_by_side(trial: Trial, job: Callable[[], Json | None]) -> list[Json]:
    """Calls `job` again and again in several threads, until it returns no cluster, or three in a row have broken."""
    stopped = threading.Event()

    def thread(_: int) -> list[Json]:
        clusters: list[Json] = []
        while not stopped.is_set() and [it["verdict"] for it in clusters[-3:]] != ["error"] * 3 and (cluster := job()):
            clusters.append(cluster)
        return clusters

    jobs = trial.jobs or 3 * (os.cpu_count() or 1)
    with ThreadPoolExecutor(jobs) as pool:
        try:
            return list(itertools.chain.from_iterable(pool.map(thread, range(jobs))))
        finally:
            stopped.set()


def plain(trial: Trial) -> list[Json]:
    """Runs one workload after the other under random faults."""
    workloads = trial.system.facts["workloads"]
    turns = enumerate(itertools.cycle(random.sample(workloads, len(workloads))))
    end = now() + trial.budget

    def job() -> Json | None:
        (number, workload), left = next(turns), round(end - now())
        words = [str(HERE / "plain.yaml"), "--set", f"target.adapter={trial.system.name}", "--workload", workload]
        return single_run(trial, f"{number}-{workload}", *words, "--time", f"{min(left, LONGEST)}s") if left >= SHORTEST else None

    return side_by_side(trial, job)


def pinned(trial: Trial) -> list[Json]:
    """Checks the probes and the signatures: runs the file of each bug in turn, until a finding reports that bug."""
    waiting = deque(sorted(trial.system.folder.glob("pinned/*.yaml")))
    numbers, end = itertools.count(), now() + trial.budget

    def job() -> Json | None:
        if now() > end:
            return None
        try:
            file = waiting.popleft()
        except IndexError:
            return None
        cluster = single_run(trial, f"{next(numbers)}-{file.stem}", str(file))
        if not any(file.stem in it for it in reports(trial.system.facts, [cluster])):
            waiting.append(file)
        return cluster

    return side_by_side(trial, job)


ARMS = {"hunt": hunt, "plain": plain, "pinned": pinned}


def make(system: System, kind: str, program: str, folder: Path, budget: int, jobs: int | None) -> Json:
    """Makes a trial in a new folder."""
    folder.mkdir(parents=True)
    with listening(system.facts["program"]) as listener:
        began, machine = now(), machine_seconds()
        clusters = ARMS[kind](Trial(system, program, folder, budget, jobs, listener))
        seconds, others = now() - began, machine_seconds() - machine - listener.group.seconds()
    (folder / "blocks.txt").write_text(f"{listener.blocks:x}\n")
    return {
        "budget": budget,
        "seconds": round(seconds),
        "cpu": max((it["cpu"] for it in clusters), default=0),
        "processors": os.cpu_count(),
        "load": round(sum(listener.loads) / max(len(listener.loads), 1), 1),
        "others": round(max(others, 0) / seconds / (os.cpu_count() or 1), 2),
        "clusters": clusters,
    }
