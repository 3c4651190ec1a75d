"""`ouro backup follow`, and restores to a time and of missing keys."""
import json
import os
import shutil
import signal
import subprocess
import time

import cluster
import s3_mock
from backup_fixture import BackupTest, contents, fill, text_of
from cluster import run_ouro, wait_until


class FollowerTest(BackupTest):
    def setUp(self):
        super().setUp()
        self.node, self.flags = self.single_node("n1")
        self.where = [self.root / "backups"]
        self.where[0].mkdir()

    def ok(self, method, path, body=None, headers=None):
        answer = self.node.ask(method, path, None if body is None else json.dumps(body), headers)
        self.assertLess(answer.status, 300, answer)
        return answer

    def create(self, bucket, **properties):
        self.ok("PUT", f"/v1/buckets/{bucket}", {"history": 3600, **properties})

    def follow(self, *buckets, stderr=None):
        command = [cluster.OURO, "backup", "follow", *self.where, "--interval", "1s", "--lock-ttl", "12", *self.flags]
        process = subprocess.Popen(command, env={**os.environ, **self.environment}, stderr=stderr)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        self.await_log(0, buckets)
        return process

    def await_log(self, time_us, buckets):
        ends = {}

        def has_passed():
            ends.update((each["bucket"], each["to_us"])
                        for each in self.backup("list", *self.where).get("intervals", []))
            return all(ends.get(bucket, 0) > time_us for bucket in buckets)

        wait_until(has_passed, 60, "the log", interval=0.2)

    def now(self):
        """A time that is at least a millisecond from any write."""
        time.sleep(0.01)
        time_us = self.ok("GET", "/v1/backup").json()["time_us"]
        time.sleep(0.01)
        return time_us

    def restore(self, at, *options):
        return self.backup("restore", *self.where, "--at", at, *options, *self.flags)

    def follow_encrypted(self, bucket):
        """The follower, its key file, and the file with its messages."""
        key, messages = self.root / "key", self.root / "messages"
        self.keygen(key)
        self.where += ["--key-file", key]
        self.create(bucket, conflict="strong", shards=1)
        with messages.open("wb") as stderr:
            return self.follow(bucket, stderr=stderr), key, messages

    def keygen(self, *arguments):
        self.assertEqual(run_ouro("encryption", "keygen", *arguments).returncode, 0)

    def await_message(self, messages, text, count=1):
        wait_until(lambda: messages.read_text().count(text) >= count, 60, text, interval=0.2)


class ContinuousBackup(FollowerTest):
    def test_every_kind_of_bucket_returns_to_a_time_and_regains_its_missing_keys(self):
        kinds = {"strong": {"conflict": "strong", "shards": 4}, "plain": {}, "docs": {"type": "document"},
                 "views": {"type": "counter"}, "tags": {"type": "set"}}
        for bucket, properties in kinds.items():
            self.create(bucket, **properties)
        for bucket in ("strong", "plain"):
            fill(self.node, bucket, 20)
        follower = self.follow(*kinds)
        for bucket in ("strong", "plain", "docs"):
            self.ok("PUT", f"/v1/kv/{bucket}/key1", {"a": 1}, {"Ouro-Meta-By": "Ann"})
        self.ok("POST", "/v1/kv/views/key1?add=7")
        self.ok("PATCH", "/v1/kv/tags/key1", {"add": ["x", "y"]})
        self.ok("DELETE", "/v1/kv/strong/key2")
        self.ok("PUT", "/v1/indexes/docs/a", {"fields": ["a"]})
        values = {bucket: self.node.get("key1", bucket).body for bucket in kinds}
        keys = {bucket: contents(self.node, bucket) for bucket in ("strong", "plain")}
        self.await_log(self.now() + 1_000_000, kinds)  # a round that began after these writes
        before = self.now()
        filled = ("strong", "plain", "tags")
        for bucket in filled:
            self.ok("DELETE", f"/v1/kv/{bucket}/key1")
        for bucket in keys:
            self.node.put("key3", "later", bucket=bucket)
        self.await_log(before, kinds)

        selection = [word for bucket in filled for word in ("--bucket", bucket)]
        self.assertEqual(self.restore(text_of(before), "--only-missing", *selection)["keys"], 4)
        self.assertEqual({bucket: self.node.get("key1", bucket).body for bucket in kinds}, values)
        self.assertEqual([self.node.get("key3", bucket).body for bucket in keys], [b"later"] * 2)
        self.assertEqual(len(self.ok("GET", "/v1/overview").json()["follower"]["buckets"]), len(kinds))
        follower.terminate()
        self.assertEqual(follower.wait(30), 0)

        self.node, self.flags = self.single_node("other")
        at = ("restore", *self.where, *self.flags, "--at")
        self.assertIn("nearest", self.failure(3, *at, text_of(before - 3_600_000_000)))
        self.assertIn("UTC offset", self.failure(2, *at, "2027-01-05T14:03:00"))
        self.restore(text_of(before))
        self.assertEqual({bucket: self.node.get("key1", bucket).body for bucket in kinds}, values)
        self.assertEqual({bucket: contents(self.node, bucket) for bucket in keys}, keys)
        self.ok("GET", "/v1/indexes/docs/a")

    def test_an_encrypted_log_in_s3_has_the_last_write_before_a_drop(self):
        mock = s3_mock.Mock()
        self.addCleanup(mock.server_close)
        self.addCleanup(mock.shutdown)
        self.environment = {**s3_mock.without_aws_settings(self.root), "AWS_ENDPOINT_URL": mock.url,
                            "AWS_ACCESS_KEY_ID": "first", "AWS_SECRET_ACCESS_KEY": s3_mock.secret_of("first"),
                            "AWS_SESSION_TOKEN": s3_mock.token_of("first")}
        self.assertEqual(run_ouro("encryption", "keygen", self.root / "key").returncode, 0)
        self.where = ["s3://backups/prod", "--key-file", self.root / "key"]
        self.create("b", conflict="strong")
        self.follow("b")
        self.assertIn("locked", self.failure(4, "follow", *self.where, *self.flags))
        self.backup("create", *self.where, *self.flags)
        self.node.put("last", "v", bucket="b")
        lease = self.ok("POST", "/v1/leases/b", {"ttl": 600}).json()["lease"]
        self.ok("POST", "/v1/txn/b", {"then": [{"op": "put", "key": "leased", "value": "v", "lease": lease}]})
        self.ok("DELETE", "/v1/buckets/b")
        self.assertGreater(self.backup("prune", *self.where, "--keep", "1")["log_objects_deleted"], 0)
        self.assertGreater(self.backup("verify", *self.where)["log_objects"], 0)
        self.restore("latest", "--bucket", "b")
        self.assertEqual([self.node.get(key, "b").status for key in ("last", "leased")], [200, 404])

    def test_a_table_that_is_newer_than_the_base_is_restored_after_its_deletion(self):
        def call(operation, **request):
            headers = {"X-Amz-Target": f"DynamoDB_20120810.{operation}", "Content-Type": "application/x-amz-json-1.0"}
            return self.ok("POST", "/", {"TableName": "orders", **request}, headers).json()

        self.create("dynamodb", conflict="strong", type="dynamodb")
        self.follow("dynamodb")
        call("CreateTable", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}], BillingMode="PAY_PER_REQUEST",
             AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
        item = {"id": {"S": "1"}}
        call("PutItem", Item=item)
        before = self.now()
        call("DeleteItem", Key=item)
        self.await_log(before, ["dynamodb"])
        self.assertEqual(self.restore(text_of(before), "--only-missing")["keys"], 1)
        self.assertEqual(call("Scan")["Items"], [item])
        call("DeleteTable")
        self.restore(text_of(before), "--table", "orders", "--as", "copy")
        self.assertEqual(call("Scan", TableName="copy")["Items"], [item])

    def test_a_table_is_restored_to_a_time_that_a_bucket_without_tables_lacks(self):
        for bucket in ("dynamodb", "more"):
            self.create(bucket, conflict="strong", type="dynamodb", shards=1)
        self.create("other")
        self.ok("POST", "/", {"TableName": "orders", "BillingMode": "PAY_PER_REQUEST",
                              "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
                              "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]},
                {"X-Amz-Target": "DynamoDB_20120810.CreateTable", "Content-Type": "application/x-amz-json-1.0"})
        buckets = ("dynamodb", "more", "other")
        follower = self.follow(*buckets)
        follower.send_signal(signal.SIGSTOP)
        truncated = run_ouro("bucket", "truncate", "other", "--yes", "--discard-unsaved", *self.flags)
        self.assertEqual(truncated.returncode, 0, truncated.stderr)
        gap = self.now()
        follower.send_signal(signal.SIGCONT)
        self.await_log(gap, buckets)
        self.assertIn("bucket other", self.failure(3, "restore", *self.where, *self.flags, "--at", text_of(gap)))
        for options in (["--as", "copy"], ["--only-missing"]):
            report = self.restore(text_of(gap), "--table", "orders", *options)
            self.assertEqual([point["bucket"] for point in report["points"]], ["dynamodb"])

    def test_a_backup_under_a_rotated_key_is_a_base_that_needs_no_older_key(self):
        follower, key, messages = self.follow_encrypted("b")
        old = key.read_text()
        self.node.put("early", "v", bucket="b")
        self.keygen("--rotate", key)
        self.await_log(self.now() + 2_000_000, ["b"])
        self.assertEqual(self.restore("latest", "--only-missing")["existing"], 1)
        self.backup("create", *self.where, *self.flags)
        self.await_message(messages, "is restorable from", 2)
        self.node.put("late", "v", bucket="b")
        before = self.now()
        self.backup("prune", *self.where, "--keep", "1")
        self.assertIn(old, key.read_text())
        os.truncate(key, key.read_text().index(old))
        self.await_log(before, ["b"])
        follower.terminate()
        self.assertEqual(follower.wait(30), 0)
        self.assertEqual(self.restore(text_of(before), "--as", "copy")["keys"], 2)
        self.assertNotIn("warning", messages.read_text())
        self.assertEqual(messages.read_text().count("taking a base"), 1)

    def test_a_follower_leaves_its_cluster_only_once_most_addresses_are_in_another(self):
        servers = [cluster.Process(name, self.root / name) for name in ("own", "other")]
        for server in servers:
            self.addCleanup(server.stop)
        own, other = servers
        own.start()
        self.node, self.flags = own.node, ["--node", ",".join(f"127.0.0.1:{each.node.port}" for each in servers)]
        follower, _, messages = self.follow_encrypted("b")
        other.start()
        own.stop()
        self.await_message(messages, "cannot reach the cluster")
        own.start()
        self.await_log(self.now(), ["b"])
        self.assertNotIn("the cluster was replaced", messages.read_text())
        own.stop()
        shutil.rmtree(own.directory)
        own.start()
        self.await_message(messages, "the cluster was replaced")
        self.assertIsNone(follower.poll())

    def test_a_follower_outlasts_a_rotation_while_the_cluster_is_down(self):
        server = cluster.Process("n2", self.root / "n2")
        self.addCleanup(server.stop)
        server.start()
        self.node, self.flags = server.node, ["--node", f"127.0.0.1:{server.node.port}"]
        _, key, messages = self.follow_encrypted("b")
        server.stop()
        self.keygen("--rotate", key)
        self.await_message(messages, "the key file has changed")
        self.await_message(messages, "trying again")
        server.start()
        self.await_log(self.now(), ["b"])

    def test_a_follower_keeps_its_key_while_the_key_file_is_unusable(self):
        _, key, messages = self.follow_encrypted("b")
        self.where[-1] = saved = key.rename(self.root / "saved")
        self.await_message(messages, "No such file")
        self.keygen(key)
        self.await_message(messages, "lacks that key")
        key.write_text("plain\n" + saved.read_text())
        self.await_message(messages, "no key for encrypting")
        key.write_text(saved.read_text()[:-10])
        self.await_message(messages, "not a 256-bit key")
        self.node.put("k", "v", bucket="b")
        self.await_log(self.now() + 2_000_000, ["b"])
        self.assertEqual(self.restore("latest", "--as", "copy")["keys"], 1)
        self.assertEqual(messages.read_text().count("not a 256-bit key"), 1)

    def test_prune_keeps_the_base_before_a_backup_whose_key_the_follower_lacked(self):
        _, key, messages = self.follow_encrypted("b")
        self.where[-1] = saved = key.rename(self.root / "saved")
        self.keygen(key)
        for _ in range(2):
            self.backup("create", self.where[0], "--key-file", key, *self.flags)
        self.await_message(messages, "cannot build on a backup", 2)
        self.node.put("k", "v", bucket="b")
        before = self.now()
        self.await_log(before, ["b"])
        self.assertEqual(self.restore(text_of(before), "--only-missing")["existing"], 1)
        self.assertEqual(run_ouro("backup", "verify", self.where[0], "--key-file", key).returncode, 1)
        prune = ("prune", self.where[0], "--keep", "1")
        deleted = self.backup(*prune)["deleted"]
        self.assertEqual(self.restore(text_of(before), "--only-missing")["existing"], 1)
        self.assertEqual(len(deleted), 1)

        # With both keys, the kept backup is a base only of the times from now on.
        self.node.put("later", "v", bucket="b")
        key.write_text(key.read_text() + saved.read_text())
        self.where[-1] = key
        self.await_message(messages, "is restorable from", 2)
        self.await_log(self.now(), ["b"])
        self.assertEqual(self.backup(*prune)["deleted"], [])
        self.assertEqual(self.restore(text_of(before), "--only-missing")["existing"], 1)
        self.backup("create", *self.where, *self.flags)
        self.await_log(self.now(), ["b"])
        self.assertEqual(len(self.backup(*prune)["deleted"]), 2)

    def test_prune_keeps_the_base_of_an_unencrypted_log_until_the_log_ends(self):
        self.create("b", conflict="strong", shards=1)
        follower = self.follow("b")
        self.keygen(self.root / "key")
        create = ("create", *self.where, "--key-file", self.root / "key", *self.flags)
        self.backup(*create)
        self.await_log(self.now(), ["b"])
        self.assertEqual(self.backup("prune", *self.where, "--keep", "1")["deleted"], [])
        follower.terminate()
        self.assertEqual(follower.wait(30), 0)
        self.backup(*create)
        self.assertEqual(len(self.backup("prune", *self.where, "--keep", "1")["deleted"]), 2)

    def test_the_log_of_a_rebuilt_cluster_does_not_hide_that_of_the_lost_one(self):
        self.create("b", conflict="strong", shards=1)
        follower = self.follow("b")
        self.node.put("k", "v", bucket="b")
        before = self.now()
        self.await_log(before, ["b"])
        follower.terminate()
        self.assertEqual(follower.wait(30), 0)
        self.node, self.flags = self.single_node("rebuilt")
        self.create("new")
        self.follow("new")
        at = ("restore", *self.where, *self.flags, "--at")
        self.assertIn("earlier cluster's continues 000001", self.failure(2, *at, "latest"))
        self.assertIn("--backup 000001", self.failure(3, *at, text_of(before)))
        self.assertEqual(self.restore("latest", "--backup", "1")["keys"], 1)

    def test_a_follower_outlasts_an_unmounted_share_and_harms_no_log(self) -> None:
        def mount(name: str) -> None:
            (self.root / name).mkdir(exist_ok=True)
            (self.root / "link").symlink_to(name)
            (self.root / "link").replace(self.where[0])

        self.where = [self.root / "mounted"]
        mount("share")
        self.create("b", conflict="strong", shards=1)
        follower = self.follow("b")
        wait_until(lambda: "earliest" in self.ok("GET", "/v1/backup").body.decode(), 60, "the report")
        self.backup("create", self.root / "elsewhere", *self.flags)
        saved = {path: path.read_bytes() for path in self.root.glob("share/log/*/" + "?" * 12)}
        mount("empty")
        fill(self.node, "b", 5)
        meanwhile = self.now()
        wait_until(lambda: b"was found empty" in run_ouro("doctor", *self.flags).stdout, 60, "doctor", interval=0.5)
        mount("share")
        self.await_log(self.now(), ["b"])
        self.assertIsNone(follower.poll())
        self.assertEqual({path: path.read_bytes() for path in saved}, saved)
        self.assertEqual(self.restore(text_of(meanwhile), "--bucket", "b", "--as", "copy")["keys"], 5)

    def test_doctor_warns_of_lag_until_the_report_is_cleared(self):
        def grades():
            findings = json.loads(run_ouro("doctor", "--json", *self.flags).stdout)
            return [finding["grade"] for finding in findings if "continuous backup" in finding["what"]]

        for minutes, grade in ((1, "ok"), (6, "warning")):
            bucket = {"name": "b", "generation": 0, "earliest_us": 1, "latest_us": self.now() - minutes * 60_000_000}
            self.ok("PUT", "/v1/backup/last/follower", {"destination": "/d", "buckets": [bucket]})
            self.assertEqual(grades(), [grade])
        self.assertIn(b"\nouro_backup_restorable_timestamp_seconds 1", self.ok("GET", "/metrics").body)
        self.ok("DELETE", "/v1/backup/last/follower")
        self.assertEqual(grades(), [])

    def test_changes_need_a_history_and_a_cursor(self):
        self.create("b")
        for target, status in (("b", 200), ("b?since=0", 400), ("b?since=junk", 400), ("b?generation=x", 400),
                               ("unfollowed", 410)):
            self.assertEqual(self.node.ask("GET", f"/v1/backup/changes/{target}").status, status, target)


if __name__ == "__main__":
    cluster.main()
