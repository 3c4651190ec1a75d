#!/usr/bin/env python3
"""Runs each language's linter on the files that release 0.1.0 did not have.

C++: clang-tidy 22. Python: flake8, and mypy outside tests/. Shell: ShellCheck. TypeScript and
JavaScript: ESLint. Every C++ file, of any release, must also compile by itself.

Without --all, a C++ file is skipped if its content has passed here before, or if it is unchanged
since the commit in scripts/lint_baseline.txt.
"""
import argparse
import concurrent.futures
import functools
import os
import pathlib
import re
import subprocess
import sys
import tempfile

from lint_inputs import CompileFlags, PassCache, git_names, unchanged_since_baseline
from lint_standalone import StandaloneCheck

# Most of clang-tidy's time goes into the headers, so several files share one translation unit.
SOURCES_PER_UNIT = 24
SUFFIXES = {".cpp": "c++", ".hpp": "c++", ".py": "python", ".sh": "shell",
            ".ts": "script", ".tsx": "script", ".js": "script", ".mjs": "script"}
ENTRY_POINT = re.compile(r"\bint (main|LLVMFuzzerTestOneInput)\(")
FINDING = re.compile(r"^(/[^:]+):\d+:\d+: (?:warning|error): ", re.M)


def language(path: pathlib.Path) -> str | None:
    if path.suffix:
        return SUFFIXES.get(path.suffix)
    with path.open("rb") as file:
        first = file.readline(200)
    if not first.startswith(b"#!"):
        return None
    return "python" if b"python" in first else "shell" if b"sh" in first else None


def by_language(root: pathlib.Path, names: set[str]) -> dict[str, list[str]]:
    found: dict[str, list[str]] = {}
    for name in sorted(names):
        if (root / name).is_file() and (kind := language(root / name)):
            found.setdefault(kind, []).append(name)
    return found


class ClangTidy:
    """Checks C++ files with the preprocessor flags of a configured build."""

    def __init__(self, flags: CompileFlags, cache: pathlib.Path) -> None:
        self.root, self.flags = flags.root, flags
        self.program = "clang-tidy-22"
        version = subprocess.run([self.program, "--version"], check=True, capture_output=True).stdout
        self.passed = PassCache(self.root, cache, version.split(b"\n")[0] + (self.root / ".clang-tidy").read_bytes())

    def units(self, names: list[str]) -> list[list[str]]:
        """Neighboring files in groups of at most SOURCES_PER_UNIT sources and one entry point."""
        units: list[list[str]] = []
        sources = entry_points = 0
        for name in sorted(names, key=lambda name: name.rsplit(".", 1)[0]):
            is_source = name.endswith(".cpp")
            is_entry_point = bool(ENTRY_POINT.search((self.root / name).read_text()))
            if not units or sources + is_source > SOURCES_PER_UNIT or entry_points + is_entry_point > 1:
                units.append([])
                sources = entry_points = 0
            units[-1].append(name)
            sources += is_source
            entry_points += is_entry_point
        return units

    def check_unit(self, names: list[str]) -> bool:
        paths = [str(self.root / name) for name in names]
        with tempfile.NamedTemporaryFile("w", suffix=".cpp") as unit:
            unit.write("".join(f'#include "{path}"  // NOLINT\n' for path in paths))
            unit.flush()
            done = subprocess.run(
                [self.program, "--quiet", f"--config-file={self.root}/.clang-tidy",
                 "--header-filter=/(" + "|".join(map(re.escape, names)) + ")$", unit.name, "--",
                 *self.flags.arguments(names)],
                cwd=self.flags.build, check=False, capture_output=True, text=True)
        # clang-tidy can crash on code with errors, and then prints none of them.
        compiled = "clang-diagnostic-error" not in done.stdout and done.returncode in (0, 1)
        if not compiled and len(names) > 1:
            # File-local names of two files may clash.
            print(f"clang-tidy: {names[0]} to {names[-1]} do not compile as one unit; splitting it", flush=True)
            middle = len(names) // 2
            return all([self.check_unit(names[:middle]), self.check_unit(names[middle:])])
        faulty = {os.path.normpath(path) for path in FINDING.findall(done.stdout)}
        if done.returncode != 0:
            print(done.stdout or done.stderr, flush=True)
            if not faulty or not compiled:
                return False  # The unit was not analysed, so no file of it has passed.
        for name, path in zip(names, paths):
            if path not in faulty:
                self.passed.add(name)
        return done.returncode == 0

    def check(self, names: list[str], jobs: int) -> bool:
        with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
            return all(list(pool.map(self.check_unit, self.units(self.passed.missing(names)))))


def passes(root: pathlib.Path, command: list[str], names: list[str]) -> bool:
    if not names:
        return True
    print(f"{pathlib.Path(command[0]).name}: {len(names)} files", flush=True)
    return subprocess.run([*command, *names], cwd=root, check=False).returncode == 0


def lint(root: pathlib.Path, build: pathlib.Path, cache: pathlib.Path, jobs: int, unchanged: set[str]) -> bool:
    listed = git_names(root, "ls-files", "--cached", "--others", "--exclude-standard")
    new = listed - set((root / "scripts/released_files.txt").read_text().splitlines())
    files = by_language(root, new)
    flags = CompileFlags(root, build)
    to_compile = by_language(root, listed - unchanged).get("c++", [])
    to_tidy = by_language(root, new - unchanged if ".clang-tidy" in unchanged else new).get("c++", [])
    python = files.get("python", [])
    run = functools.partial(passes, root)
    tools = pathlib.Path(__file__).resolve().parent / "eslint"
    return all([
        run(["flake8", "--max-line-length=120"], python),
        # Released modules have no annotations, so calls into them are allowed.
        run(["mypy", "--strict", "--allow-untyped-calls", "--no-warn-return-any", "--follow-imports=silent",
             "--ignore-missing-imports", "--scripts-are-modules", f"--cache-dir={cache}/mypy"],
            [name for name in python if not name.startswith("tests/")]),
        run(["shellcheck", "--external-sources"], files.get("shell", [])),
        run([f"{tools}/node_modules/.bin/eslint", f"--config={tools}/eslint.config.mjs"], files.get("script", [])),
        StandaloneCheck(flags, cache / "standalone").check(to_compile, jobs),
        ClangTidy(flags, cache / "clang-tidy").check(to_tidy, jobs),
    ])


def main() -> int:
    cache = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "ouro"
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--root", type=pathlib.Path, default=pathlib.Path(__file__).resolve().parent.parent)
    parser.add_argument("--build", default="build", help="a configured build directory (default: build)")
    parser.add_argument("--cache", type=pathlib.Path, default=cache, help=f"default: {cache}")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    parser.add_argument("--all", action="store_true", help="ignore the cache and the baseline commit")
    options = parser.parse_args()
    root = options.root.resolve()
    try:
        with tempfile.TemporaryDirectory() as empty:
            cache = pathlib.Path(empty) if options.all else options.cache
            unchanged = set() if options.all else unchanged_since_baseline(root)
            return 0 if lint(root, root / options.build, cache, options.jobs, unchanged) else 1
    except FileNotFoundError as error:
        print(f"{error.filename} is missing: `scripts/test --stage lint` sets up the linters", file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main())
