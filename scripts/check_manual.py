#!/usr/bin/env python3
"""Fails if a guide is too long, or if a link to the manual that users get with a release no longer resolves."""
import pathlib
import re
import sys
from collections.abc import Iterator

import check_docs
import cpp_source

GUIDES = ("docs/using", "docs/operating")
PAGE_WORDS_MAX = 1_500
TOTAL_WORDS_MAX = 50_000
RELEASED_LINKS = "scripts/released_links.txt"
LINK = re.compile(r"\bdocs/[\w/.-]+\.md(?:#[\w-]+)?")
# Users get these files whole, but only the strings of compiled ones.
SHIPPED = ("api/*", "contrib/**/*", "deploy/**/*", "include/**/*", "clients/*/README.md", "clients/*/src/**/*.py",
           "clients/*/src/**/*.ts")
COMPILED = ("src/**/*.?pp", "engine/**/*.?pp", "net/**/*.?pp", "web/src/**/*.ts*")
COMMENT = re.compile(r"(?:^|\s)//.*")


def length_problems(root: pathlib.Path) -> Iterator[str]:
    """Counts words as `wc -w` does, so examples and tables count too."""
    total = 0
    for page in sorted(page for folder in GUIDES for page in (root / folder).rglob("*.md")):
        words = len(page.read_text().split())
        total += words
        if words > PAGE_WORDS_MAX:
            yield (f"{page.relative_to(root)}: {words} words, more than {PAGE_WORDS_MAX}; "
                   "split the page, or move its specification to docs/reference")
    if total > TOTAL_WORDS_MAX:
        yield f"the guides have {total} words, more than {TOTAL_WORDS_MAX}; move specification to docs/reference"


def shipped_links(root: pathlib.Path) -> Iterator[tuple[pathlib.Path, str]]:
    for pattern in SHIPPED + COMPILED:
        for path in sorted(path for path in root.glob(pattern) if path.is_file()):
            text = path.read_text(errors="replace")
            for link in LINK.findall(COMMENT.sub("", text) if pattern in COMPILED else text):
                yield path.relative_to(root), link


def link_problems(root: pathlib.Path) -> Iterator[str]:
    released = LINK.findall((root / RELEASED_LINKS).read_text())
    for link in released:
        page, _, section = link.partition("#")
        if not (root / page).is_file():
            yield f"{RELEASED_LINKS}: {page} does not exist"
        elif section and section not in check_docs.anchors((root / page).read_text()):
            yield f"{RELEASED_LINKS}: {link}: no such section"
    for path, link in shipped_links(root):
        if link not in released:
            yield f"{path}: add {link} to {RELEASED_LINKS}"


def main(root: pathlib.Path) -> int:
    problems = [*length_problems(root), *link_problems(root)]
    return cpp_source.report(problems, "the guides are within their word limits, and every released link resolves")


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1])))
