#!/usr/bin/env python3
"""Checks that a clone in another folder reuses compiled objects, and notices changes to its sources and tools."""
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
PACKAGE_DATABASE = "/var/lib/dpkg/status"
CONFIGURE = 'meson setup build "${from_nothing[@]}" -Doptimization=0'
BUILD = "ninja -C build src/json/libjson.a"  # the smallest unit with a precompiled header


class CompilerCache(unittest.TestCase):
    def setUp(self):
        self.scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {name: value for name, value in os.environ.items()
                            if not name.startswith(("CCACHE_", "CXX"))}
        self.environment["CCACHE_DIR"] = str(self.scratch / "cache")
        self.environment["CCACHE_SLOPPINESS"] = "pch_defines,time_macros"  # lets ccache store precompiled headers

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

    def succeed(self, clone, script):
        done = self.shell(clone, script)
        self.assertEqual(done.returncode, 0, done.stdout)
        return done.stdout

    def install(self, name, text):
        """Writes a file as a package does, with an old modification time."""
        file = self.scratch / "system" / name
        file.parent.mkdir(exist_ok=True)
        file.write_text(text)
        file.chmod(0o755)
        os.utime(file, (1e9, 1e9))
        return file

    def test_an_update_of_a_system_header_or_the_compiler_rebuilds_the_precompiled_header(self):
        clone = self.clone("clone")
        compiler = '#!/bin/sh\nexec "$(env -u COMPILER_PATH g++ -print-prog-name=cc1plus)" "$@"\n'
        system = self.install("cc1plus", compiler).parent
        self.install("library.h", "// version 1\n")
        (clone / "runtime/precompiled.cpp").write_text("#include <library.h>\n")
        self.environment["CXXFLAGS"] = f"-B{system}/ -isystem {system}"
        build = "ninja -C build runtime/precompiled_hot.hpp.gch"
        self.succeed(clone, f"{CONFIGURE}; {build}")
        if os.path.exists(PACKAGE_DATABASE):
            self.assertIn(PACKAGE_DATABASE, self.succeed(clone, "ninja -C build -t query build.ninja"))

        rebuild = f"touch meson.build; {build}"  # has the same effect as a change to the package database
        self.assertNotIn("Compiling", self.succeed(clone, rebuild))
        for name, text in ("library.h", "// version 2\n"), ("cc1plus", compiler):
            self.install(name, text)
            self.assertIn("Compiling", self.succeed(clone, rebuild), name)

    def test_a_removed_linker_is_no_longer_used(self):
        clone = self.clone("clone")
        linker = self.install("ld.lld", '#!/bin/sh\nexec ld.bfd "$@"\n')
        programs = {program.name: program for folder in reversed(os.get_exec_path())
                    for program in pathlib.Path(folder).glob("*") if program.name != linker.name}
        for name, program in programs.items():
            (linker.parent / name).symlink_to(program)
        self.environment["PATH"] = str(linker.parent)
        link_command = "ninja -C build -t commands -s ouro"
        self.succeed(clone, CONFIGURE)
        self.assertIn("-fuse-ld=lld", self.succeed(clone, link_command))
        linker.unlink()
        self.succeed(clone, "meson setup --reconfigure build")
        self.assertNotIn("-fuse-ld=lld", self.succeed(clone, link_command))


if __name__ == "__main__":
    unittest.main()
