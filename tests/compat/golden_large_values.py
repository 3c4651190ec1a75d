"""The values of a golden cluster that belong in value files: how they are written, and their checks."""
import unittest
from collections.abc import Sequence

import servers
from golden_types import PLACES
from servers import Server

BUCKETS = {"large": {"quota": 1 << 30}, "large-strong": {"conflict": "strong", "shards": 1, "quota": 1 << 30}}
# The log does not compress, so only a flushed value is long enough to have several chunks.
SIZES = {"table": 70_000, "log": 1500, "hint": 1500}


def value_of(place: str) -> bytes:
    return f"{place} begins".encode().ljust(SIZES[place] - 4, b".") + b"ends"


def create(nodes: list[Server]) -> None:
    for bucket, properties in BUCKETS.items():
        servers.set_bucket(nodes, bucket, properties)


def write(node: Server, place: str) -> None:
    servers.wait_until_available([node], "large-strong")
    for bucket in BUCKETS:
        assert node.put(place, value_of(place), "application/octet-stream", bucket).status == 201


def assert_written(test: unittest.TestCase, node: Server, places: Sequence[str], query: str = "") -> None:
    """`query` applies to the eventual bucket."""
    for bucket, properties in BUCKETS.items():
        test.assertLessEqual(properties.items(), node.call("GET", f"/v1/buckets/{bucket}").items())
        test.assertEqual({item["key"]: item["size"] for item in node.call("GET", f"/v1/kv/{bucket}")["items"]},
                         {place: SIZES[place] for place in places})
    for place in places:
        for target in (f"/v1/kv/large/{place}{query}", f"/v1/kv/large-strong/{place}"):
            test.assertTrue(node.ask("GET", target).body == value_of(place), target)
            test.assertEqual(node.ask("GET", target, None, {"Range": "bytes=-5"}).body, b".ends", target)


class LargeValueChecks:
    """Mixed into the Cluster of golden_test.py."""

    def test_every_node_reads_large_values_whole_and_in_part(self) -> None:
        for node in self.nodes:
            assert_written(self, node, PLACES, "?r=1")
