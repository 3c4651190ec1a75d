#!/usr/bin/env python3
"""Clones the checkout's last commit into a minimal Debian 12, and installs it from source as an ordinary user.

Debian's compiler and Python are too old, so the scripts install conda-forge's, and everything is compiled.
"""
import os
import tarfile
import unittest

import sandbox
from sandbox import CHECKOUT, Host, Root

HOME = "/home/builder"
PREFIX = f"{HOME}/.local"


class Source(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        root = Root(sandbox.debian())
        root.mount(CHECKOUT / "scripts", "/mnt", read_only=True)
        root.install("git", "curl", "python3")  # the last runs the README's examples
        root.shell('. /mnt/packages.sh; build_packages "$(system_name)" | ensure_packages')
        root.shell("useradd --create-home builder")
        root.add_repository("builder")
        trust = root.add_micromamba()
        root.shell("git clone file:///srv/ouro.git; cd ouro; . scripts/packages.sh; ensure_toolchain",
                   user="builder:builder", directory=HOME, environment={"HOME": HOME, **trust})
        cls.root = Root(root.freeze(), Host())
        cls.as_builder(f"scripts/install --prefix ~/.local --jobs {os.environ.get('OURO_JOBS', 1)}; chmod a+x ~")

    @classmethod
    def as_builder(cls, script):
        return cls.root.shell(script, user="builder:builder", directory=f"{HOME}/ouro", environment={"HOME": HOME},
                              timeout=4 * 3600)

    def test_the_program_loads_no_library_from_the_toolchain(self):
        dynamic = self.as_builder("readelf --dynamic build/ouro").stdout
        self.assertIn("libc.so", dynamic)
        self.assertNotRegex(dynamic, r"RPATH|RUNPATH|libstdc\+\+")

    def test_an_ordinary_user_can_follow_the_readme(self):
        sandbox.walk_through_readme(self.root, f"{PREFIX}/bin/ouro")

    def test_it_installs_the_programs_pages_and_units_of_the_tarball(self):
        with tarfile.open(sandbox.tarball()) as tarball:
            names = {member.name.split("/", 1)[1].removesuffix(".gz") for member in tarball if member.isfile()}
        names = {name for name in names if not name.startswith(("lib/ouro/", "share/doc/", "share/ouro/"))}
        self.assertGreater(len(names), 40)
        self.assertEqual([name for name in names if not self.root.file(f"{PREFIX}/{name}").exists()], [])
        self.assertIn(f"\nExecStart={PREFIX}/bin/ouro serve --config {PREFIX}/etc/ouro/ouro.toml\n",
                      self.root.file(f"{PREFIX}/lib/systemd/system/ouro.service").read_text())

    def test_installing_again_keeps_the_configuration(self):
        self.as_builder("ouro=~/.local/bin/ouro config=~/.local/etc/ouro/ouro.toml; $ouro config check $config;"
                        " echo 'loops = 1' >> $config; . scripts/packages.sh;"
                        " meson install -C build --no-rebuild --only-changed; grep -x 'loops = 1' $config")


if __name__ == "__main__":
    sandbox.main()
