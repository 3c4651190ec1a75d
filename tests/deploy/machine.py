"""Debian machines that boot systemd as process 1, in namespaces of their own.

A machine's root user is an ordinary user outside, so the kernel refuses it any change to the host. Sandboxing options,
timers and the journal are real. Limits on memory and CPU are not enforced.
"""
import functools
import hashlib
import os
import pathlib
import signal
import subprocess
import unittest

import sandbox
from sandbox import DEBIAN_12, run

FIRST_ID = 100000  # what a machine's user and group 0 are outside
PACKAGES = ("adduser", "binutils", "ca-certificates", "curl", "dbus", "haproxy", "man-db", "openssh-server", "procps",
            "python3", "systemd", "systemd-sysv")
# These need hardware, a console, the internet or the host's privileges.
MASKED = ("apt-daily.timer", "apt-daily-upgrade.timer", "console-getty.service", "dev-hugepages.mount", "getty.target",
          "man-db.timer", "proc-sys-fs-binfmt_misc.automount", "sys-fs-fuse-connections.mount",
          "sys-kernel-config.mount", "sys-kernel-debug.mount", "sys-kernel-tracing.mount", "systemd-binfmt.service",
          "systemd-modules-load.service", "systemd-sysctl.service")
# Runs in the machine's root directory. https://systemd.io/CONTAINER_INTERFACE/ says what systemd expects.
BOOT = """
mount --bind . .; cd "$PWD"
mount -t proc proc proc; mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys; mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs dev
for name in full null random tty urandom zero; do touch dev/$name; mount --bind /dev/$name dev/$name; done
mkdir dev/pts; mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts; ln -s pts/ptmx dev/ptmx
pivot_root . mnt; umount --lazy /mnt; mount --make-rshared /
exec env -i container=other /sbin/init
"""


def prepare_root(root):
    run("chroot", root, "systemctl", "disable", "haproxy", "ssh")
    for unit in MASKED:
        (root / "etc/systemd/system" / unit).symlink_to("/dev/null")
    (root / "etc/hostname").write_text("localhost\n")
    (root / "etc/hosts").write_text("127.0.0.1 localhost\n")
    (root / "etc/resolv.conf").write_text("")
    paths = [root, *(os.path.join(top, name) for top, folders, files in os.walk(root) for name in folders + files)]
    for path in paths:
        old = os.lstat(path)
        if old.st_uid < FIRST_ID:  # a file with several links is met several times
            os.lchown(path, old.st_uid + FIRST_ID, old.st_gid + FIRST_ID)
            if not os.path.islink(path):
                os.chmod(path, old.st_mode)  # a new owner clears the set-user-ID bit


def base_root(release):
    """A typical server, without Ouro and without the libraries that are linked into it."""
    recipe = hashlib.sha256(repr((FIRST_ID, PACKAGES, MASKED)).encode()).hexdigest()[:8]
    return sandbox.cached_root(f"{release}-machine-{recipe}", release, PACKAGES, prepare_root)


@functools.cache
def user_namespace():
    """The path of the one that all machines share. Their root user may pass through the working directory."""
    os.chown(sandbox.WORK, 0, FIRST_ID)
    sandbox.WORK.chmod(0o710)
    holder = subprocess.Popen(["unshare", "--user", "sh", "-c", "echo; exec sleep infinity"], stdout=subprocess.PIPE)
    with holder.stdout:
        holder.stdout.readline()
    for name in ("uid_map", "gid_map"):
        pathlib.Path(f"/proc/{holder.pid}/{name}").write_text(f"0 {FIRST_ID} 65536")
    path = sandbox.new_directory("users") / "namespace"
    path.touch()
    run("mount", "--bind", f"/proc/{holder.pid}/ns/user", path)
    holder.kill()
    holder.wait()
    return path


class Machine:
    """A booted machine. It has only a loopback interface, until connect() is called."""

    def __init__(self, release=DEBIAN_12):
        self.directory = sandbox.new_directory("machine")
        self.pid = self.address = None
        for name in ("merged", "upper", "work"):
            (self.directory / name).mkdir()
            os.chown(self.directory / name, FIRST_ID, FIRST_ID)
        run("mount", "-t", "overlay", "overlay", self.directory / "merged", "-o",
            f"lowerdir={base_root(release)},upperdir={self.directory}/upper,workdir={self.directory}/work")
        parent = sandbox.cgroup_of(sandbox.WORK)
        if not parent:
            raise AssertionError("systemd needs the cgroup2 file system, which is not mounted")
        self.cgroup = parent / self.directory.name
        self.boot()

    def boot(self):
        self.cgroup.mkdir(parents=True)
        run("chown", "--recursive", f"{FIRST_ID}:{FIRST_ID}", self.cgroup)
        self.console = sandbox.Process([
            "sh", "-ec", 'echo 0 > "$1/cgroup.procs"; cd "$2"; shift 2; exec "$@"', "boot", self.cgroup,
            self.directory / "merged", "setsid", "nsenter", f"--user={user_namespace()}",
            "unshare", "--mount", "--pid", "--net", "--uts", "--ipc", "--cgroup", "--fork", "sh", "-ec", BOOT])

        def init():
            return run("pgrep", "--exact", "--parent", self.console.process.pid, "systemd", check=False).stdout

        sandbox.wait_until(init, self.console.output, seconds=30)
        self.pid = int(init())
        self.wait_for("systemctl is-active multi-user.target")

    def connect(self, switch, number):
        self.address = switch.connect(number, self.pid).address

    def cut_power(self):
        """Kills every process. The page cache survives."""
        os.kill(self.pid, signal.SIGKILL)
        self.wait_until_off()

    def wait_until_off(self):
        self.console.process.wait(120)
        sandbox.remove_cgroup(self.cgroup)

    def reboot(self):
        """Shuts down in order, and boots without a connection to a switch."""
        self.shell("systemctl poweroff", check=False)  # the shutdown may kill this command
        self.wait_until_off()
        self.boot()

    def command(self, arguments, user=None, directory="/root", environment=None):
        """The command line that runs `arguments` inside. `user` is USER:GROUP."""
        line = ["nsenter", "--all", f"--target={self.pid}"]
        if user:
            name, group = user.split(":")
            line += ["/usr/bin/setpriv", f"--reuid={name}", f"--regid={group}", "--clear-groups"]
        variables = {"PATH": sandbox.PATH, "DEBIAN_FRONTEND": "noninteractive", **(environment or {})}
        return [*line, "/usr/bin/env", "-i", "-C", directory, *(f"{name}={value}" for name, value in variables.items()),
                *arguments]

    def shell(self, script, check=True, input="", **options):
        """A failure raises with the end of the journal too."""
        try:
            return run(*self.command(["bash", "-ec", script], **options), check=check, input=input, timeout=600)
        except AssertionError as failure:
            raise AssertionError(f"{failure}\n{self.log()}") from None

    def wait_for(self, script, **options):
        sandbox.wait_until(lambda: self.shell(script, check=False, **options).returncode == 0,
                           lambda: f"{script}\n{self.log()}")

    def log(self):
        return self.shell("journalctl --lines=30", check=False).stdout

    def write(self, name, text):
        self.shell(f"cat > {name}", input=text)

    def copy_in(self, source, target):
        """The copy belongs to the machine's root user, and everyone can read it."""
        with subprocess.Popen(["tar", "-cC", source.parent, source.name], stdout=subprocess.PIPE) as archive:
            script = 'cd "$(mktemp -d)"; tar -x --no-same-owner; chmod -R a+rX "$1"; mkdir -p "${2%/*}"; mv "$1" "$2"'
            run(*self.command(["sh", "-ec", script, "copy", source.name, target]), stdin=archive.stdout)

    def show(self, unit, *properties):
        """The values of a unit's properties, in the given order."""
        lines = self.shell(f"systemctl show {unit} --property={','.join(properties)}").stdout.splitlines()
        values = dict(line.split("=", 1) for line in lines)
        return [values[name] for name in properties]

    def start_node(self):
        self.shell("systemctl enable --now ouro")
        self.wait_until_serving()

    def wait_until_serving(self):
        self.wait_for("systemctl show ouro --property=StatusText | grep serves")

    def stop(self, unit):
        """Returns the exit code, or minus the signal. The unit must be enabled, or systemd forgets them."""
        self.shell(f"systemctl stop {unit}")
        cause, status = map(int, self.show(unit, "ExecMainCode", "ExecMainStatus"))
        if not cause:
            raise AssertionError(f"systemd has no exit status of {unit}")
        return status if cause == os.CLD_EXITED else -status


class MachineTest(unittest.TestCase):
    """Its machines run until the end of the test."""

    def machine(self, release=DEBIAN_12):
        machine = Machine(release)
        self.addCleanup(machine.cut_power)
        return machine

    def installed(self, release=DEBIAN_12):
        """A machine with the Debian package, whose file stays in /root."""
        machine = self.machine(release)
        machine.copy_in(sandbox.deb(), f"/root/{sandbox.deb().name}")
        machine.shell("apt-get install -y ./ouro_*.deb")
        return machine
