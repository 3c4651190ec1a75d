#!/usr/bin/env python3
"""A query of a strong bucket gives the result that it gives in an eventual bucket with the same documents."""
import json
import random

from cluster import ClusterTest, main
from indexes_test import create, ok, store

INDEXES = {
    "n": {"fields": ["-n", "name"], "ignore_case": ["name"]},
    "tags": {"fields": ["tags"]},
    "lines": {"fields": ["lines.sku", "lines.count"]},
    "tenant": {"fields": ["n"], "delimiter": ":"},
    "id": {"fields": ["-id", "name"], "ignore_case": ["name"]},
}
CONDITIONS = [
    {}, {"n": 3}, {"n": {"gt": 2, "lte": 6}}, {"n": {"in": [1, 8, None]}}, {"n": {"ne": 4}}, {"n": {"exists": False}},
    {"n": 2, "name": {"prefix": "A"}}, {"tags": {"gte": 3}}, {"all": [{"tags": 1}, {"tags": 2}]},
    {"any": [{"n": 1}, {"tags": 5}]}, {"lines.sku": "a", "lines.count": 2},
    {"lines": {"element": {"sku": "a", "count": {"gt": 0}}}},
    {"id": 1000, "name": "ZOE"}, {"id": 1000, "name": "zoe", "n": 7}, {"id": 1001, "name": "zoe"},
]


def documents():
    pick = random.Random(1)
    found = {"t0:large": {"id": 1000, "name": "Zoe", "tags": list(range(2, 1200))}}
    for at in range(80):
        lines = [{"sku": pick.choice("ab"), "count": pick.randrange(3)} for _ in range(pick.randrange(3))]
        found[f"t{at % 3}:{at}"] = {"id": at, "n": pick.randrange(10), "name": pick.choice(["ann", "Al", "bob"]),
                                    "tags": pick.sample(range(7), pick.randrange(4)), "lines": lines}
    return found


def matches(node, path, body):
    found = []
    while True:
        page = ok(node, "POST", f"/v1/query/{path}", body)
        found += [(item["key"], item["document"]) for item in page["items"]]
        if not page["more"]:
            return found
        body = {**body, "cursor": page["cursor"]}


class SameResults(ClusterTest):
    def test_every_condition_order_and_total_through_every_kind_of_index(self):
        node = self.cluster.nodes[0]
        ok(node, "PUT", "/v1/buckets/strong", {"conflict": "strong", "shards": 4})
        for bucket in "strong", "eventual":
            store(node, bucket, documents())
            for name, definition in INDEXES.items():
                unique = {"unique": True} if (bucket, name) == ("strong", "id") else {}
                create(node, f"{bucket}/{name}", {**definition, **unique})
        compared = 0
        for name in INDEXES:
            for where in CONDITIONS:
                body = {"where": where, "prefix": "t0:" if name == "tenant" else ""}
                with self.subTest(index=name, where=json.dumps(where)):
                    for reverse, options in (False, ""), (True, ""), (True, "?snapshot=1"):
                        listed = {**body, "reverse": reverse, "fields": ["n"]}
                        expected = matches(node, f"eventual/{name}", listed)
                        self.assertEqual(matches(node, f"strong/{name}{options}", {**listed, "limit": 17}), expected)
                        compared += len(expected)
                    summed = {**body, "sum": "n", "max": "id", "group_by": "name"}
                    totals = [ok(node, "POST", f"/v1/query/{each}/{name}", summed) for each in ("strong", "eventual")]
                    self.assertEqual(*[{**each, "examined": 0} for each in totals])
        self.assertGreater(compared, 1000)


if __name__ == "__main__":
    main()
