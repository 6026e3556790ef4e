#!/usr/bin/env python3
"""Times each interface of schism at a usual size and at ten times that, and prints a table in Markdown.

    benches/interfaces/timings.py target/release/schism

Each figure is the time of a whole process or request. If that is less than a second, it is the best of three.
"""

import argparse
import json
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path

sys.dont_write_bytecode = True
import histories

STORE = Path(__file__).resolve().with_name("registers.py")
# The usual numbers of calls in a history, and of runs in a folder.
CALLS, RUNS = 20_000, 100
# The seconds after which a command counts as too slow.
LIMIT = 60
ADAPTERS: dict[str, dict[str, object]] = {
    "HTTP adapter": {"ops": {"read": {"get": "/{key}", "value": "$"}, "write": {"put": "/{key}/{value}"}}},
    "program adapter": {"stdio": f"{sys.executable} {STORE} stdio"},
}

# A row of the table, and its cell for one size.
type Cells = Iterator[tuple[str, Callable[[], str]]]


def timed(work: Callable[[], object]) -> str:
    """Formats the time of some work. A command that fails ends the benchmark."""
    times: list[float] = []
    while len(times) < 3 and sum(times[:1]) < 1:
        began = time.monotonic()
        try:
            work()
        except subprocess.TimeoutExpired:
            return f"over {LIMIT} s"
        except subprocess.CalledProcessError as error:
            sys.exit(f"{error}\n{error.stdout}{error.stderr}")
        times.append(time.monotonic() - began)
    return f"{min(times):.2f} s"


@dataclass
class Bench:
    """The inputs of one size."""

    program: Path
    folder: Path
    factor: int

    def schism(self, *words: str | Path) -> str:
        """Runs a command, which must pass."""
        return subprocess.run([self.program, *words], cwd=self.folder, capture_output=True, text=True, timeout=LIMIT, check=True).stdout

    def time(self, *words: str | Path) -> str:
        """Times a command."""
        return timed(partial(self.schism, *words))

    def check(self, model: str, name: str, write: Callable[[list[histories.Call]], str], *flags: str) -> str:
        """Times the check of a new history."""
        return self.time("check", histories.write(self.folder / name, write(histories.history(model, CALLS * self.factor))), *flags)

    def files(self) -> Cells:
        """Checks and converts the files of other tools."""
        for label, (name, write) in histories.FORMATS.items():
            yield f"`check`: {label}", partial(self.check, "register", name, write)
        for model in histories.MODELS:
            flags = ["--model", model, *["--initial", "2"] * (model == "semaphore")]
            yield f"`check --model {model}`", partial(self.check, model, "model.edn", histories.as_edn, *flags)
        for model, workload in [("append-list", "list-append"), ("multi-register", "rw-register")]:
            yield f"`check --workload {workload}`", partial(self.check, model, "model.edn", histories.as_edn, "--workload", workload)

    def run(self, runs: str, calls: int) -> Path:
        """Returns a run of the embedded store with about so many calls, which it makes once."""
        if not (self.folder / runs).exists():
            rate = min(calls, 10_000)
            flags = ["--faults", "none", "--rate", f"{rate}/s", "--time", f"{calls // rate}s", "--concurrency", "50", "--nodes", "1"]
            self.schism("--runs", runs, "run", "embedded", *flags)
        return (self.folder / runs / "latest").resolve()

    def many(self) -> Path:
        """Returns a folder of copies of a short run, each with an id of its own."""
        many, run = self.folder / "many", self.run("short", 1000)
        for number in range(0 if many.exists() else RUNS * self.factor):
            name = f"{run.name[:-5]}{number:05}"
            copy = shutil.copytree(run, many / run.parent.relative_to(self.folder / "short") / name)
            for file in copy.glob("*.json"):
                file.write_text(file.read_text().replace(run.name, name))
        if not (many / "index.jsonl").exists():
            self.schism("--runs", many, "index", "--rebuild")
        return many

    def merge(self) -> str:
        """Times a merge into a new folder."""
        many = self.many()
        return timed(lambda: self.schism("--runs", tempfile.mkdtemp(dir=self.folder), "merge", many))

    def get(self, runs: Path, path: str) -> str:
        """Times a request, with the start of the server."""

        def request() -> None:
            with subprocess.Popen([self.program, "serve", runs, "--port", "0"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as server:
                try:
                    address = next(word for line in server.stdout or [] for word in line.split() if word.startswith("http://"))
                    with urllib.request.urlopen(address.rstrip("/") + path, timeout=LIMIT) as answer:
                        answer.read()
                finally:
                    server.kill()

        return timed(request)

    def runs(self) -> Cells:
        """Works on one run, and on a folder of many."""
        run = partial(self.run, "one", CALLS * self.factor)
        yield "`check` of a run", lambda: self.time("check", run())
        yield "`check`: schism's journal", lambda: self.time("check", shutil.copy(run() / "history.jsonl", self.folder))
        yield "`report`", lambda: self.time("--runs", "one", "report", run())
        for form in ("edn", "journal"):
            yield f"`export --to {form}`", partial(lambda it: self.time("export", run(), "--to", it), form)
        yield "`serve`: a part of a history", lambda: self.get(run().parents[2], f"/api/{run().name}/history?from=1000000000")
        yield "`serve`: a download", lambda: self.get(run().parents[2], f"/download/{run().name}.tar.gz")
        yield "`serve`: the overview", lambda: self.get(self.many(), "/")
        yield "`index`", lambda: self.time("--runs", self.many(), "index")
        yield "`index --rebuild`", lambda: self.time("--runs", self.many(), "index", "--rebuild")
        yield "`merge`", self.merge

    def calls(self, adapter: dict[str, object]) -> str:
        """Returns the rate of one client that calls as fast as it can, for one second or for ten."""
        (self.folder / "store.yaml").write_text(json.dumps(adapter))
        with subprocess.Popen([sys.executable, STORE], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as server:
            at = f"127.0.0.1:{next(iter(server.stdout or [])).strip()}"
            self.schism("--runs", "calls", "run", "store.yaml", "--at", at, "--rate", "unlimited", "--concurrency", "1", "--time", f"{self.factor}s")
        lines = (self.folder / "calls/latest/history.jsonl").read_text().count("\n")
        return f"{lines / 2 / self.factor:,.0f} ops/s"

    def cells(self) -> Cells:
        """Yields all rows."""
        yield from self.files()
        yield from self.runs()
        for label, adapter in ADAPTERS.items():
            yield f"operations: {label}", partial(self.calls, {"adapter": "store", "port": 1, **adapter})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("schism", type=lambda it: Path(it).resolve(), help="the program, a release build")
    parser.add_argument("--only", action="append", metavar="WORD", help="measure only the rows with this word; may be repeated")
    args = parser.parse_args()
    print("| interface | usual size | ten times that |\n|---|---|---|")
    with tempfile.TemporaryDirectory() as usual, tempfile.TemporaryDirectory() as large:
        small, big = Bench(args.schism, Path(usual).resolve(), 1), Bench(args.schism, Path(large).resolve(), 10)
        for (label, first), (_, second) in zip(small.cells(), big.cells(), strict=True):
            if any(word in label for word in args.only or [""]):
                print(f"| {label} | {first()} | {second()} |", flush=True)


if __name__ == "__main__":
    main()
