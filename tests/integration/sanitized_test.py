#!/usr/bin/env python3
"""Whole nodes with two event loops each, under load, through a join, a restart, a doubling and a change of `n`.

The stages `address` and `thread` run it on their builds. It fails if a sanitizer reports anything, if a node does
not shut down cleanly, or if an acknowledged write is missing."""
import concurrent.futures
import http.client
import itertools
import json
import os
import pathlib
import tempfile
import threading
import unittest

from cluster import Process, commit_staged, wait_until

BUCKETS = {"values": '{"watch":true}', "counts": '{"type":"counter"}', "groups": '{"type":"set"}',
           "ordered": '{"conflict":"strong"}'}
SECONDS = 180
TABLE = {"BillingMode": "PAY_PER_REQUEST", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
         "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]}


def call_table(node, operation, **body):
    return node.ask("POST", "/", json.dumps({"TableName": "items", **body}),
                    {"X-Amz-Target": f"DynamoDB_20120810.{operation}"})


class Load:
    """Every kind of request, through one node, until `stop` is set."""

    def __init__(self, node, stop):
        self.node, self.stop, self.acknowledged = node.clone(), stop, []

    def run(self):
        for number in itertools.count():
            if self.stop.is_set():
                return
            try:
                self.step(f"{self.node.name}-{number}")
            except (OSError, http.client.HTTPException):  # the node is restarting
                self.stop.wait(0.2)

    def step(self, key):
        if self.node.put(key, key, bucket="values", query="?consistency=strict").status < 300:
            self.acknowledged.append(key)
        self.node.put("hot", key, bucket="values", Idempotency_Key=key)
        self.node.get("hot", bucket="values")
        self.node.ask("GET", "/v1/kv/values?limit=10")
        self.node.ask("POST", "/v1/kv/counts/c?add=1")
        self.node.ask("PATCH", "/v1/kv/groups/g", f'{{"add":["{key}"],"remove":["x"]}}')
        self.node.put(key, json.dumps({"name": key}), bucket="ordered")
        self.node.ask("POST", "/v1/update/ordered/name", '{"patch":{"seen":true}}')
        text = "x" * (300_000 if key.endswith("5") else 10)  # large bodies are decoded on another thread
        call_table(self.node, "PutItem", Item={"id": {"S": self.node.name}, "text": {"S": text}})
        call_table(self.node, "Scan", Limit=1)
        self.node.delete(key, bucket="ordered")
        poll = "/v1/watch/values?feed=longpoll&since=now&timeout=100"
        self.node.ask("GET", poll if key.endswith("0") else "/metrics")


class WholeNodes(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("ASAN_OPTIONS", "UBSAN_OPTIONS", "TSAN_OPTIONS"):
            os.environ[name] = f"{os.environ.get(name, '')}:log_path={self.directory}/report"
        self.processes = [Process(f"n{number}", self.directory / f"n{number}") for number in (1, 2, 3, 4)]
        for process in self.processes:
            process.arguments[process.arguments.index("--loops") + 1] = "2"
        self.addCleanup(self.shut_down)

    def shut_down(self):
        codes = [process.stop() for process in self.processes]
        self.assertEqual("".join(path.read_text()[:20_000] for path in self.directory.glob("report*")), "")
        self.assertEqual(set(codes) - {0, None}, set(), [each.text() for each in self.processes if each.log.exists()])

    def configure(self, bucket, properties):
        node = self.processes[0].node
        wait_until(lambda: node.ask("PUT", f"/v1/buckets/{bucket}", properties).status < 300, SECONDS, bucket)
        wait_until(lambda: node.ask("GET", "/v1/cluster").json()["change"] is None, SECONDS, "the change ends")

    def join(self, processes):
        for process in processes:
            process.start("--join", self.processes[0].peer)
        commit_staged(self.processes[0].node, SECONDS)

    def test_nodes_serve_and_change_without_a_report(self):
        first, second, third, fourth = self.processes
        # Few arcs, because each step of each arc is slow under a sanitizer.
        ring = self.directory / "ring.toml"
        ring.write_text(f'self = "n1"\n[cluster]\nid = "a1"\narcs = 16\n[[node]]\nid = 1\nname = "n1"\n'
                        f'host = "127.0.0.1"\nhttp_port = {first.node.port}\npeer_port = {first.node.port + 1}\n')
        first.arguments = ["serve", "--config", ring, "--data-dir", first.directory, "--loops", "2"]
        first.start()
        self.join([second, third])
        for bucket, properties in BUCKETS.items():
            self.configure(bucket, properties)
        index = first.node.ask("PUT", "/v1/indexes/ordered/name", '{"fields":["name"],"unique":true}')
        self.assertLess(index.status, 300, index)
        wait_until(lambda: call_table(first.node, "CreateTable", **TABLE).status < 500, SECONDS, "the table exists")
        stop = threading.Event()
        loads = [Load(process.node, stop) for process in (first, second, third)]
        for load in loads:
            self.addCleanup(load.node.disconnect)

        def await_progress():
            before = [len(load.acknowledged) for load in loads]
            wait_until(lambda: all(len(load.acknowledged) > count + 10 for load, count in zip(loads, before)),
                       SECONDS, "every node acknowledges writes")

        with concurrent.futures.ThreadPoolExecutor(len(loads)) as pool:
            running = [pool.submit(load.run) for load in loads]
            try:
                await_progress()
                self.configure("ordered", '{"conflict":"strong","shards":2}')
                self.assertEqual(third.stop(), 0, third.text())
                third.start()
                self.join([fourth])
                self.configure("values", '{"n":4}')
                await_progress()
            finally:
                stop.set()
            for each in running:
                each.result()
        self.assertEqual(call_table(first.node, "Scan", Select="COUNT").json().get("Count"), len(loads))
        for key in itertools.chain.from_iterable(load.acknowledged for load in loads):
            self.assertEqual(fourth.node.get(key, bucket="values", query="?consistency=strict").body, key.encode())


if __name__ == "__main__":
    unittest.main()
