#!/usr/bin/env python3
"""The current build opens and serves everything that a release stored or gave to its clients.

The data is in tests/golden/cluster-VERSION; make_golden.py shows what was written. All members start together, and
start_test.py has the other ways to start.
"""
import unittest

import servers
from dynamodb_calls import create_table
from golden_additions import AccessChecks, StrongChecks
from golden_cluster import CHANGES, NAMES, copy_golden, golden_servers, start_golden
from golden_composite_keys import CompositeKeyChecks
from golden_continuity import Continuity
from golden_documents import DocumentChecks
from golden_files import Files
from golden_history import History
from golden_indexes import IndexChecks
from golden_large_values import LargeValueChecks
from golden_level_9 import Level9Formats, StoredConfirmation
from golden_lineage import Lineage
from golden_model import assert_model, assert_values
from golden_raised import KeptSloppy, Raised
from golden_regions import DefaultRegions, Regions
from golden_sessions import SessionChecks
from golden_strict import Strict
from golden_strong_indexes import StrongIndexChecks
from golden_tables import ENCRYPTED_TABLE, TableChecks
from golden_transfer import Transfer
from golden_types import DOCUMENT, TypeChecks
from make_golden_additions import AUTOPILOT
from releases import V0_1_0, V0_2_0, V0_3_0, V0_4_0, V0_5_0, V0_6_0, V0_7_0, V0_8_0, V0_9_0
from servers import CURRENT
from shard_load import has_grown
from stored_values import bytes_of, content_of, escape, read_values, unexpired


def expected_keys(release, bucket):
    return {record["key"]: unexpired(record["values"])
            for record in release.expected["keys"] if record["bucket"] == bucket}


class Encryption(unittest.TestCase):
    def test_a_restart_and_a_rewrite_encrypt_everything(self):
        nodes = golden_servers(V0_1_0, self.addCleanup)
        root = nodes[0].root

        def files_with_a_plain_value():
            return [path for path in root.glob("n?/*/*") if path.is_file() and b"only in a hint" in path.read_bytes()]

        self.assertTrue(files_with_a_plain_value())
        for node in nodes:
            self.assertEqual(servers.run(CURRENT, "encryption", "keygen", root / f"{node.name}.key").returncode, 0)
            node.launch(CURRENT, OURO_ENCRYPTION_KEY_FILE=f"{node.name}.key")
        for node in nodes:
            node.wait_until_ready()
        servers.wait_until_connected(nodes)
        for node in nodes:
            rewritten = node.command("encryption", "rewrite", node.name)
            self.assertEqual(rewritten.returncode, 0, rewritten)
        for key, values in expected_keys(V0_1_0, "plain").items():
            self.assertEqual(read_values(nodes[0], "plain", key, "?r=3"), values)
        for node in nodes:
            node.stop()
        self.assertEqual(files_with_a_plain_value(), [])


class Cluster:
    """Checks of the running cluster of `release`. Each test writes only to buckets that no other test reads."""

    @classmethod
    def setUpClass(cls):
        cls.expected = cls.release.expected
        cls.nodes = golden_servers(cls.release, cls.addClassCleanup)
        start_golden(cls.nodes)
        for node in cls.nodes:
            servers.synchronize(node)

    def assert_properties(self, changes_of):
        """The defaults and the release's buckets are as it recorded them, except for changes_of(properties)."""
        for node in self.nodes:
            listed = node.call("GET", "/v1/buckets")
            by_name = {bucket["name"]: bucket for bucket in listed["buckets"]}
            for found, recorded in [(listed["defaults"], self.expected["defaults"]),
                                    *((by_name[bucket["name"]], bucket) for bucket in self.expected["buckets"])]:
                self.assertEqual({name: found.get(name) for name in recorded}, recorded | changes_of(recorded))

    def test_every_node_returns_every_value_with_its_etag_type_dates_and_metadata(self):
        for node in self.nodes:
            assert_values(self, self.release, node)

    def test_listings_omit_deleted_and_expired_keys_and_dropped_buckets(self):
        for bucket in ("plain", "carts", "single", "pair", "dropped", "emptied"):
            live = [key for key, values in expected_keys(self.release, bucket).items() if values]
            for order in ("key", "token"):
                with self.subTest(bucket=bucket, order=order):
                    items = self.nodes[2].call("GET", f"/v1/kv/{bucket}?order={order}")["items"]
                    self.assertCountEqual([escape(bytes_of(item, "key")) for item in items], live)

    def test_pending_hints_are_delivered(self):
        self.assertTrue(self.expected["only_in_hints"])
        servers.wait_until(lambda: not any(node.metric("ouro_hints") for node in self.nodes),
                           "no hints are pending")
        for key in self.expected["only_in_hints"]:
            response = self.nodes[2].get(key, "single", "?consistency=strict")
            self.assertEqual((response.status, response.body), (200, b"only in a hint"))

    def test_the_ring_and_bucket_properties_are_unchanged(self):
        for node in self.nodes:
            self.assertEqual(node.call("GET", "/v1/ring")["owners"], self.expected["owners"])
            listed = node.call("GET", "/v1/buckets")
            self.assertEqual(len(listed["buckets"]), len(self.expected["buckets"]))
            for found, expected in zip([listed["defaults"], *listed["buckets"]],
                                       [self.expected["defaults"], *self.expected["buckets"]]):
                self.assertEqual({name: found.get(name) for name in expected}, expected)

    def test_a_context_replaces_exactly_the_value_that_it_covers(self):
        node = self.nodes[1]
        self.assertEqual(read_values(node, "contexts", "cart"), expected_keys(self.release, "contexts")["cart"])
        written = node.put("cart", b"new", bucket="contexts", Ouro_Context=self.expected["context"])
        self.assertEqual(written.status, 204, written)
        self.assertCountEqual(map(bytes_of, read_values(node, "contexts", "cart")),
                              [b"new", b"not covered"])

    def test_a_list_cursor_continues_where_it_stopped(self):
        for order, first in self.expected["list_pages"].items():
            with self.subTest(order=order):
                rest = self.nodes[1].call(
                    "GET", f"/v1/kv/paged?order={order}&cursor={first['cursor']}")
                keys = first["keys"] + [item["key"] for item in rest["items"]]
                self.assertEqual(keys if order == "key" else sorted(keys),
                                 list(expected_keys(self.release, "paged")))

    def test_a_watch_cursor_is_too_old_or_yields_only_changes_made_after_it(self):
        """With all members up, the cluster closes their earlier boots, which ends such a cursor."""
        response = self.nodes[1].ask(
            "GET", f"/v1/watch/events?feed=longpoll&timeout=5000&since={self.expected['watch_cursor']}")
        if response.status != 200:
            self.assertEqual(response.json()["code"], "cursor_too_old", response)
            return
        events = {event["key"]: event["event"] for event in response.json()["events"]}
        self.assertLessEqual(events.items(), CHANGES.items())

    def test_an_export_file_is_imported(self):
        node = self.nodes[0]
        imported = node.command("import", self.release.cluster / "export.ndjson", "--bucket", "imported")
        self.assertEqual(imported.returncode, 0, imported)
        for key, values in expected_keys(self.release, "plain").items():
            with self.subTest(key=key):
                exported = values if self.release.exports_siblings else values[:1]  # the newest
                self.assertEqual(content_of(read_values(node, "imported", key)), content_of(exported))

    def test_a_retry_with_an_idempotency_key_is_not_applied_again(self):
        for key, name in (("table/idempotent", "table-1"), ("log/idempotent", "log-1")):
            [stored] = expected_keys(self.release, "plain")[key]
            retry = {"op": "put", "bucket": "plain", "key": key, "value": "once", "idempotency_key": name}
            [result] = self.nodes[0].batch([retry])
            self.assertEqual(result["etag"].strip('"'), stored["etag"].strip('"'), result)

    def test_every_node_accepts_new_writes(self):
        for node in self.nodes:
            self.assertEqual(node.put(node.name, b"new", bucket="new", query="?w=3").status, 201)
            self.assertEqual(self.nodes[0].get(node.name, "new").body, b"new")

    def test_with_the_highest_level_raised_by_hand_and_a_restart_the_data_is_unchanged(self):
        self.assertEqual([each["grade"] for each in servers.findings(self.nodes[0], "feature_level_due")],
                         ["warning"] * (self.release.level < servers.highest_level()))
        servers.raise_feature_level(self.nodes, servers.highest_level())
        for node in self.nodes:
            node.stop()
        servers.start(self.nodes, CURRENT)
        servers.wait_until_connected(self.nodes)
        self.assertEqual({node.feature_level() for node in self.nodes}, {servers.highest_level()})
        assert_model(self, self.release, self.nodes)
        servers.wait_until_strict(self.nodes, "plain")
        self.assertEqual(servers.findings(self.nodes[0], "feature_level_due"), [])
        # The first has a numeric w, and the second one replica. Strong buckets now show sloppy=false too.
        self.assert_properties(lambda bucket: {} if self.release.has_strict_buckets else
                               {"sloppy": bucket.get("name") in ("emptied", "single")})


class Files010(Files, unittest.TestCase):
    release = V0_1_0


class Cluster010(Cluster, unittest.TestCase):
    release = V0_1_0

    def test_metadata_with_a_name_that_no_header_can_carry_stays_readable(self):
        [result] = self.nodes[1].batch([{"op": "get", "bucket": "odd", "key": "meta"}])
        self.assertEqual((result["status"], result["value"]), (200, "readable"))


class Files020(Files, unittest.TestCase):
    release = V0_2_0


class Cluster020(StrongChecks, AccessChecks, Cluster, unittest.TestCase):
    release = V0_2_0


class Grown020(StrongChecks, unittest.TestCase):
    """Repeats the checks of strong buckets after they have grown."""
    release = V0_2_0
    grown = {"bank": 8, "jobs": 8}
    client = AccessChecks.client

    @classmethod
    def setUpClass(cls):
        cls.expected = cls.release.expected
        cls.nodes = golden_servers(cls.release, cls.addClassCleanup)
        start_golden(cls.nodes)
        for bucket, shards in cls.grown.items():
            servers.output_of(cls.nodes[0].command("bucket", "set", bucket, f"shards={shards}"))
            servers.wait_until(lambda: has_grown(cls.nodes[0], bucket, shards), f"{bucket} has grown")


class Grown040(Grown020):
    release = V0_4_0


class Files030(Files, unittest.TestCase):
    release = V0_3_0


class Cluster030(TypeChecks, Cluster020):
    release = V0_3_0

    def test_a_revoked_certificate_stays_invalid(self):
        for node in self.nodes:
            files = node.root / "security" / "clients"
            client = node.with_certificate(files / "worker.crt", files / "worker.key")
            self.addCleanup(client.disconnect)
            response = client.get("counter", "jobs")
            self.assertEqual(response.status, 401)
            self.assertIn("revoked", response.json()["detail"])

    def test_the_last_backup_stays_recorded(self):
        found = self.nodes[2].call("GET", "/v1/backup")["last_backup"]
        for field in ("id", "destination", "keys", "bytes"):
            self.assertEqual(found[field], self.expected["last_backup"][field])


class Regions030(Regions, unittest.TestCase):
    release = V0_3_0


class Transfer030(Transfer, unittest.TestCase):
    release = V0_3_0


class Files040(Files, unittest.TestCase):
    release = V0_4_0

    def test_partitioned_tables_pass_verification(self) -> None:
        # Only files that are not encrypted show their version.
        database = copy_golden(self.release, self.addCleanup, "transfer") / "n1" / "data"
        self.assertEqual({path.read_bytes()[-128:-116] for path in database.glob("*.sst")}, {b"OUROEND\n\4\0\0\0"})
        servers.output_of(servers.run(CURRENT, "engine", "verify", database))


class Cluster040(IndexChecks, DocumentChecks, SessionChecks, Cluster030):
    release = V0_4_0

    def test_the_keys_of_an_unfinished_restore_stay_locked_until_it_is_abandoned(self) -> None:
        for node in self.nodes:
            self.assertEqual(node.get("replaced", "restored").body, b"only in the older backup")
            locked = node.get("locked", "restored")
            self.assertEqual((locked.status, locked.json()["code"]), (503, "restoring"))
        node.call("DELETE", f"/v1/backup/restores/{self.expected['unfinished_restore']}")
        servers.wait_until(lambda: node.get("locked", "restored").body == b"half restored", "the key is served")


class RebuiltCluster040(unittest.TestCase):
    release = V0_4_0

    def test_a_new_cluster_with_the_same_id_rejects_the_contexts_and_cursors_of_the_golden_one(self) -> None:
        node = servers.start_cluster(self.addCleanup, NAMES, CURRENT)[0]
        written = node.put("cart", b"new", bucket="contexts", Ouro_Context=self.release.expected["context"])
        self.assertEqual((written.status, written.json()["code"]), (400, "bad_context"))
        for order, page in self.release.expected["list_pages"].items():
            self.assertEqual(node.ask("GET", f"/v1/kv/paged?order={order}&cursor={page['cursor']}").status, 410)


class Regions040(DefaultRegions, unittest.TestCase):
    release = V0_4_0


class Transfer040(Transfer, unittest.TestCase):
    release = V0_4_0


class Files050(Files, unittest.TestCase):
    release = V0_5_0

    def test_every_node_has_value_files(self) -> None:
        for name in NAMES:
            for database in ("data", "strong"):
                self.assertTrue(any((self.release.cluster / name / database).glob("*.val")), (name, database))


class Cluster050(TableChecks, StrongIndexChecks, LargeValueChecks, Cluster040):
    release = V0_5_0

    def test_the_autopilot_keeps_its_settings_and_the_scrubs_stay_paused(self) -> None:
        for node in self.nodes:
            self.assertLessEqual(AUTOPILOT.items(), node.call("GET", "/v1/cluster/autopilot").items())
        reports = self.nodes[0].call("GET", "/v1/scrub")["nodes"]
        self.assertEqual({scrub["state"] for report in reports for scrub in report["scrubs"]}, {"paused"})


class Grown050(TableChecks, StrongIndexChecks, Grown020):
    release = V0_5_0
    grown = {**Grown020.grown, "members": 4, "dynamodb": 8}


class RebuiltCluster050(RebuiltCluster040):
    release = V0_5_0


class Regions050(Regions040):
    release = V0_5_0


class Transfer050(Transfer040):
    release = V0_5_0


class Files060(Files050):
    release = V0_6_0


class Cluster060(Cluster050):
    release = V0_6_0


class Grown060(Grown050):
    release = V0_6_0


class RebuiltCluster060(RebuiltCluster040):
    release = V0_6_0


class Regions060(Regions040):
    release = V0_6_0


class Transfer060(Transfer040):
    release = V0_6_0


class History060(History, unittest.TestCase):
    release = V0_6_0


class Files070(Files050):
    release = V0_7_0


class Cluster070(Cluster050):
    release = V0_7_0


class Grown070(Grown050):
    release = V0_7_0


class RebuiltCluster070(RebuiltCluster040):
    release = V0_7_0


class Regions070(Regions040):
    release = V0_7_0


class Transfer070(Transfer040):
    release = V0_7_0


class History070(History, unittest.TestCase):
    release = V0_7_0


class Lineage070(Lineage, unittest.TestCase):
    release = V0_7_0


class Files080(Files050):
    release = V0_8_0

    def test_a_document_is_stored_as_its_text(self) -> None:
        root = copy_golden(self.release, self.addCleanup)
        dump = servers.run(CURRENT, "engine", "dump", root / "n1" / "data", "--table", "data",
                           "--encryption-key-file", root / "security/master.key")
        self.assertIn(DOCUMENT[DOCUMENT.index('"nested"'):].encode(), servers.output_of(dump))


class Cluster080(CompositeKeyChecks, Cluster050):
    release = V0_8_0


class EncryptionReports080(unittest.TestCase):
    def test_the_stored_report_of_a_member_that_is_down_permits_an_encrypted_table(self) -> None:
        nodes = golden_servers(V0_8_0, self.addCleanup)[:2]
        start_golden(nodes)
        create_table(nodes[0], ENCRYPTED_TABLE)


class Grown080(Grown050):
    release = V0_8_0


class RebuiltCluster080(RebuiltCluster040):
    release = V0_8_0


class Regions080(Regions040):
    release = V0_8_0


class Transfer080(Transfer040):
    release = V0_8_0


class History080(History, unittest.TestCase):
    release = V0_8_0


class Lineage080(Lineage, unittest.TestCase):
    release = V0_8_0


class Continuity080(Continuity, unittest.TestCase):
    release = V0_8_0


class Raised080(Raised, unittest.TestCase):
    pass


class Files090(Level9Formats, Files080):
    release = V0_9_0


class Cluster090(Cluster080):
    release = V0_9_0


class Confirmation090(StoredConfirmation, unittest.TestCase):
    release = V0_9_0


class RebuiltCluster090(RebuiltCluster040):
    release = V0_9_0


class Regions090(Regions040):
    release = V0_9_0


class Transfer090(Transfer040):
    release = V0_9_0


class History090(History, unittest.TestCase):
    release = V0_9_0


class Lineage090(Lineage, unittest.TestCase):
    release = V0_9_0


class Continuity090(Continuity, unittest.TestCase):
    release = V0_9_0


class Strict090(Strict, unittest.TestCase):
    release = V0_9_0


class KeptSloppy090(KeptSloppy, unittest.TestCase):
    pass


if __name__ == "__main__":
    servers.main()
