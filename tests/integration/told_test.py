#!/usr/bin/env python3
"""Commands that documents, help and advice tell people to type exist, and take what is typed."""
import pathlib
import re
import shlex
import unittest

import cluster
from cluster import run_ouro

ROOT = pathlib.Path(__file__).resolve().parents[2]
FENCE = re.compile(r"^```.*?^```", re.M | re.S)


def in_documents(text):
    """What stands after "ouro" in code, a line or a piece of one."""
    for block in FENCE.findall(text):
        yield from re.findall(r"^\s*(?:\$ )?(?:build/)?ouro ([a-z-].*)", re.sub(r" *\\\n\s*", " ", block), re.M)
    for piece in re.findall(r"`([^`\n]+)`", FENCE.sub("", text)):
        yield from re.findall(r"^(?:build/)?ouro (.*)", piece)


def in_sources(text):
    """Examples of help, and the commands that advice is followed with."""
    yield from re.findall(r'(?:"|\\n)  ouro (.*?)(?=\\n|")', text)


def words_of(line):
    """The words of a command, without what a shell or a reader makes of the rest."""
    line = re.split(r"  +|\s#|\s2>|[|;>&<…]| \.\.\.", line.replace('\\"', '"'))[0]
    try:
        return shlex.split(line)
    except ValueError:  # cut in the middle of a quoted word
        return shlex.split(re.sub(r"'[^']*$", "x", line).replace('"', ""))


class Command:
    """What the help of a command says that it takes."""

    def __init__(self, *path):
        before, options = run_ouro("help", *path).stdout.decode().split("\nOptions:")
        usage, rest = before.split("\nUsage: ")[1].split("\n", maxsplit=1)
        words = usage.split()[1 + len(path):-1]  # without "ouro", and [OPTION]...
        has_more = words[-1:] in (["COMMAND"], ["[COMMAND]"])
        self.below = set(re.findall(r"^  ([a-z][\w-]*) ", rest, re.M)) if has_more else set()
        self.needed = {word for word in words if word.startswith("--")}
        self.most = 99 if "..." in usage.removesuffix("[OPTION]...") else len(words) - has_more - 2 * len(self.needed)
        self.labels = re.findall(r"^  (-.*?)(?:  |$)", options, re.M)
        self.options = {}  # and whether a value follows
        for line in self.labels:
            parts = line.replace(",", "").split()
            self.options.update({part: not parts[-1].startswith(("-", "[")) for part in parts if part.startswith("-")})


class Told(unittest.TestCase):
    known = {}

    def command(self, *path):
        if path not in self.known:
            self.known[path] = Command(*path)
        return self.known[path]

    def problem(self, words):
        path = []
        if "--" in words:  # what follows is another program's
            del words[words.index("--"):]
        while words and words[0] in self.command(*path).below:
            path.append(words.pop(0))
        command = self.command(*path)
        if command.below and words and not words[0].startswith("-"):
            return f"there is no {words[0]}"
        given, arguments = set(), 0
        while words:
            word = words.pop(0)
            if not word.startswith("-") or word == "-" or word[1:].isdigit():
                arguments += 1
                continue
            name, _, value = word.partition("=")
            if name not in command.options:
                return f"there is no {name}"
            given.add(name)
            if command.options[name] and not value and words:
                words.pop(0)
        if arguments > command.most:
            return f"it takes {command.most} arguments"
        if arguments and not command.needed <= given:
            return f"it needs {command.needed - given}"
        return None

    def test_no_option_shows_the_name_of_its_validator(self):
        def labels(*path):
            yield from self.command(*path).labels
            for word in self.command(*path).below - {"ouro"}:
                yield from labels(*path, word)

        validator = re.compile(r":(U?INT|FLOAT|NUMBER|FILE|DIR|PATH|POSITIVE|NONNEGATIVE|\{)")
        self.assertEqual(set(filter(validator.search, labels())), set())

    def test_every_command_that_people_are_told_to_type_exists(self):
        told = []
        for path in [ROOT / "README.md", ROOT / "CHANGELOG.md", *ROOT.glob("docs/**/*.md")]:
            told += [(path.name, line) for line in in_documents(path.read_text())]
        for path in [*ROOT.glob("src/cli/**/*.cpp"), *ROOT.glob("src/server/**/*.cpp")]:
            told += [(path.name, line) for line in in_sources(path.read_text())]
        advice = (ROOT / "src/api/monitoring/overview/advice.cpp").read_text()
        told += [("advice.cpp", line) for line in re.findall(r'"ouro (.*?)"', advice)]
        self.assertGreater(len(told), 150)
        wrong = [f"{where}: ouro {line}: {problem}" for where, line in told if (problem := self.problem(words_of(line)))]
        self.assertEqual(wrong, [], "\n".join(wrong))


if __name__ == "__main__":
    cluster.main()
