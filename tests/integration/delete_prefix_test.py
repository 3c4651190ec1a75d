#!/usr/bin/env python3
"""`ouro del --prefix` in every kind of bucket."""
import base64
import json

import cluster
from cluster import ClusterTest, run_ouro
from fault_proxy import FaultProxy


class DeletePrefix(ClusterTest):
    size = 1

    def setUp(self):
        self.node = self.cluster.nodes[0]

    def ouro(self, *arguments):
        return run_ouro(*arguments, *self.cluster.cli_flags(), timeout=300)

    def fill(self, bucket, properties, keys, **operation):
        self.assertEqual(self.node.ask("PUT", f"/v1/buckets/{bucket}", json.dumps(properties)).status, 201)
        operations = [{"op": "put", "bucket": bucket, "key_base64": base64.b64encode(key).decode(),
                       **(operation or {"value": "{}"})} for key in keys]
        for first in range(0, len(operations), 200):
            answer = self.node.ask("POST", "/v1/batch", json.dumps({"ops": operations[first:first + 200]}))
            self.assertLess(max(result["status"] for result in answer.json()["results"]), 300, answer)

    def test_every_kind_of_bucket_loses_the_prefix_and_nothing_else(self):
        keys = [b"a/%d" % i for i in range(120)] + [b"a/", b"a/\xff\n", b"a", b"a0"]
        for bucket, properties, operation in [
                ("siblings", {"conflict": "siblings"}, {}), ("lww", {"conflict": "lww"}, {}),
                ("guarded", {"require_context": True}, {}), ("strong", {"conflict": "strong", "shards": 4}, {}),
                ("placed", {"placement": "/"}, {}), ("document", {"type": "document"}, {}),
                ("counter", {"type": "counter"}, {"op": "add", "by": 1}),
                ("set", {"type": "set"}, {"op": "patch", "value": '{"add":["x","y"]}'})]:
            with self.subTest(bucket):
                self.fill(bucket, properties, keys, **operation)
                done = self.ouro("del", bucket, "--prefix", "a/")
                self.assertEqual((done.returncode, done.stderr.splitlines()[-1]), (0, b"deleted 122 keys"))
                self.assertCountEqual(self.ouro("scan", bucket).stdout.split(), [b"a", b"a0"])

    def test_a_prefix_beyond_the_limit_of_a_transaction_is_found_and_deleted(self):
        keys = [b"a/%04000d" % i for i in range(140)] + [b"a/x%d" % i for i in range(1000)]
        self.fill("large", {"conflict": "strong"}, keys)

        def transact(document):
            return self.node.ask("POST", "/v1/txn/large", json.dumps(document))
        self.assert_problem(transact({"then": [{"op": "delete", "prefix": "a/"}]}), 413, "txn_too_large")
        self.assertTrue(transact({"compare": [{"prefix": "a/", "exists": True}]}).json()["succeeded"])
        done = self.ouro("del", "large", "--prefix", "a/", "--json")
        self.assertEqual((done.returncode, json.loads(done.stdout)), (0, {"deleted": 1140, "complete": True}))
        self.assertTrue(transact({"compare": [{"prefix": "a/", "exists": False}]}).json()["succeeded"])

    def test_a_failure_stops_it_and_a_repetition_finishes_it(self):
        self.fill("stopped", {"conflict": "lww"}, [b"a/%d" % i for i in range(350)])
        proxy = FaultProxy(self.node)
        self.addCleanup(proxy.stop)
        proxy.script("pass item_no_quorum*", "POST")
        done = run_ouro("del", "stopped", "--prefix", "a/", "--node", proxy.url)
        self.assertEqual((done.returncode, b"stopped after 100 keys" in done.stderr), (6, True), done.stderr)
        self.assertIn(b"deleted 250 keys", self.ouro("del", "stopped", "--prefix", "a/").stderr)

    def test_an_empty_prefix_and_options_for_one_key_are_rejected(self):
        self.node.put("kept", "v", bucket="usage")
        for words in ([], ["--prefix", ""], ["kept", "--prefix", "k"], ["--prefix", "k", "--fence", "a:1"],
                      ["--prefix", "k", "--if-match", "1"], ["--prefix", "k", "--curl"]):
            self.assertEqual(self.ouro("del", "usage", *words).returncode, 2, words)
        self.assertEqual(self.node.get("kept", "usage").status, 200)


if __name__ == "__main__":
    cluster.main()
