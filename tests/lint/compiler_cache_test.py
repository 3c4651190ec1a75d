#!/usr/bin/env python3
"""Checks that a clone in another folder reuses compiled objects, and still notices its own changes."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
# What configuring needs.
PARTS = ("api", "base", "bench", "deploy", "engine", "include", "net", "ring", "runtime", "scripts", "sim", "src",
         "tests", "web")
FILES = ("meson.build", "meson_options.txt")
CONFIGURE = 'meson setup build "${from_nothing[@]}" -Doptimization=0'
BUILD = "ninja -C build src/json/libjson.a"  # the smallest unit with a precompiled header


class CompilerCache(unittest.TestCase):
    def setUp(self):
        self.scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {name: value for name, value in os.environ.items()
                            if not name.startswith(("CCACHE_", "CXX"))}
        self.environment["CCACHE_DIR"] = str(self.scratch / "cache")

    def clone(self, name):
        clone = self.scratch / name
        for part in PARTS:
            shutil.copytree(ROOT / part, clone / part, ignore=shutil.ignore_patterns("golden", "node_modules"))
        for file in FILES:
            shutil.copy(ROOT / file, clone / file)
        return clone

    def shell(self, clone, script):
        return subprocess.run(["bash", "-ec", f". scripts/packages.sh; {script}"], cwd=clone, env=self.environment,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)

    def hits_and_misses(self, clone):
        """Builds in `clone`, and returns how many units came from the cache and how many were compiled."""
        done = self.shell(clone, f"{CONFIGURE}; ccache --zero-stats; {BUILD}; ccache --print-stats")
        self.assertEqual(done.returncode, 0, done.stdout)
        direct, preprocessed, missed = (int(done.stdout.split(f"\n{name}\t")[1].split()[0])
                                        for name in ("direct_cache_hit", "preprocessed_cache_hit", "cache_miss"))
        return direct + preprocessed, missed

    def test_a_second_clone_compiles_no_unit_until_it_changes(self):
        first, second = self.clone("first"), self.clone("another/folder")
        for clone in first, second:
            with (clone / "src/json/json_value.cpp").open("a") as source:
                source.write("const char* source_path() { return __FILE__; }\n")
        self.assertEqual(self.hits_and_misses(first), (0, 1))
        self.assertEqual(self.hits_and_misses(second), (1, 0))

        # The dependency file comes from the cache too, and must name the second clone's sources.
        source = second / "src/json/json_tree.cpp"
        source.write_text("#error changed in the second clone\n")
        self.assertIn("changed in the second clone", self.shell(second, BUILD).stdout)

        # A new macro leaves the preprocessed text of the precompiled header as it is.
        with (first / "base/check.hpp").open("a") as header:
            header.write("#define source_path() 1 changed_in_a_precompiled_header\n")
        self.assertIn("changed_in_a_precompiled_header", self.shell(first, BUILD).stdout)


if __name__ == "__main__":
    unittest.main()
