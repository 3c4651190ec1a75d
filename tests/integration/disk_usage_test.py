#!/usr/bin/env python3
"""What it costs a node to give arcs away or to scrub them, and what the cluster reports about uneven data."""
import base64
import json
import os
import pathlib
import re
import shutil
import tempfile
import time
import unittest

import cluster
from cluster import Process, commit_staged, run_ouro, wait_until

SECONDS = 240
MIB = 1 << 20


class DiskUsageTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="ouro-test-"))
        self.addCleanup(shutil.rmtree, self.root, ignore_errors=True)
        self.first = Process("n1", self.root / "n1")
        self.addCleanup(self.first.stop)
        self.node = self.first.node
        config = self.root / "n1.toml"
        config.write_text('self = "n1"\n[cluster]\nid = "00000000000000a7"\nseed = "1"\narcs = 16\nn = 1\n'
                          '[[node]]\nid = 1\nname = "n1"\nhost = "127.0.0.1"\n'
                          f'http_port = {self.node.port}\npeer_port = {self.node.port + 1}\n')
        self.first.arguments = ["serve", "--config", str(config), "--data-dir", str(self.first.directory)]
        self.first.start("--loops", "4")

    def ouro(self, *arguments: str) -> str:
        return run_ouro(*arguments, "--node", f"{self.node.host}:{self.node.port}", timeout=SECONDS).stdout.decode()

    def add_node(self) -> None:
        second = Process("n2", self.root / "n2")
        self.addCleanup(second.stop)
        second.launch("--join", self.first.peer)
        wait_until(lambda: "n2" in self.ouro("cluster", "join"), SECONDS, "n2 is staged")
        commit_staged(self.node, SECONDS)

    def store(self, method: str, path: str, body: bytes, results: int = 0) -> None:
        def is_stored() -> bool:
            answer = self.node.ask(method, path, body)
            return answer.status < 300 and answer.body.count(b'{"status":20') == results
        wait_until(is_stored, SECONDS, f"{path} is written")

    def table_bytes(self) -> int:
        return self.node.ask("GET", "/v1/compaction?node=n1").json()["nodes"][0]["table_bytes"]

    def bytes_written(self) -> int:
        return int(re.search(r"wchar: (\d+)", pathlib.Path(f"/proc/{self.first.process.pid}/io").read_text())[1])

    def test_giving_half_of_the_arcs_away_writes_less_than_the_node_stored(self) -> None:
        for first in range(0, 72_000, 500):  # too many for each arc to be deleted key by key
            ops = [{"op": "put", "bucket": "b", "key": str(key), "value": base64.b64encode(os.urandom(300)).decode()}
                   for key in range(first, first + 500)]
            self.store("POST", "/v1/batch", json.dumps({"ops": ops}).encode(), len(ops))
        self.ouro("node", "compact")
        stored, written = self.table_bytes(), self.bytes_written()
        self.add_node()
        kept = self.node.ask("GET", "/v1/ring").json()["owners"].count("n1")
        self.assertAlmostEqual(kept, 8, delta=1)  # the planner's tolerance
        wait_until(lambda: self.table_bytes() < stored * (kept / 16 + 0.03), SECONDS, "all moved arcs leave the disk")
        self.assertLess(self.bytes_written() - written, stored)

    def bytes_read_by_scrub(self, kind: str) -> int:
        def bytes_read() -> int:  # the event loops read only their timers
            threads = pathlib.Path(f"/proc/{self.first.process.pid}/task").iterdir()
            return sum(int((thread / "io").read_text().split()[1]) for thread in threads
                       if not (thread / "comm").read_text().startswith(("reclaim", "ouro", "control")))

        def has_finished() -> bool:
            nodes = self.node.ask("GET", "/v1/scrub").json()["nodes"]
            return all(scrub["last_finished"] for node in nodes for scrub in node["scrubs"] if scrub["kind"] == kind)
        before = bytes_read()
        self.ouro("scrub", "start", "--kind", kind)
        wait_until(has_finished, SECONDS, "the scrub finishes")
        return bytes_read() - before

    def test_each_scrub_reads_the_data_once_with_two_replication_groups(self) -> None:
        self.add_node()
        for n in 2, 3:
            self.store("PUT", f"/v1/buckets/b{n}", json.dumps({"n": n}).encode())
            for first in range(0, 4000, 500):
                ops = [{"op": "put", "bucket": f"b{n}", "key": str(key),
                        "value_base64": base64.b64encode(os.urandom(500 if key % 4 else 3000)).decode()}
                       for key in range(first, first + 500)]
                self.store("POST", "/v1/batch", json.dumps({"ops": ops}).encode(), len(ops))
        self.ouro("hints", "sync", "n2")
        self.ouro("node", "compact")
        for kind in "disk", "replicas":
            self.assertAlmostEqual(self.bytes_read_by_scrub(kind) / self.table_bytes(), 1, delta=0.1, msg=kind)

    def test_one_large_partition_is_measured_and_reported(self) -> None:
        self.store("PUT", "/v1/buckets/events", b'{"placement":"/"}')
        ops = [{"op": "put", "bucket": "events", "key": f"{key}/a", "value": "small"} for key in range(1000)]
        self.store("POST", "/v1/batch", json.dumps({"ops": ops}).encode(), len(ops))
        for key in range(10):
            self.store("PUT", f"/v1/kv/events/busy/{key}", os.urandom(8 * MIB))
        self.ouro("node", "compact")
        self.assertAlmostEqual(self.node.ask("GET", "/v1/buckets/events/size").json()["bytes"] / MIB, 80, delta=8)
        self.add_node()
        finding = r"holds 80\S* MiB of data .* in one arc, above all of bucket events"

        def is_reported() -> bool:
            time.sleep(1)  # nodes reuse the sizes from before the move for half a minute
            return re.search(finding, self.ouro("doctor")) is not None
        wait_until(is_reported, SECONDS, "doctor names the bucket")


if __name__ == "__main__":
    cluster.main()
