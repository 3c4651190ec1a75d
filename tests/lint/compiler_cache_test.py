#!/usr/bin/env python3
"""Checks that a clone in another folder reuses compiled objects, and still notices its own changes."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
# What configuring the libraries needs.
PARTS = ("base", "engine", "include", "net", "runtime", "src/client")
FILES = ("meson.build", "meson_options.txt", "scripts/packages.sh")
CONFIGURE = 'meson setup build "${from_nothing[@]}" -Dserver=false -Doptimization=0'
BUILD = "ninja -C build base/libbase.a"


class CompilerCache(unittest.TestCase):
    def setUp(self):
        self.scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {name: value for name, value in os.environ.items()
                            if not name.startswith(("CCACHE_", "CXX"))}
        self.environment["CCACHE_DIR"] = str(self.scratch / "cache")

    def clone(self, name):
        clone = self.scratch / name
        (clone / "scripts").mkdir(parents=True)
        for part in PARTS:
            shutil.copytree(ROOT / part, clone / part)
        for file in FILES:
            shutil.copy(ROOT / file, clone / file)
        return clone

    def shell(self, clone, script):
        return subprocess.run(["bash", "-ec", f". scripts/packages.sh; {script}"], cwd=clone, env=self.environment,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)

    def misses(self, clone):
        """Builds in `clone`, and returns how many units were compiled."""
        done = self.shell(clone, f"{CONFIGURE}; ccache --zero-stats; {BUILD}; ccache --print-stats")
        self.assertEqual(done.returncode, 0, done.stdout)
        return int(done.stdout.split("\ncache_miss\t")[1].split()[0])

    def test_a_second_clone_compiles_nothing_until_it_changes(self):
        first, second = self.clone("first"), self.clone("another/folder")
        for clone in first, second:
            with (clone / "base/check.cpp").open("a") as source:
                source.write("const char* source_path() { return __FILE__; }\n")
        self.assertEqual(self.misses(first), 2)  # base, and its AVX2 hash
        self.assertEqual(self.misses(second), 0)

        # The dependency file comes from the cache too, and must name the second clone's sources.
        (second / "base/hash.cpp").write_text("#error changed in the second clone\n")
        self.assertIn("changed in the second clone", self.shell(second, BUILD).stdout)


if __name__ == "__main__":
    unittest.main()
