"""The secondary indexes of a golden cluster: how they are written, and their checks."""
import json
import pathlib
import unittest
from collections.abc import Sequence
from typing import Any

import servers
from golden_types import PLACES
from servers import Server, output_of
from stored_values import query_keys

BUCKETS = {"orders": {"placement": "/"}, "order-documents": {"type": "document"}}
UPDATED, IMPORTED = "orders-updated", "orders-imported"  # the checks write only to these buckets
INDEXES = {"recent": {"fields": ["customer", "-total"]}, "by-sku": {"fields": ["items.sku"]},
           "by-tenant": {"fields": ["total"], "delimiter": "/"}}
# A term of each JSON type, in ascending order.
TOTALS = {"h": None, "g": False, "f": True, "e": -2.5, "d": 9, "c": 10**20, "b": "10", "a": "é\0"}
# Queries whose first page was read before the upgrade, by their target.
PAGED = {"orders/recent": {"where": {"customer": "table"}}, "orders": {"where": {"customer": "log"}},
         "order-documents/by-tenant": {"prefix": "log/", "reverse": True}}


def put_order(node: Server, bucket: str, key: str, total: object, **headers: str) -> None:
    place, name = key.split("/")
    order = {"customer": place, "total": total, "items": [{"sku": name}, {"sku": place}]}
    response = node.put(key, json.dumps(order), "application/json", bucket, **headers)
    assert response.status < 300, (bucket, key, response)


def write_orders(node: Server, place: str) -> None:
    for bucket in (*BUCKETS, UPDATED):
        for name, total in (("a", "replaced"), ("deleted", 1), *TOTALS.items()):
            put_order(node, bucket, f"{place}/{name}", total)
        assert node.delete(f"{place}/deleted", bucket).status == 204
        if bucket != UPDATED:
            put_order(node, bucket, f"{place}/expired", 1, Ouro_TTL="3600")


def write_tables(nodes: list[Server]) -> None:
    """The rows of these keys come from a build, and those of later keys from their writes."""
    for bucket, properties in BUCKETS.items():
        servers.set_bucket(nodes, bucket, properties)
    write_orders(nodes[0], "table")
    servers.create_index(nodes, "orders", "dropped", {"fields": ["total"]})
    for bucket in (*BUCKETS, UPDATED, IMPORTED):
        for name, definition in INDEXES.items():
            servers.create_index(nodes, bucket, name, definition)
    nodes[0].call("DELETE", "/v1/indexes/orders/dropped")


def write_hints(node: Server, output: pathlib.Path, clock: dict[str, str]) -> dict[str, Any]:
    """The last writes, and an index that the stopped node has yet to build. Returns the cursors of PAGED."""
    write_orders(node, "hint")
    node.call("PUT", f"/v1/indexes/{UPDATED}/unbuilt", {"fields": ["customer"]})
    (output / "export-orders.ndjson").write_bytes(output_of(node.command("export", "orders", **clock)))
    return {"query_cursors": {target: node.call("POST", f"/v1/query/{target}", {**query, "limit": 3})["cursor"]
                              for target, query in PAGED.items()}}


def assert_indexes(test: unittest.TestCase, node: Server, bucket: str, places: Sequence[str], query: str = "") -> None:
    """Checks the definitions, and what write_orders() wrote."""
    def keys(index: str, **body: object) -> list[str]:
        return query_keys(node, f"{bucket}/{index}{query}", body)

    with test.subTest(node=node.name, bucket=bucket):
        listed = servers.wait_until_indexed(node, bucket)
        test.assertEqual({index["name"]: {field: index[field] for field in ("fields", "delimiter") if index.get(field)}
                          for index in listed}, INDEXES)
        test.assertEqual(keys("by-sku", where={"items.sku": "d"}), [f"{place}/d" for place in sorted(places)])
        for place in places:
            ascending = [f"{place}/{name}" for name in TOTALS]
            test.assertEqual(keys("by-tenant", prefix=f"{place}/"), ascending)
            test.assertEqual(keys("recent", where={"customer": place}), ascending[::-1])
            test.assertEqual(keys("recent", where={"customer": place, "total": {"gt": 0}}),
                             [f"{place}/c", f"{place}/d"])
            test.assertEqual(keys("by-sku", where={"items.sku": place}), sorted(ascending))


class IndexChecks:
    """Mixed into the Cluster of golden_test.py."""

    def test_every_node_lists_the_matches_of_every_index_in_order(self) -> None:
        for node in self.nodes:
            for bucket in BUCKETS:
                assert_indexes(self, node, bucket, PLACES, "?r=1")  # so that no other replica hides a missing row

    def test_a_query_cursor_continues_where_it_stopped(self) -> None:
        for target, query in PAGED.items():
            rest = query_keys(self.nodes[2], target, {**query, "cursor": self.expected["query_cursors"][target]})
            self.assertEqual([key[-1] for key in rest], list("defgh"), target)

    def test_a_write_replaces_the_stored_rows_of_its_key(self) -> None:
        node = self.nodes[2]
        for place in PLACES:
            put_order(node, UPDATED, f"{place}/d", -3, query="?w=3")
            page = node.call("POST", f"/v1/query/{UPDATED}/recent?r=3", {"where": {"customer": place}})
            self.assertEqual([item["key"][-1] for item in page["items"]], list("abcedfgh"))
            former = node.call("POST", f"/v1/query/{UPDATED}/recent?r=3", {"where": {"customer": place, "total": 9}})
            self.assertEqual(former["examined"], 0)

    def test_a_node_builds_the_index_that_was_declared_while_it_was_down(self) -> None:
        servers.wait_until_indexed(self.nodes[2], UPDATED)
        self.assertEqual(query_keys(self.nodes[2], f"{UPDATED}/unbuilt?r=1", {}),
                         sorted(f"{place}/{name}" for place in PLACES for name in TOTALS))

    def test_an_imported_export_file_is_indexed(self) -> None:
        output_of(self.nodes[0].command("import", self.release.cluster / "export-orders.ndjson", "--bucket", IMPORTED))
        assert_indexes(self, self.nodes[0], IMPORTED, PLACES)
