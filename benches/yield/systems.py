"""Reads what the folder of a system says about its release, its bugs and their probes."""

import hashlib
import json
import tomllib
from collections import defaultdict
from pathlib import Path
from typing import Any

Json = dict[str, Any]

HERE = Path(__file__).resolve().parent
NAMES = sorted(path.parent.name for path in HERE.glob("*/bugs.toml"))


class System:
    """A release with probes."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.folder = HERE / name
        self.facts: Json = tomllib.loads((self.folder / "bugs.toml").read_text())
        self.bugs: dict[str, Json] = self.facts["bugs"]

    def lines(self, how: str) -> dict[str, list[str]]:
        """Returns the code that goes `before` lines or `instead` of them, by places such as `wal/wal.go:443`."""
        code = defaultdict(list)
        for table in (self.facts, *self.bugs.values()):
            for place, text in table.get(how, {}).items():
                code[place].append(text)
        return code

    def files(self) -> dict[str, Path]:
        """Returns the files that are added to the source, by their paths there."""
        own = {str(path.relative_to(self.folder)): path for path in sorted(self.folder.rglob("*.go"))}
        return {"probe/probe.go": HERE / "probe.go", **own}

    def version(self) -> str:
        """Returns the version under which schism knows the build. It changes with the probes, but not with the signatures."""
        files = {name: path.read_text() for name, path in self.files().items()}
        made_of = json.dumps([self.facts["counted"], self.lines("before"), self.lines("instead"), files])
        return f"{self.facts['release']}-probes.{hashlib.sha256(made_of.encode()).hexdigest()[:8]}"
