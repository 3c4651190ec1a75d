#!/usr/bin/env python3
"""Runs each language's linter on the files that release 0.1.0 did not have.

C++: clang-tidy 16. Python: flake8, and mypy outside tests/. Shell: ShellCheck. TypeScript and
JavaScript: ESLint. A C++ file that passed is not checked again until it or .clang-tidy changes.
"""
import argparse
import concurrent.futures
import functools
import hashlib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile

# Most of clang-tidy's time goes into the headers, so several files share one translation unit.
SOURCES_PER_UNIT = 24
SUFFIXES = {".cpp": "c++", ".hpp": "c++", ".py": "python", ".sh": "shell",
            ".ts": "script", ".tsx": "script", ".js": "script", ".mjs": "script"}
UNITY_INCLUDE = re.compile(r"#include *<(.*)>")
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


def new_files(root: pathlib.Path) -> dict[str, list[str]]:
    """Files that git tracks or would track and that are not exempt, by language."""
    exempt = set((root / "scripts/released_files.txt").read_text().splitlines())
    listed = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
                            cwd=root, check=True, capture_output=True, text=True).stdout
    found: dict[str, list[str]] = {}
    for name in sorted(set(listed.split("\0")) - exempt):
        if (root / name).is_file() and (kind := language(root / name)):
            found.setdefault(kind, []).append(name)
    return found


class ClangTidy:
    """Checks C++ files with the preprocessor flags of a configured build."""

    def __init__(self, root: pathlib.Path, build: pathlib.Path, cache: pathlib.Path) -> None:
        self.root, self.build, self.cache = root, build, cache
        self.program = shutil.which("clang-tidy-16") or "clang-tidy"
        version = subprocess.run([self.program, "--version"], check=True, capture_output=True).stdout
        self.salt = version.split(b"\n")[0] + (root / ".clang-tidy").read_bytes()
        self.flags: dict[pathlib.Path, tuple[str, ...]] = {}
        for entry in json.loads((build / "compile_commands.json").read_text()):
            unit = (build / entry["file"]).resolve()
            parts = UNITY_INCLUDE.findall(unit.read_text()) if "-unity" in unit.name else [str(unit)]
            flags = tuple(word for word in shlex.split(entry["command"]) if word.startswith(("-D", "-I", "-isystem")))
            # Each fuzz target renames its entry point, and files of several targets can share a unit.
            flags = tuple(flag for flag in flags if not flag.startswith("-DLLVMFuzzerTestOneInput="))
            self.flags.update({pathlib.Path(part).resolve(): flags for part in parts})

    def marker(self, name: str) -> pathlib.Path:
        """The file in the cache that exists if this content has passed."""
        return self.cache / hashlib.sha256(self.salt + name.encode() + (self.root / name).read_bytes()).hexdigest()

    def flags_of(self, name: str) -> tuple[str, ...]:
        """A source's own flags, for a header those of its source or the nearest one, none outside the build."""
        path = self.root / name
        if path.suffix == ".cpp" or path.with_suffix(".cpp") in self.flags:
            return self.flags.get(path.with_suffix(".cpp"), ())
        for folder in path.parents[:2]:
            for source, flags in self.flags.items():
                if folder != self.root and folder in source.parents:
                    return flags
        return ()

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
        flags = dict.fromkeys(flag for name in names for flag in self.flags_of(name))
        with tempfile.NamedTemporaryFile("w", suffix=".cpp") as unit:
            unit.write("".join(f'#include "{path}"  // NOLINT\n' for path in paths))
            unit.flush()
            done = subprocess.run(
                [self.program, "--quiet", f"--config-file={self.root}/.clang-tidy",
                 "--header-filter=/(" + "|".join(map(re.escape, names)) + ")$", unit.name, "--", "-std=c++20", "-w",
                 f"-I{self.root}", f"-I{self.root}/src", f"-I{self.root}/include", *flags],
                cwd=self.build, check=False, capture_output=True, text=True)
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
                self.marker(name).touch()
        return done.returncode == 0

    def check(self, names: list[str], jobs: int) -> bool:
        self.cache.mkdir(parents=True, exist_ok=True)
        stale = [name for name in names if not self.marker(name).exists()]
        print(f"clang-tidy: {len(stale)} of {len(names)} files are not in the cache", flush=True)
        with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
            return all(list(pool.map(self.check_unit, self.units(stale))))


def passes(root: pathlib.Path, command: list[str], names: list[str]) -> bool:
    if not names:
        return True
    print(f"{pathlib.Path(command[0]).name}: {len(names)} files", flush=True)
    return subprocess.run([*command, *names], cwd=root, check=False).returncode == 0


def lint(root: pathlib.Path, build: pathlib.Path, cache: pathlib.Path, jobs: int) -> bool:
    files = new_files(root)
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
        "c++" not in files or ClangTidy(root, build, cache / "clang-tidy").check(files["c++"], jobs),
    ])


def main() -> int:
    cache = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "ouro"
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--root", type=pathlib.Path, default=pathlib.Path(__file__).resolve().parent.parent)
    parser.add_argument("--build", default="build", help="a configured build directory (default: build)")
    parser.add_argument("--cache", type=pathlib.Path, default=cache, help=f"default: {cache}")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    options = parser.parse_args()
    root = options.root.resolve()
    try:
        return 0 if lint(root, root / options.build, options.cache, options.jobs) else 1
    except FileNotFoundError as error:
        print(f"{error.filename} is missing: `scripts/test --stage lint` sets up the linters", file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main())
