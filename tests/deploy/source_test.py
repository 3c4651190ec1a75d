#!/usr/bin/env python3
"""Clones the checkout's last commit into a minimal Debian 12, and installs it from source as an ordinary user.

Without a compiler cache this compiles everything. To reuse the cache of scripts/test, read-only, the clone has the
checkout's path and its build has the same options and system headers.
"""
import filecmp
import os
import pathlib
import re
import shlex
import shutil
import tarfile
import unittest

import sandbox
from sandbox import CHECKOUT, Host, Root, run

HOME = "/home/builder"
PREFIX = f"{HOME}/.local"
STATS_LOG = "/tmp/ccache-stats.log"


def copy_host_headers(root: Root) -> None:
    """Gives the root this machine's headers of the packages that both have, if they have the same compiler.

    The root has Debian's latest updates, and one changed line in a header of libc makes every unit miss the cache.
    Headers of other packages stay absent, so the build still fails if scripts/packages.sh omits a package.
    """
    compiler = pathlib.Path("/usr/bin/c++").resolve()
    if not (root.file(compiler).exists() and filecmp.cmp(compiler, root.file(compiler))):
        print("This machine's compiler is not Debian 12's latest, so everything is compiled again.", flush=True)
        return
    query = ["dpkg-query", "--show", "--showformat=${binary:Package} "]
    packages = set(run(*query).stdout.split()) & set(run(*root.command(query)).stdout.split())
    for name in run("dpkg-query", "--listfiles", *packages).stdout.splitlines():
        if name.startswith("/usr/include/") and os.path.isfile(name) and not root.file(name).is_symlink():
            if not (root.file(name).exists() and filecmp.cmp(name, root.file(name))):
                root.file(name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy2(name, root.file(name))


def print_cache_misses(stats_log: str) -> None:
    """ccache logs each compilation as a line "# SOURCE", followed by the counters that it incremented."""
    units = re.findall(r"^# (.*\.[ch]pp)\n((?:\w+\n)+)", stats_log, re.M)  # Meson's own checks end in .cc
    misses = [pathlib.Path(source).name for source, counters in units if "cache_hit" not in counters]
    print(f"{len(misses)} of {len(units)} units missed the compiler cache", *misses, sep="\n  ", flush=True)


class Source(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        root = Root(sandbox.debian())
        root.mount(CHECKOUT / "scripts", "/mnt", read_only=True)
        root.install("git", "curl")
        root.shell('. /mnt/packages.sh; build_packages "$(system_name)" | ensure_packages')
        cls.root = root = Root(root.freeze(), Host())
        clone = shlex.quote(str(CHECKOUT))
        root.shell(f"useradd --create-home builder; chmod a+x /root; install -d -o builder {clone}")
        root.add_repository("builder")
        cls.environment = {"HOME": HOME, "CCACHE_STATSLOG": STATS_LOG,
                           **{name: value for name, value in os.environ.items() if name.startswith(("LANG", "LC_"))}}
        cache = pathlib.Path(run("ccache", "--get-config", "cache_dir").stdout.strip())
        if cache.is_dir():
            copy_host_headers(root)
            root.mount(cache, "/var/cache/ccache", read_only=True)
            cls.environment.update(CCACHE_DIR="/var/cache/ccache", CCACHE_READONLY=1, CCACHE_NOSTATS=1,
                                   CCACHE_TEMPDIR="/tmp/ccache")
        cls.as_builder("git clone file:///srv/ouro.git .")
        cls.as_builder(f"scripts/install --prefix ~/.local --jobs {os.environ.get('OURO_JOBS', 1)}; chmod a+x ~")
        print_cache_misses(root.file(STATS_LOG).read_text())

    @classmethod
    def as_builder(cls, script):
        return cls.root.shell(script, user="builder:builder", directory=CHECKOUT, environment=cls.environment,
                              timeout=4 * 3600)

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
                        " echo 'loops = 1' >> $config; meson install -C build --no-rebuild --only-changed;"
                        " grep -x 'loops = 1' $config")


if __name__ == "__main__":
    sandbox.main()
