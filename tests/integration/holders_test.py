"""What operators can do while a node is down, on real nodes."""
import json

from cluster import ClusterTest, main, run_ouro, wait_until


class HoldersTest(ClusterTest):
    size = 7

    def attempt(self, *words):
        return run_ouro(*words, *self.cluster.cli_flags())

    def ouro(self, *words):
        done = self.attempt(*words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.decode()

    def status(self):
        return self.cluster.nodes[0].ask("GET", "/v1/cluster").json()

    def stop(self, name):
        def is_reachable():
            return next(member["reachable"] for member in self.status()["members"] if member["name"] == name)

        self.cluster.kill(name)
        self.addCleanup(wait_until, is_reachable, 60, f"{name} is back")
        self.addCleanup(self.cluster.start_node, name)
        wait_until(lambda: not is_reachable(), 60, f"{name} is down")

    def test_doctor_recommends_the_limit_and_all_nodes_settle(self):
        self.assertEqual(self.status()["fallback_nodes"], "n")
        self.ouro("cluster", "fallback-nodes", "all")
        wait_until(lambda: b"ouro cluster fallback-nodes n" in self.attempt("doctor").stdout, 30, "doctor advises")
        self.ouro("cluster", "fallback-nodes", "n")
        wait_until(lambda: not any(member["leftover_arcs"] for member in self.status()["members"]), 60, "all settle")
        self.assertNotIn(b"fallback-nodes", self.attempt("doctor").stdout)

    def test_other_counts_are_rejected(self):
        self.assertEqual(self.attempt("cluster", "fallback-nodes", "4").returncode, 2)
        body = json.dumps({"action": "fallback_nodes", "count": "4"})
        response = self.cluster.nodes[0].ask("POST", "/v1/cluster/stage", body, {"Content-Type": "application/json"})
        self.assert_problem(response, 400, "bad_body")

    def test_sync_backup_and_strong_restore_do_without_one_node(self):
        self.ouro("bucket", "set", "ledger", "conflict=strong")
        self.ouro("put", "ledger", "k", "kept")
        self.stop("n7")
        self.assertIn(b"n7", self.attempt("hints", "sync", "n2").stderr)
        self.ouro("hints", "sync", "n2", "--quorum", "--timeout", "50s")
        self.ouro("backup", "create", f"{self.temporary}/backup")
        self.ouro("bucket", "drop", "ledger", "--yes")
        self.ouro("backup", "restore", f"{self.temporary}/backup")
        self.assertEqual(self.ouro("get", "ledger", "k").strip(), "kept")

    def test_two_fallback_nodes_can_hide_no_key_of_a_strict_bucket(self):
        node = self.cluster.nodes[0]
        self.ouro("bucket", "set", "strict", "placement=/", "sloppy=false")
        self.ouro("bucket", "set", "sloppy", "placement=/")
        down = {"n6", "n7"}

        def partition_of(bucket):
            for number in range(200):
                place = json.loads(self.ouro("ring", "locate", bucket, f"{number}/k", "--json"))
                if all(f'"{name}"' in json.dumps(place["fallbacks"]) for name in down):
                    return f"/v1/kv/{bucket}?prefix={number}/"
            self.fail("no partition has both as fallback nodes")

        strict, sloppy = partition_of("strict"), partition_of("sloppy")
        for name in down:
            self.stop(name)
        self.assertEqual(node.ask("GET", sloppy).headers["ouro-missed"], "n6, n7")
        page = node.ask("GET", strict)
        self.assertEqual((page.status, page.headers.get("ouro-missed")), (200, None))

    def test_removals_and_summaries_report_what_two_fallback_nodes_can_hide(self):
        node, keys = self.cluster.nodes[0], {}
        for bucket in "document", "set":
            self.ouro("bucket", "set", bucket, f"type={bucket}", "placement=/")
            self.addCleanup(self.ouro, "bucket", "drop", bucket, "--yes")
            keys[bucket] = next(key for key in map("{}/k".format, range(400)) if {"n6", "n7"} <= set(
                node.ask("GET", f"/v1/ring/locate/{bucket}/{key}").json()["fallbacks"][:3]))
        prefix = keys["document"][:-1]
        writes = [("document", "patch", '{"a":null}', True), ("document", "patch", '{"a":{"b":null},"c":1}', True),
                  ("document", "put", '{"a":1}', True), ("document", "patch", '{"a":[null],"b":"null"}', False),
                  ("set", "patch", '{"remove":["a"]}', True), ("set", "patch", '{"add":["b"],"remove":["a"]}', True),
                  ("set", "patch", '{"add":["a"],"remove":[]}', False)]

        def check(hidden):
            for bucket, op, body, removes in writes:
                single = node.ask(op.upper(), f"/v1/kv/{bucket}/{keys[bucket]}", body)
                batch = json.dumps({"ops": [{"op": op, "bucket": bucket, "key": keys[bucket], "value": body}]})
                result, = node.ask("POST", "/v1/batch", batch).json()["results"]
                self.assertLess(max(single.status, result["status"]), 300, (single, result))
                self.assertEqual([single.headers.get("ouro-may-return"), result.get("may_return")],
                                 ["true" if hidden and removes else None] * 2, body)
            for words in (["members", "remove", "set", keys["set"], "a"],
                          ["patch", "document", keys["document"], '{"a":null}']):
                self.assertEqual(b"can return" in self.attempt(*words).stderr, hidden, words)
            summaries = [json.loads(self.ouro(*words, "--json")) for words in (
                ["del", "document", "--prefix", prefix + "absent"], ["get", "set", keys["set"]],
                ["query", "document", "--scan", json.dumps({"prefix": prefix, "count": True})])]
            self.assertEqual([each.get("missed") for each in summaries], ["n6, n7" if hidden else None] * 3)
            self.assertEqual(summaries[0]["complete"], not hidden)

        def warns():
            return "ouro-may-return" in node.ask("PUT", f"/v1/kv/document/{keys['document']}", "{}").headers

        wait_until(lambda: not warns(), 60, "earlier outages are over")
        self.assertNotIn("ouro-may-return", node.ask("PUT", "/v1/kv/document/k?w=1", "{}").headers)
        self.stop("n6")
        check(False)
        self.stop("n7")
        wait_until(warns, 20, "n1 notices")
        check(True)


if __name__ == "__main__":
    main()
