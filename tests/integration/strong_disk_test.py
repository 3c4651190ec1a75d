"""The database of strong buckets on real disks that fill up or are corrupted, and what doctor reports."""
import errno
import json
import os
import pathlib
import random
import shutil
import subprocess
import tempfile
import time
import unittest

import cluster
from cluster import run_ouro, wait_until

VALUES = {f"k{number}": random.Random(number).randbytes(30_000) for number in range(100)}
RESERVE = 32 << 20  # two memtables
IN_NAMESPACE = ["unshare", "--user", "--map-root-user", "--mount"]


def findings(node):
    return {advice["code"] for advice in node.ask("GET", "/v1/overview").json()["advice"]}


def metric(node, series):
    lines = node.ask("GET", "/metrics").body.decode().splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith(series))


def is_idle(disk):
    before = shutil.disk_usage(disk).free
    time.sleep(3)
    return shutil.disk_usage(disk).free == before


def corrupt(path):
    data = bytearray(path.read_bytes())
    data[len(data) // 4] ^= 0xff
    path.write_bytes(data)


class StrongDiskTest(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="ouro-strong-"))
        self.addCleanup(shutil.rmtree, self.root, ignore_errors=True)

    def fill(self, node):
        self.assertEqual(node.ask("PUT", "/v1/buckets/s", '{"conflict":"strong","shards":2}').status, 201)
        for key, value in VALUES.items():
            wait_until(lambda: node.put(key, value, bucket="s").status < 300, 60, "a write")

    def assert_readable(self, node):
        for key, value in VALUES.items():
            wait_until(lambda: node.get(key, "s").body == value, 60, f"{key} is read")

    def wait_for_finding(self, node, code):
        wait_until(lambda: code in findings(node), 60, f"the finding {code}")
        self.assertIn(b"ouro bucket shards s", run_ouro("doctor", "--node", f"127.0.0.1:{node.port}").stdout)

    def test_corrupt_replicas_are_fetched_again_and_doctor_follows_the_shards(self):
        demo = cluster.Cluster(self.root / "demo", 3, {"OURO_MEMTABLE_MIB": "1"})
        self.addCleanup(demo.stop)
        node = demo.start().nodes[0]
        self.fill(node)
        directories = {member["name"]: pathlib.Path(member["data_dir"]) for member in demo.state()["members"]}
        for name, pattern in ("n2", "strong/*.sst"), ("n3", "strong/manifest-*"):
            demo.kill(name)
            wait_until(lambda: "shard_degraded" in findings(node), 60, "the shards miss the node")
            for path in directories[name].glob(pattern):  # the loss of applied entries alone needs no snapshot
                corrupt(path)
            demo.start_node(name)
            self.assertEqual(demo.node(name).ask("POST", f"/v1/scrub/start?node={name}&kind=disk").status, 200)
            wait_until(lambda: metric(demo.node(name), 'ouro_shard_snapshots_total{direction="received"}') > 0
                       and not any(code.startswith("shard_") for code in findings(node)), 120, f"{name} recovers")
        demo.kill("n1")
        self.assert_readable(demo.node("n2"))
        demo.kill("n3")
        self.wait_for_finding(demo.node("n2"), "shard_unavailable")

    def test_the_only_replica_serves_nothing_after_a_repair_until_it_is_recovered(self):
        server = cluster.Process("n1", self.root / "n1")
        self.addCleanup(server.stop)
        server.start("--memtable-mib", "1")
        self.fill(server.node)
        server.stop()
        self.assertIn(f"{server.directory}/strong", run_ouro("engine", "verify", server.directory).stderr.decode())
        corrupt(next(server.directory.glob("strong/manifest-*")))
        server.start()
        self.wait_for_finding(server.node, "shard_forgot")
        self.wait_for_finding(server.node, "shard_no_majority")
        self.assertEqual(server.node.get("k1", "s", "?timeout=300").status, 503)
        done = run_ouro("bucket", "recover", "s", "--accept-data-loss", "--node", f"127.0.0.1:{server.node.port}")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assert_readable(server.node)

    def start_on_small_disk(self, *flags):
        """A node whose directory is on a tmpfs of its own, and the path of that file system from here."""
        disk = self.root / "disk"
        disk.mkdir()
        mount = ["sh", "-c", 'mount -t tmpfs -o size=128m tmpfs "$0" && exec "$@"', disk]
        if subprocess.run([*IN_NAMESPACE, *mount, "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("needs user namespaces")
        server = cluster.Process("n1", disk / "n1")
        self.addCleanup(server.stop)
        with open(server.log, "ab") as log:
            server.process = subprocess.Popen(
                [*IN_NAMESPACE, *mount, cluster.OURO, *server.arguments, *flags], stdout=log, stderr=log)
        wait_until(server.is_ready, cluster.START_SECONDS, "the node serves")
        return server, pathlib.Path(f"/proc/{server.process.pid}/root{disk}")

    def fill_disk(self, server, disk, left):
        def is_full():  # the node frees space too, so the filler grows until writes are rejected
            space = os.statvfs(disk)
            with open(disk / "filler", "ab") as filler:
                if (excess := space.f_bavail * space.f_frsize - left) > 0:
                    try:
                        os.posix_fallocate(filler.fileno(), filler.tell(), excess)
                    except OSError as error:
                        if error.errno != errno.ENOSPC:
                            raise
                        return False  # the node has written since the space was measured
            answer = server.node.put("more", b"v", bucket="s", query="?timeout=500")
            return answer.status == 507 and not server.is_ready()

        wait_until(is_full, 60, "writes are rejected and /readyz fails")

    def test_writes_stop_on_a_full_disk_and_resume_when_there_is_room(self):
        server, disk = self.start_on_small_disk("--memtable-mib", "16")
        node = server.node
        self.fill(node)
        for left in RESERVE // 2, 0:
            with self.subTest(left=left):
                self.fill_disk(server, disk, left)
                self.assertEqual(node.get("k1", "s").body, VALUES["k1"])
                (disk / "filler").unlink()
                wait_until(lambda: node.put("more", b"v", bucket="s").status < 300, 60, "writes resume")
                self.assert_readable(node)

    def test_deletes_and_a_drop_succeed_on_a_nearly_full_disk(self):
        server, disk = self.start_on_small_disk("--memtable-mib", "16")
        node = server.node
        self.fill(node)

        def change_long_keys(op, **fields):
            for first in range(0, 500, 100):
                ops = [{"op": op, "key": f"{number:04000}", **fields} for number in range(first, first + 100)]
                answer = node.ask("POST", "/v1/txn/s", json.dumps({"then": ops}))
                self.assertEqual(answer.status, 200, answer)

        change_long_keys("put", value="v")
        self.fill_disk(server, disk, RESERVE * 3 // 4)
        change_long_keys("delete")  # more than a follower may take from the reserve
        self.assertEqual(node.ask("DELETE", "/v1/buckets/s").status, 204)

    def fill_and_keep_old_values(self, node):
        """Writes 15 MB to a new bucket, and returns the keys."""
        keys = [f"k{number}" for number in range(60)]
        self.assertEqual(node.ask("PUT", "/v1/buckets/s", '{"conflict":"strong","shards":1}').status, 201)
        for key in keys:
            wait_until(lambda: node.put(key, os.urandom(250_000), bucket="s").status < 300, 60, "a write")
        self.assertEqual(node.ask("PATCH", "/v1/buckets/s", '{"history":3600,"old_values":true}').status, 200)
        return keys

    def test_deletes_free_a_full_disk_although_old_values_are_kept(self):
        server, disk = self.start_on_small_disk("--memtable-mib", "16")
        node = server.node
        keys = self.fill_and_keep_old_values(node)
        watch = "/v1/watch/s?feed=longpoll&timeout=200&old=1&since="
        cursor = node.ask("GET", watch + "now").json()["cursor"]
        while True:  # until the node has freed what it can without deletes
            self.fill_disk(server, disk, RESERVE * 3 // 4)
            if is_idle(disk) and not server.is_ready():
                break
        deleted = node.ask("POST", "/v1/txn/s", json.dumps({"then": [{"op": "delete", "key": key} for key in keys]}))
        self.assertEqual(deleted.status, 200, deleted)
        wait_until(lambda: node.put("more", b"v", bucket="s").status < 300, 60, "writes resume")
        self.assertTrue(node.ask("GET", "/v1/history/s").json()["short"])
        earlier = node.ask("GET", watch + cursor)
        if earlier.status == 200:  # the writes that probed the disk precede the delete
            self.assertNotIn(b'"k0"', earlier.body)
            cursor = earlier.json()["cursor"]
        self.assertEqual([node.ask("GET", watch + since).status for since in (cursor, "now")], [410, 200])

    def test_old_values_that_exceed_the_free_space_do_not_stall_a_delete(self):
        server, disk = self.start_on_small_disk("--memtable-mib", "4")
        node = server.node
        keys = self.fill_and_keep_old_values(node)
        wait_until(lambda: is_idle(disk), 60, "compactions end")
        with open(disk / "filler", "wb") as filler:
            os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(disk).free - (26 << 20))
        wait_until(lambda: is_idle(disk), 60, "the node has measured the disk")
        deleted = node.ask("POST", "/v1/txn/s", json.dumps({"then": [{"op": "delete", "key": key} for key in keys]}))
        self.assertEqual(deleted.status, 200, deleted)
        wait_until(lambda: node.put("more", b"v", bucket="s").status < 300, 20, "writes continue")
        self.assertTrue(node.ask("GET", "/v1/history/s").json()["short"])

    def test_a_full_replica_with_a_small_memtable_is_discarded_and_fetched_again(self):
        self.discard_full_replica(left=7 << 18)  # a flush often needs more

    def test_a_replica_is_discarded_with_less_than_a_quarter_of_the_reserve(self):
        self.discard_full_replica(left=3 << 18)

    def discard_full_replica(self, left):
        others = [cluster.Process(name, self.root / name) for name in ("n2", "n3")]
        for other in others:
            self.addCleanup(other.stop)
        others[0].start()
        others[1].start("--join", others[0].peer)
        server, disk = self.start_on_small_disk("--memtable-mib", "2", "--join", others[0].peer)
        node = others[0].node
        cluster.commit_staged(node)
        self.assertEqual(node.ask("PUT", "/v1/buckets/s", '{"conflict":"strong","shards":1}').status, 201)
        with open(disk / "filler", "wb") as filler:
            os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(disk).free - (17 << 20))
        for key in range(250):
            wait_until(lambda: node.put(key, os.urandom(100_000), bucket="s").status < 300, 60, "a write")
        wait_until(lambda: not server.is_ready(), 60, "the disk is full")
        wait_until(lambda: is_idle(disk), 60, "the node has stopped writing")
        size = (disk / "filler").stat().st_size + shutil.disk_usage(disk).free - left
        with open(disk / "filler", "r+b") as filler:
            filler.truncate(size)
            os.posix_fallocate(filler.fileno(), 0, size)
        for key in range(2, 250):
            wait_until(lambda: node.delete(key, "s").status in (204, 404), 60, "a delete")
        wait_until(lambda: server.is_ready() and not node.ask("GET", "/v1/shards/s").json()["shards"][0]["lagging"],
                   120, "the replica has caught up")


if __name__ == "__main__":
    cluster.main()
