"""The keys of bench/growth. Loading and verifying run no Python statement per key, so the client needs little CPU."""
import base64
import concurrent.futures
import itertools
import json
import operator
import random
import time
import urllib.parse
from collections.abc import Callable, Sequence

from growth_nodes import POLL_SECONDS, STEP_SECONDS_MAX, Failure, Server

BUCKET = "growth"
KEY_BYTES = 20
VALUE_BYTES = 150
BATCH = 1000
WRITERS = 3
POOL_BYTES = 16 << 20  # of distinct values; far more than a compressor's window
PUT = b'{"op":"put","bucket":"' + BUCKET.encode() + b'","key":"%b","value":"%b"}'
DELETE = b'{"op":"delete","bucket":"' + BUCKET.encode() + b'","key":"%b"}'


def scrambled(number: int) -> bytes:
    """Eight hexadecimal digits that differ for all numbers below 2^32."""
    return b"%08x" % (number * 0x9E3779B1 % 2**32)


def send_batch(server: Server, operations: bytes, count: int) -> None:
    """Repeats the comma-separated operations until all succeed."""
    deadline = time.monotonic() + STEP_SECONDS_MAX
    while (results := server.request("POST", "/v1/batch", b'{"ops":[%b]}' % operations)).count(b'"status":20') != count:
        if time.monotonic() > deadline:
            failed = next(result for result in json.loads(results)["results"] if result["status"] >= 300)
            raise Failure(f"a write on {server.name} keeps failing: {failed}")
        time.sleep(POLL_SECONDS)


class Dataset:
    """Numbered keys with random text values, the same in every run. `count` is a multiple of BATCH."""

    def __init__(self, count: int, value_bytes: int = VALUE_BYTES) -> None:
        self.count, self.value_bytes = count, value_bytes
        size = (min(POOL_BYTES // value_bytes, count) + BATCH + 1) * value_bytes
        text = base64.urlsafe_b64encode(random.Random(0).randbytes(size))
        self.pool = [text[at:at + value_bytes] for at in range(0, size, value_bytes)]
        # Each # stands for the batch's digits.
        self.patterns = [b"user%b#" % scrambled(slot) for slot in range(BATCH)]
        self.changed: dict[int, bytes | None] = {}  # None: deleted
        self.loaded_digest: int | None = None

    def pool_offset(self, batch: int) -> int:
        return batch * BATCH % (len(self.pool) - BATCH)

    def values(self, batch: int) -> list[bytes]:
        first = self.pool_offset(batch)
        return self.pool[first:first + BATCH]

    def record(self, number: int) -> tuple[bytes, bytes]:
        """A key and the value that load() gives it."""
        batch, slot = divmod(number, BATCH)
        return self.patterns[slot].replace(b"#", scrambled(batch)), self.pool[self.pool_offset(batch) + slot]

    def load(self, server: Server, progress: Callable[[int], None] = lambda keys: None, first: int = 0,
             buckets: Sequence[str] = (BUCKET,)) -> None:
        """Writes the keys from number `first` on, a multiple of BATCH. The buckets take turns; change() and verify()
        need all keys in BUCKET."""
        puts = itertools.cycle([PUT.replace(BUCKET.encode(), bucket.encode()) for bucket in buckets])
        template = b",".join(put % (pattern, b"%b") for put, pattern in zip(puts, self.patterns))

        def send(batch: int) -> None:
            send_batch(server, template.replace(b"#", scrambled(batch)) % tuple(self.values(batch)), BATCH)

        writers = concurrent.futures.ThreadPoolExecutor(WRITERS)
        try:
            for done, _ in enumerate(writers.map(send, range(first // BATCH, self.count // BATCH)), 1):
                progress(done * BATCH)
        finally:
            writers.shutdown(cancel_futures=True)

    def change(self, server: Server, numbers: Sequence[int], delete: bool) -> None:
        """Overwrites or deletes some of the keys."""
        for first in range(0, len(numbers), BATCH):
            operations = []
            for number in numbers[first:first + BATCH]:
                key, value = self.record(number)
                self.changed[number] = None if delete else value[::-1]
                operations.append(DELETE % key if delete else PUT % (key, value[::-1]))
            send_batch(server, b",".join(operations), len(operations))

    def expected(self) -> tuple[int, int]:
        """The number of records and the sum of their hashes, which is valid only in this process."""
        if self.loaded_digest is None:
            keys = b" ".join(self.patterns)
            self.loaded_digest = sum(
                sum(map(hash, zip(keys.replace(b"#", scrambled(batch)).split(), self.values(batch))))
                for batch in range(self.count // BATCH))
        count, digest = self.count, self.loaded_digest
        for number, value in self.changed.items():
            record = self.record(number)
            digest -= hash(record)
            if value is None:
                count -= 1
            else:
                digest += hash((record[0], value))
        return count, digest

    def verify(self, server: Server) -> None:
        """Checks every key and value. With r=1, the server reads its own replica of each arc that it holds."""
        record_of = operator.itemgetter(slice(KEY_BYTES), slice(-self.value_bytes, None))
        path = f"/v1/kv/{BUCKET}?order=token&values=1&r=1&limit=10000&timeout=10000"
        count, digest, cursor = 0, 0, ""
        while True:
            items, _, tail = server.request("GET", path + cursor).rpartition(b"],")
            # An item begins with its key and ends with its value.
            records = items[len(b'{"items":[{"key":"'):-2].split(b'"},{"key":"') if items.endswith(b"}") else []
            if items.count(b'"size":%d,' % self.value_bytes) != len(records):
                raise Failure(f"{server.name} has a value of the wrong size")
            if b'"siblings":' in items:
                raise Failure(f"{server.name} has a key with siblings")
            count += len(records)
            digest += sum(map(hash, map(record_of, records)))
            page = json.loads(b"{" + tail)
            if not page["more"]:
                break
            cursor = "&cursor=" + urllib.parse.quote(page["cursor"])
        expected_count, expected_digest = self.expected()
        if count != expected_count:
            raise Failure(f"{server.name} lists {count:,} keys instead of {expected_count:,}")
        if digest != expected_digest:
            raise Failure(f"{server.name} has a wrong key or value")
