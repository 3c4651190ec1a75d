"""Restoring a cluster from copies of its data directories, as docs/operating/snapshots.md has it."""
import json
import pathlib
import shutil
import signal
import tempfile
import unittest

import cluster

KEYS = 20


class BackupTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="ouro-test-"))
        self.addCleanup(shutil.rmtree, self.directory, ignore_errors=True)
        self.nodes = [cluster.Process(f"n{i}", self.directory / f"n{i}") for i in range(1, 4)]
        for node in self.nodes:
            self.addCleanup(node.stop)

    def recover(self, node, *arguments):
        done = cluster.run_ouro("cluster", "recover", node.directory, "--from-backup", "--json",
                                *arguments)
        self.assertEqual(done.returncode, 0, (arguments, done.stdout, done.stderr))
        return json.loads(done.stdout)

    def position(self, node):
        standing = self.recover(node)
        return standing["last_term"], standing["last"]

    def test_copies_taken_one_node_at_a_time_are_restored(self):
        first, *others = self.nodes
        first.start()
        for node in others:
            node.start("--join", first.peer)
        cluster.commit_staged(first.node)
        for i in range(KEYS):
            self.assertEqual(first.node.put(f"k{i}", "v", query="?pw=3").status, 201)
        self.assertEqual(first.node.ask("PUT", "/v1/buckets/s", '{"conflict":"strong","shards":2}').status, 201)
        etag = first.node.put("k", "strong", bucket="s").headers["etag"]
        for node in self.nodes:
            node.stop()
            shutil.copytree(node.directory, f"{node.directory}.copy")
            node.start()

        for node in self.nodes:
            node.stop(signal.SIGKILL)
            shutil.rmtree(node.directory)
            shutil.move(f"{node.directory}.copy", node.directory)
        leader, *followers = sorted(self.nodes, key=self.position, reverse=True)
        token = self.recover(leader, "--lead", "--yes")["follow"]
        for node in followers:
            self.recover(node, "--follow", token, "--yes")
        for node in (leader, *followers):
            node.start()

        for node in self.nodes:
            for i in range(KEYS):
                self.assertEqual(node.node.get(f"k{i}").body, b"v")
            cluster.wait_until(
                lambda node=node: node.node.put(node.name, "new", query="?pw=3").status
                in (201, 204), 60, f"{node.name} takes writes")

        recover = ("bucket", "recover", "s", "--accept-data-loss", "--node", f"127.0.0.1:{first.node.port}")
        self.assertEqual(first.node.get("k", "s", "?timeout=200").status, 503)
        cluster.wait_until(lambda: cluster.run_ouro(*recover).returncode == 0, 60, "the strong bucket is recovered")
        cluster.wait_until(lambda: first.node.get("k", "s").body == b"strong", 60, "its key is read")
        era, earlier_era = (int(text[1:6], 16) for text in (first.node.put("k", "v", bucket="s").headers["etag"], etag))
        self.assertGreater(era, earlier_era + 1000)


if __name__ == "__main__":
    cluster.main()
