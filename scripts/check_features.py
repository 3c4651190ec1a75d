#!/usr/bin/env python3
"""Fails unless the manual lists each new feature at its level, only the replay of old metadata names an older one,
and no source compares a feature level with a number."""
import pathlib
import re
import sys
from collections.abc import Iterator

import cpp_source

TABLE = "base/feature.hpp"
RELEASES = "docs/releases"
ENUMERATOR = re.compile(r"^  (\w+)(?: = (\d+))?,$", re.M)
ROW = re.compile(r"^\| (\d+) \| ((?:`\w+`(?:, )?)+) \| [^|\s][^|]* \|$", re.M)
BASE = re.compile(r"feature_level_base = (\d+);")
# Nodes serve only from the base level on. This code also runs below it.
REPLAY = ("src/cluster/apply/", "src/cluster/state/", "src/node/recovery.cpp", "src/node/bootstrap/upgrade_wait.cpp")
# Tests may assert which level a cluster has.
FOLDERS = [folder for folder in cpp_source.FOLDERS if folder != "tests"]
OPERATOR = r"\s*(?:[<>=!]=|<|>)\s*"


def documentation_problems(levels: dict[str, str], base: int, notes: str) -> Iterator[str]:
    listed = [(name, level) for level, names in ROW.findall(notes) for name in re.findall(r"\w+", names)]
    for name in sorted(levels.keys() - dict(listed).keys()):
        if int(levels[name]) > base:
            yield f"{RELEASES}: the feature {name} has no row"
    for name, level in listed:
        if name not in levels and int(level) > base:
            yield f"{RELEASES}: there is no feature {name} in {TABLE}"
        elif level != levels.get(name, level):
            yield f"{RELEASES}: {name} has level {levels[name]}, not {level}"


def bare_comparisons(path: pathlib.Path, text: str) -> Iterator[str]:
    """In a file of src/ that deals with features, any name that ends in `level` counts as a feature level."""
    any_level = path.parts[0] == "src" and re.search(r"feature_level|Feature::", text)
    level = rf"\b\w*{'level' if any_level else 'feature_level'}(?:_|_min|_max)?\b(?:\(\))?"
    code = cpp_source.code(text) if "level" in text else ""
    for match in re.finditer(rf"{level}{OPERATOR}[1-9]|\b[1-9]\w*{OPERATOR}(?:[\w.:]|\(\)|->)*{level}", code):
        line = code.count("\n", 0, match.start()) + 1
        yield f"{path}:{line}: a feature level is compared with a number; use supports() of {TABLE}"


def old_gates(path: pathlib.Path, text: str, old: set[str]) -> Iterator[str]:
    if not path.as_posix().startswith(REPLAY):
        for name in sorted(old.intersection(re.findall(r"\bFeature::(\w+)", text))):
            yield f"{path}: every node that serves has {name}, so only the replay of metadata may name it"


def main(root: pathlib.Path) -> int:
    table = (root / TABLE).read_text()
    [base] = map(int, BASE.findall(table))
    levels, value = {}, 0
    for name, given in ENUMERATOR.findall(table):
        value = int(given or value + 1)
        levels[name] = str(value // 100)
    notes = "".join(page.read_text() for page in sorted((root / RELEASES).glob("*.md")))
    problems = list(documentation_problems(levels, base, notes))
    old = {name for name, level in levels.items() if int(level) <= base}
    for path in cpp_source.files(root, *FOLDERS):
        relative, text = path.relative_to(root), path.read_text()
        problems += [*bare_comparisons(relative, text), *old_gates(relative, text, old)]
    return cpp_source.report(problems, f"{len(levels)} features, the new ones in the manual")


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1])))
