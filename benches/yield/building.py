"""Builds a release with its probes, and with a counter in each block of its central files."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from systems import System

# schism takes a folder here for a release that it has fetched. Unlike `target.binaries`, that lets a hunt shorten the timers of NATS.
RELEASES = Path("/opt/schism-releases")

# The file of a block, and its first and last line.
Block = tuple[str, int, int]


def go(folder: Path, *words: str) -> str:
    """Runs Go, and returns its output."""
    return subprocess.check_output(["go", *words], cwd=folder, text=True, env=os.environ | {"CGO_ENABLED": "0"})


def source_of(system: System, release: str) -> Path:
    """Returns the folder of a release in Go's cache."""
    return Path(json.loads(go(Path("/"), "mod", "download", "-json", f"{system.facts['module']}@v{release}"))["Dir"])


def add_probes(system: System, source: Path) -> None:
    """Changes the lines that have probes. All lines keep their numbers."""
    before, instead = system.lines("before"), system.lines("instead")
    for place in {**before, **instead}:
        name, number = place.split(":")
        lines = (source / name).read_text().split("\n")
        (own,) = instead.get(place, [lines[int(number) - 1]])
        lines[int(number) - 1] = "; ".join([*before.get(place, []), own])
        (source / name).write_text("\n".join(lines))


def add_counters(source: Path, names: list[str]) -> list[Block]:
    """Gives each block of these files a counter. Returns the blocks in the order of their numbers."""
    cover = go(source.parent, "tool", "-n", "cover").strip()
    blocks: list[Block] = []
    for number, name in enumerate(names):
        text = subprocess.check_output([cover, "-mode=set", f"-var=probeBlocks{number}", name], cwd=source, text=True)
        (source / name).write_text(f"{text}\nfunc init() {{ probe.Cover({len(blocks)}, probeBlocks{number}.Count[:]) }}\n")
        blocks += [(name, int(first), int(last)) for first, last in re.findall(r"(?m)^\t\t(\d+), (\d+), 0x\w+, // \[", text)]
    return blocks


def add_import(file: Path, module: str) -> None:
    """Imports the package `probe` if the file uses it."""
    text = file.read_text()
    if re.search(r"\bprobe\.[A-Z]", text):
        file.write_text(re.sub(r"(?m)^package \w+", rf'\g<0>; import "{module}/probe"', text, count=1))


def build(system: System, folder: Path) -> Path:
    """Returns the folder with `bin` and `blocks.json`, after building it if it is missing."""
    done = folder / "builds" / f"{system.name}-{system.version()}"
    if done.exists():
        return done
    print(f"building {done.name}", file=sys.stderr)
    module, release = system.facts["module"], system.facts["release"]
    work = done.with_name(f".new-{system.name}")
    source = work / "source"
    shutil.rmtree(work, ignore_errors=True)
    shutil.copytree(source_of(system, release), source, ignore=shutil.ignore_patterns("*_test.go"))
    subprocess.run(["chmod", "-R", "u+w", source], check=True)
    # etcd's own module replaces its dependencies with folders that it lacks, so the program is built as a dependency.
    language = re.findall(r"(?m)^go \S+", (source / "go.mod").read_text())[0]
    (work / "go.mod").write_text(f"module release\n{language}\nrequire {module} v{release}\nreplace {module} => ./source\n")
    compiled = go(work, "list", "-mod=mod", "-deps", "-f", "{{range .GoFiles}}{{$.Dir}}/{{.}}\n{{end}}", module).splitlines()
    names = sorted(str(Path(it).relative_to(source)) for it in compiled if Path(it).is_relative_to(source))
    add_probes(system, source)
    blocks = add_counters(source, [name for name in names if re.fullmatch(system.facts["counted"], name)])
    for name in names:
        add_import(source / name, module)
    for name, path in system.files().items():
        (source / name).parent.mkdir(exist_ok=True)
        shutil.copy(path, source / name)
    go(work, "build", "-mod=mod", "-trimpath", "-o", f"bin/{system.facts['program']}", module)
    (work / "blocks.json").write_text(json.dumps(blocks))
    shutil.rmtree(source)
    return work.rename(done)


def install(built: Path) -> None:
    """Puts a build among the releases that schism has fetched."""
    if not (RELEASES / built.name).exists():
        new = RELEASES / f".new-{built.name}"
        shutil.copytree(built / "bin", new / "bin", dirs_exist_ok=True)
        new.rename(RELEASES / built.name)
