"""`ouro backup` of strong buckets: one cut for each, and fencing tokens that keep rising."""
import datetime
import json
import random
import threading

import cluster
from backup_fixture import BackupTest, contents, fill

ACCOUNTS = [f"{letter}-account" for letter in "acgkmpuz"]  # before and after the keys of fill()


def take_lock(node, bucket):
    """The lease and the token of a new holder of the lock "job"."""
    lease = node.ask("POST", f"/v1/leases/{bucket}", '{"ttl":600}').json()["lease"]
    return lease, node.ask("POST", f"/v1/locks/{bucket}/job", json.dumps({"lease": lease})).json()["token"]


def expiry_of(node):
    text = node.get("expiring", "s").headers["ouro-expires"]
    return datetime.datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()


class StrongBackupTest(BackupTest):
    def create(self, node, bucket, **properties):
        answer = node.ask("PUT", f"/v1/buckets/{bucket}", json.dumps({"conflict": "strong", **properties}))
        self.assertLess(answer.status, 300, answer)

    def transfer_until_cleanup(self, node):
        """Moves amounts between accounts in a thread. The returned list grows with each transfer."""
        stop, done, chance = threading.Event(), [], random.Random(1)

        def run():
            while not stop.wait(0.002):
                first, second = chance.sample(ACCOUNTS, 2)
                amount = chance.randint(1, 10**6)
                moves = [{"op": "add", "key": first, "by": -amount}, {"op": "add", "key": second, "by": amount},
                         {"op": "add", "key": "transfers", "by": 1}]
                if node.ask("POST", "/v1/txn/bank", json.dumps({"then": moves})).status == 200:
                    done.append(amount)
            node.disconnect()

        thread = threading.Thread(target=run)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(stop.set)
        return done

    def test_a_backup_under_transactions_and_with_a_node_down_is_one_cut(self):
        demo, destination = cluster.Cluster(self.root / "demo", 3), self.root / "backups"
        self.addCleanup(demo.stop)
        source = demo.start().nodes[0]
        self.create(source, "bank", shards=4)
        fill(source, "bank", 500, "x" * 15_000)  # several pages and chunks
        for account in ACCOUNTS:
            self.assertEqual(source.put(account, "0", bucket="bank").status, 201)
        transfers = self.transfer_until_cleanup(source.clone())
        cluster.wait_until(lambda: len(transfers) > 20, 60, "transfers")
        demo.kill("n3")
        cluster.wait_until(lambda count=len(transfers): len(transfers) > count + 20, 60, "transfers without n3")
        acknowledged = len(transfers)
        self.backup("create", destination, *demo.cli_flags())
        self.assertEqual(source.put("key0", "changed", bucket="bank").status, 204)
        self.backup("restore", destination, *demo.cli_flags(), "--yes")
        self.assertIn(b"x" * 15_000, source.get("key0", "bank").body)

        target, to_target = self.single_node("target")
        self.assertEqual(self.backup("restore", destination, *to_target)["keys"], 500 + len(ACCOUNTS) + 1)
        balances = [int(target.get(account, "bank").body) for account in ACCOUNTS]
        self.assertEqual((sum(balances), any(balances)), (0, True))
        self.assertGreaterEqual(int(target.get("transfers", "bank").body), acknowledged)
        self.assertEqual(target.get("key499", "bank").body, source.get("key499", "bank").body)
        self.assertEqual(len(target.ask("GET", "/v1/shards/bank").json()["shards"]), 4)

    def test_a_restore_keeps_values_and_fences_earlier_lock_holders(self):
        (source, flags), destination = self.single_node("source"), self.root / "backups"
        self.create(source, "s", shards=2, ttl=5000, watch=True)
        source.put("permanent", b"\xff" * (1 << 20), "a/b", "s", Ouro_TTL="0", Ouro_Meta_By="Ana")
        source.put("%00%FF", b"", bucket="s", Ouro_TTL="0")
        kept = contents(source, "s")
        source.put("expiring", "v", bucket="s")
        expires = expiry_of(source)
        self.create(source, "s", shards=2, ttl=5000, watch=True, value_max=10)
        lease, token = take_lock(source, "s")
        source.put("leased", "v", bucket="s", Ouro_Lease=lease)
        self.assertEqual(self.backup("create", destination, *flags)["keys"], 3)
        properties = source.ask("GET", "/v1/buckets/s").json()

        # After the backup the bucket begins another era, in which only a lock is held.
        self.assertEqual(source.ask("DELETE", "/v1/buckets/s").status, 204)
        self.create(source, "s")
        _, later_token = take_lock(source, "s")
        self.assertGreater(later_token, token)
        self.assertIn("--yes", self.failure(4, "restore", destination, *flags))

        for node, reach in self.single_node("target"), (source, flags):
            self.backup("restore", destination, *reach, "--yes")
            self.assertEqual(node.ask("GET", "/v1/buckets/s").json(), properties)
            self.assertAlmostEqual(expiry_of(node), expires, delta=120)
            self.assertEqual(node.delete("expiring", "s").status, 204)
            self.assertEqual(contents(node, "s"), kept)
            self.assertGreater(take_lock(node, "s")[1], later_token)
            self.assertEqual(node.put("k", "v", bucket="s", If_Fence=f"lock=job;token={token}").status, 412)

    def test_a_restore_by_prefix_replaces_a_leased_key_only_on_request(self):
        (node, flags), destination = self.single_node("n1"), self.root / "backups"
        self.create(node, "s")
        node.put("key", "old", bucket="s", Ouro_TTL="600")
        self.backup("create", destination, *flags)
        node.put("key", "newer", bucket="s", Ouro_Lease=take_lock(node, "s")[0])
        self.assertIn("--yes", self.failure(4, "restore", destination, *flags, "--prefix", "k"))
        self.assertEqual(node.get("key", "s").body, b"newer")
        self.backup("restore", destination, *flags, "--prefix", "k", "--yes")
        self.assertEqual(node.get("key", "s").body, b"old")

    def test_a_restore_by_prefix_gives_a_bucket_that_it_creates_its_unique_index(self):
        (node, flags), destination = self.single_node("n1"), self.root / "backups"
        self.create(node, "users")
        self.assertEqual(node.ask("PUT", "/v1/indexes/users/email", '{"fields":["email"],"unique":true}').status, 201)
        for bucket in ("users", "kept"):
            self.assertEqual(node.put("key", '{"email":"a"}', "application/json", bucket).status, 201)
        self.backup("create", destination, *flags)
        self.assertEqual(node.ask("DELETE", "/v1/buckets/users").status, 204)
        self.backup("restore", destination, *flags, "--prefix", "k", "--yes")
        self.assertEqual(node.put("other", '{"email":"a"}', "application/json", "users").status, 409)

    def test_a_restore_replaces_a_bucket_of_the_other_type(self):
        (node, flags), destination = self.single_node("n1"), self.root / "backups"
        self.create(node, "strong")
        for bucket in ("strong", "plain"):
            fill(node, bucket, 300, bucket)
        self.backup("create", destination, *flags)
        before = {bucket: contents(node, bucket) for bucket in ("strong", "plain")}
        for bucket, name, conflict in ("strong", "plain", "strong"), ("plain", "strong", "siblings"):
            self.backup("restore", destination, *flags, "--bucket", bucket, "--as", name, "--yes")
            self.assertEqual(node.ask("GET", f"/v1/buckets/{name}").json()["conflict"], conflict)
            self.assertEqual(contents(node, name), before[bucket])

    def test_the_check_before_a_restore_adds_up_the_shards_of_all_buckets(self):
        node, _ = self.single_node("n1")
        self.create(node, "kept", shards=1)

        def check(names):  # a dry run, which creates no shard
            steps = [{"name": name, "drop": name == "kept", "properties": {"conflict": "strong", "shards": 256}}
                     for name in names]
            return node.ask("POST", "/v1/backup/check", json.dumps({"buckets": steps})).json()

        verdict = check("abcdefgh")
        self.assertEqual((verdict["possible"], verdict["temporary"], verdict["bucket"]), (False, False, "h"))
        self.assertIn("2049 shard replicas", verdict["reason"])
        self.assertTrue(check([*"abcdefg", "kept"])["possible"])  # its own shard makes room

    def test_a_cut_survives_writes_and_a_restart(self):
        process = cluster.Process("n1", self.root / "n1")
        self.addCleanup(process.stop)
        process.start()
        self.create(process.node, "s")
        fill(process.node, "s", 3)
        page = process.node.ask("GET", "/v1/backup/records/s?limit=1").body
        self.assertLess(page[1], 128)  # the size of the cursor, as a varint
        target = f"/v1/backup/records/s?cursor={page[2:2 + page[1]].decode()}"
        rest = process.node.ask("GET", target).body
        self.assertIn(b"key2", rest)
        page = process.node.ask("GET", "/v1/backup/records/s?limit=1").body  # a second cut, which stays unfinished
        target = f"/v1/backup/records/s?cursor={page[2:2 + page[1]].decode()}"
        fill(process.node, "s", 5, "changed")
        self.assertEqual(process.node.delete("key2", "s").status, 204)
        process.stop()
        process.start()
        cluster.wait_until(lambda: process.node.ask("GET", target).status < 500, 60, "the shards have leaders")
        self.assertEqual(process.node.ask("GET", target).body, rest)


if __name__ == "__main__":
    cluster.main()
