"""Strong buckets double their shards on real nodes."""
import json

import cluster
import shard_load
from backup_fixture import BackupTest
from shard_load import request


def configure(node, bucket, **properties):
    return request(node, "PUT", f"/v1/buckets/{bucket}", {"conflict": "strong", **properties})


def await_shards(node, bucket, shards):
    cluster.wait_until(lambda: shard_load.has_grown(node, bucket, shards), 90, f"{shards} shards")


class StrongGrowthTest(BackupTest):
    def test_a_bucket_grows_under_load_while_its_leader_is_killed(self):
        demo = cluster.Cluster(self.root / "demo", 3)
        self.addCleanup(demo.stop)
        configure(demo.start().nodes[0], "b", watch=True)
        leader = request(demo.nodes[0], "GET", "/v1/shards/b")["shards"][0]["leader"]
        node = demo.others(leader)[0]
        shard_load.fill(node, "b", 2000)
        since = request(node, "GET", "/v1/kv/b?prefix=counter/&snapshot=1")["since"]
        with shard_load.Writers(demo.others(leader), "b", 0.02) as writers:
            configure(node, "b", watch=True, shards=8)
            cluster.wait_until(lambda: len(request(node, "GET", "/v1/ring/routes/b")["ranges"]) > 2, 60, "a doubling")
            demo.kill(leader)
            await_shards(node, "b", 8)
        demo.start_node(leader)
        await_shards(demo.node(leader), "b", 8)
        shard_load.verify_filled(demo.node(leader), "b", 2000)
        writers.verify(node)
        self.assert_watch_counts_to(node, since, writers.counters)
        self.assert_routes_match_shards(node)

    def assert_watch_counts_to(self, node, since, counters):
        seen = dict.fromkeys(counters, 0)
        while seen != dict(counters):
            page = request(node, "GET", f"/v1/watch/b?prefix=counter/&values=1&feed=longpoll&since={since}")
            self.assertTrue(page["events"], seen)
            for event in page["events"]:
                seen[event["key"]] += 1
                self.assertEqual(int(event["value"]), seen[event["key"]])
            since = page["cursor"]

    def assert_routes_match_shards(self, node):
        table = request(node, "GET", "/v1/ring/routes/b")
        shards = sorted(request(node, "GET", "/v1/shards/b")["shards"], key=lambda shard: shard["first_token"])
        self.assertEqual([shard["shard"] for shard in shards], [0, 4, 2, 6, 1, 5, 3, 7])
        for key in range(32):
            place = request(node, "GET", f"/v1/ring/locate/b/{key}")
            eighth = int(place["token"], 16) >> 61
            self.assertEqual(place["shard"], shards[eighth]["shard"])
            self.assertEqual([table["nodes"][index] for index in table["ranges"][eighth]], place["preference_list"])

    def test_etags_receipts_snapshots_and_leases_survive(self):
        node, flags = self.single_node("node")
        configure(node, "b")
        lease, keys = request(node, "POST", "/v1/leases/b", {"ttl": 600})["lease"], list("abcdefghijklmnop")

        def put(key, **headers):
            answer = node.ask("PUT", f"/v1/kv/b/{key}", b"v", {"Ouro-Lease": lease, **headers})
            self.assertLess(answer.status, 300, answer)
            return answer.headers["etag"]

        etags = {key: put(key, **{"Idempotency-Key": key}) for key in keys}
        first = request(node, "GET", "/v1/kv/b?snapshot=1&limit=1")
        self.assertEqual(cluster.run_ouro("bucket", "set", "b", "shards=4", *flags).returncode, 0)
        await_shards(node, "b", 4)
        for key, etag in etags.items():
            self.assertEqual(put(key, **{"Idempotency-Key": key}), etag)
            self.assertGreater(put(key, **{"If-Match": etag}), etag)
        request(node, "DELETE", f"/v1/leases/b/{lease}")
        self.assertEqual({node.get(key, "b").status for key in keys}, {404})
        rest = shard_load.scan(node, "b", "snapshot=1", first["cursor"])
        self.assertEqual([item["key"] for item in rest], keys[1:])

    def test_a_restore_has_the_shards_that_the_bucket_had_grown_to(self):
        node, flags = self.single_node("node")
        configure(node, "b", shards=2)
        shard_load.fill(node, "b", 300)
        configure(node, "b", shards=4)
        self.assertIn("keeps its 4 shards", " ".join(configure(node, "b", shards=1)["warnings"]))
        await_shards(node, "b", 4)
        self.backup("create", self.root / "backups", *flags)
        self.backup("restore", self.root / "backups", *flags, "--yes")
        self.assertTrue(shard_load.has_grown(node, "b", 4))
        shard_load.verify_filled(node, "b", 300)

    def test_only_new_buckets_without_shards_and_watch_grow_by_default(self):
        node, _ = self.single_node("node")
        self.assertEqual(configure(node, "plain")["shard_mib"], 2048)
        self.assertEqual(configure(node, "watched", watch=True)["shard_mib"], 0)
        self.assertEqual(configure(node, "fixed", shards=2)["shard_mib"], 0)
        self.assertEqual(configure(node, "tables", type="dynamodb", shards=2)["shard_mib"], 2048)
        again = configure(node, "fixed")
        self.assertEqual((again["shards"], again["shard_mib"]), (2, 0))
        for wrong in ({"shards": 3}, {"shards": 512}, {"shard_mib": 2**40}):
            answer = node.ask("PUT", "/v1/buckets/fixed", json.dumps({"conflict": "strong", **wrong}))
            self.assertEqual(answer.status, 422, answer)
        self.assertEqual(node.ask("PUT", "/v1/buckets/eventual", '{"shard_mib":1}').status, 422)


if __name__ == "__main__":
    cluster.main()
