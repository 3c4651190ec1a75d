"""A real node frees space on demand, and outlives a shortage of file descriptors."""
import contextlib
import json
import os
import pathlib
import resource
import tempfile
import unittest

from cluster import ClusterTest, Process, run_ouro, wait_until


class StorageTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.server = Process("n1", pathlib.Path(directory.name) / "n1")
        self.addCleanup(self.server.stop)
        self.server.start("--memtable-mib", "1")
        self.node = self.server.node

    def test_node_compact_frees_the_space_of_deleted_values(self):
        kept = os.urandom(100_000)
        for number in range(40):
            self.assertEqual(self.node.put(number, os.urandom(100_000) if number else kept).status, 201)
        for number in range(1, 40):
            self.assertEqual(self.node.delete(number).status, 204)
        url = f"http://127.0.0.1:{self.node.port}"
        compacted = run_ouro("node", "compact", "--json", "--node", url)
        self.assertEqual(compacted.returncode, 0, compacted.stderr)
        status, = json.loads(compacted.stdout)["nodes"]
        self.assertEqual(status["state"], "done")
        self.assertLess(status["table_bytes"], 150_000)
        self.assertEqual(self.node.get(0).body, kept)
        self.assertIn(b"done", run_ouro("node", "compact", "n1", "--node", url).stdout)
        self.assertNotEqual(run_ouro("node", "compact", "n9", "--node", url).returncode, 0)
        self.assertEqual(self.node.ask("POST", "/v1/compact").status, 200)
        self.assertEqual(self.node.ask("GET", "/v1/compaction").status, 200)

    def test_node_compact_and_the_metrics_cover_a_strong_bucket_that_bench_has_filled(self):
        node = ("--node", f"http://127.0.0.1:{self.node.port}")
        for command in ("bucket set bench conflict=strong",
                        "bench --keys 100 --value-size 16000 --connections 2 --seconds 1 --rate 10", "node compact"):
            done = run_ouro(*command.split(), *node)
            self.assertEqual(done.returncode, 0, done.stderr)
        before = set(self.server.directory.glob("strong/*.val"))
        self.assertTrue(before)
        status, = json.loads(run_ouro("node", "compact", "--json", *node).stdout)["nodes"]
        self.assertGreater(status["table_bytes"], 100 * 16000 / 3)
        wait_until(lambda: not any(path.exists() for path in before), 30, "every value file is replaced")
        metrics = self.node.ask("GET", "/metrics").body
        self.assertEqual(metrics.count(b'db="strong"'), metrics.count(b'db="data"'))

    def test_the_log_allocates_only_a_fraction_of_the_reserve_ahead(self):
        for number in range(25):
            self.assertEqual(self.node.put(number, os.urandom(100_000)).status, 201)
            for log in self.server.directory.glob("data/*.wal"):
                with contextlib.suppress(FileNotFoundError):
                    status = log.stat()
                    self.assertLess(status.st_blocks * 512 - status.st_size, 400_000)

    def test_writes_resume_when_file_descriptors_are_available_again(self):
        self.assertEqual(self.node.put("first", "v").status, 201)
        pid = self.server.process.pid
        limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (3, limits[1]))
        written = {}
        for number in range(100):
            value = os.urandom(100_000)
            if self.node.put(number, value).status != 201:
                break
            written[number] = value
        self.assertLess(len(written), 100)
        wait_until(lambda: b"file descriptors" in self.node.ask("GET", "/readyz").body, 30, "the cause in /readyz")
        wait_until(lambda: "Too many open files" in self.server.text(), 30, "the cause in the log")
        resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
        wait_until(self.server.is_ready, 30, "the node is ready again")
        self.assertEqual(self.node.put("after", "v").status, 201)
        self.server.stop()
        self.server.start()
        for number, value in written.items():
            self.assertEqual(self.node.get(number).body, value)


class Erasure(ClusterTest):
    def compact(self, *names):
        done = run_ouro("node", "compact", *names, "--node", f"127.0.0.1:{self.cluster.node('n1').port}")
        self.assertEqual(done.returncode, 0, done)

    def is_on_disk(self, value):
        for path in pathlib.Path(self.temporary).rglob("strong/*"):
            with contextlib.suppress(FileNotFoundError):
                if value[100:132] in path.read_bytes():
                    return True
        return False

    def test_node_compact_erases_deleted_values_from_raft_logs_once_no_member_needs_them(self):
        node = self.cluster.node("n1")
        self.assertEqual(node.ask("PUT", "/v1/buckets/s", json.dumps({"conflict": "strong", "shards": 1})).status, 201)
        values = {"small": os.urandom(200), "large": os.urandom(5000), "kept": os.urandom(200)}
        wait_until(lambda: node.put("first", "v", bucket="s").status < 300, 30, "the bucket serves")
        self.cluster.kill("n3")
        for key, value in values.items():
            wait_until(lambda: node.put(key, value, bucket="s").status < 300, 30, "the shard has a leader")
        kept = values.pop("kept")
        for key in values:
            self.assertEqual(node.delete(key, "s").status, 204)
        self.compact("n1")
        self.compact("n2")
        self.assertTrue(all(map(self.is_on_disk, values.values())))

        def is_erased():
            self.compact()
            return not any(map(self.is_on_disk, values.values()))

        self.cluster.start_node("n3")
        wait_until(is_erased, 30, "no file has a deleted value", interval=1)
        self.cluster.kill_all()
        self.cluster.start()
        wait_until(lambda: self.cluster.node("n3").get("kept", "s").body == kept, 30, "the shard serves again")


if __name__ == "__main__":
    unittest.main()
