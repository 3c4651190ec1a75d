"""Disposable Debian roots and networks for the deployment tests. They need root.

main() runs a test file in mount and PID namespaces of its own, so that no mount, network or process outlives it.
"""
import itertools
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

CHECKOUT = pathlib.Path(__file__).resolve().parents[2]
BINARY = pathlib.Path(os.environ.get("OURO_BINARY", CHECKOUT / "build/ouro")).resolve()
CACHE = pathlib.Path(os.environ.get("OURO_DEPLOY_CACHE", pathlib.Path.home() / ".cache/ouro/deploy"))
WORK = pathlib.Path(os.environ.get("OURO_DEPLOY_WORK", "/nonexistent"))
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
SERIAL = itertools.count(1)
DEBIAN_12, DEBIAN_13 = "bookworm", "trixie"


def run(*command, check=True, timeout=1800, **options):
    """Runs a command to its end. A failure raises with its output."""
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=timeout, check=False,
                          **options)
    if check and done.returncode != 0:
        raise AssertionError(f"{command} exited with {done.returncode}\n{done.stdout[-4000:]}{done.stderr[-4000:]}")
    return done


def wait_until(holds, what, seconds=120):
    """`what` is a function that describes the failure."""
    end = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > end:
            raise AssertionError(f"not within {seconds} s: {what()}")
        time.sleep(0.5)


def new_directory(name):
    path = WORK / f"{name}-{next(SERIAL)}"
    path.mkdir()
    return path


def code_blocks(page, heading):
    """The code blocks of one section of a page, whose path is relative to docs/operating."""
    text = (CHECKOUT / "docs/operating" / page).read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"^```\n(.*?)^```$", text, re.M | re.S)


def build_packages():
    """The directory with the .deb and the tarball of the binary under test. scripts/test builds them only once."""
    output = pathlib.Path(os.environ.get("OURO_DEPLOY_PACKAGES", WORK / "packages")).resolve()
    if not output.exists():
        run(CHECKOUT / "scripts/package", "--binary", BINARY, "--output", output)
    return output


def deb():
    return next(build_packages().glob("*.deb"))


def tarball():
    return next(build_packages().glob("*.tar.gz"))


def micromamba():
    return pathlib.Path(shutil.which("micromamba")).resolve()


def cached_root(name, release, packages=(), adjust=None):
    """A Debian root with the required packages, apt and `packages`, created once. `adjust` is given its path then."""
    root = CACHE / name
    if not root.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        partial = CACHE / f"{name}.partial"
        shutil.rmtree(partial, ignore_errors=True)
        run("unshare", "--mount", "mmdebstrap", "--quiet", "--mode=root", "--variant=minbase",
            "--dpkgopt=force-unsafe-io", *(f"--include={package}" for package in packages), release, partial)
        if adjust:
            adjust(partial)
        partial.rename(root)
    return root


def debian(release=DEBIAN_12):
    """The layers of a minimal Debian."""
    return [cached_root(release, release)]


class Root:
    """A writable file system over read-only layers, the topmost first."""

    def __init__(self, layers, network=None):
        """Without `network`, commands use this machine's, which apt needs."""
        self.directory, self.layers, self.network = new_directory("root"), layers, network
        self.path = self.directory / "merged"
        for name in ("merged", "upper", "work"):
            (self.directory / name).mkdir()
        run("mount", "-t", "overlay", "overlay", self.path, "-o",
            f"lowerdir={':'.join(map(str, layers))},upperdir={self.directory}/upper,workdir={self.directory}/work")
        run("mount", "-t", "proc", "proc", self.path / "proc")
        if network:
            self.write("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n")
            self.mount(network.hosts_file, "/etc/hosts", read_only=True)
        else:
            for name in ("/etc/hosts", "/etc/resolv.conf"):
                self.write(name, pathlib.Path(name).read_text())
            self.write("/etc/apt/apt.conf.d/90test", 'Dpkg::Use-Pty "0"; Dpkg::Options { "--force-unsafe-io"; };\n')

    def file(self, name):
        return self.path / str(name).lstrip("/")

    def write(self, name, text):
        self.file(name).parent.mkdir(parents=True, exist_ok=True)
        self.file(name).write_text(text)

    def mount(self, source, target, read_only=False):
        if source.is_dir():
            self.file(target).mkdir(parents=True, exist_ok=True)
        else:
            self.write(target, "")
        run("mount", "--bind", "-o", "ro" if read_only else "rw", source, self.file(target))

    def copy_in(self, source, target):
        self.file(target).parent.mkdir(parents=True, exist_ok=True)
        run("cp", "--recursive", "--no-preserve=mode", source, self.file(target))

    def make_read_only(self):
        run("mount", "-o", "remount,bind,ro", self.path)

    def freeze(self):
        """Unmounts the root, and returns its layers for further roots."""
        run("umount", "--recursive", self.path)
        return [self.directory / "upper", *self.layers]

    def command(self, arguments, user=None, directory="/", environment=None):
        """The command line that runs `arguments` inside. `user` is USER:GROUP, and has no privileges."""
        line = ["nsenter", f"--net={self.network.namespace}"] if self.network else []
        line += ["chroot", self.path]
        if user:
            name, group = user.split(":")
            line += ["setpriv", f"--reuid={name}", f"--regid={group}", "--clear-groups", "--no-new-privs",
                     "--bounding-set=-all"]
        variables = {"PATH": PATH, "DEBIAN_FRONTEND": "noninteractive", **(environment or {})}
        return [*map(str, line), "env", "-i", "-C", str(directory),
                *(f"{name}={value}" for name, value in variables.items()), *map(str, arguments)]

    def shell(self, script, check=True, timeout=1800, **options):
        return run(*self.command(["bash", "-ec", script], **options), check=check, timeout=timeout)

    def install(self, *packages):
        self.shell(f"apt-get update && apt-get install -y --no-install-recommends {' '.join(packages)}")

    def add_micromamba(self):
        """Lets the scripts install the toolchain. With the returned variables, they trust what this machine does."""
        shutil.copy(micromamba(), self.file("/usr/local/bin"))
        self.write("/etc/host-ca.crt", pathlib.Path("/etc/ssl/certs/ca-certificates.crt").read_text())
        return dict.fromkeys(("SSL_CERT_FILE", "PIP_CERT", "MAMBA_SSL_VERIFY"), "/etc/host-ca.crt")

    def add_repository(self, owner):
        """Creates /srv/ouro.git with the checkout's last commit."""
        repository = self.file("/srv/ouro.git")
        run("git", "init", "--quiet", "--bare", "--initial-branch=main", repository)
        run("git", "-c", "safe.directory=*", "-C", CHECKOUT, "push", "--quiet", repository, "HEAD:refs/heads/main")
        self.shell(f"chown -R {owner} /srv/ouro.git")


class Process:
    """A command in the background, with its output in a file."""

    def __init__(self, command):
        self.log = new_directory("log") / "output"
        with self.log.open("w") as output:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)

    def output(self):
        return self.log.read_text()[-3000:]

    def stop(self):
        """Sends SIGTERM, and returns the exit code."""
        self.process.terminate()
        return self.process.wait(90)


class Host:
    """A network namespace with only a loopback interface, until a Switch connects it."""

    def __init__(self, hosts_file=None, pid=None):
        """With `pid`, it is the namespace of that process."""
        self.name, self.address = f"host{next(SERIAL)}", None
        self.namespace = f"/run/netns/{self.name}"
        self.hosts_file = hosts_file or new_directory("hosts") / "hosts"
        if not hosts_file:
            self.hosts_file.write_text("127.0.0.1 localhost\n")
        run("ip", "netns", *(["attach", self.name, pid] if pid else ["add", self.name]))
        self.ip("link", "set", "lo", "up")

    def ip(self, *arguments):
        run("ip", "-n", self.name, *arguments)

    def run(self, *command, **options):
        """Runs a program of this machine in the namespace."""
        return run("nsenter", f"--net={self.namespace}", *command, **options)


class Switch:
    """The network 10.0.0.0/24, with no route to anywhere else. Its hosts share a hosts file."""

    def __init__(self):
        self.bridge = Host()
        self.bridge.ip("link", "add", "switch", "type", "bridge")
        self.bridge.ip("link", "set", "switch", "up")

    def connect(self, number, pid=None):
        host = Host(self.bridge.hosts_file, pid)
        host.address = f"10.0.0.{number}"
        self.bridge.ip("link", "add", host.name, "type", "veth", "peer", "name", "eth0", "netns", host.name)
        self.bridge.ip("link", "set", host.name, "master", "switch", "up")
        host.ip("address", "add", f"{host.address}/24", "dev", "eth0")
        host.ip("link", "set", "eth0", "up")
        return host

    def publish(self, names):
        """Replaces the (name, host) pairs that resolve."""
        self.bridge.hosts_file.write_text(
            "127.0.0.1 localhost\n" + "".join(f"{host.address} {name}\n" for name, host in names))


def walk_through_readme(root, program):
    """Runs the examples of the README and the tutorial as an ordinary user. The root needs python3 and curl."""
    for name in ("README.md", "docs", "tests/integration"):
        root.copy_in(CHECKOUT / name, f"/opt/checkout/{name}")
    root.shell("python3 -B /opt/checkout/tests/integration/readme_test.py"
               " Readme.test_the_readme_and_the_tutorial_do_what_they_show",
               user="nobody:nogroup", directory="/tmp", environment={"OURO_BINARY": program})


def cgroup_of(work):
    """The parent of one run's cgroups, below the caller's own in the unified hierarchy. It may not exist yet."""
    unified = run("findmnt", "--first-only", "--noheadings", "--output=TARGET", "--types=cgroup2", check=False)
    own = re.search(r"^0::(.*)", pathlib.Path("/proc/self/cgroup").read_text(), re.M)
    return pathlib.Path(unified.stdout.strip() + own[1]) / work.name if unified.stdout and own else None


def remove_cgroup(cgroup):
    """Waits until its processes have exited."""
    if cgroup and cgroup.exists():
        wait_until(lambda: "populated 0" in (cgroup / "cgroup.events").read_text(), lambda: f"{cgroup} is in use")
        for directory, _, _ in os.walk(cgroup, topdown=False):
            os.rmdir(directory)


def main():
    if os.geteuid() != 0:
        sys.exit("These tests need root, for namespaces and mounts.")
    os.umask(0o022)
    if "OURO_DEPLOY_WORK" in os.environ:
        os.makedirs("/run/netns", exist_ok=True)
        run("mount", "-t", "tmpfs", "tmpfs", "/run/netns")
        unittest.main(verbosity=2)
    # The directory is deleted from outside the mount namespace, where nothing is mounted in it.
    with tempfile.TemporaryDirectory(prefix="ouro-deploy-", dir="/var/tmp") as work:
        # Bash stays as process 1, because it reaps orphans.
        isolated = ["unshare", "--mount", "--pid", "--kill-child", "--mount-proc", "bash", "-c", '"$@"; exit', "init",
                    sys.executable, "-B", *sys.argv]
        try:
            sys.exit(subprocess.run(isolated, env={**os.environ, "OURO_DEPLOY_WORK": work}, check=False).returncode)
        finally:
            remove_cgroup(cgroup_of(pathlib.Path(work)))
