#!/usr/bin/env python3
"""A node that joins builds its files without its write-ahead log, and has them after a kill."""
import os
import pathlib
import signal
import tempfile
import unittest

import cluster

KEYS, SIZE = 320, 64 << 10


class BulkCopyTest(unittest.TestCase):
    def logged_share(self, database: str, query: str, *properties: str) -> float:
        """Copies a bucket to a second node. Returns the share of its bytes in that node's log."""
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="ouro-test-")))
        source, receiver = (cluster.Process(name, root / name) for name in ("n1", "n2"))
        config = root / "n1.toml"
        config.write_text('self = "n1"\n[cluster]\nid = "b1"\nseed = "1"\narcs = 32\n[[node]]\nid = 1\nname = "n1"\n'
                          f'host = "127.0.0.1"\nhttp_port = {source.node.port}\npeer_port = {source.node.port + 1}\n')
        source.arguments = ["serve", "--config", str(config), "--data-dir", str(source.directory), "--loops", "1"]
        for server in (source, receiver):
            server.arguments += ["--background-priority", "recovery"]
            self.addCleanup(server.stop, signal.SIGKILL)
        source.start()
        done = cluster.run_ouro("bucket", "set", cluster.BUCKET, *properties, "--node", f"127.0.0.1:{source.node.port}")
        self.assertEqual(done.returncode, 0, done.stderr)
        values = {f"k{number}": os.urandom(SIZE) for number in range(KEYS)}
        for key, value in values.items():
            self.assertLess(source.node.put(key, value, "application/octet-stream").status, 300)
        receiver.start("--join", source.peer)
        cluster.commit_staged(source.node)
        series = f'ouro_storage_log_bytes_total{{db="{database}"}} '.encode()
        logged = float(receiver.node.ask("GET", "/metrics").body.split(series)[1].split()[0])
        receiver.stop(signal.SIGKILL)
        receiver.start()
        files = [file for file in (receiver.directory / database).iterdir() if file.suffix in (".sst", ".val")]
        self.assertGreater(sum(file.stat().st_size for file in files), 0.9 * KEYS * SIZE)
        cluster.wait_until(lambda: receiver.node.get("k0").status == 200, 30, "the bucket is readable")
        self.assertEqual([key for key in values if receiver.node.get(key, query=query).body != values[key]], [])
        return logged / (KEYS * SIZE)

    def test_a_snapshot_is_bulk_loaded(self) -> None:
        self.assertLess(self.logged_share("strong", "", "conflict=strong", "shards=1"), 0.1)

    def test_arcs_are_seeded(self) -> None:
        self.assertLess(self.logged_share("data", "?r=1", "conflict=siblings"), 0.6)  # the first 8 of 32 are streamed


if __name__ == "__main__":
    cluster.main()
