#!/usr/bin/env python3
"""The current build opens and serves everything that release 0.1.0 stored or gave to its clients.

The data is in tests/golden/cluster-0.1.0; make_golden.py shows what was written.
"""
import datetime
import json
import pathlib
import re
import shutil
import tempfile
import unittest

import servers
from servers import CURRENT
from stored_values import bytes_of, escape, read_values

GOLDEN = servers.ROOT / "tests" / "golden" / "cluster-0.1.0"
EXPECTED = json.loads((GOLDEN / "expected.json").read_text())
NAMES = ["n1", "n2", "n3"]
CHANGES = {"log0": "put", "log1": "put", "log2": "put", "log3": "put", "table0": "delete"}


def unexpired(values):
    now = datetime.datetime.now(datetime.timezone.utc).isoformat()
    return [value for value in values if "expires" not in value or value["expires"] > now]


def expected_keys(bucket):
    return {record["key"]: unexpired(record["values"])
            for record in EXPECTED["keys"] if record["bucket"] == bucket}


def copy_golden(add_cleanup):
    """A private copy: git does not keep the permissions that a node requires."""
    temporary = pathlib.Path(tempfile.mkdtemp(prefix="ouro-golden-"))
    add_cleanup(shutil.rmtree, temporary, ignore_errors=True)
    root = shutil.copytree(GOLDEN, temporary / "cluster")
    for path in (root, *root.rglob("*")):
        path.chmod(0o700 if path.is_dir() else 0o600)
    return root


def golden_servers(add_cleanup):
    """The stopped nodes of a private copy, on free ports."""
    nodes = servers.new_servers(copy_golden(add_cleanup), NAMES)
    shift = nodes[0].port - EXPECTED["first_port"]
    for node in nodes:
        add_cleanup(node.kill)
        config = node.config.read_text().replace("127.0.0.1", node.host)
        node.config.write_text(
            re.sub(r"(?<=_port = )\d+", lambda old: str(int(old[0]) + shift), config))
    return nodes


def follow_watch(node, count):
    """The last event of each key after the golden cursor, once there are `count` keys."""
    events, cursor = {}, EXPECTED["watch_cursor"]

    def poll():
        nonlocal cursor
        changes = node.call("GET", f"/v1/watch/events?feed=longpoll&timeout=5000&since={cursor}")
        assert not changes["resync"], changes
        events.update((event["key"], event["event"]) for event in changes["events"])
        cursor = changes["cursor"]
        return len(events) >= count

    servers.wait_until(poll, lambda: f"the watch yields {count} keys: {events}")
    return events


class Files(unittest.TestCase):
    def test_every_database_passes_verification_and_has_tables_and_an_unflushed_log(self):
        root = copy_golden(self.addCleanup)
        for name in NAMES:
            for database in ("data", "meta"):
                verified = servers.run(CURRENT, "engine", "verify", root / name / database)
                self.assertEqual(verified.returncode, 0, verified)
            stats = json.loads(
                servers.run(CURRENT, "engine", "stats", "--json", root / name / "data").stdout)
            self.assertGreater(stats["tables"][0]["levels"][0]["entries"], 30)
            self.assertGreater(stats["log_changes"], 100)

    def test_configuration_files_are_accepted(self):
        for name in ("sample", "joiner", *NAMES):
            checked = servers.run(CURRENT, "config", "check", GOLDEN / f"{name}.toml")
            self.assertEqual(checked.returncode, 0, checked)

    def test_every_setting_in_a_file_keeps_its_meaning(self):
        shown = servers.run(CURRENT, "config", "show", "--json", "--config", GOLDEN / "joiner.toml")
        self.assertEqual(shown.returncode, 0, shown)
        self.assertEqual({setting["name"]: setting["value"]
                          for setting in json.loads(shown.stdout)["settings"]
                          if setting["origin"] == "file"}, EXPECTED["joiner_settings"])


class Encryption(unittest.TestCase):
    def test_a_restart_and_a_rewrite_encrypt_everything(self):
        nodes = golden_servers(self.addCleanup)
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
        for key, values in expected_keys("plain").items():
            self.assertEqual(read_values(nodes[0], "plain", key, "?r=3"), values)
        for node in nodes:
            node.stop()
        self.assertEqual(files_with_a_plain_value(), [])


class Cluster(unittest.TestCase):
    """Each test writes only to buckets that no other test reads."""

    @classmethod
    def setUpClass(cls):
        cls.nodes = golden_servers(cls.addClassCleanup)
        # While n3 is down its hints stay pending, and the cluster cannot close earlier boots, after
        # which a watch cursor of this age is rightly too old.
        servers.start(cls.nodes[:2], CURRENT)
        servers.wait_until_connected(cls.nodes[:2])
        cls.changes = follow_watch(cls.nodes[1], len(CHANGES))
        servers.wait_until(
            lambda: sum(node.metric("ouro_hints") for node in cls.nodes[:2]), "hints are counted")
        servers.start(cls.nodes[2:], CURRENT)
        servers.wait_until_connected(cls.nodes)
        for node in cls.nodes:
            servers.synchronize(node)

    def test_every_node_returns_every_value_with_its_etag_type_dates_and_metadata(self):
        for node in self.nodes:
            for record in EXPECTED["keys"]:
                if record["bucket"] == "contexts":
                    continue
                with self.subTest(node=node.name, bucket=record["bucket"], key=record["key"]):
                    # With r=1 a replica responds from its own copy, so all copies are checked.
                    found = read_values(node, record["bucket"], record["key"], "?r=1&pr=1")
                    self.assertEqual(found, unexpired(record["values"]))

    def test_metadata_with_a_name_that_no_header_can_carry_stays_readable(self):
        [result] = self.nodes[1].batch([{"op": "get", "bucket": "odd", "key": "meta"}])
        self.assertEqual((result["status"], result["value"]), (200, "readable"))

    def test_listings_omit_deleted_and_expired_keys_and_dropped_buckets(self):
        for bucket in ("plain", "carts", "single", "pair", "dropped", "emptied"):
            live = [key for key, values in expected_keys(bucket).items() if values]
            for order in ("key", "token"):
                with self.subTest(bucket=bucket, order=order):
                    items = self.nodes[2].call("GET", f"/v1/kv/{bucket}?order={order}")["items"]
                    self.assertCountEqual([escape(bytes_of(item, "key")) for item in items], live)

    def test_pending_hints_are_delivered(self):
        self.assertTrue(EXPECTED["only_in_hints"])
        servers.wait_until(lambda: not any(node.metric("ouro_hints") for node in self.nodes),
                           "no hints are pending")
        for key in EXPECTED["only_in_hints"]:
            response = self.nodes[2].get(key, "single", "?consistency=strict")
            self.assertEqual((response.status, response.body), (200, b"only in a hint"))

    def test_the_ring_and_bucket_properties_are_unchanged(self):
        for node in self.nodes:
            self.assertEqual(node.call("GET", "/v1/ring")["owners"], EXPECTED["owners"])
            listed = node.call("GET", "/v1/buckets")
            self.assertEqual(len(listed["buckets"]), len(EXPECTED["buckets"]))
            for found, expected in zip([listed["defaults"], *listed["buckets"]],
                                       [EXPECTED["defaults"], *EXPECTED["buckets"]]):
                self.assertEqual({name: found.get(name) for name in expected}, expected)

    def test_a_context_replaces_exactly_the_value_that_it_covers(self):
        node = self.nodes[1]
        self.assertEqual(read_values(node, "contexts", "cart"), expected_keys("contexts")["cart"])
        written = node.put("cart", b"new", bucket="contexts", Ouro_Context=EXPECTED["context"])
        self.assertEqual(written.status, 204, written)
        self.assertCountEqual(map(bytes_of, read_values(node, "contexts", "cart")),
                              [b"new", b"not covered"])

    def test_a_list_cursor_continues_where_it_stopped(self):
        for order, first in EXPECTED["list_pages"].items():
            with self.subTest(order=order):
                rest = self.nodes[1].call(
                    "GET", f"/v1/kv/paged?order={order}&cursor={first['cursor']}")
                keys = first["keys"] + [item["key"] for item in rest["items"]]
                self.assertEqual(keys if order == "key" else sorted(keys),
                                 list(expected_keys("paged")))

    def test_a_watch_cursor_yields_the_changes_made_after_it(self):
        self.assertEqual(self.changes, CHANGES)

    def test_an_export_file_is_imported(self):
        node = self.nodes[0]
        imported = node.command("import", GOLDEN / "export.ndjson", "--bucket", "imported")
        self.assertEqual(imported.returncode, 0, imported)

        def content(values):
            return [(bytes_of(value), value["content_type"], value.get("meta"), "expires" in value)
                    for value in values]

        for key, values in expected_keys("plain").items():
            with self.subTest(key=key):
                # The file has the newest of a key's siblings.
                self.assertEqual(content(read_values(node, "imported", key)), content(values[:1]))


class ClusterAtTheNewLevel(Cluster):
    """The same checks after the feature level is raised and every node has restarted."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        servers.raise_feature_level(cls.nodes, servers.NEW_LEVEL)
        for node in cls.nodes:
            node.stop()
        servers.start(cls.nodes, CURRENT)
        servers.wait_until_connected(cls.nodes)
        for node in cls.nodes:
            servers.synchronize(node)

    def test_a_watch_cursor_yields_the_changes_made_after_it(self):
        """By now the cursor may be too old, but it may not be misread."""
        response = self.nodes[1].ask(
            "GET", f"/v1/watch/events?feed=longpoll&timeout=5000&since={EXPECTED['watch_cursor']}")
        if response.status != 200:
            self.assertEqual(response.json()["code"], "cursor_too_old", response)
            return
        events = {event["key"]: event["event"] for event in response.json()["events"]}
        self.assertLessEqual(events.items(), CHANGES.items())


if __name__ == "__main__":
    servers.main()
