"""A golden strong bucket that has grown, with indexes, unique values and decimals: how it is written, and its checks.

No check changes it for good.
"""
import json
import unittest
from collections.abc import Sequence
from typing import Any

import servers
from golden_types import PLACES
from servers import Server, output_of
from shard_load import has_grown
from stored_values import query_keys

BUCKET, SHARDS = "members", 2
NAMES = "abcdef"
INDEXES = {"email": {"fields": ["email"], "ignore_case": ["email"], "unique": True, "prefix": "user/"},
           "ranking": {"fields": ["place", "-rank"]}}
PAGED = {"where": {"place": "table"}}
BALANCE = "0.30000000000000000000000001"


def put_user(node: Server, key: str, email: str, **fields: object) -> servers.cluster.Answer:
    return node.put(f"user/{key}", json.dumps({"email": email, **fields}), "application/json", BUCKET)


def create(nodes: list[Server]) -> None:
    servers.set_bucket(nodes, BUCKET, {"conflict": "strong", "shards": 1, "shard_mib": 512})
    servers.wait_until_available(nodes, BUCKET)
    for name, definition in INDEXES.items():
        servers.create_index(nodes, BUCKET, name, definition)


def write(node: Server, place: str) -> None:
    """The bucket doubles its shards after the first keys."""
    servers.wait_until_available([node], BUCKET)
    assert put_user(node, f"{place}/a", f"Former@{place}").status == 201
    for rank, name in enumerate(NAMES):
        assert put_user(node, f"{place}/{name}", f"É{name}@{place}", place=place, rank=rank).status < 300
    for amount in ("0.1", "0.20000000000000000000000001"):
        node.call("POST", f"/v1/kv/{BUCKET}/balance/{place}?add={amount}&decimal=1")
    if place == "table":
        output_of(node.command("bucket", "set", BUCKET, f"shards={SHARDS}"))
        servers.wait_until(lambda: has_grown(node, BUCKET, SHARDS), f"{BUCKET} has grown")


def held_by_clients(node: Server) -> dict[str, Any]:
    return {"strong_query_cursor": node.call("POST", f"/v1/query/{BUCKET}/ranking", {**PAGED, "limit": 2})["cursor"]}


def assert_written(test: unittest.TestCase, node: Server, places: Sequence[str]) -> None:
    """Checks the definitions, and what write() wrote."""
    servers.wait_until_available([node], BUCKET)
    test.assertEqual({index["name"]: {field: index[field] for field in INDEXES[index["name"]]}
                      for index in servers.wait_until_indexed(node, BUCKET)}, INDEXES)
    for place in places:
        test.assertEqual(node.get(f"balance/{place}", BUCKET).body.decode(), BALANCE)
        test.assertEqual(query_keys(node, f"{BUCKET}/ranking", {"where": {"place": place}}),
                         [f"user/{place}/{name}" for name in reversed(NAMES)])
        for name in NAMES:
            duplicate = put_user(node, "new", f"é{name}@{place}")
            test.assertEqual((duplicate.status, duplicate.json()["code"]), (409, "unique_violation"))
        test.assertEqual(put_user(node, "new", f"former@{place}").status, 201)
        test.assertEqual(node.delete("user/new", BUCKET).status, 204)


class StrongIndexChecks:
    """Mixed into the Cluster of golden_test.py."""

    def test_a_grown_bucket_keeps_its_indexes_unique_values_and_decimals(self) -> None:
        for node in self.nodes:
            assert_written(self, node, PLACES)

    def test_a_query_cursor_of_a_strong_bucket_continues_where_it_stopped(self) -> None:
        rest = query_keys(self.nodes[2], f"{BUCKET}/ranking", {**PAGED, "cursor": self.expected["strong_query_cursor"]})
        self.assertEqual([key[-1] for key in rest], list("dcba"))
