#!/usr/bin/env python3
"""Fails when an alert or a board asks for a metric that docs/reference/metrics.md does not have.

The table there is compared with a running node by tests/integration/metrics_test.py."""
import pathlib
import re
import sys

import cpp_source

NAME = re.compile(r"\b(?:ouro|process)_[a-z0-9_]+\b")
ROW = re.compile(r"^\| `([a-z0-9_]+)` \| (\w+) \|", re.M)


def documented(root: pathlib.Path) -> set:
    """All names that samples of the documented metrics have."""
    names = set()
    for name, kind in ROW.findall((root / "docs" / "reference" / "metrics.md").read_text()):
        parts = ("_bucket", "_sum", "_count") if kind == "histogram" else ("",)
        names.update(name + part for part in parts)
    return names


def main(root: pathlib.Path) -> int:
    known = documented(root)
    problems, uses = [], 0
    for path in sorted((root / "contrib").rglob("*")):
        if path.suffix not in (".yml", ".json"):
            continue
        for number, line in enumerate(path.read_text().splitlines(), 1):
            for name in NAME.findall(line):
                uses += 1
                if name not in known:
                    problems.append(f"{path.relative_to(root)}:{number}: there is no metric {name}")
    if not known:
        problems.append("docs/reference/metrics.md: its table of metrics was not found")
    return cpp_source.report(problems, f"{len(known)} names, {uses} uses in contrib, all known")


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1])))
