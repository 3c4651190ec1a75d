#!/usr/bin/env python3
"""Fails when a source could mean something else in a unity build than when compiled alone.

A unity build shows each source the declarations of the other sources of its library and of their
headers. Two declarations in one namespace fail to compile, but a declaration in an inner namespace
silently hides one in an outer namespace. This check finds that for constants and types;
`scripts/test --stage plain` runs the tests on a build without unity.

It also finds two types of one name in different units, whose inline functions the linker would mix up.
"""
import dataclasses
import pathlib
import re
import sys
from collections.abc import Iterator

import cpp_source

LIBRARIES = ("base", "ring", "engine", "runtime", "net", "sim", "src/raft", "src/cluster", "src/kv", "src/api",
             "src/client", "src/node", "src/server", "src/cli", "src/strong", "src/dynamodb", "src/json",
             "src/security", "src/backup")
PROJECT_INCLUDE = re.compile(r'^#include "([^"]+)"', re.M)
UNQUALIFIED = re.compile(r"(?<![\w.])(?<!::)(?<!->)[A-Za-z_]\w*")
TYPE = re.compile(r"(?:struct|class|union|enum(?: class)?) (\w+)(?: final)?(?: : .*)?$|using (\w+) =")
VARIABLE = re.compile(r"(?:inline |static )*const(?:expr)? [^(=]*?(\w+) (?:=|<braces>|\[)")

Namespace = tuple[str, ...]


@dataclasses.dataclass(frozen=True)
class Declaration:
    name: str
    namespace: Namespace  # Unnamed namespaces are left out.
    file: str
    linked: bool  # A type definition outside of unnamed namespaces.


@dataclasses.dataclass
class SourceFile:
    includes: list[str]
    used: set[str]
    namespaces: set[Namespace] = dataclasses.field(default_factory=set)
    declarations: list[Declaration] = dataclasses.field(default_factory=list)


def collect(block: cpp_source.Block, namespace: Namespace, name: str, into: SourceFile, local: bool = False) -> None:
    """Adds the namespace-scope declarations of `block`, without forward declarations."""
    into.namespaces.add(namespace)
    heads = {id(inner.head) for inner in block.blocks}
    for statement in block.statements:
        text = " ".join(cpp_source.without_template(statement.words()))
        match = TYPE.match(text) if id(statement) in heads or text.startswith("using") else VARIABLE.match(text)
        if match and match.lastindex:
            into.declarations.append(Declaration(match[match.lastindex], namespace, name,
                                                 id(statement) in heads and not local))
    for inner in block.blocks:
        words = inner.head.words()
        if words[:1] == ["namespace"]:
            collect(inner, namespace + tuple(word for word in words[1:] if word != "::"), name, into,
                    local or len(words) == 1)


def read_sources(root: pathlib.Path) -> dict[str, SourceFile]:
    sources = {}
    for path in cpp_source.files(root, *LIBRARIES):
        name, text = path.relative_to(root).as_posix(), path.read_text()
        includes = [header if (root / header).exists() else "src/" + header for header in PROJECT_INCLUDE.findall(text)]
        sources[name] = SourceFile(includes, set(UNQUALIFIED.findall(cpp_source.code(text))))
        collect(cpp_source.parse(text), (), name, sources[name])
    return sources


def visible_files(name: str, sources: dict[str, SourceFile]) -> set[str]:
    """`name` and the project headers that it includes, directly or not."""
    seen, pending = {name}, [name]
    while pending:
        fresh = [header for header in sources[pending.pop()].includes if header in sources and header not in seen]
        seen.update(fresh)
        pending += fresh
    return seen


def library_problems(library: str, sources: dict[str, SourceFile]) -> Iterator[str]:
    members = [name for name in sources if name.startswith(library + "/")]
    visible = {name: visible_files(name, sources) for name in members}
    by_name: dict[str, list[Declaration]] = {}
    for name in sorted(set().union(*visible.values())):
        for declaration in sources[name].declarations:
            by_name.setdefault(declaration.name, []).append(declaration)
    for name in members:
        scope = max(sources[name].namespaces, key=len)
        for word in sorted(sources[name].used & by_name.keys()):
            found = [each for each in by_name[word] if scope[:len(each.namespace)] == each.namespace]
            own = [len(each.namespace) for each in found if each.file in visible[name]]
            for other in found:
                if own and other.file not in visible[name] and len(other.namespace) > max(own):
                    yield f"{name}: in a unity build, {word} of {other.file} hides it: qualify the name"


def duplicate_types(sources: dict[str, SourceFile]) -> Iterator[str]:
    first: dict[tuple[Namespace, str], str] = {}
    for name, source in sources.items():
        for each in source.declarations:
            if each.linked and (other := first.setdefault((each.namespace, each.name), name)) != name:
                yield f"{name}: {other} also defines {each.name}: rename one"


def test_problems(root: pathlib.Path) -> Iterator[str]:
    for path in sorted((root / "tests").rglob("*_test.cpp")):
        if not re.search(rf"^namespace (\w+::)*{path.stem} {{", path.read_text(), re.M):
            yield f"{path.relative_to(root)}: put the file's contents in a namespace named {path.stem}"


def main(root: pathlib.Path) -> int:
    sources = read_sources(root)
    problems = [problem for library in LIBRARIES for problem in library_problems(library, sources)]
    problems += duplicate_types(sources)
    problems += test_problems(root)
    return cpp_source.report(problems, f"{len(sources)} files mean the same in unity and plain builds")


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1])))
