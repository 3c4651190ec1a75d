#!/usr/bin/env python3
"""Checks the manual's error codes and limits against the sources.

usage: scripts/check_references.py ROOT [--write]

With --write, the values in the table of limits are rewritten from their constants."""
import math
import pathlib
import re
import sys
from collections.abc import Iterator

import cpp_source

ERRORS = "docs/reference/errors.md"
LIMITS = "docs/reference/limits.md"
PRODUCT = ("base", "ring", "engine", "runtime", "net", "src")

# Problem(400, "code", ...), {400, "code"} and {.status = 400, .code = "code"}.
STATUS_AND_CODE = re.compile(r'\b([45]\d\d),\s*(?:\.code = )?"([a-z_0-9]+)"')
ERROR_ROW = re.compile(r"^\| `([a-z_0-9]+)` \| (\d\d\d) \|", re.M)
LIMIT_CELL = re.compile(r"\| ([^|<]*?) <!-- (bytes|count) (\S+) (\w+) -->")


def sources(root: pathlib.Path, *folders: str) -> list[pathlib.Path]:
    return [path for folder in folders for path in sorted((root / folder).rglob("*.[ch]pp"))]


def error_problems(root: pathlib.Path) -> Iterator[str]:
    """Every code that the server raises with a literal status has a row, and every row's code exists."""
    documented = set(ERROR_ROW.findall((root / ERRORS).read_text()))
    texts = {path: path.read_text() for path in sources(root, "base", "net", "src/api")}
    for path, text in texts.items():
        for status, code in sorted(set(STATUS_AND_CODE.findall(text))):
            if (code, status) not in documented:
                yield f"{ERRORS}: add a row for `{code}` with status {status} ({path.relative_to(root)})"
    for code, _ in sorted(documented):
        if not any(f'"{code}"' in text for text in texts.values()):
            yield f"{ERRORS}: the server has no error code `{code}`"


def evaluate(expression: str) -> int:
    """The value of a C++ constant made of integer literals, `*` and `<<`."""
    bare = re.sub(r"std::\w+\{(\d+)\}", r"\1", expression.replace("'", ""))
    bare = re.sub(r"(?<=\d)[uUlL]+\b", "", bare)
    product, _, shift = bare.partition("<<")
    return math.prod(int(factor) for factor in product.split("*")) << int(shift or 0)


def constant(files: list[pathlib.Path], file_name: str, name: str) -> int:
    """The value of the constant `name`, or else the default of that field, in the files called `file_name`."""
    text = "".join(path.read_text() for path in files if path.name == file_name)
    definition = rf"[\w:]+ {name} = ([^;]+);"
    found = re.findall("constexpr " + definition, text) or re.findall("^ *" + definition, text, re.M)
    if len(found) != 1:
        raise ValueError(f"found {len(found)} definitions")
    return evaluate(found[0])


def formatted(value: int, kind: str) -> str:
    if kind == "count":
        return f"{value:,}"
    for unit, shift in (("GiB", 30), ("MiB", 20), ("KiB", 10)):
        if value % (1 << shift) == 0:
            return f"{value >> shift} {unit}"
    return f"{value:,} bytes"


def limit_problems(root: pathlib.Path, write: bool) -> list[str]:
    files = sources(root, *PRODUCT)
    problems = []

    def current(cell: re.Match[str]) -> str:
        written, kind, file_name, name = cell.groups()
        try:
            value = formatted(constant(files, file_name, name), kind)
        except ValueError as error:
            problems.append(f"{LIMITS}: cannot evaluate {name} in {file_name}: {error}")
            return cell.group()
        if value != written and not write:
            problems.append(f"{LIMITS}: {name} is {value}, not {written}; run this script with --write")
        return f"| {value} <!-- {kind} {file_name} {name} -->"

    text = LIMIT_CELL.sub(current, (root / LIMITS).read_text())
    if write:
        (root / LIMITS).write_text(text)
    return problems


def main(root: pathlib.Path, write: bool = False) -> int:
    problems = [*error_problems(root), *limit_problems(root, write)]
    return int(cpp_source.report(problems, "the error codes and limits in the manual match the sources"))


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1]), sys.argv[2:] == ["--write"]))
