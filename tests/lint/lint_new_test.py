#!/usr/bin/env python3
"""Plants a fault per language and checks that scripts/lint_new.py reports it in new files only."""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
INTEGER_DIVISION = "inline double half(int n) { return 1.0 * (n / 2); }\n"
FAULTS = {
    "a.cpp": (INTEGER_DIVISION, "bugprone-integer-division"),
    "a.hpp": (INTEGER_DIVISION, "bugprone-integer-division"),
    "tests/unused.py": ("import os\n", "F401"),
    "untyped.py": ("def f(x):\n    return x\n", "no-untyped-def"),
    "run": ("#!/bin/sh\nrm $1\n", "SC2086"),
    "a.ts": ("export const a: any = 1;\n", "no-explicit-any"),
}


class LintNew(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["git", "init", "-q", self.root], check=True)
        shutil.copy(ROOT / ".clang-tidy", self.root)
        self.write(".gitignore", "/build/\n")
        self.write("build/compile_commands.json", json.dumps([]))
        self.write("scripts/released_files.txt", "")

    def write(self, name, text):
        (self.root / name).parent.mkdir(exist_ok=True)
        (self.root / name).write_text(text)

    def lint(self, env=None, options=()):
        return subprocess.run([sys.executable, "-B", ROOT / "scripts/lint_new.py", "--root", self.root,
                               "--cache", self.root / "build/cache", *options],
                              capture_output=True, text=True, check=False, env=env)

    def test_faults_are_reported_unless_the_file_was_released(self):
        for name, (text, _) in FAULTS.items():
            self.write(name, text)
        done = self.lint()
        self.assertEqual(done.returncode, 1, done.stderr)
        for name, (_, finding) in FAULTS.items():
            self.assertIn(name, done.stdout)
            self.assertIn(finding, done.stdout)
        self.write("scripts/released_files.txt", "\n".join(FAULTS))
        self.assertEqual(self.lint().returncode, 0)

    def test_only_content_that_passed_is_cached(self):
        self.write("a.cpp", "int one() { return 1; }\n")
        self.assertIn("clang-tidy: 1 of 1 files", self.lint().stdout)
        self.assertIn("clang-tidy: 0 of 1 files", self.lint().stdout)
        self.write("a.cpp", INTEGER_DIVISION)
        for _ in range(2):
            self.assertEqual(self.lint().returncode, 1)

    def test_files_that_clash_in_one_unit_are_checked_apart(self):
        local = "namespace {\nconstexpr int limit = 1;\n}\n"
        self.write("a.cpp", local)
        self.write("b.cpp", local)
        self.assertEqual(self.lint().returncode, 0)
        self.write("a.cpp", local + INTEGER_DIVISION)
        self.write("b.cpp", local + "int broken() { return missing; }\n")
        done = self.lint()
        self.assertEqual(done.returncode, 1)
        self.assertIn("bugprone-integer-division", done.stdout)
        self.assertIn("undeclared identifier 'missing'", done.stdout)
        self.assertIn("2 of 2 files", self.lint().stdout)

    def test_a_file_that_compiles_only_beside_its_neighbors_is_reported(self):
        self.write("build/compile_commands.json",
                   json.dumps([{"file": f"../{name}.cpp", "command": "c++"} for name in "abc"]))
        self.write("common.hpp", "#pragma once\n#include <sys/types.h>\nint common();\n")
        self.write("extra.hpp", "#pragma once\n#include <sys/stat.h>\nint extra();\n")
        for name in "abc":
            extra = '#include "extra.hpp"\n' if name != "c" else ""
            self.write(f"{name}.cpp", f'#include "common.hpp"\n{extra}int {name}() {{ return common() + extra(); }}\n')
        for _ in range(2):
            done = self.lint()
            self.assertEqual(done.returncode, 1)
            self.assertEqual([line for line in done.stdout.splitlines() if "by itself" in line],
                             ["c.cpp does not compile by itself:"])

    def test_the_baseline_exempts_only_what_is_unchanged(self):
        self.write("a.cpp", INTEGER_DIVISION)
        subprocess.run(["git", "add", "."], cwd=self.root, check=True)
        baseline = subprocess.check_output(["git", "write-tree"], cwd=self.root, text=True)
        self.write("scripts/lint_baseline.txt", baseline)
        self.assertEqual(self.lint().returncode, 0)
        self.assertEqual(self.lint(options=["--all"]).returncode, 1)
        for name, change in (("a.cpp", "{}\n"), (".clang-tidy", "{}\n"), ("scripts/lint_baseline.txt", "1" * 40)):
            before = (self.root / name).read_text()
            self.write(name, change.format(before))
            self.assertIn("bugprone-integer-division", self.lint().stdout, name)
            self.write(name, before)

    def test_a_unit_that_crashes_clang_tidy_is_split(self):
        # Crashes on several files together, and on c.cpp.
        self.write("build/clang-tidy-22",
                   '#!/bin/sh\ncase "$*" in *"cpp|"* | *"(c"*) kill -SEGV $$ ;; esac\n')
        (self.root / "build/clang-tidy-22").chmod(0o755)
        env = {**os.environ, "PATH": f"{self.root}/build:{os.environ['PATH']}"}
        self.write("a.cpp", "int one() { return 1; }\n")
        self.write("b.cpp", "int two() { return 2; }\n")
        self.assertEqual(self.lint(env).returncode, 0)
        self.write("c.cpp", "int three() { return 3; }\n")
        self.assertEqual(self.lint(env).returncode, 1)


if __name__ == "__main__":
    unittest.main()
