#!/usr/bin/env python3
"""Inspects the Debian package and the tarball, and installs them on Debian 12 and 13 under systemd."""
import json
import os
import re
import unittest

import sandbox
from machine import MachineTest
from sandbox import DEBIAN_12, DEBIAN_13, Root, run

GLIBC = r"ld-linux[-\w]*|libc|libdl|libm|libpthread|libresolv|librt"
# Debian's minimal root has the other libraries that are linked in, for apt.
ABSENT_LIBRARIES = r"libfmt|libicu|libspdlog|libtcmalloc|libtomlplusplus"


def unpacked():
    """The prefixes of the Debian package and of the tarball."""
    deb, tarball = sandbox.new_directory("deb"), sandbox.new_directory("tarball")
    run("dpkg-deb", "-x", sandbox.deb(), deb)
    run("tar", "-xf", sandbox.tarball(), "-C", tarball, "--strip-components=1")
    return deb / "usr", tarball


def build_id(path):
    return re.search(r"Build ID: (\w+)", run("readelf", "--notes", path).stdout)[1]


class Contents(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.prefixes = unpacked()

    def test_lintian_finds_nothing(self):
        run("lintian", "--allow-root", "--fail-on", "error,warning", sandbox.deb())

    def test_the_program_loads_only_glibc_openssl_and_libcurl(self):
        for prefix in self.prefixes:
            needed = re.findall(r"\(NEEDED\).*\[(.*?)\.so", run("readelf", "--dynamic", prefix / "bin/ouro").stdout)
            self.assertEqual({name for name in needed if not re.fullmatch(GLIBC, name)},
                             {"libcrypto", "libcurl", "libssl"})

    def test_the_program_times_its_waits_by_the_monotonic_clock(self):
        for prefix in self.prefixes:
            self.assertIn("pthread_cond_clockwait", run("nm", "--dynamic", prefix / "bin/ouro").stdout)

    def test_the_program_is_stripped_and_has_its_symbols_in_a_file(self):
        for prefix in self.prefixes:
            program, symbols = prefix / "bin/ouro", prefix / "lib/ouro/ouro.symbols"
            self.assertNotRegex(run("readelf", "--sections", program).stdout, r"\.symtab|\.debug_")
            self.assertIn(".symtab", run("readelf", "--sections", symbols).stdout)
            self.assertEqual(build_id(symbols), build_id(program))

    def test_the_linked_libraries_have_their_licenses(self):
        for prefix in self.prefixes:
            licenses = {path.name.lower(): path.read_text() for path in (prefix / "share/doc/ouro/licenses").iterdir()}
            for library in ("boost", "expat", "fmt", "icu", "lz4", "perftools", "spdlog", "toml", "zlib", "zstd"):
                self.assertIn("Copyright", "".join(text for name, text in licenses.items() if library in name), library)

    def test_the_manual_is_a_complete_site(self):
        for prefix in self.prefixes:
            self.check_site(prefix / "share/doc/ouro/html")

    def check_site(self, site):
        self.assertIn("Debian package", (site / "operating/installation.html").read_text())
        index = json.loads((site / "search/search_index.json").read_text())
        self.assertEqual(index["config"]["min_search_length"], 2)
        self.assertIn("operating/s3.html", [entry["location"] for entry in index["docs"]])
        self.assertNotIn("internals/engine.html", [entry["location"] for entry in index["docs"]])
        self.assertTrue((site / "internals/engine.html").exists())
        for name in ("mkdocs", "libjs-bootstrap4", "libjs-jquery", "libjs-lunr", "fonts-font-awesome"):
            self.assertIn("Copyright", (site / f"credits/{name}.txt").read_text())
        self.assertEqual([path for path in site.rglob("*") if path.is_symlink()], [])
        for page in site.rglob("*.html"):
            text = page.read_text()
            self.assertNotIn(f"{sandbox.CHECKOUT}/docs", text, page)
            for link in re.findall(r'<\w+ [^>]*?(?:href|src)="(?![a-z]+:)([^"#]+)', text):
                self.assertTrue((page.parent / link).exists(), f"{page}: {link}")


class OnDebian12(MachineTest):
    release = DEBIAN_12

    def test_the_program_needs_only_its_dependencies(self):
        root = Root(sandbox.debian(self.release))
        root.copy_in(sandbox.deb(), "/tmp/ouro.deb")
        root.install("/tmp/ouro.deb")
        self.assertEqual(root.shell("ouro version").stdout, run(sandbox.BINARY, "version").stdout)

    def test_the_unit_is_valid_hardened_and_not_enabled(self):
        machine = self.installed(self.release)
        verified = machine.shell("systemd-analyze verify /lib/systemd/system/ouro.service")
        self.assertEqual(verified.stdout + verified.stderr, "")
        machine.shell("systemd-analyze security --threshold=20 ouro.service")
        self.assertEqual(machine.show("ouro", "UnitFileState", "ActiveState"), ["disabled", "inactive"])
        self.assertEqual(machine.shell("stat -c '%U %a' /var/lib/ouro; ls -A /var/lib/ouro").stdout, "ouro 700\n")

    def test_the_backup_units_are_valid_hardened_and_not_enabled(self):
        machine = self.installed(self.release)
        verified = machine.shell("systemd-analyze verify /lib/systemd/system/ouro-{backup,follower}.*")
        self.assertEqual(verified.stdout + verified.stderr, "")
        for unit in ("ouro-backup.service", "ouro-follower.service"):
            machine.shell(f"systemd-analyze security --threshold=20 {unit}")
        for unit in ("ouro-backup.timer", "ouro-follower.service"):
            self.assertEqual(machine.show(unit, "UnitFileState", "ActiveState"), ["disabled", "inactive"])

    def test_the_package_serves_in_its_sandbox_and_after_a_reboot(self):
        machine = self.installed(self.release)
        self.assertNotRegex(machine.shell("ldconfig --print-cache").stdout, ABSENT_LIBRARIES)
        machine.start_node()
        machine.shell("ouro put cities faro PT")
        status = machine.shell("cat /proc/$(systemctl show ouro --value -p MainPID)/status").stdout
        self.assertRegex(status, r"(?s)CapEff:\t0+\n.*NoNewPrivs:\t1\nSeccomp:\t2\n")
        machine.reboot()
        machine.wait_until_serving()
        self.assertEqual(machine.shell("ouro get cities faro").stdout.strip(), "PT")

    def test_an_ordinary_user_can_follow_the_readme(self):
        machine = self.installed(self.release)
        self.assertIn("data_dir", machine.shell("man ouro.toml", user="nobody:nogroup", directory="/").stdout)
        sandbox.walk_through_readme(machine, "/usr/bin/ouro")

    def test_the_configuration_survives_an_upgrade_and_the_data_a_purge(self):
        machine = self.installed(self.release)
        machine.shell("echo 'loops = 1' >> /etc/ouro/ouro.toml; touch /etc/ouro/master.key")
        machine.shell("echo DESTINATION=/mnt/b >> /etc/ouro/backup.env")
        machine.shell("systemctl enable ouro-backup.timer ouro-follower")
        machine.start_node()
        machine.shell("ouro put cities faro PT")
        running = machine.show("ouro", "MainPID")
        machine.shell("dpkg -i ouro_*.deb; grep -x 'loops = 1' /etc/ouro/ouro.toml; systemctl is-enabled ouro")
        machine.shell("grep -x DESTINATION=/mnt/b /etc/ouro/backup.env; systemctl is-enabled ouro-backup.timer")
        self.assertEqual(machine.show("ouro", "MainPID"), running)
        self.assertEqual(machine.stop("ouro"), 0)
        machine.start_node()
        machine.shell("dpkg --remove ouro; test ! -e /usr/bin/ouro; test -e /etc/ouro/ouro.toml")
        self.assertEqual(machine.show("ouro", "ActiveState"), ["inactive"])
        machine.shell("dpkg --purge ouro; test ! -e /etc/ouro/ouro.toml; test -e /etc/ouro/master.key")
        self.assertEqual(machine.shell("find /etc/systemd -name 'ouro*'").stdout, "")
        machine.shell("dpkg -i ouro_*.deb")
        machine.start_node()
        self.assertEqual(machine.shell("ouro get cities faro").stdout.strip(), "PT")

    def test_the_tarball_installs_as_documented_and_serves(self):
        machine = self.machine(self.release)
        machine.copy_in(sandbox.tarball(), f"/root/{sandbox.tarball().name}")
        machine.shell(sandbox.code_blocks("installation.md", "Tarball")[0])
        machine.shell("id ouro; ouro config check /etc/ouro/ouro.toml; systemd-analyze verify ouro.service")
        machine.shell("test -e /etc/ouro/backup.env")
        machine.shell("systemd-analyze verify ouro-{backup,follower}.service ouro-backup.timer")
        machine.start_node()
        self.assertEqual(machine.shell("ouro put cities faro PT; ouro get cities faro").stdout.split()[-1], "PT")
        machine.shell("systemctl reload ouro")
        self.assertEqual(machine.stop("ouro"), 0)
        sandbox.walk_through_readme(machine, "/usr/local/bin/ouro")


class OnDebian13(OnDebian12):
    release = DEBIAN_13


if __name__ == "__main__":
    os.environ.setdefault("DPKG_DEB_COMPRESSOR_LEVEL", "1")
    sandbox.main()
