#!/usr/bin/env python3
"""Installs the libraries of the build OURO_BUILD, and builds programs against them with pkg-config."""
import os
import re

from cluster import main
from example_programs import ExampleNode, ExamplePrograms, documented, run

# Uses the low-level client, and links both libraries.
BOTH_LIBRARIES = """
#include "client/client.hpp"
#include "engine/db.hpp"
#include <ouro/client.hpp>
#include <cstdio>
int main(int, char** argv) {
  ouro::client::Client client(*ouro::client::parse_endpoints(argv[1]));
  ouro::engine::Batch batch;
  batch.put(0, "k", "v");
  if (!batch.check(1) || !client.put("released", "k", "still works", {})) return 1;
  std::puts(client.get("released", "k", {})->body.c_str());
}
"""


class Installed(ExamplePrograms, ExampleNode):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        root = cls.folder / "root"
        run("meson", "install", "-C", os.environ["OURO_BUILD"], "--no-rebuild", "--tags", "devel", "--destdir", root)
        for path in root.rglob("*.pc"):
            path.write_text(re.sub("^prefix=", f"prefix={root}", path.read_text()))
        cls.installed = {"PKG_CONFIG_PATH": str(next(root.rglob("ouro-client.pc")).parent)}
        cls.headers = sorted(root.rglob("*.hpp"))
        run("meson", "setup", "build", "-Dwerror=true", "-Ddebug=false", cwd=cls.project, **cls.installed)
        run("ninja", "-C", "build", "-j1", cwd=cls.project)

    def compile_and_run(self, source, *libraries):
        (self.folder / "main.cpp").write_text(source)
        flags = run("pkg-config", "--cflags", "--libs", *libraries, **self.installed).split()
        run("c++", "-std=c++23", "-Wall", "-Wextra", "-Werror", "main.cpp", *flags, cwd=self.folder)
        return run(self.folder / "a.out", self.address)

    def test_both_libraries_and_every_installed_header_compile(self):
        self.assertEqual({path.parts[path.parts.index("include") + 1] for path in self.headers}, {"ouro"})
        includes = "".join(f'#include "{path}"\n' for path in self.headers)
        self.assertEqual(self.compile_and_run(includes + BOTH_LIBRARIES, "ouro-client", "ouro-engine"), "still works\n")

    def test_the_program_in_the_manual_does_what_it_shows(self):
        self.assertEqual(self.compile_and_run(documented("cpp")[0], "ouro-client"), documented("output")[0])


if __name__ == "__main__":
    main()
