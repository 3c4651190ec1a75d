#!/usr/bin/env python3
"""The Python client's retained changes, and examples/python/sqlite_mirror.py, on a real node."""
import concurrent.futures
import contextlib
import datetime
import runpy
import sqlite3
import tempfile
import threading

from cluster import ClusterTest, main, wait_until
from python_client import ROOT, ouro

SqliteMirror = runpy.run_path(str(ROOT / "examples" / "python" / "sqlite_mirror.py"))["SqliteMirror"]


@contextlib.contextmanager
def mirroring(bucket, path):
    """Runs a mirror, and yields a function that waits until it has the given values."""
    stop, created = threading.Event(), threading.Event()

    def run():
        mirror = SqliteMirror(bucket, path)
        created.set()
        mirror.run(stop)

    def values():
        if running.done():
            running.result()
        with contextlib.closing(sqlite3.connect(path)) as db:
            return {key.decode(): value.decode() for key, value in db.execute("SELECT key, value FROM live")}

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(run)
        try:
            created.wait(60)
            yield lambda **wanted: wait_until(lambda: values() == wanted, 60, f"the mirror has {wanted}")
        finally:
            stop.set()
        running.result()


class History(ClusterTest):
    size = 1

    def setUp(self):
        self.node = self.cluster.nodes[0]
        self.client = ouro.Client(f"127.0.0.1:{self.node.port}", timeout=60)
        self.addCleanup(self.client.close)

    def check_mirror(self, name, **properties):
        bucket = self.client.create_bucket(name, watch=True, **properties)
        with tempfile.TemporaryDirectory() as directory:
            path = f"{directory}/mirror.db"
            bucket.put("a", "1")
            with mirroring(bucket, path) as expect:
                expect(a="1")
            bucket.put("brief", "1", ouro.WriteOptions(ttl=2))
            bucket.delete("a")
            bucket.put("b", "2")
            with mirroring(bucket, path) as expect:
                expect(b="2")
            self.assertLess(self.node.ask("DELETE", f"/v1/buckets/{name}").status, 300)
            self.client.create_bucket(name, watch=True, **properties).put("c", "3")
            with mirroring(bucket, path) as expect:
                expect(c="3")

    def test_the_mirror_of_an_eventual_bucket_resumes_expires_keys_and_sweeps_after_a_new_copy(self):
        self.check_mirror("eventual")

    def test_the_mirror_of_a_strong_bucket_resumes_expires_keys_and_sweeps_after_a_new_copy(self):
        self.check_mirror("strong", conflict="strong", shards=1)

    def test_only_a_watch_that_reconnects_outlasts_an_outage(self):
        bucket = self.client.create_bucket("outage", watch=True)
        patient, impatient = bucket.watch(reconnect=True, timeout=1), bucket.watch(timeout=1)
        self.cluster.kill(self.node.name)
        try:
            self.assertRaises(ouro.NotApplied, impatient.next, 0)
            self.assertIsNone(patient.next(0))
        finally:
            self.cluster.start_node(self.node.name)
        bucket.put("after", "v")
        self.assertEqual(patient.next(60).key, b"after")

    def test_a_first_copy_has_no_marks_unless_it_asks(self):
        bucket = self.client.create_bucket("unmarked", watch=True)
        bucket.put("k", "v")
        watch = bucket.watch(since="0")
        self.assertEqual((watch.next(60).kind, watch.next(0.2)), ("put", None))

    def test_a_watch_from_a_time_has_old_values_expiry_and_metadata(self):
        bucket = self.client.create_bucket("audited", conflict="strong", shards=1, history=3600, old_values=True)
        bucket.put("k", "first")
        live = bucket.watch()
        bucket.put("k", "second", ouro.WriteOptions(ttl=600, meta={"by": "ann"}))
        event = bucket.watch(since=live.next(60).time, values=True, old=True).next(60)
        self.assertEqual((event.old.data, event.values[0].meta, event.cause), (b"first", {"by": "ann"}, "write"))
        self.assertAlmostEqual((event.expires - event.time).total_seconds(), 600, delta=30)
        history = bucket.history()
        self.assertEqual((history.bytes > 0, len(history.shards), history.cut_short), (True, 1, False))
        self.assertRaises(ValueError, bucket.watch, since=datetime.datetime(2027, 1, 5))


if __name__ == "__main__":
    main()
