#!/usr/bin/env python3
"""Checks what a reader and the simulator rely on: sizes, headers, unfinished work, forbidden calls."""
import pathlib
import re
import sys

import cpp_source

FILE_LINES_MAX = 500
CLASS_FILE_LINES_MAX = 1000  # for a source that defines the methods of one class
FUNCTION_LINES_MAX = 60

# A definition of a method outside its class; the group is the outermost class.
METHOD = re.compile(r"^(?!return|using|namespace|static_assert)(?:[^\s#/(=][^(=;\n]*?[\s&*])?"
                    r"([A-Z]\w*)::(?:\w+::)*(?:~?\w+|operator\S+)\(", re.M)
# Classes whose methods span several sources. The list only shrinks.
SPREAD_CLASSES = {
    "engine/table": {"TableReader"},
    "net/http": {"HttpConnection"},
    "sim": {"FileSystem", "Network", "SimPeers"},
    "src/cluster/swim": {"Swim"},
    "src/kv/model": {"DotSet"},
    "src/kv/repair": {"ArcScrub"},
    "src/kv/transfer": {"TransferReceiver"},
    "src/raft": {"Core"},
}

UNFINISHED = re.compile(r"\b(TODO|FIXME|XXX|HACK)\b")

PROGRAM = ("src/server", "src/cli")
# What reaches the real world: (what it looks like in code, who may do it, what to do instead).
# An entry of "who" is a folder or a file.
FORBIDDEN = [
    (re.compile(r"\b(system_clock|steady_clock|high_resolution_clock)\s*::\s*now\b"),
     ("net", *PROGRAM, "src/client", "tests/net", "tests/integration", "bench",
      "tests/server/span_export_test.cpp", "src/backup/store/s3_store.cpp"),
     "ask the injected Clock"),
    (re.compile(r"\bstd\s*::\s*(random_device|mt19937(_64)?|\w+_distribution)\b|\bs?rand\s*\("),
     ("net", "bench"), "use the injected Random"),
    (re.compile(r"\bstd\s*::\s*(j?thread|async)\b"),
     ("net", "tests", "bench", *PROGRAM, "src/backup/operations/parallel.cpp", "src/client/sdk"),
     "post a job to an injected Lane"),
    (re.compile(r"\bsleep_(for|until)\s*\(\s*std|\bthis_thread\s*::\s*sleep|(?<![\w.>:])(u|nano)?sleep\s*\("),
     ("net", *PROGRAM, "bench", "tests/server/span_export_test.cpp", "src/client/sdk/transport.cpp"),
     "wait through the injected Clock's Timer"),
    (re.compile(r"(?<![\w>:])::\s*(open|openat|socket|fopen|connect|accept|fsync|rename|unlink)\s*\("),
     ("net", *PROGRAM, "src/client", "tests/net", "tests/client", "tests/integration", "bench"),
     "use the injected FileSystem or Peers"),
    (re.compile(r"\bgetenv\s*\("), ("net/os/this_process.cpp", "tests", "bench"), "take it as configuration"),
    (re.compile(r"\bsteady_timer\b|\bsystem_timer\b|\bio_context\b|\bthread_pool\b"),
     ("net", *PROGRAM, "src/client", "tests", "bench", "runtime/asio_impl.cpp", "src/libraries/spdlog.cpp"),
     "it would start threads or use the real clock"),
    (re.compile(r"\basio\s*::\s*detached\b"), ("net", "sim", "tests"),
     "spawn in a Nursery: detached swallows exceptions"),
]

# Output that bypasses the escaping of stored text, and the files of the program that may write it.
RAW_OUTPUT = re.compile(r"\bfmt::print\b|\bstd::(cout|cerr|clog|f?printf|f?puts|putchar)\b|\bfwrite\b[^;]*\bstd(out|err)\b")
RAW_OUTPUT_ALLOWED = ("src/cli/report.cpp",)
# A quote in such a value of a log line would start another field.
UNESCAPED_LOG_VALUE = re.compile(r'\w=\\?"\{\}\\?"')


def text_problems(text: str, is_header: bool, lines_max: int):
    """(line, sentence) of what a file's text as a whole shows."""
    lines = text.split("\n")
    if len(lines) - 1 > lines_max:
        yield 1, f"{len(lines) - 1} lines, the limit is {lines_max}: does it have one job?"
    if is_header and not text.startswith("// "):
        yield 1, "the first line of a header states its purpose"
    if is_header and "#pragma once" not in lines:
        yield 1, "#pragma once is missing"
    if text and not text.endswith("\n"):
        yield len(lines), "no newline at the end"
    for number, line in enumerate(lines, 1):
        if "\t" in line:
            yield number, "a tab"
        if line != line.rstrip():
            yield number, "blanks at the end"
        if UNFINISHED.search(line):
            yield number, "unfinished work is finished, or written down in an issue"


def call_problems(code: str, name: str):
    """(line, sentence) of calls that `name`'s folder may not make. `code` has no comments."""
    for pattern, allowed, instead in FORBIDDEN:
        if any(name == place or name.startswith(place + "/") for place in allowed):
            continue
        for match in pattern.finditer(code):
            line = code.count("\n", 0, match.start()) + 1
            yield line, f"{match.group().strip(' (;{')}: {instead}"


def output_problems(text: str, name: str):
    """(line, sentence) of output in the program that does not escape stored text."""
    if not name.startswith("src/"):
        return
    if name not in RAW_OUTPUT_ALLOWED:
        for match in RAW_OUTPUT.finditer(text):
            yield text.count("\n", 0, match.start()) + 1, "print through cli/report.hpp"
    if "msg=" in text:
        for match in UNESCAPED_LOG_VALUE.finditer(text):
            yield text.count("\n", 0, match.start()) + 1, "quote a value of a log line with {:?}"


def function_problems(text: str):
    """(line, sentence) of functions that do not fit on a screen. Tables of values do not count."""
    for block in cpp_source.parse(text).walk():
        if block.kind != "function":
            continue
        tables = sum(inner.last_line - inner.first_line for inner in block.outermost("braces"))
        length = block.last_line - block.first_line + 1 - tables
        if length > FUNCTION_LINES_MAX:
            yield block.first_line, f"a function of {length} lines, the limit is {FUNCTION_LINES_MAX}"


def spread_problems(name: str, classes: set[str], sources: dict[tuple[str, str], str]):
    """(line, sentence) of classes that another source of the folder defines too. Adds to `sources`."""
    folder = name.rpartition("/")[0]
    for each in sorted(classes - SPREAD_CLASSES.get(folder, set())):
        first = sources.setdefault((folder, each), name)
        if first != name:
            yield 1, f"{each} also has methods in {first}: split the class, not its source"


def repeated_source_problems(root: pathlib.Path):
    """Sources that the build files of the product list twice. A library of their own serves both targets."""
    listed = {}
    folders = {root / folder for path in cpp_source.files(root) for folder in path.relative_to(root).parents}
    for build in sorted(folder / "meson.build" for folder in folders):
        name = build.relative_to(root).as_posix()
        if not build.exists() or name.startswith(("tests/", "bench/", "examples/")):
            continue
        for source in re.findall(r"'([^'\s]+\.cpp)'", re.sub(r"#.*", "", build.read_text())):
            path = (build.parent / source).resolve()
            if path in listed:
                yield f"{name}: {source} is also listed in {listed[path]}: compile it once, in a library"
            listed[path] = name


def main(root: pathlib.Path) -> int:
    problems = [*repeated_source_problems(root)]
    count = 0
    sources = {}
    for path in cpp_source.files(root):
        count += 1
        name = path.relative_to(root).as_posix()
        text = path.read_text()
        code = cpp_source.code(text)
        classes = set(METHOD.findall(code)) if path.suffix == ".cpp" else set()
        lines_max = CLASS_FILE_LINES_MAX if len(classes) == 1 else FILE_LINES_MAX
        found = [*text_problems(text, path.suffix == ".hpp", lines_max), *function_problems(text),
                 *spread_problems(name, classes, sources), *call_problems(code, name), *output_problems(text, name)]
        problems += [f"{name}:{line}: {sentence}" for line, sentence in found]
    return cpp_source.report(problems, f"{count} files are as they should be")


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1])))
