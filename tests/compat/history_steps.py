"""Buckets with history and a table with a stream. They are written in numbered steps, each with a known result."""
import unittest
from collections.abc import Iterable

import servers
from dynamodb_calls import call, create_table, definition, items
from golden_types import TYPES, update
from servers import Server
from stored_values import scan_values

STRONG, EVENTUAL, TABLE = "ledger", "feed", "streamed"
BUCKETS = {STRONG: {"conflict": "strong", "shards": 2, "old_values": True},
           EVENTUAL: {"history_mib": 64},
           "dynamodb": {"conflict": "strong", "type": "dynamodb", "shards": 1, "aws_settings": "record"},
           **{name: {"type": name} for name in TYPES}}
ITEMS = "abcd"


def create(nodes: list[Server]) -> None:
    """Also writes step 0."""
    for bucket, properties in BUCKETS.items():
        servers.set_bucket(nodes, bucket, {"history": 86_400, **properties})
    create_table(nodes[0], definition(
        TABLE, ["id"], {"id": "S"}, SSESpecification={"Enabled": True},
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}))
    call(nodes[0], "UpdateContinuousBackups", TableName=TABLE,
         PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True})
    write(nodes[0], 0)


def wait_until_available(node: Server) -> None:
    for bucket in (STRONG, "dynamodb"):
        servers.wait_until_available([node], bucket)


def values_after(step: int) -> dict[str, str]:
    return {"replaced": str(step), f"key{step}": "new"}


def items_after(step: int) -> list[dict]:
    return [{"id": {"S": name}, "step": {"N": str(step)}} for name in ITEMS]


def write(node: Server, step: int) -> None:
    wait_until_available(node)
    added, removed = f"key{step}", f"key{step - 1}"
    operations = [{"op": "put", "key": key, "value": value} for key, value in values_after(step).items()]
    operations += [{"op": "delete", "key": removed}] if step else []
    node.call("POST", f"/v1/txn/{STRONG}", {"then": operations})
    results = node.batch([{"bucket": EVENTUAL, **operation} for operation in operations])
    assert all(result["status"] < 300 for result in results), results
    update(node, "document", "k", {added: step, removed: None})
    update(node, "counter", "k", 1)
    update(node, "set", "k", {"add": [added], "remove": [removed]})
    for item in items_after(step):
        call(node, "PutItem", TableName=TABLE, Item=item)


def assert_state(test: unittest.TestCase, node: Server, step: int) -> None:
    wait_until_available(node)
    for bucket in (STRONG, EVENTUAL):
        test.assertEqual(scan_values(node, bucket), values_after(step), bucket)
    test.assertEqual(node.call("GET", "/v1/kv/document/k"), {f"key{step}": step})
    test.assertEqual(node.call("GET", "/v1/kv/counter/k"), step + 1)
    test.assertEqual(node.call("GET", "/v1/kv/set/k")["members"], [f"key{step}"])
    test.assertCountEqual(items(node, "Scan", TableName=TABLE), items_after(step))


def watch_cursor(node: Server, bucket: str) -> str:
    return node.call("GET", f"/v1/watch/{bucket}?feed=longpoll&since=now&timeout=1000")["cursor"]


def strong_changes(node: Server, since: str, steps: int) -> list[dict]:
    """The events after a cursor or a time, ordered by time and key, once there are enough for that many steps."""
    events: list[dict] = []

    def poll() -> bool:
        nonlocal since
        page = node.call("GET", f"/v1/watch/{STRONG}?feed=longpoll&timeout=5000&values=1&old=1&since={since}")
        events.extend(page["events"])
        since = page["cursor"]
        return len(events) >= 3 * steps

    servers.wait_until(poll, lambda: f"the watch yields {steps} steps: {events}")
    return sorted(events, key=lambda event: (event["time"], event["key"]))


def stream_of(node: Server) -> dict:
    arn = call(node, "DescribeTable", TableName=TABLE)["Table"]["LatestStreamArn"]
    return call(node, "DescribeStream", StreamArn=arn)["StreamDescription"]


def shard_iterators(node: Server, kind: str) -> list[str]:
    """One for each shard of the stream, parents first."""
    stream = stream_of(node)
    return [call(node, "GetShardIterator", StreamArn=stream["StreamArn"], ShardId=shard["ShardId"],
                 ShardIteratorType=kind)["ShardIterator"] for shard in stream["Shards"]]


def stream_records(node: Server, iterators: list[str]) -> list[dict]:
    """The records of a shard fit in one page."""
    return [record for each in iterators for record in call(node, "GetRecords", ShardIterator=each)["Records"]]


def steps_by_item(records: list[dict]) -> dict[str, list[int]]:
    images = [record["dynamodb"]["NewImage"] for record in records]
    return {name: [int(image["step"]["N"]) for image in images if image["id"]["S"] == name] for name in ITEMS}


def assert_records(test: unittest.TestCase, records: list[dict], steps: Iterable[int]) -> None:
    """Each item has exactly these steps, in order."""
    test.assertEqual(steps_by_item(records), dict.fromkeys(ITEMS, list(steps)))
