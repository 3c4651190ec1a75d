#!/usr/bin/env python3
"""What a node knows reaches the user: slow requests, warnings and remedies."""
import collections
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

from access_test import send
from cluster import ClusterTest, Process, main, run_ouro, wait_until

PYTHON_CLIENT = pathlib.Path(__file__).resolve().parents[2] / "clients/python/src"


def puts(bucket, values):
    return {"ops": [{"op": "put", "bucket": bucket, "key": f"k{i}", "value": value} for i, value in enumerate(values)]}


class SlowRequests(ClusterTest):
    """It makes fewer requests than a minute keeps, so all are listed."""

    size = 1
    environment = {"OURO_SLOW_REQUEST_MS": "1"}

    def records(self, name, method, path, body=None, **headers):
        node = self.cluster.nodes[0]
        answer = node.ask(method, path, body and json.dumps(body), {"X-Request-Id": name, **headers})
        self.assertLess(answer.status, 300, answer)
        listed = node.ask("GET", "/v1/slow")
        self.assertNotIn(b"secret", listed.body)
        return [each for each in listed.json()["nodes"][0]["requests"] if each["request_id"] == name]

    def assert_one(self, records, **expected):
        self.assertEqual([{name: each.get(name) for name in expected} for each in records], [expected], records)
        stages = records[0]["stages_us"]
        self.assertGreaterEqual(records[0]["time_us"], stages.get("queue", 0) + stages["coordinate"])
        self.assertRegex(records[0]["address"], r"^127\.")

    def test_each_request_has_one_record_and_the_log_has_no_names(self):
        batch = puts("orders", [{"coupon": "secret"}] * 1000)
        self.assert_one(self.records("load", "POST", "/v1/batch", batch, **{"User-Agent": 'a "b"'}), bucket="orders",
                        route="/v1/batch", operations=1000, request_bytes=len(json.dumps(batch)), user_agent='a "b"')
        self.assert_one(self.records("put", "PUT", "/v1/kv/orders/ann%2F1", {"a": "secret"}), key="ann/1", status=201)
        self.assert_one(self.records("get", "GET", "/v1/kv/orders/k1", **{"User-Agent": "\xff" * 200}),
                        key="k1", op="get", operations=None, user_agent="\ufffd" * 120)
        where = {"coupon": "secret!", "any": [{"a.b": 1}]}
        self.assert_one(self.records("query", "POST", "/v1/query/orders?timeout=60000", {"where": where}),
                        fields=["coupon", "a.b"], examined=1001, index=None)
        pages = self.records("stream", "GET", "/v1/kv/orders", Accept="application/x-ndjson")
        self.assertEqual(sum(page.get("examined", 0) for page in pages), 1001)
        log = self.cluster.nodes[0].ask("GET", "/v1/log").body.decode()
        self.assertIn("slow request", log)
        self.assertNotRegex(log, "secret|coupon|ann/1")
        self.assertIn(b"examined=1001", run_ouro("debug", "slow", *self.cluster.cli_flags()).stdout)

    def test_strong_requests_are_listed_but_a_watch_is_not(self):
        self.records("create", "PUT", "/v1/buckets/bank", {"conflict": "strong", "shards": 1, "watch": True})
        txn = {"then": [{"op": "put", "key": key, "value": "secret"} for key in "ab"]}
        self.assert_one(self.records("txn", "POST", "/v1/txn/bank?timeout=30000", txn), operations=2, key="a")
        self.assertEqual(self.records("watch", "GET", "/v1/watch/bank?feed=longpoll&timeout=500"), [])

    def test_a_table_scan_names_its_table_and_its_filter(self):
        def call(action, **body):
            return self.records(action, "POST", "/", {"TableName": "Songs", **body},
                                **{"X-Amz-Target": f"DynamoDB_20120810.{action}"})
        call("CreateTable", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}], BillingMode="PAY_PER_REQUEST",
             AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
        self.assert_one(call("PutItem", Item={"id": {"S": "1"}, "a": {"S": "secret"}}), action="PutItem", op="put")
        self.assert_one(call("Scan", FilterExpression="a = :a", ExpressionAttributeValues={":a": {"S": "secret"}}),
                        key="Songs/", fields=["a"], examined=1)


class ManyLoops(unittest.TestCase):
    def test_the_reports_of_a_node_do_not_grow_with_its_loops(self):
        directory = tempfile.TemporaryDirectory(prefix="ouro-test-")
        self.addCleanup(directory.cleanup)
        process = Process("n1", pathlib.Path(directory.name) / "n1")
        process.arguments[process.arguments.index("--loops") + 1] = "12"
        self.addCleanup(process.stop)
        process.start()
        for i in range(4000):
            if i % 40 == 0:
                process.node.disconnect()  # connections are spread over the loops
            process.node.get(f"k{i}")
        slow, hot = (process.node.ask("GET", path).json()["nodes"][0] for path in ("/v1/slow", "/v1/hot-keys"))
        minutes = collections.Counter(each["at"][:len("2000-01-01T00:00")] for each in slow["requests"])
        self.assertEqual(max(minutes.values()), 128)
        self.assertEqual(len(hot["keys"]), 200)


class Warnings(ClusterTest):
    size = 1

    def setUp(self):
        self.node = self.cluster.nodes[0]

    def errors_of(self, *arguments):
        done = run_ouro(*arguments, *self.cluster.cli_flags())
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stderr.decode()

    def assert_warns(self, text, *arguments):
        """Repeats the command, because a busy node omits a warning that needs a further read."""
        wait_until(lambda: self.errors_of(*arguments).count(text) == 1, 30, f"{arguments} warns once of {text}", 1)

    def test_an_unknown_bucket_is_named(self):
        for command in "scan", "export":
            self.assert_warns("is unknown", command, "sesions")
        self.assert_warns("is unknown", "query", "sesions", "--scan", "{}")
        self.assert_warns("is unknown", "bucket", "truncate", "sesions", "--yes")
        self.node.put("k", b"v", bucket="sessions")
        self.assertNotIn("warning", self.errors_of("scan", "sessions", "--prefix", "other"))
        self.assertNotIn("warning", self.errors_of("bucket", "truncate", "sessions", "--yes"))

    def test_an_empty_bucket_has_only_its_future_writes_at_risk(self):
        for bucket, setting in ("volatile", "durability=memory"), ("hasty", "w=1"):
            self.assertIn("can be lost", self.errors_of("bucket", "set", bucket, "conflict=lww", setting))
        self.assertNotIn("can be lost", self.errors_of("bucket", "set", "single", "n=1", "r=1", "w=1"))
        self.assertNotIn("warning", self.errors_of("bucket", "set", "cache", "conflict=lww"))
        self.node.put("k", b"v", bucket="cache")
        self.assert_warns("can be lost", "bucket", "set", "cache", "durability=memory")

    def test_an_empty_query_says_why_nothing_can_match(self):
        send(self.node, "PUT", "/v1/buckets/strong", {"conflict": "strong", "shards": 1})
        for bucket in "plain", "strong":
            send(self.node, "POST", "/v1/batch", puts(bucket, [{"n": "1", "a.b": 1}, '{"n":1,}', "text"]))
            for prefix, where, text in (("k0", {"n": 1}, '"n" is a string'), ("k0", {"a.b": 1}, "nested field"),
                                        ("k1", {}, "not valid JSON"), ("k2", {}, "only JSON objects")):
                self.assert_warns(text, "query", bucket, "--scan", json.dumps({"prefix": prefix, "where": where}))
            for query in {"prefix": "k0", "where": {"n": "2"}}, {"count": True}, {"count": True, "group_by": "n"}:
                self.assertNotIn("warning", self.errors_of("query", bucket, "--scan", json.dumps(query)))

    def test_the_command_and_python_show_the_warning_of_a_patch(self):
        send(self.node, "PUT", "/v1/buckets/club", {"type": "document"})
        self.assertIn("a.b", self.errors_of("patch", "club", "ann", '{"a.b":1}'))
        self.assertNotIn("\x1b", self.errors_of("patch", "club", "ann", '{"a.\\u001b":1}'))
        program = (f"import ouro\nwith ouro.Client('{self.node.host}:{self.node.port}') as client:\n"
                   "  for i in [0, *range(105)]: client.bucket('club').patch('bob', {f'%s.\\n{i}': 1})")
        done = subprocess.run([sys.executable, "-W", "error", "-c", program], capture_output=True, text=True,
                              timeout=120, env={**os.environ, "PYTHONPATH": str(PYTHON_CLIENT)})
        lines = done.stderr.splitlines()
        self.assertEqual((done.returncode, lines[100:]), (0, ["ouro: further warnings are not shown"]), lines[-5:])
        self.assertIn("%s.?1", lines[1])

    def test_a_log_handler_that_raises_does_not_fail_a_write(self):
        send(self.node, "PUT", "/v1/buckets/team", {"type": "document"})
        program = ("import logging, ouro\nhandler = logging.Handler()\n"
                   "handler.emit = lambda record: 'a.b' in record.getMessage() and (print('warned'), 1 / 0)\n"
                   "logging.root.addHandler(handler)\n"
                   f"ouro.Client('{self.node.host}:{self.node.port}').bucket('team').patch('ann', {{'a.b': 1}})")
        done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True,
                              timeout=120, env={**os.environ, "PYTHONPATH": str(PYTHON_CLIENT)})
        self.assertEqual((done.returncode, done.stdout), (0, "warned\n"), done.stderr)

    def test_put_warns_of_invalid_json_only_where_json_was_meant(self):
        file = pathlib.Path(self.temporary, "list.json")
        file.write_text("[1,]")
        for value in [f"@{file}"], ['{"a":1,}'], ["x", "--content-type", "application/json"]:
            self.assertIn("not valid JSON", self.errors_of("put", "files", "k", *value))
        for value in ["text"], ['{"a":1}'], ["{x}", "--content-type", "text/plain"]:
            self.assertNotIn("JSON", self.errors_of("put", "files", "k", *value))

    def test_an_object_is_stored_as_json_with_its_digits(self):
        send(self.node, "PUT", "/v1/buckets/objects", {"conflict": "strong", "shards": 1})
        self.node.ask("POST", "/v1/txn/objects?timeout=30000", '{"then":[{"op":"put","key":"a","value":{"n":1.10}}]}')
        self.node.ask("POST", "/v1/batch", '{"ops":[{"value":{"n":1.10},"op":"put","bucket":"objects","key":"b"}]}')
        for key in "ab":
            stored = self.node.get(key, "objects")
            self.assertEqual((stored.body, stored.headers["content-type"]), (b'{"n":1.10}', "application/json"))

    def test_a_wrong_request_gets_its_remedy(self):
        for method, path, body, remedy in (
                ("GET", "/health", None, "/readyz"), ("GET", "/dashboard", None, "/ui/"),
                ("POST", "/v1/kv/b/k", 1, "-X PUT"), ("PUT", "/v1/kv/k", 1, "BUCKET/KEY"),
                ("PUT", "/v1/kv/b/k?ttl=60", 1, "Ouro-TTL"),
                ("PUT", "/v1/buckets/b", {"type": "strong"}, "conflict=strong")):
            self.assertIn(remedy, send(self.alone(self.node), method, path, body).json()["detail"])

    def test_a_start_on_a_taken_port_leaves_no_cluster(self):
        first, second = (Process(name, pathlib.Path(self.temporary, name)) for name in ("first", "second"))
        self.addCleanup(first.stop)
        self.addCleanup(second.stop)
        first.start()
        for flag in "--http-port", "--peer-port":
            arguments = list(second.arguments)
            arguments[arguments.index(flag) + 1] = str(first.node.port)
            self.assertRegex(run_ouro(*arguments).stderr.decode(), f"in use.*{flag}")
        second.launch("--join", first.peer)
        wait_until(lambda: "has joined" in second.log.read_text(), 60, "the corrected command joins")


class Usage(unittest.TestCase):
    def test_a_wrong_command_gets_its_remedy(self):
        for typed, remedy in (("ring", "ouro ring locate"), ("put foo bar", "Usage: ouro put BUCKET KEY VALUE"),
                              ("logs", '"node logs"'), ("restore", '"backup restore"'),
                              ("index create b i -points", "put -- before"), ("index create b i a -points", "put --")):
            done = run_ouro(*typed.split())
            self.assertEqual(done.returncode, 2)
            self.assertIn(remedy, done.stderr.decode())


if __name__ == "__main__":
    main()
