"""What the checks of C++ files need to know: each file's flags, and which files have passed before."""
import functools
import hashlib
import json
import pathlib
import re
import shlex
import subprocess

UNITY_INCLUDE = re.compile(r"#include *<(.*)>")
BASELINE = "scripts/lint_baseline.txt"


def git_names(root: pathlib.Path, *arguments: str) -> set[str]:
    """The file names that a git command lists."""
    done = subprocess.run(["git", arguments[0], "-z", *arguments[1:]], cwd=root, check=True, capture_output=True,
                          text=True)
    return set(done.stdout.split("\0")) - {""}


@functools.cache
def gcc_directory() -> pathlib.Path:
    """Where clang finds the build's C++ library. By itself, it would use that of the system's older GCC."""
    return pathlib.Path(subprocess.check_output(["c++", "-print-libgcc-file-name"], text=True).strip()).parent.resolve()


def unchanged_since_baseline(root: pathlib.Path) -> set[str]:
    """The files that are as in the commit named in BASELINE, at which every check passed."""
    try:
        commit = (root / BASELINE).read_text().strip()
        return (git_names(root, "ls-tree", "-r", "--name-only", commit)
                - git_names(root, "diff", "--name-only", "--no-renames", commit, "--"))
    except (FileNotFoundError, subprocess.CalledProcessError):
        print(f"{BASELINE} names no commit of this clone, so it exempts no file", flush=True)
        return set()


class PassCache:
    """Remembers the contents of files that passed one check. `salt` identifies the check's configuration."""

    def __init__(self, root: pathlib.Path, folder: pathlib.Path, salt: bytes) -> None:
        self.root, self.folder, self.salt = root, folder, salt
        folder.mkdir(parents=True, exist_ok=True)

    def marker(self, name: str) -> pathlib.Path:
        return self.folder / hashlib.sha256(self.salt + name.encode() + (self.root / name).read_bytes()).hexdigest()

    def add(self, name: str) -> None:
        self.marker(name).touch()

    def missing(self, names: list[str]) -> list[str]:
        stale = [name for name in names if not self.marker(name).exists()]
        print(f"{self.folder.name}: {len(stale)} of {len(names)} files are not in the cache", flush=True)
        return stale


class CompileFlags:
    """The preprocessor flags of a configured build. Their paths are relative to the build directory."""

    def __init__(self, root: pathlib.Path, build: pathlib.Path) -> None:
        self.root, self.build = root, build
        self.flags: dict[pathlib.Path, tuple[str, ...]] = {}
        for entry in json.loads((build / "compile_commands.json").read_text()):
            unit = (build / entry["file"]).resolve()
            parts = UNITY_INCLUDE.findall(unit.read_text()) if "-unity" in unit.name else [str(unit)]
            flags = tuple(word for word in shlex.split(entry["command"]) if word.startswith(("-D", "-I", "-isystem")))
            # Each fuzz target renames its entry point, and files of several targets can share a unit.
            flags = tuple(flag for flag in flags if not flag.startswith("-DLLVMFuzzerTestOneInput="))
            self.flags.update({pathlib.Path(part).resolve(): flags for part in parts})

    def is_built(self, name: str) -> bool:
        return self.root / name in self.flags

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

    def arguments(self, names: list[str]) -> list[str]:
        """Compiler arguments that suit all these files."""
        return ["-std=c++23", "-w", f"--gcc-install-dir={gcc_directory()}",
                f"-I{self.root}", f"-I{self.root}/src", f"-I{self.root}/include",
                *dict.fromkeys(flag for name in names for flag in self.flags_of(name))]
