#!/usr/bin/env python3
"""Requests whose cost must not multiply with the size of the data, each against a similar one that is cheap."""
import pathlib

from cluster import main
from dynamodb_fixture import DynamoDBTest
from indexes_test import create, ok, store


class Cost(DynamoDBTest):
    size = 1

    def cpu_time(self):
        threads = pathlib.Path(f"/proc/{self.cluster.pid('n1')}/task").glob("*/schedstat")
        return sum(int(thread.read_text().split()[0]) for thread in threads)

    def cost(self, call, *arguments, **options):
        before = self.cpu_time()
        call(*arguments, **options)
        return self.cpu_time() - before

    def cost_of_post(self, path, body):
        return min(self.cost(ok, self.cluster.nodes[0], "POST", path + "?timeout=60000", body) for _ in range(3))

    def test_alternatives_on_a_long_array_cost_about_as_much_as_a_list(self):
        node, codes = self.cluster.nodes[0], list(range(100, 130))
        ok(node, "PUT", "/v1/buckets/sensors", {"conflict": "strong"})
        store(node, "sensors", {"day": {"samples": [at % 100 for at in range(30_000)]}})
        listed, alternatives = (
            self.cost_of_post("/v1/txn/sensors", {"compare": [{"key": "day", "where": where}]})
            for where in ({"samples": {"in": codes}}, {"any": [{"samples": code} for code in codes]}))
        self.assertLess(alternatives, 4 * listed)

    def test_a_list_with_gaps_costs_about_as_much_as_one_without(self):
        node = self.cluster.nodes[0]
        ok(node, "PUT", "/v1/buckets/posts", {"conflict": "strong"})
        store(node, "posts", {"post": {"tags": list(range(800))}})
        create(node, "posts/tags", {"fields": ["tags"]})
        dense, sparse = ({"where": {"tags": {"in": list(tags)}}} for tags in (range(400), range(0, 800, 2)))
        path = "/v1/query/posts/tags"
        self.assertEqual([item["key"] for item in ok(node, "POST", path, sparse)["items"]], ["post"])
        self.assertLess(self.cost_of_post(path, sparse), 4 * self.cost_of_post(path, dense))

    def test_adding_to_and_removing_from_a_wide_map_cost_about_as_much_as_replacing(self):
        table, key, names = self.table(), {"id": "poll"}, [f"m.a{at}" for at in range(250)]
        table.put_item(Item={**key, "v": 1, "m": {f"b{at}": 1 for at in range(10_000)}})
        setting, removal = "SET " + ",".join(f"{name}=v" for name in names), "REMOVE " + ",".join(names)
        rounds = [[self.cost(table.update_item, Key=key, UpdateExpression=each) for each in (setting, setting, removal)]
                  for _ in range(3)]
        adding, replacing, removing = map(min, zip(*rounds))
        self.assertLess(max(adding, removing), 3 * replacing)


if __name__ == "__main__":
    main()
