#!/usr/bin/env python3
"""Finds coroutines that outlive what they use, and assertions that await."""
import pathlib
import sys

import cpp_source

ASSERTIONS = {"CHECK", "CHECK_FALSE", "REQUIRE", "REQUIRE_FALSE"}


def is_coroutine(block: cpp_source.Block) -> bool:
    """Whether the block itself, without the lambdas in it, awaits or returns as coroutines do."""
    if any({"co_await", "co_return", "co_yield"} & set(s.words()) for s in block.statements):
        return True
    return any(is_coroutine(inner) for inner in block.blocks if inner.kind != "lambda")


def problems_of(text: str, is_test: bool):
    """(line, sentence) of everything wrong in a file's text."""
    for block in cpp_source.parse(text).walk():
        for statement in block.statements:
            words = statement.words()
            if "co_await" in words and words[0] in ASSERTIONS:
                yield statement.line, f"co_await inside {words[0]}: name the result first"
        # A test may keep such a lambda alive itself; elsewhere nobody sees that it does.
        captures = block.kind == "lambda" and block.head.words() == ["<capturing lambda>"]
        if captures and not is_test and is_coroutine(block):
            yield block.first_line, "a coroutine lambda with captures: they die with the lambda"


def main(root: pathlib.Path) -> int:
    problems = []
    count = 0
    for path in cpp_source.files(root):
        text = path.read_text()
        if "co_" not in text:
            continue
        count += 1
        name = path.relative_to(root)
        for line, sentence in problems_of(text, is_test=name.parts[0] == "tests"):
            problems.append(f"{name}:{line}: {sentence}")
    return cpp_source.report(problems, f"{count} files with coroutines, no trap")


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1])))
