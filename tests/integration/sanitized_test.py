#!/usr/bin/env python3
"""Whole nodes with two event loops each, under load, and the commands that have several threads.

The stages `address` and `thread` run it on their builds. It fails if a sanitizer reports anything in any process,
if a node does not shut down cleanly, or if an acknowledged write is missing."""
import concurrent.futures
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import unittest.mock

from cluster import OURO, SLOWDOWN_MAX, Process, commit_staged, free_ports, run_ouro, wait_until
from continuous_backup_test import text_of

BUCKETS = {"values": '{"watch":true}', "counts": '{"type":"counter"}', "groups": '{"type":"set"}',
           "ordered": '{"conflict":"strong"}'}
SECONDS = 180
TABLE = {"BillingMode": "PAY_PER_REQUEST", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
         "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]}
HANDLER = pathlib.Path(__file__).resolve().parents[2] / "examples" / "python" / "stream_handler.py"
FOLLOWED = {"plain": '{"conflict":"lww","history":3600}',
            "ledger": '{"conflict":"strong","shards":2,"history":3600,"old_values":true}'}
LARGE = 64 << 10
# Testing so many conditions on a large document needs another thread.
WHERE = {"any": [{f"field{number}": "the expected value"} for number in range(12)]}
DOCUMENT = json.dumps({"field11": "the expected value", "text": "x" * LARGE})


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


class LightLoad(Load):
    """Batches, history and work that leaves the event loop. It rests in between, so that commands get the CPU."""

    # The last of each is text that a successful response has.
    REQUESTS = [
        ("POST", "/v1/batch", {"ops": [{"op": "put", "bucket": bucket, "key": f"busy{number}", "value": "v"}
                                       for bucket in FOLLOWED for number in range(3)]}, b'"status":20'),
        ("POST", "/v1/txn/ledger", {"compare": [{"key": "document", "where": WHERE}]}, b'"succeeded":true'),
        *(("POST", f"/v1/query/{bucket}", {"where": WHERE, "prefix": "doc"}, b'"document"') for bucket in FOLLOWED),
        *(("GET", f"/v1/kv/{bucket}?prefix=k5&values=1", None, b'"k59"') for bucket in FOLLOWED),
        *(("GET", f"/v1/history/{bucket}", None, b'"history":3600') for bucket in FOLLOWED)]

    def step(self, key):
        for method, path, body, expected in self.REQUESTS:
            began = time.monotonic()
            if expected in self.node.ask(method, path, body and json.dumps(body)).body:
                self.acknowledged.append(path)
            self.stop.wait(0.1 + min(4 * (time.monotonic() - began), 2))

    def unserved(self):
        return {request[1] for request in self.REQUESTS} - set(self.acknowledged)


def eventually(attempt, what):
    """The first true result of `attempt`, whose requests may time out."""
    def holds():
        with contextlib.suppress(TimeoutError):
            return attempt()
    return wait_until(holds, SECONDS, what, interval=1)


def succeed(node, method, path, body=None):
    answers = []
    eventually(lambda: answers.append(node.ask(method, path, body)) or answers[-1].status < 300,
               lambda: f"{method} {path}: {answers[-1:]}")
    return answers[-1]


def metric(node, series):
    return float(succeed(node, "GET", "/metrics").body.decode().split(f"\nouro_{series} ")[1].split()[0])


def has_dictionary(database):
    """The end marker of such a value file has a payload of four bytes: the size of its dictionary."""
    with contextlib.suppress(FileNotFoundError):  # collected meanwhile
        markers = (path.read_bytes()[-16:-8] for path in database.glob("*.val"))
        return any(marker[:4] == b"\x08\0\0\0" and any(marker[4:]) for marker in markers)


class SanitizedTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(unittest.mock.patch.dict(os.environ))  # nodes and commands inherit it
        for name in ("ASAN_OPTIONS", "UBSAN_OPTIONS", "TSAN_OPTIONS"):
            os.environ[name] = f"{os.environ.get(name, '')}:log_path={self.directory}/report"
        self.processes = [Process(f"n{number}", self.directory / f"n{number}") for number in (1, 2, 3, 4)]
        for process in self.processes:
            process.arguments[process.arguments.index("--loops") + 1] = "2"
        self.addCleanup(self.shut_down)

    def assert_no_report(self):
        if reports := "".join(path.read_text()[:20_000] for path in self.directory.glob("report*")):
            self.fail(reports)

    def shut_down(self):
        codes = [process.stop() for process in self.processes]
        self.assert_no_report()
        self.assertEqual(set(codes) - {0, None}, set(), [each.text() for each in self.processes if each.log.exists()])

    def configure(self, bucket, properties):
        node = self.processes[0].node
        wait_until(lambda: node.ask("PUT", f"/v1/buckets/{bucket}", properties).status < 300, SECONDS, bucket)
        wait_until(lambda: node.ask("GET", "/v1/cluster").json()["change"] is None, SECONDS, "the change ends")

    def join(self, processes):
        for process in processes:
            process.start("--join", self.processes[0].peer)
        commit_staged(self.processes[0].node, SECONDS)

    def bootstrap(self):
        first = self.processes[0]
        # Few arcs, because each step of each arc is slow under a sanitizer.
        ring = self.directory / "ring.toml"
        ring.write_text(f'self = "n1"\n[cluster]\nid = "a1"\narcs = 16\n[[node]]\nid = 1\nname = "n1"\n'
                        f'host = "127.0.0.1"\nhttp_port = {first.node.port}\npeer_port = {first.node.port + 1}\n')
        first.arguments = ["serve", "--config", ring, "--data-dir", first.directory, "--loops", "2"]
        first.start()


class WholeNodes(SanitizedTest):
    """A join, a restart, a doubling and a change of `n`."""

    def test_nodes_serve_and_change_without_a_report(self):
        first, second, third, fourth = self.processes
        self.bootstrap()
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


class Features(SanitizedTest):
    """The features that use worker threads or cross event loops. They share a cluster, which is slow to start."""

    def setUp(self):
        super().setUp()
        del self.processes[3:]
        self.node = self.processes[0].node
        self.flags = ["--node", ",".join(f"127.0.0.1:{process.node.port}" for process in self.processes)]
        self.backups = self.directory / "backups"
        self.backups.mkdir()

    def command(self, *words, stdin=b""):
        """Its output. It is repeated if it fails, as it may on slow nodes, but not if it crashes."""
        def attempt():
            done = run_ouro(*words, stdin=stdin, timeout=SECONDS * SLOWDOWN_MAX)
            if done.returncode == 0:
                return done
            self.assert_no_report()
            self.assertGreater(done.returncode, 0, done.stderr)
            print("repeating", *words[:2], "after", done.stderr.decode(), file=sys.stderr)
        return eventually(attempt, words).stdout

    def spawn(self, name, *words):
        path = self.directory / f"{name}.log"
        with open(path, "wb") as log:
            process = subprocess.Popen(words, stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        process.output = path.read_text
        return process

    def interrupt(self, process):
        self.assertIsNone(process.poll(), process.output())
        process.terminate()
        # A follower gives up with 1 if stopping takes two seconds.
        if process.wait(SECONDS) != 1 or "interrupted" not in process.output():
            self.assertEqual(process.returncode, 0, process.output())

    def write(self, bucket, values):
        for key, value in values.items():
            succeed(self.node, "PUT", f"/v1/kv/{bucket}/{key}", value)

    def assert_values(self, bucket, values):
        for key, value in values.items():
            self.assertTrue(succeed(self.processes[1].node, "GET", f"/v1/kv/{bucket}/{key}").body == value,
                            f"{bucket}/{key}")

    def join_with_bulk_loads(self):
        """Each bucket is named after its database, and is just large enough to bypass the receivers' logs."""
        counts = {"data": 112, "strong": 16}
        self.configure("strong", '{"conflict":"strong","shards":1}')
        self.configure("data", '{"conflict":"lww"}')
        for bucket, count in counts.items():
            self.write(bucket, {f"k{number}": os.urandom(LARGE) for number in range(count)})
        self.join(self.processes[1:])
        for bucket, count in counts.items():
            logged, loaded = min([metric(process.node, f'storage_{kind}{{db="{bucket}"}}')
                                  for kind in ("log_bytes_total", "value_bytes")] for process in self.processes[1:])
            self.assertLess(logged, count * LARGE, bucket)
            self.assertGreater(loaded, 0, bucket)
            succeed(self.node, "DELETE", f"/v1/buckets/{bucket}")

    def compact(self, values):
        self.command("node", "compact", *self.flags)
        for database in ("data", "strong"):
            eventually(lambda: any(has_dictionary(process.directory / database) for process in self.processes),
                       f"{database} has a dictionary")
            self.assertGreater(metric(self.node, f'storage_compactions_total{{db="{database}"}}'), 0)
        for bucket in FOLLOWED:
            self.assert_values(bucket, values)

    def queue_for_memory(self):
        """Uploads that are only announced use up the budget for bodies, which all loops share."""
        def upload(key):
            node = self.node.clone()
            self.addCleanup(node.disconnect)
            succeed(node, "PUT", f"/v1/kv/plain/{key}", values[key])

        values = {f"queued{number}": os.urandom(LARGE) for number in range(6)}
        with concurrent.futures.ThreadPoolExecutor(len(values)) as pool, contextlib.ExitStack() as stalled:
            for _ in range(9):
                wire = stalled.enter_context(contextlib.closing(self.node.connect()))
                wire.request("PUT", "/v1/kv/plain/stalled?timeout=60000", headers={"Content-Length": 8 << 20})
            eventually(lambda: metric(self.node, "http_bodies_waiting") > 0, "the budget is used up")
            uploads = pool.map(upload, values)
            eventually(lambda: metric(self.node, "http_bodies_waiting") > 2, "uploads wait")
        list(uploads)
        self.assert_values("plain", values)

    def await_log(self, follower):
        """The newest restorable time of each bucket, once all are later than this call."""
        def later_ends():
            self.assertIsNone(follower.poll(), follower.output())
            intervals = json.loads(self.command("backup", "list", self.backups, "--json")).get("intervals", [])
            ends = {each["bucket"]: text_of(each["to_us"]) for each in intervals if each["to_us"] > now}
            return ends.keys() >= FOLLOWED.keys() and ends

        now = succeed(self.node, "GET", "/v1/backup").json()["time_us"]
        return eventually(later_ends, follower.output)

    def follow_and_restore(self, values):
        follower = self.spawn("follower", OURO, "backup", "follow", self.backups, "--interval", "1s", *self.flags)
        eventually(lambda: "restorable" in follower.output() or follower.poll(), follower.output)
        self.await_log(follower)
        for bucket in FOLLOWED:
            self.write(bucket, {"logged": b"before"})
        self.await_log(follower)  # the next round begins after these writes
        times = self.await_log(follower)
        for bucket in FOLLOWED:
            self.write(bucket, {"logged": b"after"})
            succeed(self.node, "DELETE", f"/v1/kv/{bucket}/k0")
        self.await_log(follower)
        self.interrupt(follower)
        since = times["ledger"].replace("+00:00", "Z")
        watch = f"/v1/watch/ledger?feed=longpoll&timeout=5000&prefix=logged&values=1&old=1&since={since}"
        eventually(lambda: b'"before"' in succeed(self.node, "GET", watch).body, "the history has the old value")
        for bucket in FOLLOWED:
            restore = ("backup", "restore", self.backups, "--bucket", bucket, "--at", times[bucket], *self.flags)
            self.command(*restore, "--as", f"{bucket}-copy", "--yes")
            self.assert_values(f"{bucket}-copy", {**values, "logged": b"before"})
            self.command(*restore, "--only-missing")
            self.assert_values(bucket, {"k0": values["k0"], "logged": b"after"})

    def convert(self, bucket, values):
        self.command("bucket", "convert", bucket, "conflict=strong", "shards=2", "--yes", *self.flags)
        eventually(lambda: self.node.ask("GET", f"/v1/buckets/{bucket}").json().get("conflict") == "strong", bucket)
        self.assert_values(bucket, values)

    def stream_a_table(self):
        self.configure("dynamodb", '{"conflict":"strong","type":"dynamodb","shards":2}')
        self.configure("triggers", '{"conflict":"strong","shards":1}')
        stream = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
        eventually(lambda: b"InUse" in call_table(self.node, "CreateTable", **TABLE, StreamSpecification=stream).body,
                   "the table exists")
        items = [{"id": {"S": str(number)}} for number in range(30)]
        flags = [*self.flags, "--timeout", "60s"]
        self.command("import", "-", "--table", "items", *flags,
                     stdin="".join(json.dumps({"Item": item}) + "\n" for item in items).encode())
        exported = self.command("export", "--table", "items", *flags).splitlines()
        self.assertCountEqual([json.loads(line)["Item"] for line in exported], items)
        port = free_ports(1)
        handler = self.spawn("handler", sys.executable, HANDLER, str(port))
        trigger = self.spawn("trigger", OURO, "trigger", "items", "--name", "test", "--from", "oldest", "--batch", "4",
                             "--ttl", "60", "--url", f"http://127.0.0.1:{port}/", *flags)
        eventually(lambda: call_table(self.node, "DeleteItem", Key=items[0]).status == 200, "an item is deleted")
        changes = [f"INSERT {json.dumps(item)}" for item in items] + [f"REMOVE {json.dumps(items[0])}"]
        eventually(lambda: all(change in handler.output() for change in changes) or trigger.poll(), trigger.output)
        self.interrupt(trigger)

    def test_features_work_without_a_report(self):
        self.bootstrap()
        self.join_with_bulk_loads()
        common = os.urandom(3000)
        similar = {f"k{number}": common + os.urandom(100) for number in range(60)}
        sample = dict(list(similar.items())[::6])
        for bucket, properties in FOLLOWED.items():
            self.configure(bucket, properties)
            self.write(bucket, {**similar, "document": DOCUMENT})
        stop = threading.Event()
        loads = [LightLoad(process.node, stop) for process in self.processes]
        for load in loads:
            self.addCleanup(load.node.disconnect)
        with concurrent.futures.ThreadPoolExecutor(len(loads)) as pool:
            running = [pool.submit(load.run) for load in loads]
            try:
                self.compact(sample)
                self.queue_for_memory()
                self.follow_and_restore(sample)
                self.convert("plain-copy", sample)
                self.stream_a_table()
                for load in loads:
                    eventually(lambda: not load.unserved(), load.unserved)
            finally:
                stop.set()
            for each in running:
                each.result()


if __name__ == "__main__":
    unittest.main()
