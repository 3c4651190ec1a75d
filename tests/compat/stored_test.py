#!/usr/bin/env python3
"""Unusual keys, content types and metadata that a release stored survive export and import, and backup and restore.

They are in tests/golden/cluster-VERSION/stored; make_golden_stored.py shows what was written.
"""
import base64
import gzip
import json
import unittest

import servers
from golden_cluster import golden_servers, start_golden
from make_golden_stored import BUCKET, TEXTS, encoded
from releases import V0_1_0, V0_2_0, V0_3_0, V0_4_0, V0_5_0, V0_6_0, V0_7_0, V0_8_0, V0_9_0
from servers import CURRENT, output_of

CONTENT = ("status", "value", "value_base64", "content_type", "content_type_base64", "meta", "meta_base64")


def read(node, keys, bucket=BUCKET):
    results = node.batch([{"op": "get", "bucket": bucket, "key_base64": encoded(key)} for key in keys])
    return {key: [{name: value[name] for name in CONTENT if name in value} for value in result.get("values", [result])]
            for key, result in zip(keys, results)}


class Stored:
    """Checks of the node of `release`."""

    @classmethod
    def setUpClass(cls):
        [cls.node] = nodes = golden_servers(cls.release, cls.addClassCleanup, "stored")
        cls.keys = list(map(base64.b64decode, (cls.node.root / "keys.txt").read_text().split()))
        cls.old_export = gzip.decompress((cls.node.root / "export.ndjson.gz").read_bytes())
        start_golden(nodes)
        cls.stored = read(cls.node, cls.keys)

    def assert_same(self, actual, expected):
        self.assertEqual([key[:40] for key in expected if actual[key] != expected[key]], [])

    def test_the_current_build_reads_every_key(self):
        self.assertEqual([key for key, values in self.stored.items() if values[0].get("status", 200) != 200], [])
        self.assertGreater(len(self.stored[b"siblings"]), len(TEXTS))

    def test_an_export_of_the_release_is_imported(self):
        output_of(self.node.command("import", "-", "--bucket", "old", stdin=self.old_export))
        imported = read(self.node, self.keys, "old")
        if self.release.exports_siblings:
            return self.assert_same(imported, self.stored)
        # The export has only the newest value and its text, with U+FFFD in place of other bytes.
        # An import may shorten that to a question mark.
        for line in map(json.loads, self.old_export.splitlines()):
            key = base64.b64decode(line["key_base64"]) if "key_base64" in line else line["key"].encode()
            [value] = imported.pop(key)
            for name in ("value", "value_base64", "content_type", "meta"):
                actual, expected = (json.dumps(each.get(name), sort_keys=True).replace("\\ufffd", "?")
                                    for each in (value, line))
                self.assertTrue(actual == expected, (key, name, actual[:80]))
        self.assertEqual(list(imported), [])

    def test_an_export_of_the_current_build_is_imported_unchanged(self):
        lines = output_of(self.node.command("export", BUCKET))
        output_of(self.node.command("import", "-", "--bucket", "new", stdin=lines))
        self.assert_same(read(self.node, self.keys, "new"), self.stored)

    def test_a_backup_is_restored_unchanged(self):
        destination = self.node.root / "backups"
        output_of(self.node.command("backup", "create", destination))
        [target] = servers.start_cluster(self.addCleanup, ["n1"], CURRENT)
        output_of(target.command("backup", "restore", destination))
        self.assert_same(read(target, self.keys), self.stored)


class Stored010(Stored, unittest.TestCase):
    release = V0_1_0


class Stored020(Stored, unittest.TestCase):
    release = V0_2_0


class Stored030(Stored, unittest.TestCase):
    release = V0_3_0


class Stored040(Stored, unittest.TestCase):
    release = V0_4_0


class Stored050(Stored, unittest.TestCase):
    release = V0_5_0


class Stored060(Stored, unittest.TestCase):
    release = V0_6_0


class Stored070(Stored, unittest.TestCase):
    release = V0_7_0


class Stored080(Stored, unittest.TestCase):
    release = V0_8_0


class Stored090(Stored, unittest.TestCase):
    release = V0_9_0


if __name__ == "__main__":
    servers.main()
