#!/usr/bin/env python3
"""Runs the package's units under systemd: backups, and how failures reach the operator."""
import json
import re

import sandbox
from machine import MachineTest
from sandbox import DEBIAN_12, DEBIAN_13

SECURITY = "/etc/ouro/security"


def journal(machine, options):
    """The messages of Ouro's processes, without those of systemd."""
    return machine.shell(f"journalctl --sync; journalctl --quiet --output=cat SYSLOG_IDENTIFIER=ouro {options}").stdout


class Backups(MachineTest):
    def setUp(self):
        self.node = self.installed()
        self.node.start_node()
        self.node.shell("install -d -o ouro /var/backups/ouro")

    def back_up(self, times):
        # systemd refuses more than five starts in ten seconds.
        self.node.shell("systemctl start ouro-backup; sleep 2\n" * times)

    def test_the_backup_service_fails_until_it_is_configured_and_then_creates_and_prunes(self):
        node = self.node
        node.shell("ouro put cities faro PT")
        self.assertNotEqual(node.shell("systemctl start ouro-backup", check=False).returncode, 0)
        self.assertEqual(node.show("ouro-backup", "ActiveState", "ExecMainStatus"), ["failed", "2"])
        self.assertIn("destination", journal(node, "--unit=ouro-backup"))
        node.shell("printf '%s\\n' DESTINATION=/var/backups/ouro 'RETENTION=--keep 2' >> /etc/ouro/backup.env")
        self.back_up(times=3)
        backups = json.loads(node.shell("ouro backup list /var/backups/ouro --json").stdout)["backups"]
        self.assertEqual([backup["id"][:6] for backup in backups], ["000002", "000003"])
        self.assertIn("the last backup, to /var/backups/ouro,", node.shell("ouro doctor", check=False).stdout)

    def test_the_follower_saves_changes_beside_the_backup_service(self):
        node = self.node
        node.shell("systemctl enable --now ouro-follower", check=False)
        node.wait_for("systemctl is-failed ouro-follower")
        self.assertEqual(node.show("ouro-follower", "ExecMainStatus", "NRestarts"), ["2", "0"])
        node.shell("ouro bucket set cities history=1h")
        node.shell("printf '%s\\n' DESTINATION=/var/backups/ouro FOLLOW_OPTIONS=--interval=1s >> /etc/ouro/backup.env")
        node.shell("systemctl start ouro-follower")
        node.wait_for("journalctl --unit=ouro-follower | grep 'took base backup'")
        self.back_up(times=7)
        # Many backups on one day must not shorten the restorable time.
        self.assertIn("000001-", node.shell("ouro backup list /var/backups/ouro").stdout)
        node.shell("ouro put cities faro PT")
        node.wait_for("ouro backup restore /var/backups/ouro --at latest --bucket cities --as old --yes;"
                      " ouro get old faro | grep -x PT", user="ouro:ouro", directory="/")
        self.assertEqual(node.show("ouro-follower", "NRestarts"), ["0"])
        self.assertEqual(node.stop("ouro-follower"), 0)

    def test_the_errors_of_the_follower_have_their_priority(self):
        node = self.node
        node.shell("ouro bucket set cities history=1h; install -d -m 755 /var/backups/root-only")
        node.shell("echo DESTINATION=/var/backups/root-only >> /etc/ouro/backup.env")
        node.shell("systemctl start ouro-follower", check=False)
        sandbox.wait_until(lambda: "/var/backups/root-only" in journal(node, "--unit=ouro-follower --priority=err"),
                           node.log, seconds=30)
        node.shell("systemctl stop ouro-follower; chown ouro /var/backups/root-only; systemctl start ouro-follower")
        node.wait_for("journalctl --unit=ouro-follower | grep 'took base backup'")
        self.assertNotIn("took base backup", journal(node, "--priority=warning"))


class Failures(MachineTest):
    """One node with TLS, authentication and encryption at rest."""

    def start(self, release=DEBIAN_12):
        self.node = self.installed(release)
        self.node.shell("ouro security init; ouro security node n1 --host localhost; cp /etc/ouro/ouro.toml .;"
                        f""" printf '%s\\n' 'security_dir = "{SECURITY}"' >> ouro.toml""")
        self.install_good_files()
        self.node.start_node()
        self.ouro("put cities faro PT")
        (self.pid,) = self.node.show("ouro", "MainPID")

    def install_good_files(self):
        self.node.shell(f"install -D -g ouro -m 640 -t {SECURITY} ouro-security/nodes/n1/*; cp ouro.toml /etc/ouro")

    def ouro(self, arguments):
        return self.node.shell(f"ouro {arguments}", environment={
            "OURO_NODE": "https://localhost:7070", "OURO_CA_FILE": "ouro-security/ca.crt",
            "OURO_TOKEN_FILE": "ouro-security/admin.token"}).stdout

    def check_rejected_reload(self, damage, cause):
        """The reload fails with an error that matches `cause`. The node serves on, and reloads after a repair."""
        self.start()
        self.node.shell(damage)
        self.assertNotEqual(self.node.shell("systemctl reload ouro", check=False).returncode, 0, self.node.log())
        self.assertRegex(journal(self.node, "--priority=err"), cause, self.node.log())
        self.assertEqual(self.ouro("get cities faro").strip(), "PT")
        self.install_good_files()
        self.node.shell("systemctl reload ouro")
        self.assertEqual(self.node.show("ouro", "ActiveState", "MainPID"), ["active", self.pid])

    def test_a_reload_fails_if_the_master_key_is_unreadable(self):
        self.check_rejected_reload(f"chmod 600 {SECURITY}/master.key", r"master\.key")
        self.assertIn("master.key", journal(self.node, f"--priority=err _PID={self.pid}"))

    def test_a_reload_fails_if_the_master_key_is_another_one(self):
        self.check_rejected_reload(f"ouro encryption keygen other.key; cat other.key > {SECURITY}/master.key",
                                   r"master keys were not reloaded")

    def test_a_reload_fails_if_the_tls_key_is_broken(self):
        self.check_rejected_reload(f"truncate --size=60 {SECURITY}/node.key", r"node\.key")

    def test_a_reload_fails_if_the_file_is_invalid(self):
        self.check_rejected_reload("echo 'no_such_setting = 1' >> /etc/ouro/ouro.toml", r"no_such_setting")

    def test_a_reload_has_taken_effect_when_it_succeeds(self):
        self.start(DEBIAN_13)
        self.node.shell("echo 'slow_request_ms = 4321' >> /etc/ouro/ouro.toml; systemctl reload ouro")
        self.assertRegex(self.ouro("api GET /v1/config"), r'"slow_request_ms"[^}]*\b4321\b')
        self.assertEqual(journal(self.node, "--priority=err"), "")
        self.assertNotRegex(journal(self.node, ""), r"(?m)^<\d>")

    def test_a_node_that_cannot_start_logs_an_error(self):
        self.start()
        self.node.shell(f"systemctl stop ouro; chmod 600 {SECURITY}/master.key")
        self.assertNotEqual(self.node.shell("systemctl start ouro", check=False).returncode, 0)
        self.assertIn("master.key", journal(self.node, "--priority=err"))

    def test_a_node_rejects_a_data_directory_that_systemd_would_delete(self):
        node = self.installed()
        node.shell("""sed -i 's|^data_dir = .*|data_dir = "/var/tmp/data"|' /etc/ouro/ouro.toml""")
        self.assertNotEqual(node.shell("systemctl start ouro", check=False).returncode, 0)
        self.assertIn("deletes at every stop", journal(node, "--priority=err"))

    def test_a_reload_takes_the_flags_of_the_unit_into_account(self):
        node = self.installed()
        node.shell("""printf '%s\\n' 'bind = "0.0.0.0"' 'advertise = "localhost"' >> /etc/ouro/ouro.toml;"""
                   " mkdir /etc/systemd/system/ouro.service.d")
        node.write("/etc/systemd/system/ouro.service.d/flags.conf",
                   "[Service]\nExecStart=\nExecStart=/usr/bin/ouro serve --config /etc/ouro/ouro.toml --insecure\n")
        node.shell("systemctl daemon-reload")
        node.start_node()
        self.assertEqual(node.shell("systemctl reload ouro", check=False).returncode, 0, node.log())

    def check_crash(self, release):
        self.start(release)
        self.node.shell(f"kill -SEGV {self.pid}")
        self.node.wait_for("systemctl show ouro --property=NRestarts | grep -x NRestarts=1")
        self.assertIn("status=11/SEGV", self.node.shell("journalctl --unit=ouro").stdout)
        build_id = re.search(r"Build ID: (\w+)", self.node.shell("readelf --notes /usr/bin/ouro").stdout)[1]
        self.assertRegex(journal(self.node, "--priority=crit"), 'level=critical msg="process crashed" signal="SIGSEGV"'
                         rf' build_id="{build_id}" trace="0x[0-9a-f]+( 0x[0-9a-f]+)+"')
        self.node.wait_until_serving()
        self.assertRegex(self.node.shell(sandbox.code_blocks("deployment.md", "Crashes")[0]).stdout, r"\bouro::\w+")
        self.assertEqual(self.ouro("get cities faro").strip(), "PT")

    def test_a_crash_leaves_a_trace_that_the_documented_command_resolves_on_debian_12(self):
        self.check_crash(DEBIAN_12)

    def test_a_crash_leaves_a_trace_that_the_documented_command_resolves_on_debian_13(self):
        self.check_crash(DEBIAN_13)


if __name__ == "__main__":
    sandbox.main()
