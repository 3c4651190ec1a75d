"""Checks that each C++ file compiles by itself, which a unity build does not show."""
import collections
import concurrent.futures
import functools
import pathlib
import re
import subprocess
import tempfile

from lint_inputs import CompileFlags, PassCache

INCLUDE = re.compile(r'^#include ([<"].*?[>"])', re.M)
# An include after one of these may depend on it.
DIRECTIVE = re.compile(r"^#(?:if|define)", re.M)
# The estimated costs of compiling a header, and of one more precompiled header.
PROJECT_COST, STANDARD_COST, LIBRARY_COST, PRECOMPILE_COST = 1, 2, 12, 10
FILES_PER_JOB = 400
# clang loses this macro of libstdc++ in a chain of precompiled headers, because some use the name for a variable.
LOST_MACRO = "#define __N(text) (text)\n"


def cost(headers: frozenset[str]) -> int:
    return sum(PROJECT_COST if name[0] == '"' else LIBRARY_COST if "/" in name else STANDARD_COST for name in headers)


class StandaloneCheck:
    """Most of the time goes into headers, so similar files share a chain of precompiled headers.

    It holds only what every one of them includes anyway, and therefore hides no missing include.
    """

    def __init__(self, flags: CompileFlags, cache: pathlib.Path) -> None:
        self.root, self.flags = flags.root, flags
        self.program = "clang++-22"
        self.passed = PassCache(self.root, cache, self.program.encode())

    @functools.cache
    def includes(self, name: str) -> frozenset[str]:
        """What a file of the project includes unconditionally, directly or through the project's headers."""
        for folder in (self.root, self.root / "src", self.root / "include"):
            if (folder / name).is_file():
                direct = INCLUDE.findall(DIRECTIVE.split((folder / name).read_text())[0])
                return frozenset(direct).union(*(self.includes(header[1:-1]) for header in direct))
        return frozenset()

    def best_group(self, names: list[str], loaded: frozenset[str]) -> list[str]:
        """The files that include the header whose precompiling saves the most. Empty if none saves enough."""
        users = collections.Counter(header for name in names for header in self.includes(name) - loaded)
        saving, best = max((((count - 1) * cost((self.includes(header[1:-1]) | {header}) - loaded), header)
                            for header, count in users.items()), default=(0, ""))
        return [name for name in names if best in self.includes(name)] if saving > PRECOMPILE_COST else []

    def run(self, *arguments: str, source: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run([self.program, *arguments], cwd=self.flags.build, check=False, capture_output=True,
                              text=True, input=source)

    def check_file(self, name: str, arguments: list[str]) -> bool:
        done = self.run(*arguments, "-fsyntax-only", "-ferror-limit=3", "-xc++", "-",
                        source=f'{LOST_MACRO}#include "{self.root / name}"\n')
        if done.returncode == 0:
            self.passed.add(name)
        elif "-include-pch" in arguments:
            # Other macros may be lost too, so only a plain run can fail a file.
            return self.check_file(name, arguments[:arguments.index("-include-pch")])
        else:
            print(f"{name} does not compile by itself:\n{done.stderr}", flush=True)
        return done.returncode == 0

    def check_group(self, names: list[str], arguments: list[str], loaded: frozenset[str] = frozenset()) -> bool:
        """`arguments` load the headers `loaded`. Of several -include-pch, the last one applies."""
        results = []
        while group := self.best_group(names, loaded):
            names = [name for name in names if name not in group]
            common = frozenset.intersection(*map(self.includes, group))
            with tempfile.TemporaryDirectory() as folder:
                source, output = pathlib.Path(folder, "common.hpp"), f"{folder}/common.pch"
                source.write_text(LOST_MACRO + "".join(f"#include {header}\n" for header in sorted(common - loaded)))
                done = self.run(*arguments, "-fpch-instantiate-templates", "-xc++-header", str(source), "-o", output)
                # If the headers have an error, the files show it.
                load = ["-include-pch", output] if done.returncode == 0 else []
                results.append(self.check_group(group, arguments + load, common))
        return all(results + [self.check_file(name, arguments) for name in names])

    def check(self, names: list[str], jobs: int) -> bool:
        # A source outside the build, such as a benchmark's peer, may need libraries that are not installed.
        stale = self.passed.missing([name for name in names if name.endswith(".hpp") or self.flags.is_built(name)])
        size = min(FILES_PER_JOB, max(16, len(stale) // jobs + 1))
        shares = [stale[first:first + size] for first in range(0, len(stale), size)]
        with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
            return all(list(pool.map(self.check_group, shares, map(self.flags.arguments, shares))))
