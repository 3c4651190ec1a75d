#!/usr/bin/env python3
"""A golden cluster uses neither the features nor the formats of a higher level until its level is raised."""
import json
import re
import unittest

import servers
from dynamodb_calls import call, create_table, definition, headers_of, index, key_schema
from golden_cluster import golden_servers
from golden_tables import ENCRYPTED_TABLE
from releases import V0_2_0, V0_4_0, V0_5_0, V0_6_0, V0_7_0


def strong_requests(lease):
    """(method, target, body, headers), for the golden buckets `jobs` and `bank`, which is watched."""
    def txn(**document):
        return "POST", "/v1/txn/jobs", json.dumps(document)
    return [txn(compare=[{"prefix": "new/", "count": 0}]), txn(then=[{"op": "get", "prefix": "new/"}]),
            txn(then=[{"op": "delete", "prefix": "old/"}]),
            txn(then=[{"op": "append", "key": "new/appended", "value": "v", "ttl": 60}]),
            ("POST", "/v1/kv/jobs/new/added?add=1", None, {"Ouro-TTL": "60"}),
            ("PUT", "/v1/kv/jobs/new/kept", "v", {"Ouro-TTL": "keep"}),
            ("GET", "/v1/watch/bank?values=1&feed=longpoll&timeout=100"),
            ("POST", "/v1/locks/jobs/a/b:c", json.dumps({"lease": lease}))]


class Level2(unittest.TestCase):
    def test_new_requests_are_rejected_until_the_level_is_raised(self):
        nodes = golden_servers(V0_2_0, self.addCleanup)
        servers.start(nodes, servers.CURRENT)
        servers.wait_until_connected(nodes)
        node = nodes[0]
        node.call("PUT", "/v1/buckets/unwatched", {"conflict": "strong"})
        for bucket in ("jobs", "bank", "unwatched"):
            servers.wait_until_available(nodes, bucket)
        requests = strong_requests(node.call("POST", "/v1/leases/jobs", {"ttl": 600})["lease"])
        watch_on = ("PUT", "/v1/buckets/unwatched", json.dumps({"conflict": "strong", "watch": True}))
        for request, status in [*((each, 400) for each in requests), (watch_on, 422)]:
            response = node.ask(*request)
            self.assertEqual(response.status, status, (request, response))
            self.assertIn("feature level 3", response.json()["detail"])
        self.assertEqual(node.call("GET", "/v1/kv/jobs?prefix=new/")["items"], [])

        servers.raise_feature_level(nodes, 3)
        for request in (*requests, watch_on):
            response = node.ask(*request)
            self.assertLess(response.status, 300, (request, response))

        node.call("PUT", "/v1/buckets/drafts", {"type": "document"})
        two_expiries = b"\x01k\x02\0\0\0\x02{}\0\0" + b"\xff" * 8 + b'\x01\x07{"a":1}'
        requests = [("PATCH", "/v1/kv/drafts/ann?renew=true", "{}"),
                    ("POST", "/v1/backup/records/drafts", two_expiries),
                    ("PATCH", "/v1/kv/jobs/new/patched", "{}"), ("POST", "/v1/kv/jobs/new/field?add=1&field=n"),
                    ("POST", "/v1/txn/jobs", json.dumps({"compare": [{"key": "absent", "field": "n", "number": 0}]})),
                    ("GET", "/v1/kv/jobs?reverse=1")]
        for request in requests:
            response = node.ask(*request)
            self.assertEqual(response.status, 400, (request, response))
            self.assertIn("feature level 4", response.json()["detail"])

        servers.raise_feature_level(nodes, 4)
        for request in requests:
            response = node.ask(*request)
            self.assertLess(response.status, 300, (request, response))


class IdentityRow:
    """Checks of the golden cluster of `release`."""

    @staticmethod
    def identity_format(node: servers.Server) -> int:
        """The format of a stopped node's identity row. A release opens formats up to its level plus one."""
        dump = servers.run(servers.CURRENT, "engine", "dump", f"{node.name}/meta", "--table", "system",
                           "--from", "identity", "--limit", 1, "--encryption-key-file", "security/master.key",
                           cwd=node.root)
        return int(re.search(rb"identity\s+\\x(..)", servers.output_of(dump))[1], 16)

    def test_the_identity_row_keeps_its_format_until_the_level_is_raised(self) -> None:
        nodes = golden_servers(self.release, self.addCleanup)
        for level in range(self.release.level, servers.highest_level() + 1)[:2]:
            servers.start(nodes, servers.CURRENT)
            servers.wait_until_connected(nodes)
            self.assertEqual({node.feature_level() for node in nodes}, {self.release.level})
            if level > self.release.level:
                servers.raise_feature_level(nodes, level)
            for node in nodes:
                node.stop()
                self.assertEqual(self.identity_format(node), level + 1, node.name)


class Level4(IdentityRow, unittest.TestCase):
    release = V0_4_0

    def test_new_requests_are_rejected_until_the_level_is_raised(self) -> None:
        nodes = golden_servers(V0_4_0, self.addCleanup)
        servers.start(nodes, servers.CURRENT)
        servers.wait_until_connected(nodes)
        servers.wait_until_available(nodes, "jobs")
        commands = ["add jobs new/price 0.5 --decimal", "bucket set limited quota=1GiB", "bucket set jobs quota=1GiB",
                    "bucket set limited-strong conflict=strong quota=1GiB", "bucket defaults quota=1GiB",
                    "role set router route", "user set limited monitor --byte-rate-limit 1MB",
                    "index create folded email email --ignore-case email --no-wait", "cluster fallback-nodes n",
                    "cluster autopilot on"]
        for command in commands:
            done = nodes[0].command(*command.split())
            self.assertNotEqual(done.returncode, 0, done)
            self.assertIn(b"feature level 5", done.stderr, command)

        servers.raise_feature_level(nodes, 5)
        for command in commands:
            servers.output_of(nodes[0].command(*command.split()))


class Level5(IdentityRow, unittest.TestCase):
    release = V0_5_0

    def test_patches_and_the_stricter_unique_indexes_wait_for_the_level(self) -> None:
        nodes = golden_servers(V0_5_0, self.addCleanup)
        servers.start(nodes, servers.CURRENT)
        servers.wait_until_connected(nodes)
        servers.wait_until_available(nodes, "members")
        node, unchecked = nodes[0], '{"email":{"at":"home"}}'
        patches = {"/v1/buckets/large": {"siblings_max": 9}, "/v1/auth/users/app": {"rate_limit": 9}}
        for target, patch in patches.items():
            response = node.ask("PATCH", target, json.dumps(patch), servers.JSON)
            self.assertIn("feature level 6", response.json()["detail"], target)
        servers.output_of(node.command("bucket", "set", "large", "siblings_max=8"))
        self.assertEqual(node.put("user/before", unchecked, bucket="members").status, 201)

        servers.raise_feature_level(nodes, 6)
        for target, patch in patches.items():
            node.call("PATCH", target, patch)
        self.assertEqual(node.call("GET", "/v1/buckets/large")["quota"], 1 << 30)
        self.assertEqual(node.put("user/after", unchecked, bucket="members").status, 409)
        self.assertEqual(node.get("user/before", "members").body.decode(), unchecked)


class Level6(IdentityRow, unittest.TestCase):
    release = V0_6_0

    def test_the_reports_of_triggers_and_of_encryption_wait_for_the_level(self) -> None:
        nodes = golden_servers(V0_6_0, self.addCleanup)
        servers.start(nodes, servers.CURRENT)
        servers.wait_until_connected(nodes)
        node, _, down = nodes
        report = "/v1/triggers/jobs/dynamodb/orders/mirror"
        self.assertIn("feature level 7", node.ask("PUT", report, "{}", servers.JSON).json()["detail"])
        down.stop()
        servers.wait_until_connected(nodes[:2])
        refused = node.ask("POST", "/", json.dumps(ENCRYPTED_TABLE), headers_of("CreateTable"))
        self.assertIn(b"n3 does not respond", refused.body)

        servers.start([down], servers.CURRENT)
        servers.raise_feature_level(nodes, 7)
        node.call("PUT", report, {})
        create_table(node, ENCRYPTED_TABLE)


class Level7(IdentityRow, unittest.TestCase):
    release = V0_7_0

    def test_composite_keys_wait_for_the_level_also_in_a_restore(self) -> None:
        composite = {**index("composite"), "KeySchema": key_schema("shop") + key_schema("id", "label")}
        types = {"id": "S", "shop": "S", "label": "S"}
        table = definition("tickets", ["id"], types, GlobalSecondaryIndexes=[composite])
        item = {name: {"S": name} for name in types}
        [source] = servers.start_cluster(self.addCleanup, ["n1"], servers.CURRENT)
        create_table(source, table)
        call(source, "PutItem", TableName="tickets", Item=item)
        servers.output_of(source.command("backup", "create", source.root / "backups"))
        source.stop()

        nodes = golden_servers(V0_7_0, self.addCleanup)
        servers.start(nodes, servers.CURRENT)
        servers.wait_until_connected(nodes)
        servers.wait_until_available(nodes, "dynamodb", scan="prefix=empty")
        node, reason = nodes[0], b"several attributes in a key needs feature level 8"
        update = {"TableName": "empty", "AttributeDefinitions": table["AttributeDefinitions"],
                  "GlobalSecondaryIndexUpdates": [{"Create": composite}]}
        for operation, request in (("CreateTable", table), ("UpdateTable", update)):
            self.assertIn(reason, node.ask("POST", "/", json.dumps(request), headers_of(operation)).body)
        restore = "backup", "restore", source.root / "backups", "--bucket", "dynamodb", "--as", "helpdesk"
        self.assertIn(reason, node.command(*restore).stderr)
        self.assertFalse(node.call("GET", "/v1/buckets/helpdesk")["configured"])

        servers.raise_feature_level(nodes, 8)
        call(node, "UpdateTable", **update)
        servers.output_of(node.command(*restore))
        scan = json.dumps({"TableName": "tickets", "IndexName": "composite"})
        self.assertEqual(node.ask("POST", "/v1/dynamodb/helpdesk", scan, headers_of("Scan")).json()["Items"], [item])


if __name__ == "__main__":
    servers.main()
