"""An operator's bad days in a seeded order, while an application writes and the follower runs.

Each recipe of docs/operating/backup.md gives the oracle's state, or fails without a change. OURO_DAYS_SEED selects
other days."""
import contextlib
import dataclasses
import http.client
import json
import os
import random
import shutil
import signal
import subprocess
import threading
import time

import cluster
from backup_fixture import BackupTest, text_of
from cluster import run_ouro, wait_until

SEED = int(os.environ.get("OURO_DAYS_SEED", "1"))
BUCKETS = {"orders": {"conflict": "strong", "shards": 2, "history": 3600},
           "carts": {"conflict": "lww", "history": 3600}}


@dataclasses.dataclass
class Moment:
    """A restore to `time` has all entries of `least`, and only entries of `most`."""
    least: dict
    most: dict
    time: str = ""


class Writer(threading.Thread):
    """Adds the keys 0, 1, ... to a bucket. `state` is the oracle; no write is in flight while `mutex` is held."""

    def __init__(self, node, bucket):
        super().__init__(daemon=True)
        self.node, self.bucket = node.clone(), bucket
        self.mutex, self.ending = threading.Lock(), threading.Event()
        self.state, self.unknown, self.count = {}, set(), 0

    def run(self):
        while not self.ending.wait(0.03):
            with self.mutex:
                self.write(self.count, f"value {self.count}")
                self.count += 1
        self.node.disconnect()

    def write(self, key, value):
        try:
            response = self.node.put(key, value, bucket=self.bucket)
        except (OSError, http.client.HTTPException):
            self.unknown.add(key)
            return
        if response.status < 300:
            self.state[key] = value
        elif response.json().get("indeterminate"):
            self.unknown.add(key)

    def snapshot(self):
        with self.mutex:
            return dict(self.state)

    def stop(self):
        self.ending.set()
        self.join()


class OperatorDays(BackupTest):
    def setUp(self):
        super().setUp()
        self.rng, self.destination = random.Random(SEED), self.root / "backups"
        self.destination.mkdir()
        self.servers = [cluster.Process(f"n{number}", self.root / f"n{number}") for number in (1, 2, 3)]
        self.node = self.servers[0].node
        self.flags = ["--node", ",".join(f"127.0.0.1:{each.node.port}" for each in self.servers)]
        members = "".join(f'[[node]]\nid = {number}\nname = "{each.name}"\nhost = "127.0.0.1"\n'
                          f"http_port = {each.node.port}\npeer_port = {each.node.port + 1}\n"
                          for number, each in enumerate(self.servers, 1))
        for each in self.servers:
            config = self.root / f"{each.name}.toml"
            config.write_text(f'self = "{each.name}"\n'
                              f'[cluster]\nid = "d1"\nseed = "1"\narcs = 16\n{members}')
            each.arguments = ["serve", "--data-dir", each.directory, "--config", config, "--loops", "1"]
            self.addCleanup(each.stop, signal.SIGKILL)
        self.start_cluster()
        self.writers = {bucket: Writer(self.node, bucket) for bucket in BUCKETS}
        for bucket, writer in self.writers.items():
            self.request("PUT", f"/v1/buckets/{bucket}", BUCKETS[bucket])
            self.request("PUT", f"/v1/indexes/{bucket}/by-name", {"fields": ["name"]})
            writer.start()
            self.addCleanup(writer.stop)
        wait_until(lambda: all(len(each.snapshot()) >= 10 for each in self.writers.values()), 60, "the first keys")
        self.start_follower()

    def start_cluster(self):
        for each in self.servers:
            each.launch()
        wait_until(lambda: all(each.is_ready() for each in self.servers), 60, "the cluster serves")

    def start_follower(self):
        self.follower = subprocess.Popen([cluster.OURO, "backup", "follow", self.destination, "--interval", "1s",
                                          *self.flags])
        self.addCleanup(self.follower.wait)
        self.addCleanup(self.follower.kill)

    def request(self, method, path, body=None):
        """Waits out elections."""
        def is_served():
            responses.append(self.node.ask(method, path, body and json.dumps(body)))
            return responses[-1].status < 500

        responses = []
        wait_until(is_served, 60, f"{method} {path}")
        self.assertLess(responses[-1].status, 300, responses[-1])
        return responses[-1]

    def read(self, bucket, ignored):
        found, query = {}, ""
        while True:
            page = self.request("GET", f"/v1/kv/{bucket}?values=true&limit=1000{query}").json()
            found.update((int(item["key"]), item["value"]) for item in page["items"] if int(item["key"]) not in ignored)
            if not page["more"]:
                return found
            query = f"&cursor={page['cursor']}"

    def now(self):
        return self.request("GET", "/v1/backup").json()["time_us"]

    def intervals(self, bucket):
        return [each for each in self.backup("list", self.destination).get("intervals", []) if each["bucket"] == bucket]

    def await_log(self, bucket):
        now = self.now()
        wait_until(lambda: any(each["to_us"] > now for each in self.intervals(bucket)), 60, "the log", interval=0.2)

    def moment(self, bucket):
        """A restorable one. An eventual bucket needs a round that begins after `least` was written."""
        writer, strong = self.writers[bucket], BUCKETS[bucket]["conflict"] == "strong"
        least = writer.snapshot()
        for _ in range(1 if strong else 2):
            self.await_log(bucket)
        with writer.mutex:
            time.sleep(0.02)  # more than the error of the clocks
            most, now = dict(writer.state), self.now()
            time.sleep(0.02)
        self.await_log(bucket)
        return Moment(most if strong else least, most, text_of(now))

    def restore(self, *options, code=0):
        done = self.run_backup(code, "restore", self.destination, *options, *self.flags)
        return (done.stdout + done.stderr).decode()

    def check_between(self, found, moment):
        self.assertEqual(moment.least.items() - found.items(), set(), "these are lost")
        self.assertEqual(found.items() - moment.most.items(), set(), "these are from another time")

    def check_live(self):
        for bucket, writer in self.writers.items():
            with writer.mutex:
                self.check_between(self.read(bucket, writer.unknown), Moment(writer.state, writer.state))

    def check_copy(self, bucket, least, *options, most=None):
        writer = self.writers[bucket]
        self.restore("--bucket", bucket, "--as", f"{bucket}-copy", "--yes", "--discard-unsaved", *options)
        most = most or writer.snapshot()
        self.check_between(self.read(f"{bucket}-copy", writer.unknown), Moment(least, most))

    @contextlib.contextmanager
    def replaced(self, bucket, moment):
        """The block gives the bucket this state, and the writes from some point on are added to it.

        Yields a Moment that afterwards has the state at that point: no acknowledged write is in neither."""
        writer, former = self.writers[bucket], {}
        with writer.mutex:
            first = writer.count
        yield Moment(former, former)
        last = writer.count + 1  # one write may be in flight
        with writer.mutex:
            found = self.read(bucket, writer.unknown)
            cut = min([last, *(key for key in found if key >= first)])
            former.update((key, value) for key, value in writer.state.items() if key < cut)
            later = dict(writer.state.items() - former.items())
            self.check_between(found, Moment(moment.least | later, moment.most | later))
            writer.state = found

    def destroy(self, verb, bucket):
        """Returns what must be restorable."""
        saved = self.moment(bucket)
        with self.replaced(bucket, Moment({}, {})) as former:
            done = run_ouro("bucket", verb, bucket, "--yes", *self.flags)
            self.assertEqual(done.returncode, 0, done.stderr)
        if b"warning" not in done.stderr:
            return former
        print(done.stderr.decode(), flush=True)  # on a busy machine, the follower may not catch up in time
        return Moment(saved.least, former.most)

    def newest_backup(self):
        return self.backup("list", self.destination)["backups"][-1]["id"]

    def mistaken_delete(self, bucket):
        before = self.moment(bucket)
        for key in self.rng.sample(sorted(before.least)[:10], 5):
            self.request("DELETE", f"/v1/kv/{bucket}/{key}")
        self.restore("--bucket", bucket, "--at", before.time, "--only-missing")

    def mistaken_truncate(self, bucket):
        self.await_log(bucket)
        base = self.newest_backup()
        former = self.destroy("truncate", bucket)
        self.await_log(bucket)
        self.assertIn("--backup", self.restore("--bucket", bucket, "--at", "latest", "--only-missing"))
        self.check_live()
        with self.replaced(bucket, former):
            self.restore("--bucket", bucket, "--at", "latest", "--backup", base, "--yes")

    def mistaken_drop(self, bucket):
        former = self.destroy("drop", bucket)
        wait_until(self.writers[bucket].snapshot, 60, "a write creates a default bucket")
        self.restore("--bucket", bucket, "--at", "latest", code=4)
        self.check_live()
        with self.replaced(bucket, former):
            self.restore("--bucket", bucket, "--at", "latest", "--yes")

    def mistaken_rollback(self, bucket):
        before, writer = self.moment(bucket), self.writers[bucket]
        self.request("PUT", f"/v1/kv/{bucket}/{min(before.least)}", 42)
        with writer.mutex:
            writer.state[min(before.least)] = "42"
        began = self.now()
        with self.replaced(bucket, before) as former:
            self.restore("--bucket", bucket, "--at", before.time, "--yes")
        self.await_log(bucket)
        end = max(each["to"] for each in self.intervals(bucket) if each["from_us"] < began)
        with self.replaced(bucket, former):
            self.restore("--bucket", bucket, "--at", end, "--yes")

    def stopped_follower(self, bucket):
        before, writer = self.moment(bucket), self.writers[bucket]
        self.follower.terminate()
        self.assertEqual(self.follower.wait(60), 0)
        count = len(writer.snapshot())
        wait_until(lambda: len(writer.snapshot()) > count, 60, "a write that the log lacks")
        self.assertIn("--discard-unsaved", self.restore("--bucket", bucket, "--at", before.time, "--yes", code=4))
        self.restore("--bucket", bucket, "--at", text_of(self.now()), "--yes", code=3)
        least = writer.snapshot()
        self.backup("create", self.destination, *self.flags)
        self.check_copy(bucket, least, "--at", "latest")
        self.start_follower()

    def nightly_backup(self, bucket):
        before = self.moment(bucket)
        least = self.writers[bucket].snapshot()
        self.backup("create", self.destination, *self.flags)
        prune = ("prune", self.destination, "--cluster", self.request("GET", "/v1/backup").json()["founding"])
        self.backup(*prune, "--keep-within", "1h")
        self.check_copy(bucket, before.least, "--at", before.time, most=before.most)
        self.backup(*prune, "--keep", "1")
        self.restore("--bucket", bucket, "--at", before.time, "--yes", code=3)
        self.check_copy(bucket, least, *self.rng.choice([[], ["--at", "latest"]]))

    def lost_cluster(self, _):
        saved = {bucket: writer.snapshot() for bucket, writer in self.writers.items()}
        for bucket in [*self.request("GET", "/v1/backup").json()["history_buckets"], "carts"]:
            self.await_log(bucket)
        base = self.newest_backup()
        with contextlib.ExitStack() as stack:
            lost = {bucket: stack.enter_context(self.replaced(bucket, Moment({}, {}))) for bucket in BUCKETS}
            for each in self.servers:
                each.stop(signal.SIGKILL)
                shutil.rmtree(each.directory)
            self.start_cluster()
        self.request("PUT", "/v1/buckets/carts", {"history": 3600})
        self.await_log("carts")  # by the same follower
        for options in ([], ["--at", "latest"]):
            self.assertIn("--backup", self.restore(*options, "--yes", code=2))
        self.check_live()
        with contextlib.ExitStack() as stack:
            for bucket in BUCKETS:
                stack.enter_context(self.replaced(bucket, Moment(saved[bucket], lost[bucket].most)))
            self.restore("--at", "latest", "--backup", base, "--yes")

    def test_each_recipe_gives_the_expected_state_or_changes_nothing(self):
        days = [self.mistaken_delete, self.mistaken_truncate, self.mistaken_drop, self.mistaken_rollback,
                self.stopped_follower, self.nightly_backup, self.lost_cluster]
        began = time.monotonic()
        for day in self.rng.sample(days, len(days)):
            # A strong bucket cannot be truncated.
            bucket = "carts" if day == self.mistaken_truncate else self.rng.choice(list(BUCKETS))
            print(f"seed {SEED}, second {time.monotonic() - began:.0f}: {day.__name__} of {bucket}", flush=True)
            day(bucket)
            self.check_live()
            for name, properties in BUCKETS.items():
                found = self.request("GET", f"/v1/backup/buckets/{name}").json()["properties"]
                self.assertEqual({key: found[key] for key in properties}, properties)
                self.request("GET", f"/v1/indexes/{name}/by-name")
        self.assertIsNone(self.follower.poll())
        self.backup("verify", self.destination)


if __name__ == "__main__":
    cluster.main()
