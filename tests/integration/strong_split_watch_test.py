#!/usr/bin/env python3
"""Watches and lists that are open while a strong bucket splits, on real nodes."""
import json

import cluster
from strong_api_test import StrongTest

KEYS = [f"p{number}/k" for number in range(12)]


class Follower:
    """A series of long polls, each on the next node."""

    def __init__(self, test, prefix, since):
        self.test, self.prefix, self.cursor, self.polls = test, prefix, since, 0
        self.seen = {key: [] for key in KEYS if key.startswith(prefix)}
        self.poll()

    def poll(self):
        self.polls += 1
        node = self.test.cluster.nodes[self.polls % 3]
        query = f"feed=longpoll&values=1&timeout=20&prefix={self.prefix}&since={self.cursor}"
        response = node.ask("GET", f"/v1/watch/{self.test.bucket}?{query}")
        self.test.assertEqual(response.status, 200, response)
        self.cursor = response.json()["cursor"]
        for event in response.json()["events"]:
            self.seen[event["key"]].append(int(event["value"]))

    def assert_saw(self, first, last):
        def has_all():
            self.poll()
            return all(last in values for values in self.seen.values())
        cluster.wait_until(has_all, 30, "the watch has the last write")
        self.test.assertEqual(self.seen, dict.fromkeys(self.seen, list(range(first, last + 1))))


class Splitting(StrongTest):
    def write_all(self, number):
        response = self.txn({"then": [{"op": "put", "key": key, "value": str(number)} for key in KEYS]})
        self.assertEqual(response.status, 200, response)

    def is_growing(self):
        status = self.node.ask("GET", f"/v1/shards/{self.bucket}").json()
        return len(status["shards"]) < 8 or "growth" in status

    def test_watches_see_each_write_once_and_in_order(self):
        made = self.create(shards=1, watch=True, placement="/")
        self.write_all(0)
        prefixes = ["", "p1", "p2/", "p3/", "p4/", "p5/"]
        live = [Follower(self, prefix, "now") for prefix in prefixes]
        followers = [(each, 1) for each in live + [Follower(self, prefix, "now") for prefix in prefixes]]
        raised = self.node.ask("PUT", f"/v1/buckets/{self.bucket}", json.dumps({**made, "shards": 8}))
        self.assertEqual(raised.status, 200, raised)
        number, growing = 0, True
        while growing:
            self.assertLess(number, 500, "the bucket does not grow")
            growing = self.is_growing()
            followers += [(Follower(self, "", "0"), number), (Follower(self, "", "now"), number + 1)]
            number += 1
            self.write_all(number)
            for follower in live:
                follower.poll()
            for query in ("", "?snapshot=1"):
                listed = self.node.ask("GET", f"/v1/kv/{self.bucket}{query}").json()
                self.assertEqual([item["key"] for item in listed["items"]], sorted(KEYS))
        for follower, first in followers:
            follower.assert_saw(first, number)


if __name__ == "__main__":
    cluster.main()
