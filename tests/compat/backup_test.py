#!/usr/bin/env python3
"""The current build lists, verifies, restores and prunes the backups that a release wrote.

They are in tests/golden/cluster-VERSION; make_golden_additions.py, golden_history.py and golden_lineage.py show
when they were taken. older_commands.py describes those in tests/golden/older-commands.
"""
import datetime
import json
import unittest

import golden_composite_keys
import golden_indexes
import golden_large_values
import golden_strong_indexes
import golden_tables
import servers
from golden_additions import access_of
from golden_cluster import NAMES, copy_golden
from golden_documents import assert_documents
from golden_history import BackupLogs
from golden_lineage import PartialBases
from golden_types import assert_every_type
from older_commands import OlderCommands
from releases import V0_2_0, V0_3_0, V0_4_0, V0_5_0, V0_6_0, V0_7_0, V0_8_0, V0_9_0
from servers import CURRENT, output_of
from stored_values import bytes_of, content_of, escape, read_values, unexpired


def expiry_times(values):
    return [datetime.datetime.fromisoformat(value["expires"].replace("Z", "+00:00")).timestamp()
            for value in values if "expires" in value]


class Backups:
    """Checks of the backups of `release`."""

    def setUp(self):
        self.expected = self.release.expected
        root = copy_golden(self.release, self.addCleanup)
        self.plain = [root / "backups"]
        self.encrypted = [root / "encrypted-backups", "--key-file", root / "backup.key"]

    def offline(self, *arguments):
        return json.loads(output_of(servers.run(CURRENT, "backup", *arguments, "--json")))

    def assert_keys_are_restored(self, node):
        live = {}
        for record in self.expected["backup_keys"]:
            bucket, key = record["bucket"], record["key"]
            values = [value for value in unexpired(record["values"]) if "lease" not in value]
            live.setdefault(bucket, []).extend([key] if values else [])
            with self.subTest(bucket=bucket, key=key):
                found = read_values(node, bucket, key)
                self.assertEqual(content_of(found), content_of(values))
                # A strong bucket gets the remaining time, so its expiry moves by the time of the restore.
                tolerance = servers.WAIT_SECONDS if bucket == "bank" else 0
                for restored, original in zip(expiry_times(found), expiry_times(values)):
                    self.assertAlmostEqual(restored, original, delta=tolerance)
        for bucket, keys in live.items():
            items = node.call("GET", f"/v1/kv/{bucket}")["items"]
            self.assertCountEqual([escape(bytes_of(item, "key")) for item in items], keys, bucket)
        if self.release.has_types:
            assert_every_type(self, node, ("table", "log"))
        if self.release.has_indexes:
            assert_documents(self, node, ("table", "log"))
            for bucket in golden_indexes.BUCKETS:
                golden_indexes.assert_indexes(self, node, bucket, ("table", "log"))
        if self.release.has_dynamodb:
            for module in (golden_tables, golden_strong_indexes, golden_large_values):
                module.assert_written(self, node, ("table", "log"))
        if self.release.has_merged_hints:
            golden_composite_keys.assert_written(self, node, ("table", "log"))

    def test_every_backup_is_listed_as_complete_and_passes_verification(self):
        for destination, encrypted in ((self.plain, [False, False]), (self.encrypted, [True])):
            listed = self.offline("list", destination[0])["backups"]
            self.assertEqual([(backup["encrypted"], backup["complete"]) for backup in listed],
                             [(each, True) for each in encrypted])
            self.assertEqual([backup["ok"] for backup in self.offline("verify", *destination)["backups"]],
                             [True] * len(encrypted))

    def test_a_prune_deletes_the_older_backup_and_the_newer_one_is_restored_whole(self):
        older, newer = sorted(backup["id"] for backup in self.offline("list", *self.plain)["backups"])
        pruned = self.offline("prune", *self.plain, "--keep", 1)
        self.assertEqual((pruned["deleted"], pruned["kept"], pruned["chunks_deleted"]), ([older], [newer], 1))

        node = servers.start_cluster(self.addCleanup, NAMES, CURRENT, is_secure=True)[0]
        output_of(node.command("backup", "restore", *self.plain, "--users"))
        self.assert_keys_are_restored(node)
        self.assertEqual(access_of(node, self.expected), {kind: self.expected[kind] for kind in ("roles", "users")})
        for bucket in self.expected["buckets"]:
            found = node.call("GET", f"/v1/buckets/{bucket['name']}")
            kept = bucket.keys() - {"generation"}
            # Up to 0.8.0, sloppy=true was the default and no choice, so a restore does not bring it back.
            sloppy = bucket["sloppy"] and self.release.has_strict_buckets
            self.assertEqual({name: found.get(name) for name in kept},
                             {name: bucket[name] for name in kept} | {"sloppy": sloppy})

        lease = node.call("POST", "/v1/leases/jobs", {"ttl": 600})["lease"]
        token = node.call("POST", "/v1/locks/jobs/nightly", {"lease": lease})["token"]
        self.assertGreater(token, self.expected["lock"]["waiter"]["token"])
        etags = [value["etag"] for record in self.expected["strong_keys"] for value in record["values"]]
        self.assertGreater(node.get("revised", "jobs").headers["etag"], max(etags))

    def test_new_backups_share_the_destination_and_a_prune_keeps_the_last_of_the_release(self):
        older, newer = sorted(backup["id"] for backup in self.offline("list", *self.plain)["backups"])
        [node] = servers.start_cluster(self.addCleanup, ["n1"], CURRENT)
        output_of(node.command("backup", "restore", *self.plain))
        for _ in range(2):
            output_of(node.command("backup", "create", *self.plain))
        pruned = self.offline("prune", *self.plain, "--keep", 1, "--all-clusters")
        self.assertEqual((pruned["deleted"][0], pruned["kept"][0], len(pruned["kept"])), (older, newer, 2))
        self.assertEqual([backup["ok"] for backup in self.offline("verify", *self.plain)["backups"]], [True, True])

    def test_the_encrypted_backup_is_restored_whole_into_a_single_node(self):
        [node] = servers.start_cluster(self.addCleanup, ["n1"], CURRENT)
        output_of(node.command("backup", "restore", *self.encrypted))
        self.assert_keys_are_restored(node)


class Backups020(Backups, unittest.TestCase):
    release = V0_2_0


class Backups030(Backups, unittest.TestCase):
    release = V0_3_0


class Backups040(Backups, unittest.TestCase):
    release = V0_4_0


class Backups050(Backups, unittest.TestCase):
    release = V0_5_0


class Backups060(Backups, unittest.TestCase):
    release = V0_6_0


class BackupLogs060(BackupLogs, unittest.TestCase):
    release = V0_6_0


class Backups070(Backups, unittest.TestCase):
    release = V0_7_0


class BackupLogs070(BackupLogs, unittest.TestCase):
    release = V0_7_0


class PartialBases070(PartialBases, unittest.TestCase):
    release = V0_7_0


class Backups080(Backups, unittest.TestCase):
    release = V0_8_0


class BackupLogs080(BackupLogs, unittest.TestCase):
    release = V0_8_0


class PartialBases080(PartialBases, unittest.TestCase):
    release = V0_8_0


class Backups090(Backups, unittest.TestCase):
    release = V0_9_0


class BackupLogs090(BackupLogs, unittest.TestCase):
    release = V0_9_0


class PartialBases090(PartialBases, unittest.TestCase):
    release = V0_9_0


class BackupsByOlderCommands(OlderCommands, unittest.TestCase):
    pass


if __name__ == "__main__":
    servers.main()
