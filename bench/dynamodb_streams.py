#!/usr/bin/env python3
"""Measures the server CPU of reading a quiet table's stream, beside a busy table in the same shard.

    OURO_BINARY=build/ouro bench/dynamodb_streams.py

The quiet table's ten records are spread evenly among the other's. Each GetRecords reads all ten."""
import argparse
import json
import statistics
import sys

from dynamodb import KEYS, PADDING, Request, Servers, ouro

QUIET_RECORDS = 10
STREAMS = "DynamoDBStreams"


def put(servers: Servers, table: str, number: int) -> Request:
    return servers.signed("PutItem", TableName=table,
                          Item={"id": {"S": str(number % KEYS)}, "n": {"N": str(number)}, "text": {"S": PADDING}})


def first_page(servers: Servers, table: str) -> Request:
    arn = servers.ask(servers.signed("DescribeTable", TableName=table))["Table"]["LatestStreamArn"]
    shard, = servers.ask(servers.signed("DescribeStream", STREAMS, StreamArn=arn))["StreamDescription"]["Shards"]
    start = servers.ask(servers.signed("GetShardIterator", STREAMS, StreamArn=arn, ShardId=shard["ShardId"],
                                       ShardIteratorType="TRIM_HORIZON"))
    return servers.signed("GetRecords", STREAMS, ShardIterator=start["ShardIterator"])


def poll_cost(changes: int, polls: int, rounds: int) -> float:
    """The median CPU microseconds of three nodes for one GetRecords, after a round for warming up."""
    with ouro(3, secure=False) as servers:
        bucket = {"conflict": "strong", "type": "dynamodb", "shards": 1}
        servers.ask(("PUT", "/v1/buckets/dynamodb", json.dumps(bucket), {}))
        for table in ("quiet", "busy"):
            servers.create_table(table, indexed=False,
                                 StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"})
        for part in range(QUIET_RECORDS):
            servers.ask(put(servers, "quiet", part))
            servers.microseconds([put(servers, "busy", number) for number in range(part, changes, QUIET_RECORDS)])
        request = first_page(servers, "quiet")
        if (count := len(servers.ask(request)["Records"])) != QUIET_RECORDS:
            sys.exit(f"a page has {count} records instead of {QUIET_RECORDS}")
        return statistics.median([servers.microseconds([request] * polls) for _ in range(1 + rounds)][1:])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--changes", type=int, default=10_000, help="of the busy table; then ten times as many (10000)")
    parser.add_argument("--polls", type=int, default=4000, help="in a round (4000)")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    if options.changes < QUIET_RECORDS or min(options.polls, options.rounds) < 1:
        parser.error(f"--changes must be at least {QUIET_RECORDS}, and --polls and --rounds at least 1")
    costs = {changes: poll_cost(changes, options.polls, options.rounds)
             for changes in (options.changes, 10 * options.changes)}
    print("| Changes of the busy table | CPU of GetRecords, µs | Ratio |\n|---|---|---|")
    for changes, cost in costs.items():
        print(f"| {changes:,} | {cost:.0f} | {cost / costs[options.changes]:.2f} |")


if __name__ == "__main__":
    main()
