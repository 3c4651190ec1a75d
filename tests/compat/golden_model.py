"""Compares a running golden cluster with what its release wrote. Only keys that no test changes are read."""
import datetime
import unittest

import golden_composite_keys
import golden_indexes
import golden_large_values
import golden_strong_indexes
import golden_tables
import servers
from golden_additions import access_of, with_relative_expiry
from golden_cluster import WRITTEN_AT
from golden_documents import assert_documents
from golden_types import PLACES, assert_every_type
from releases import Release
from servers import Server
from stored_values import read_values, unexpired

OWN_COPY = "?r=1&pr=1"  # a replica responds from its own copy, so all copies are checked
ENTRIES_PER_SNAPSHOT = 256


def assert_values(test: unittest.TestCase, release: Release, node: Server, skipped: tuple[str, ...] = ()) -> None:
    for record in release.expected["keys"]:
        if record["bucket"] not in ("contexts", *skipped):
            with test.subTest(node=node.name, bucket=record["bucket"], key=record["key"]):
                test.assertEqual(read_values(node, record["bucket"], record["key"], OWN_COPY),
                                 unexpired(record["values"]))


def assert_strong_values(test: unittest.TestCase, release: Release, node: Server) -> None:
    servers.wait_until_available([node], "bank")
    written = datetime.date.fromtimestamp(WRITTEN_AT)
    start = written if release.counts_downtime else datetime.date.today()
    for record in release.expected["strong_keys"]:
        if record["bucket"] == "bank":
            test.assertEqual(with_relative_expiry(read_values(node, "bank", record["key"]), start),
                             with_relative_expiry(record["values"], written), (node.name, record["key"]))


def assert_model(test: unittest.TestCase, release: Release, nodes: list[Server], is_complete: bool = True) -> None:
    """Unless the cluster `is_complete`, n3 is lost, and with it a part of the bucket that has one replica."""
    expected = release.expected
    for node in nodes:
        assert_values(test, release, node, () if is_complete else ("single",))
        if release.has_types:
            assert_every_type(test, node, PLACES, query=OWN_COPY)
        if release.has_indexes:
            assert_documents(test, node, PLACES, OWN_COPY)
            for bucket in golden_indexes.BUCKETS:
                golden_indexes.assert_indexes(test, node, bucket, PLACES, "?r=1")
        if release.has_value_files:
            servers.wait_until_available([node], "large-strong")
            golden_large_values.assert_written(test, node, PLACES, "?r=1")
    # The rest comes from the metadata and from the leaders of shards, whichever node is asked.
    node = nodes[-1]
    if release.has_security:
        test.assertEqual(access_of(node, expected), {kind: expected[kind] for kind in ("roles", "users")})
    if release.has_strong_buckets:
        assert_strong_values(test, release, node)
    if release.has_dynamodb:
        golden_tables.assert_written(test, node, PLACES)
        golden_strong_indexes.assert_written(test, node, PLACES)
    if release.has_merged_hints:
        golden_composite_keys.assert_written(test, node, PLACES)


def write_metadata_snapshot(nodes: list[Server]) -> None:
    """Changes a bucket until every node has replaced its metadata log with a snapshot."""
    for number in range(ENTRIES_PER_SNAPSHOT + 44):
        body = f'{{"siblings_max":{8 + number % 2}}}'
        servers.wait_until(lambda: nodes[0].ask("PUT", "/v1/buckets/filler", body, servers.JSON).status < 300,
                           "the bucket is changed")
    servers.wait_until_connected(nodes)
