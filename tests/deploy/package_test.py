#!/usr/bin/env python3
"""Installs the Debian package and the tarball in a minimal Debian 12, and follows the deployment guide."""
import configparser
import functools
import json
import os
import re
import shlex
import shutil
import socket
import unittest

import sandbox
from sandbox import Host, Root, run


def deb():
    return next(sandbox.build_packages().glob("*.deb"))


@functools.cache
def libraries():
    """Debian with the package's dependencies, and nothing else."""
    root = Root(sandbox.debian())
    shutil.copy(deb(), root.file("/tmp/ouro.deb"))
    root.shell("apt-get update && apt-get satisfy -y --no-install-recommends \"$(dpkg-deb -f /tmp/ouro.deb Depends)\"")
    return root.freeze()


@functools.cache
def tools():
    """The same with what a typical machine has too. Its systemd does not run."""
    root = Root(libraries())
    root.install("ca-certificates", "curl", "haproxy", "man-db", "python3", "systemd")
    return root.freeze()


class Service:
    """Starts the installed unit's command as its user, and receives its notifications as systemd would."""

    def __init__(self, root):
        unit = configparser.ConfigParser(strict=False, interpolation=None)
        unit.read_string(root.file("/lib/systemd/system/ouro.service").read_text())
        service = unit["Service"]
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        root.file("/run/notify").unlink(missing_ok=True)
        self.socket.bind(str(root.file("/run/notify")))
        root.file("/run/notify").chmod(0o666)
        self.socket.settimeout(90)
        self.process = sandbox.Process(root.command(
            shlex.split(service["ExecStart"]), user=f"{service['User']}:{service['Group']}",
            directory=service["WorkingDirectory"], environment={"NOTIFY_SOCKET": "/run/notify"}))

    def wait_for(self, text):
        try:
            while text not in self.socket.recv(4096).decode():
                pass
        except TimeoutError:
            raise AssertionError(f"no notification has {text!r}\n{self.process.output()}") from None

    def stop(self):
        code = self.process.stop()
        self.socket.close()
        return code


def unit_commands(root, unit):
    """The commands of a unit as systemd expands them, and the options with which it runs them."""
    lines = root.file(f"/lib/systemd/system/{unit}").read_text().splitlines()
    service = dict(line.split("=", 1) for line in lines if "=" in line)
    variables = dict(re.findall(r"^(\w+)=(.*)$", root.file(service["EnvironmentFile"]).read_text(), re.M))

    def expand(word):
        if word.startswith("${"):
            return [variables.get(word[2:-1], "")]
        return shlex.split(variables.get(word[1:], "")) if word.startswith("$") else [word]

    commands = [[part for word in line.removeprefix("ExecStart=").split() for part in expand(word)]
                for line in lines if line.startswith("ExecStart=")]
    return commands, {"environment": variables, "user": f"{service['User']}:{service['Group']}"}


def run_backup_service(root, unit="ouro-backup.service"):
    """Runs its commands up to the first that fails."""
    commands, options = unit_commands(root, unit)
    return root.shell("\n".join(map(shlex.join, commands)), check=False, **options)


class Package(unittest.TestCase):
    def installed(self, layers):
        root = Root(layers, Host())
        root.shell("dpkg -i /tmp/ouro.deb")
        return root

    def test_lintian_finds_nothing(self):
        run("lintian", "--allow-root", "--fail-on", "error,warning", deb())

    def test_the_program_is_stripped_and_needs_only_its_dependencies(self):
        root = self.installed(libraries())
        self.assertEqual(root.shell("ouro version").stdout, run(sandbox.BINARY, "version").stdout)
        self.assertNotRegex(run("readelf", "--sections", root.file("/usr/bin/ouro")).stdout, r"\.symtab|\.debug_")

    def test_the_unit_is_valid_hardened_and_not_enabled(self):
        root = self.installed(tools())
        verified = root.shell("systemd-analyze verify /lib/systemd/system/ouro.service")
        self.assertEqual(verified.stdout + verified.stderr, "")
        root.shell("systemd-analyze security --offline=true --threshold=20 /lib/systemd/system/ouro.service")
        self.assertEqual(root.shell("systemctl is-enabled ouro", check=False).stdout, "disabled\n")
        self.assertEqual(root.shell("stat -c '%U %a' /var/lib/ouro; ls -A /var/lib/ouro").stdout, "ouro 700\n")

    def test_the_backup_units_are_valid_hardened_and_not_enabled(self):
        root = self.installed(tools())
        verified = root.shell("systemd-analyze verify /lib/systemd/system/ouro-{backup,follower}.*")
        self.assertEqual(verified.stdout + verified.stderr, "")
        for unit in ("ouro-backup.service", "ouro-follower.service"):
            root.shell(f"systemd-analyze security --offline=true --threshold=20 /lib/systemd/system/{unit}")
        for unit in ("ouro-backup.timer", "ouro-follower.service"):
            self.assertEqual(root.shell(f"systemctl is-enabled {unit}", check=False).stdout, "disabled\n")

    def test_the_backup_service_fails_until_it_is_configured_and_then_creates_and_prunes(self):
        root = self.installed(tools())
        service = Service(root)
        self.addCleanup(service.stop)
        service.wait_for("serves")
        root.shell("ouro put cities faro PT; install -d -o ouro /var/backups/ouro")
        unconfigured = run_backup_service(root)
        self.assertEqual(unconfigured.returncode, 2)
        self.assertIn("destination", unconfigured.stderr)
        root.shell("printf '%s\\n' DESTINATION=/var/backups/ouro 'RETENTION=--keep 2' >> /etc/ouro/backup.env")
        for _ in range(3):
            done = run_backup_service(root)
            self.assertEqual(done.returncode, 0, done.stderr)
        backups = json.loads(root.shell("ouro backup list /var/backups/ouro --json").stdout)["backups"]
        self.assertEqual([backup["id"][:6] for backup in backups], ["000002", "000003"])
        self.assertIn("the last backup, to /var/backups/ouro,", root.shell("ouro doctor", check=False).stdout)

    def test_the_follower_saves_changes_beside_the_backup_service(self):
        root = self.installed(tools())
        service = Service(root)
        self.addCleanup(service.stop)
        service.wait_for("serves")
        self.assertEqual(run_backup_service(root, "ouro-follower.service").returncode, 2)
        root.shell("ouro bucket set cities history=1h; install -d -o ouro /var/backups/ouro")
        root.shell("printf '%s\\n' DESTINATION=/var/backups/ouro FOLLOW_OPTIONS=--interval=1s >> /etc/ouro/backup.env")
        (command,), options = unit_commands(root, "ouro-follower.service")
        follower = sandbox.Process(root.command(command, **options))
        self.addCleanup(follower.stop)
        sandbox.wait_until(lambda: "took base backup" in follower.output(), follower.output)
        for _ in range(7):
            done = run_backup_service(root)
            self.assertEqual(done.returncode, 0, done.stderr)
        # Many backups on one day must not shorten the restorable time.
        self.assertIn("000001-", root.shell("ouro backup list /var/backups/ouro").stdout)
        root.shell("ouro put cities faro PT")
        restore = "ouro backup restore /var/backups/ouro --at latest --bucket cities --as old --yes; ouro get old faro"
        sandbox.wait_until(lambda: root.shell(restore, check=False, **options).stdout.strip().endswith("PT"),
                           follower.output)
        self.assertEqual(follower.stop(), 0, follower.output())

    def test_an_ordinary_user_can_follow_the_readme(self):
        root = self.installed(tools())
        self.assertIn("data_dir", root.shell("man ouro.toml", user="nobody:nogroup").stdout)
        sandbox.walk_through_readme(root, "/usr/bin/ouro")

    def test_the_configuration_survives_an_upgrade_and_the_data_a_purge(self):
        root = self.installed(tools())
        root.shell("echo 'loops = 1' >> /etc/ouro/ouro.toml; touch /etc/ouro/master.key; systemctl enable ouro")
        root.shell("echo DESTINATION=/mnt/b >> /etc/ouro/backup.env; systemctl enable ouro-backup.timer ouro-follower")
        service = Service(root)
        service.wait_for("serves")
        root.shell("ouro put cities faro PT")
        root.shell("dpkg -i /tmp/ouro.deb; grep -x 'loops = 1' /etc/ouro/ouro.toml; systemctl is-enabled ouro")
        root.shell("grep -x DESTINATION=/mnt/b /etc/ouro/backup.env; systemctl is-enabled ouro-backup.timer")
        self.assertEqual(service.stop(), 0)
        root.shell("dpkg --remove ouro; test ! -e /usr/bin/ouro; test -e /etc/ouro/ouro.toml")
        root.shell("dpkg --purge ouro; test ! -e /etc/ouro/ouro.toml; test -e /etc/ouro/master.key")
        self.assertEqual(root.shell("find /etc/systemd -name 'ouro*'").stdout, "")
        root.shell("dpkg -i /tmp/ouro.deb")
        service = Service(root)
        self.addCleanup(service.stop)
        service.wait_for("serves")
        self.assertEqual(root.shell("ouro get cities faro").stdout.strip(), "PT")

    def test_the_tarball_installs_as_documented(self):
        root = Root(tools(), Host())
        root.mount(sandbox.build_packages(), "/mnt", read_only=True)
        root.shell(sandbox.code_blocks("installation.md", "Tarball")[0], directory="/mnt")
        root.shell("id ouro; ouro config check /etc/ouro/ouro.toml; systemd-analyze verify ouro.service")
        root.shell("test -e /etc/ouro/backup.env")
        root.shell("systemd-analyze verify ouro-{backup,follower}.service ouro-backup.timer")
        sandbox.walk_through_readme(root, "/usr/local/bin/ouro")


class Manual(unittest.TestCase):
    def check_site(self, prefix):
        site = prefix / "share/doc/ouro/html"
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

    def test_the_debian_package_has_the_site(self):
        directory = sandbox.new_directory("deb")
        run("dpkg-deb", "-x", deb(), directory)
        self.check_site(directory / "usr")

    def test_the_tarball_has_the_site(self):
        directory = sandbox.new_directory("tarball")
        run("tar", "-xf", next(sandbox.build_packages().glob("*.tar.gz")), "-C", directory, "--strip-components=1")
        self.check_site(directory)


class Guide(unittest.TestCase):
    """Runs the guide's commands as printed, except that scp copies locally and Service stands in for systemd."""

    def set_up_machines(self):
        switch = sandbox.Switch()
        self.machines = [Root(tools(), switch.connect(number)) for number in (1, 2, 3)]
        self.workstation = Root(tools(), switch.connect(100))
        self.workstation.shell("dpkg -i /tmp/ouro.deb; install -d -o nobody /home/admin")
        shutil.copy(deb(), self.workstation.file("/home/admin"))
        for machine in self.machines:
            machine.shell("install -d -o nobody /home/admin")
            self.workstation.mount(machine.file("/home/admin"), f"/mnt/{machine.network.address}:")

    def as_admin(self, script, **options):
        scp = 'scp() { cp "${@:1:$#-1}" "/mnt/${!#}"; }\n'
        return self.workstation.shell(scp + script, user="nobody:nogroup", directory="/home/admin", **options)

    def start_balancer(self):
        self.workstation.write("/etc/haproxy/haproxy.cfg", sandbox.code_blocks("deployment.md", "Load balancers")[0])
        self.workstation.shell("cp /home/admin/ouro-security/ca.crt /etc/haproxy/ouro-ca.crt")
        balancer = sandbox.Process(self.workstation.command(
            ["haproxy", "-db", "-n", "100", "-f", "/etc/haproxy/haproxy.cfg"], user="nobody:nogroup"))
        self.addCleanup(balancer.stop)
        return balancer

    def test_three_machines_serve_through_a_rolling_restart(self):
        prepare, install, use = sandbox.code_blocks("deployment.md", "Three machines with TLS")
        self.set_up_machines()
        self.as_admin(prepare)
        services = []
        self.addCleanup(lambda: [service.stop() for service in services])
        for number, machine in enumerate(self.machines, 1):
            systemctl = 'systemctl() { command systemctl "${@/#--now/--quiet}"; }\n'
            machine.shell(systemctl + install, directory="/home/admin", environment={"n": number})
            services.append(Service(machine))
            services[-1].wait_for("READY=1")  # before the next machine starts
        credentials = use.splitlines()[0] + "\n"
        for machine in self.machines:
            self.wait_until_ready(credentials, machine.network.address, services[0].process)
        self.assertEqual(self.as_admin(use).stdout.split()[-1], "PT")
        self.machines[0].shell("ouro config check /etc/ouro/ouro.toml", user="ouro:ouro")
        status = json.loads(self.as_admin(credentials + "ouro cluster status --json").stdout)
        self.assertEqual(sorted(member["name"] for member in status["members"]), ["n1", "n2", "n3"])

        self.wait_until_ready(credentials, "localhost", self.start_balancer())
        writer = sandbox.Process(self.workstation.command(["bash", "-ec", credentials + """
            while [ ! -e /tmp/stop ]; do ouro put log $((++n)) x --node https://localhost:7070; sleep 0.2; done
            echo "wrote $n" """], user="nobody:nogroup", directory="/home/admin"))
        for at, machine in enumerate(self.machines):
            self.assertEqual(services[at].stop(), 0)
            services[at] = Service(machine)
            self.wait_until_ready(credentials, machine.network.address, services[at].process)
            self.as_admin(credentials + f"ouro hints sync n{at + 1}; sleep 3")  # the balancer needs two checks
        self.workstation.write("/tmp/stop", "")
        self.assertEqual(writer.process.wait(60), 0, writer.output())
        self.assertGreater(int(re.search(r"wrote (\d+)", writer.output())[1]), 3)

    def wait_until_ready(self, credentials, host, process):
        probe = credentials + f"ouro api GET /readyz --node https://{host}:7070"
        sandbox.wait_until(lambda: self.as_admin(probe, check=False).returncode == 0, process.output)


if __name__ == "__main__":
    os.environ.setdefault("DPKG_DEB_COMPRESSOR_LEVEL", "1")
    sandbox.main()
