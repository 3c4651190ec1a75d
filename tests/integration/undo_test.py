"""Drops and rollbacks of followed buckets can be undone, and unreachable nodes undo no restore in silence."""
import json
import shlex
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

import cluster
import continuous_backup_test
from backup_fixture import BackupTest, contents, fill
from cluster import run_ouro, wait_until


class Undo(continuous_backup_test.FollowerTest):
    def follow_until_reported(self, *buckets: str) -> "subprocess.Popen[bytes]":
        follower = self.follow(*buckets)
        wait_until(lambda: self.ok("GET", "/v1/backup").body.count(b"earliest") == len(buckets), 60, "the report")
        return follower

    def test_a_rollback_is_undone_with_the_last_write_before_it(self) -> None:
        buckets = {"strong": "strong", "plain": "lww"}
        for bucket, conflict in buckets.items():
            self.create(bucket, conflict=conflict)
        self.follow_until_reported(*buckets)
        for bucket in buckets:
            self.node.put("last", "v", bucket=bucket)
        self.backup("restore", *self.where, "--backup", "1", "--yes", *self.flags)
        for bucket in buckets:
            self.assertEqual(self.node.get("last", bucket).status, 404)
            self.restore("latest", "--backup", "1", "--bucket", bucket, "--yes")
            self.assertEqual(self.node.get("last", bucket).body, b"v")

    def test_without_a_follower_a_saved_bucket_is_replaced_and_a_drop_is_refused(self) -> None:
        buckets = {"strong": "strong", "plain": "lww"}
        for bucket, conflict in buckets.items():
            self.create(bucket, conflict=conflict)
            fill(self.node, bucket, 3)
        follower = self.follow_until_reported(*buckets)
        follower.terminate()
        self.assertEqual(follower.wait(30), 0)
        self.assertEqual(self.restore("latest", "--yes")["keys"], 6)
        self.create("unreported")
        fill(self.node, "unreported", 3)
        self.node.put("last", "v", bucket="without-history")
        self.assertEqual(run_ouro("bucket", "drop", "without-history", "--yes", *self.flags).returncode, 0)
        for command, bucket in ("truncate", "plain"), ("drop", "unreported"):
            refused = run_ouro("bucket", command, bucket, "--yes", *self.flags)
            self.assertIn(b"--discard-unsaved", refused.stderr)
            self.assertEqual(len(self.node.ask("GET", f"/v1/kv/{bucket}").json()["items"]), 3)
            self.assertEqual(self.node.put("later", "v", bucket=bucket).status, 201)
            dropped = run_ouro("bucket", command, bucket, "--yes", "--discard-unsaved", *self.flags)
            self.assertEqual(dropped.returncode, 0, dropped.stderr)
            self.assertIn(b"follower has not confirmed", dropped.stderr)

    def test_a_restore_from_another_destination_is_rejected_only_for_unsaved_changes(self) -> None:
        buckets = {"strong": "strong", "plain": "lww"}
        for bucket, conflict in buckets.items():
            self.create(bucket, conflict=conflict)
            self.node.put("saved-earlier", "v", bucket=bucket)
        restore = ("restore", self.root / "nightly", "--yes", *self.flags, "--bucket")
        self.backup("create", self.root / "nightly", *self.flags)
        follower = self.follow_until_reported(*buckets)
        for bucket in buckets:
            self.node.put("saved", "v", bucket=bucket)
        for _ in range(2):  # rounds
            self.await_log(self.now(), buckets)
        follower.terminate()
        self.assertEqual(follower.wait(30), 0)
        self.node.put("unsaved", "v", bucket="plain")
        self.assertIn("has not saved", self.failure(4, *restore, "plain"))
        self.assertNotIn("warning", self.failure(0, *restore, "plain", "--prefix", "saved"))
        self.where[0].rename(self.root / "unmounted")
        self.assertNotIn("warning", self.failure(0, *restore, "strong"))
        for bucket in buckets:
            self.assertEqual(self.node.get("saved", bucket).status, 404)

    def test_a_write_that_waits_for_the_drop_of_a_strong_bucket_goes_to_the_default_bucket(self) -> None:
        self.create("b", conflict="strong")
        self.follow_until_reported("b").kill()
        with ThreadPoolExecutor() as pool:
            drop = pool.submit(run_ouro, "bucket", "drop", "b", "--yes", "--discard-unsaved", *self.flags)
            wait_until(lambda: drop.done() or self.node.ask("PUT", "/v1/kv/b/probe?timeout=300", "v").status >= 500,
                       30, "the write stop")
            conditional = pool.submit(run_ouro, "put", "b", "other", "v", "--if-absent", *self.flags)
            self.ok("PUT", "/v1/kv/b/k?timeout=30000", {"a": 1})
            self.assertEqual(drop.result().returncode, 0)
            self.assertIn(b"cas_needs_strong", conditional.result().stderr)
        self.assertEqual(self.node.get("other", "b").status, 404)

    def test_one_command_undoes_a_drop_after_which_a_write_has_created_the_bucket(self) -> None:
        for bucket, kind in {"plain": {}, "docs": {"type": "document"}, "strong": {"conflict": "strong"}}.items():
            self.create(bucket, **kind)
            self.ok("PUT", f"/v1/indexes/{bucket}/a", {"fields": ["a"]})
            self.ok("PUT", f"/v1/kv/{bucket}/k", {"a": 1})
            self.backup("create", *self.where, *self.flags)
            self.ok("DELETE", f"/v1/buckets/{bucket}")
            self.ok("PUT", f"/v1/kv/{bucket}/later", {"a": 2})
            error = self.failure(2, "restore", *self.where, "--only-missing", *self.flags)
            self.run_backup(0, *shlex.split(error.split(": ouro backup ")[1]))
            self.assertLessEqual({"history": 3600, **kind}.items(),
                                 self.ok("GET", f"/v1/buckets/{bucket}").json().items())
            self.ok("GET", f"/v1/indexes/{bucket}/a")
            self.assertEqual(self.node.get("k", bucket).json(), {"a": 1})

    def test_ctrl_c_before_the_replacement_unlocks_the_bucket(self) -> None:
        self.create("b")
        self.follow_until_reported("b").kill()
        self.node.put("k", "v", bucket="b")
        for words in (["backup", "restore", *self.where], ["bucket", "convert", "b", "conflict=strong"]):
            with subprocess.Popen([cluster.OURO, *words, "--yes", *self.flags]) as command:
                wait_until(lambda: self.node.get("k", "b").status == 503, 60, "the lock")
                command.send_signal(signal.SIGINT)
                self.assertEqual(command.wait(30), 1)
            wait_until(lambda: self.node.get("k", "b").body == b"v", 30, "the unlocking")


class UnreachableWriters(BackupTest, cluster.ClusterTest):
    def test_a_restore_names_the_nodes_that_can_acknowledge_writes_alone(self) -> None:
        node, _, away = self.cluster.nodes
        flags = [self.root / "backups", "--node", f"127.0.0.1:{node.port}"]
        node.ask("PUT", "/v1/buckets/single", json.dumps({"w": 1}))
        for bucket in ("single", "majority"):
            fill(node, bucket, 3)
        self.backup("create", *flags)
        self.cluster.kill(away.name)
        wait_until(lambda: node.ask("GET", "/v1/backup").json()["unreachable"], 60, "the failure")
        restore = ("restore", *flags, "--yes", "--bucket")
        self.assertNotIn("unreachable", self.failure(0, *restore, "majority", "--prefix", "key"))
        self.assertIn("--ignore-unreachable", self.failure(5, *restore, "single", "--prefix", "key"))
        self.assertIn("--ignore-unreachable", self.failure(5, *restore, "single"))
        self.assertEqual(len(contents(node, "single")), 3)
        for options in (["--prefix", "key", "--ignore-unreachable"], ["--ignore-unreachable"]):
            self.assertIn(f"unreachable nodes ({away.name})", self.failure(0, *restore, "single", *options))
        for command in ("truncate", "drop"):
            remove = ["bucket", command, "--yes", *flags[1:]]
            refused = cluster.run_ouro(*remove, "single")
            self.assertIn(f"nodes that do not answer ({away.name})".encode(), refused.stderr)
            self.assertEqual(len(contents(node, "single")), 3 if command == "truncate" else 0)
            self.assertEqual(cluster.run_ouro(*remove, "single", "--ignore-unreachable").returncode, 0)
            self.assertEqual(cluster.run_ouro(*remove, "majority").returncode, 0)


if __name__ == "__main__":
    cluster.main()
