"""A bucket and a stream that no event aims at. Besides their data and availability, they must keep their whole history.

A consumer that keeps up does not notice when old changes are lost, so these read them again from the beginning."""
import time
from collections.abc import Iterator
from typing import Any

import checks
from application import Application, digest
from applications import HISTORY, Orders
from harness import dynamodb
from ledger import Read, StreamCopy
from trigger import image_digest

FIRST_WRITES = 30


class Notes(Application):
    """Each key is written once, because the watch of an eventual bucket reports only a key's latest change."""
    properties = f"conflict=lww watch=true {HISTORY}"

    def prepare(self) -> None:
        with self.cluster.retry("a watch opens", self.bucket.watch) as watch:
            self.first_cursor = watch.cursor
        for _ in range(FIRST_WRITES):
            self.step()

    def step(self) -> None:
        key, value = f"k{len(self.ledger.writes)}", self.rng.randbytes(self.size(4096))
        self.write({key: digest(value)}, lambda: self.bucket.put(key, value, self.write_options()))
        self.read(f"k{self.rng.randrange(len(self.ledger.writes))}")

    def history_problems(self) -> list[str]:
        """The history grows during the run, so the time limit applies to each step of the reader."""
        began = progressed = time.monotonic()
        expected = self.ledger.acknowledged_puts(began)
        puts: set[tuple[str, str]] = set()
        with self.bucket.watch(since=self.first_cursor, values=True) as watch:
            while len(puts) < len(expected) and time.monotonic() < progressed + checks.CALL_SECONDS:
                if not (event := watch.next(1)):
                    continue
                if event.kind == "resync":
                    return [f"the watch reports lost changes after {len(puts)} of {len(expected)} writes"]
                if new := ({(event.key.decode(), value) for value in self.decode_all(event.values)} & expected) - puts:
                    puts |= new
                    progressed = time.monotonic()
        return self.ledger.check_history(puts, began) if puts != expected else []


class Invoices(Orders):
    """It has enough shards for every node to lead one."""
    properties = "conflict=strong type=dynamodb shards=8"
    history = ""
    indexed = restorable = False
    keys, item_bytes_max = 20, 1000

    def prepare(self) -> None:
        self.cluster.set_role(self.name, "history")
        self.create_table(**dynamodb.stream())
        self.streams = dynamodb.connect_streams(*self.endpoint(self.cluster))
        for _ in range(FIRST_WRITES):
            self.step()

    def changes(self) -> Iterator[dict[str, Any]]:
        streams, arn = self.streams, self.table.latest_stream_arn
        for shard in streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]:
            iterator = streams.get_shard_iterator(
                StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON")["ShardIterator"]
            while iterator:
                page = streams.get_records(ShardIterator=iterator)
                yield from (record["dynamodb"] for record in page["Records"])
                iterator = page["Records"] and page.get("NextShardIterator")

    def history_problems(self) -> list[str]:
        began, copy, problems = time.monotonic(), StreamCopy({}), []
        for change in self.send(list, self.changes()):
            problems += copy.apply(change["Keys"]["id"]["S"], int(change["SequenceNumber"]),
                                   image_digest(change.get("OldImage")), image_digest(change.get("NewImage")))
        problems += self.ledger.check_history({(key, new) for key, _, _, new in copy.seen}, began)
        return problems + self.ledger.check(copy.contents, Read(began, time.monotonic()))
