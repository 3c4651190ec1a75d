"""Loads and verifies a strong bucket while it grows. Also used by bench/shard_growth.py."""
import collections
import concurrent.futures
import http.client
import json
import random
import threading
import time

COUNTERS = 32
KEYS_PER_TRANSACTION = 128


def key_of(number):
    return f"key/{number:09}"


def value_of(number):
    return f"{number:09} " * 10


def request(node, method, path, document=None):
    """The JSON of a response, which must be a success."""
    answer = node.ask(method, path, None if document is None else json.dumps(document))
    assert answer.status < 300, (method, path, answer)
    return answer.json() if answer.body else None


def commit(node, bucket, operations, key):
    """Applies a transaction exactly once, however many attempts that takes. Returns why the others failed."""
    body, deadline, failures = json.dumps({"then": operations}), time.monotonic() + 60, []
    while True:
        try:
            outcome = node.ask("POST", f"/v1/txn/{bucket}", body, {"Idempotency-Key": key})
            if outcome.status == 200:
                return failures
            assert outcome.status in (429, 503, 504), outcome
            failures.append(outcome.json()["detail"])
        except (OSError, http.client.HTTPException) as error:
            failures.append(repr(error))
        assert time.monotonic() < deadline, failures[-1]
        time.sleep(0.05)


def fill(node, bucket, count):
    for first in range(0, count, KEYS_PER_TRANSACTION):
        numbers = range(first, min(first + KEYS_PER_TRANSACTION, count))
        commit(node, bucket, [{"op": "put", "key": key_of(n), "value": value_of(n)} for n in numbers], f"fill-{first}")


def scan(node, bucket, query, cursor=""):
    while True:
        page = request(node, "GET", f"/v1/kv/{bucket}?{query}&limit=1000" + (cursor and f"&cursor={cursor}"))
        yield from page["items"]
        if not page["more"]:
            return
        cursor = page["cursor"]


def verify_filled(node, bucket, count):
    """Requires that a scan has each key of fill() once, and that reads find a sample of them."""
    for number, item in zip(range(count), scan(node, bucket, "prefix=key/&values=1"), strict=True):
        assert (item["key"], item["value"]) == (key_of(number), value_of(number)), (number, item)
    for number in random.Random(1).sample(range(count), min(count, 200)):
        assert node.get(key_of(number), bucket).body.decode() == value_of(number), number


def has_grown(node, bucket, shards):
    status = request(node, "GET", f"/v1/shards/{bucket}")
    return len(status["shards"]) == shards and "growth" not in status


class Writers:
    """Within `with`, one thread for each of `nodes` increments one or two counters at a time."""

    def __init__(self, nodes, bucket, pause):
        self.nodes, self.bucket, self.pause = nodes, bucket, pause
        self.latencies, self.retries, self.counters = [], collections.Counter(), collections.Counter()
        self._lock, self._stop = threading.Lock(), threading.Event()
        self._pool, self._runs = concurrent.futures.ThreadPoolExecutor(len(nodes)), []

    def __enter__(self):
        self._runs = [self._pool.submit(self._write, node.clone(), seed) for seed, node in enumerate(self.nodes)]
        return self

    def __exit__(self, *_):
        self._stop.set()
        self._pool.shutdown()
        for run in self._runs:
            run.result()

    def _write(self, node, seed):
        chance = random.Random(seed)
        while not self._stop.wait(self.pause):
            keys = [f"counter/{number}" for number in chance.sample(range(COUNTERS), chance.randint(1, 2))]
            began = time.monotonic()
            failures = commit(node, self.bucket, [{"op": "add", "key": key, "by": 1} for key in keys],
                              f"add-{chance.getrandbits(64)}")
            with self._lock:
                self.latencies.append(time.monotonic() - began)
                self.retries.update(failures)
                self.counters.update(keys)
        node.disconnect()

    def verify(self, node):
        """Requires that each increment was applied exactly once."""
        found = {item["key"]: int(item["value"]) for item in scan(node, self.bucket, "prefix=counter/&values=1")}
        assert found and found == dict(self.counters), (found, self.counters)
