"""Backups that the command of a release takes of features that only later releases have."""
import json
import subprocess

import golden_large_values
import golden_strong_indexes
import golden_tables
import servers
from dynamodb_calls import call, create_table, definition
from releases import V0_4_0, V0_5_0
from servers import CURRENT, Server, output_of

CONTENTS = (golden_tables, golden_strong_indexes, golden_large_values)
LIMITED_USER = {"roles": ["monitor"], "byte_rate_limit": 1_000_000}


class ExchangedBackups:
    """A base of test cases for the command and the nodes of `release`."""

    def setUp(self) -> None:
        self.destination = servers.temporary_directory(self.addCleanup) / "backups"

    def empty_node(self, binary: str) -> Server:
        return servers.start_cluster(self.addCleanup, ["n1"], binary)[0]

    def filled_node(self, binary: str) -> Server:
        node = self.empty_node(binary)
        for module in CONTENTS:
            module.create([node])
            module.write(node, "table")
        node.call("PUT", "/v1/auth/users/limited", LIMITED_USER)
        return node

    def backup(self, binary: str, action: str, node: Server, *options: str) -> subprocess.CompletedProcess:
        return servers.run(binary, "backup", action, self.destination, "--node", node.address, *options)

    def assert_filled(self, node: Server) -> None:
        for module in CONTENTS:
            module.assert_written(self, node, ["table"])
        self.assertLessEqual(LIMITED_USER.items(), node.call("GET", "/v1/auth/users/limited").items())

    def test_backups_pass_between_the_release_and_the_current_build(self) -> None:
        old, source = self.release.binary, self.filled_node(CURRENT)
        for creator, restorer, server in ((old, old, old), (old, old, CURRENT), (old, CURRENT, old),
                                          (CURRENT, old, old)):
            with self.subTest(creator=creator, restorer=restorer, server=server):
                output_of(self.backup(creator, "create", source))
                target = self.empty_node(server)
                output_of(self.backup(restorer, "restore", target, "--users"))
                self.assert_filled(target)
                target.stop()


class OlderCommands(ExchangedBackups):
    """Adds the checks of the command of 0.4.0, which knows no tables."""

    def assert_fails(self, process: subprocess.CompletedProcess, reason: bytes) -> None:
        self.assertEqual(process.returncode, 1, process)
        self.assertIn(reason, process.stdout + process.stderr)

    def test_a_backup_by_0_4_0_is_restored_whole_and_no_older_command_pretends_to(self) -> None:
        output_of(self.backup(V0_4_0.binary, "create", self.filled_node(CURRENT)))
        for binary in (V0_4_0.binary, CURRENT):
            output_of(servers.run(binary, "backup", "verify", self.destination))
        target = self.empty_node(CURRENT)
        for release in (V0_4_0, V0_5_0):
            self.assert_fails(self.backup(release.binary, "restore", target, "--yes"), b"command of release 0.6.0")
        report = json.loads(output_of(self.backup(CURRENT, "restore", target, "--yes", "--users", "--json")))
        self.assertEqual((report["skipped"], report["expired"]), ([], 0))
        self.assert_filled(target)

    def test_definitions_that_exceed_the_limits_of_a_manifest_of_0_4_0_are_kept(self) -> None:
        node = self.empty_node(CURRENT)
        tags = [{"Key": f"{number:0128}", "Value": "v" * 256} for number in range(50)]
        names = [f"table{number}" for number in range(4)]
        for name in names:
            create_table(node, definition(name, ["id"], {"id": "S"}, Tags=tags))
        output_of(self.backup(V0_4_0.binary, "create", node))
        output_of(self.backup(CURRENT, "restore", node, "--table", names[-1], "--as", "copy"))
        self.assertEqual(call(node, "ListTables")["TableNames"], ["copy", *names])

    def test_a_backup_by_0_4_0_of_nodes_of_0_5_0_deletes_no_table_and_restores_the_rest(self) -> None:
        node, reason = self.filled_node(V0_5_0.binary), b"no table definitions"
        output_of(self.backup(V0_4_0.binary, "create", node))
        self.assert_fails(servers.run(CURRENT, "backup", "verify", self.destination), reason)
        self.assert_fails(self.backup(CURRENT, "restore", node, "--yes"), reason)
        output_of(self.backup(CURRENT, "restore", node, "--yes", "--bucket", golden_strong_indexes.BUCKET))
        self.assert_filled(node)

        target = self.empty_node(CURRENT)
        partial = self.backup(CURRENT, "restore", target, "--json")
        self.assert_fails(partial, reason)
        self.assertIn({"bucket": "dynamodb", "table": "orders", "items": 5}, json.loads(partial.stdout)["skipped"])
        golden_strong_indexes.assert_written(self, target, ["table"])
