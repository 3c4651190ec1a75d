#!/usr/bin/env python3
"""Clones the checkout's last commit into a minimal Debian 13, and runs the README's commands as a user with sudo.

The scripts install Debian 13's libraries and conda-forge's toolchain. The compiler cache is kept between runs.
"""
import os
import re
import subprocess
import unittest

import sandbox
from sandbox import DEBIAN_13, Host, Root, run

HOME = "/home/builder"
JOBS = f"--jobs {os.environ['OURO_JOBS']}" if "OURO_JOBS" in os.environ else ""
# A process in a chroot cannot create a user namespace, which a user of a real machine can.
ENTER = 'cd "$1"; shift; pivot_root . mnt; umount --lazy /mnt; exec "$@"'


def fresh_machine():
    """It has git and sudo. The home and temporary directories are on the disk's own file system."""
    root = Root(sandbox.debian(DEBIAN_13))
    root.install("git", "sudo")
    cache = sandbox.CACHE / f"ccache-{DEBIAN_13}"
    cache.mkdir(exist_ok=True)
    for target in ("/home", "/tmp", "/var/tmp", "/dev/shm"):
        root.mount(sandbox.new_directory("disk"), target)
    run("mount", "-t", "sysfs", "-o", "ro", "sysfs", root.file("/sys"))
    run("mount", "-t", "devpts", "-o", "newinstance,ptmxmode=666", "devpts", root.file("/dev/pts"))
    root.shell("chmod 1777 /tmp /var/tmp /dev/shm; useradd --create-home --shell /bin/bash builder")
    root.write("/etc/sudoers.d/builder", "builder ALL=(ALL) NOPASSWD: ALL\nDefaults !fqdn\n")
    root.mount(cache, f"{HOME}/.cache/ccache")
    root.shell(f"install -d {HOME}/ouro; chown -R builder: {HOME}")
    root.add_repository("builder")
    return root


class Debian13(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.root = fresh_machine()
        cls.trust = [f"{name}={value}" for name, value in cls.root.add_micromamba().items()]
        cls.run_visibly("git clone --quiet file:///srv/ouro.git .; git log --oneline -1")
        # Installing packages needs this machine's network. The nodes start later, in a network of their own.
        cls.run_visibly(f"scripts/quickstart --no-run {JOBS}; . scripts/packages.sh; c++ --version")

    @classmethod
    def as_builder(cls, script):
        return ["unshare", "--mount", "sh", "-ec", ENTER, "enter", str(cls.root.path),
                "/usr/bin/setpriv", "--reuid=builder", "--regid=builder", "--init-groups",
                "/usr/bin/env", "-i", "-C", f"{HOME}/ouro", f"HOME={HOME}", "USER=builder", "LOGNAME=builder",
                *cls.trust, "LANG=C.UTF-8", "PATH=/usr/local/bin:/usr/bin:/bin", "bash", "-ec", script]

    @classmethod
    def run_visibly(cls, script):
        print(f"\n$ {script}", flush=True)
        code = subprocess.run(cls.as_builder(script), stdin=subprocess.DEVNULL, timeout=4 * 3600).returncode
        if code != 0:
            raise AssertionError(f"{script} exited with {code}")

    def test_a_quick_start_serves_the_example_of_the_readme(self):
        readme = self.root.file(f"{HOME}/ouro/README.md").read_text()
        example, printed = re.search(r"^```sh\n(curl .*?)```\n```text\n(.*?)\n```", readme, re.M | re.S).groups()
        host, clean = Host(), {"PATH": sandbox.PATH}
        demo = sandbox.Process(["nsenter", f"--net={host.namespace}", *self.as_builder("exec scripts/quickstart")])
        self.addCleanup(demo.stop)
        probe = ["curl", "--fail", "--fail-early", *(f"localhost:{port}/readyz" for port in (7070, 7071, 7072))]
        sandbox.wait_until(lambda: host.run(*probe, env=clean, check=False).returncode == 0, demo.output, seconds=300)
        self.assertEqual(host.run("bash", "-ec", example, env=clean).stdout.strip(), printed)
        self.assertEqual(demo.stop(), 0, demo.output())

    def test_the_core_tests_pass(self):
        program = self.root.file(f"{HOME}/ouro/build/ouro")
        built = program.stat().st_mtime
        self.run_visibly(f"scripts/test {JOBS}")
        self.assertEqual(program.stat().st_mtime, built, "the tests built the program again")

    def test_the_package_builds_and_installs(self):
        self.run_visibly(f"scripts/package {JOBS}; sudo apt-get install -y ./build/packages/ouro_*.deb")
        built = run(*self.as_builder("build/ouro version")).stdout
        self.assertEqual(self.root.shell("/usr/bin/ouro version").stdout, built)


if __name__ == "__main__":
    sandbox.main()
