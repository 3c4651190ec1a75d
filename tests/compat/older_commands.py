#!/usr/bin/env python3
"""Backups that the command of a release took of later nodes: how they are written, and their checks.

usage: tests/compat/older_commands.py COMMAND_BINARY NODE_BINARY

Both are releases that releases.py lists. The result is tests/golden/older-commands/COMMAND-of-NODE, which must not
exist. The command of 0.4.0 knows no tables: nodes of 0.6.0 to 0.8.0 passed it their definitions as a record of the
bucket, and those of 0.5.0 did not.
"""
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

import golden_large_values
import golden_strong_indexes
import golden_tables
import servers
from dynamodb_calls import call, create_table, definition
from releases import GOLDEN, V0_4_0, V0_5_0, V0_6_0, V0_7_0, V0_8_0, Release, release_of
from servers import CURRENT, Server, output_of

CONTENTS = (golden_tables, golden_strong_indexes, golden_large_values)
LIMITED_USER = {"roles": ["monitor"], "byte_rate_limit": 1_000_000}
# Together, their definitions exceed the limits of a manifest of 0.4.0.
LARGE_TABLES = [f"table{number}" for number in range(4)]
LARGE_TAGS = [{"Key": f"{number:0128}", "Value": "v" * 256} for number in range(50)]


def folder_of(command: Release, nodes: Release) -> pathlib.Path:
    return GOLDEN / "older-commands" / f"{command.version}-of-{nodes.version}"


def fill(node: Server) -> None:
    for module in CONTENTS:
        module.create([node])
        module.write(node, "table")
    node.call("PUT", "/v1/auth/users/limited", LIMITED_USER)


def assert_filled(test: unittest.TestCase, node: Server) -> None:
    for module in CONTENTS:
        module.assert_written(test, node, ["table"])
    test.assertLessEqual(LIMITED_USER.items(), node.call("GET", "/v1/auth/users/limited").items())


def create_large_tables(node: Server) -> None:
    for name in LARGE_TABLES:
        create_table(node, definition(name, ["id"], {"id": "S"}, Tags=LARGE_TAGS))


def record(command: str, server: str) -> None:
    releases = release_of(command), release_of(server)
    writers = {"backups": fill} | ({"large-definitions": create_large_tables} if releases == (V0_4_0, V0_8_0) else {})
    folder_of(*releases).mkdir(parents=True)
    for name, write in writers.items():
        with contextlib.ExitStack() as stack:
            [node] = servers.start_cluster(stack.callback, ["n1"], server)
            write(node)
            output_of(servers.run(command, "backup", "create", node.root / name, "--node", node.address))
            shutil.copytree(node.root / name, folder_of(*releases) / name)


class OlderCommands:
    """Checks of the golden backups."""

    def copy(self, command: Release, nodes: Release, name: str = "backups") -> pathlib.Path:
        return shutil.copytree(folder_of(command, nodes) / name, servers.temporary_directory(self.addCleanup) / name)

    def empty_node(self) -> Server:
        return servers.start_cluster(self.addCleanup, ["n1"], CURRENT)[0]

    def assert_fails(self, process: subprocess.CompletedProcess, reason: bytes) -> None:
        self.assertEqual(process.returncode, 1, process)
        self.assertIn(reason, process.stdout + process.stderr)

    def test_tables_unique_indexes_quotas_and_limits_are_restored(self) -> None:
        for command in (V0_4_0, V0_5_0, V0_6_0, V0_7_0):
            with self.subTest(command=command.version):
                destination, node = self.copy(command, V0_8_0), self.empty_node()
                output_of(servers.run(CURRENT, "backup", "verify", destination))
                report = json.loads(output_of(node.command("backup", "restore", destination, "--users", "--json")))
                self.assertEqual(report["skipped"], [])
                # The tokens of two transactions expire after ten minutes. The record of the definitions does not count.
                self.assertLessEqual(report["expired"], 2)
                assert_filled(self, node)
                node.stop()

    def test_definitions_that_exceed_the_limits_of_a_manifest_of_0_4_0_are_restored(self) -> None:
        destination, node = self.copy(V0_4_0, V0_8_0, "large-definitions"), self.empty_node()
        output_of(node.command("backup", "restore", destination))
        output_of(node.command("backup", "restore", destination, "--table", LARGE_TABLES[-1], "--as", "copy"))
        self.assertEqual(call(node, "ListTables")["TableNames"], ["copy", *LARGE_TABLES])
        arn = call(node, "DescribeTable", TableName=LARGE_TABLES[-1])["Table"]["TableArn"]
        self.assertCountEqual(call(node, "ListTagsOfResource", ResourceArn=arn)["Tags"], LARGE_TAGS)

    def test_a_backup_without_table_definitions_deletes_no_table_and_restores_the_rest(self) -> None:
        destination, node, reason = self.copy(V0_4_0, V0_5_0), self.empty_node(), b"no table definitions"
        fill(node)
        self.assert_fails(servers.run(CURRENT, "backup", "verify", destination), reason)
        self.assert_fails(node.command("backup", "restore", destination, "--yes"), reason)
        output_of(node.command("backup", "restore", destination, "--yes", "--bucket", golden_strong_indexes.BUCKET))
        assert_filled(self, node)

        target = self.empty_node()
        partial = target.command("backup", "restore", destination, "--json")
        self.assert_fails(partial, reason)
        self.assertIn({"bucket": "dynamodb", "table": "orders", "items": 5}, json.loads(partial.stdout)["skipped"])
        golden_strong_indexes.assert_written(self, target, ["table"])


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    record(*map(os.path.abspath, sys.argv[1:]))
