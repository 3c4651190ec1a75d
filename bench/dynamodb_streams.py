#!/usr/bin/env python3
"""Measures the server CPU of reading a quiet table's stream, beside a busy table in the same shard.

    OURO_BINARY=build/ouro bench/dynamodb_streams.py

The quiet table's ten records are spread evenly among the other's. Each GetRecords reads all ten."""
import argparse
import json
import statistics
import sys

from dynamodb import KEYS, PADDING, Request, Servers, ouro

from cluster import run_ouro  # the module above has put it on the path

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


def fill(servers: Servers, changes: int) -> None:
    bucket = {"conflict": "strong", "type": "dynamodb", "shards": 1}
    servers.ask(("PUT", "/v1/buckets/dynamodb", json.dumps(bucket), {}))
    for table in ("quiet", "busy"):
        servers.create_table(table, indexed=False,
                             StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"})
    for part in range(QUIET_RECORDS):
        servers.ask(put(servers, "quiet", part))
        servers.microseconds([put(servers, "busy", number) for number in range(part, changes, QUIET_RECORDS)])


def compact(servers: Servers) -> None:
    for node in servers.nodes:
        done = run_ouro("node", "compact", node.name, "--node", f"{node.host}:{node.port}", timeout=600)
        if done.returncode != 0:
            sys.exit(done.stderr.decode())


def poll_cost(servers: Servers, polls: int) -> float:
    """The CPU microseconds of all nodes for one GetRecords."""
    request = first_page(servers, "quiet")
    if (count := len(servers.ask(request)["Records"])) != QUIET_RECORDS:
        sys.exit(f"a page has {count} records instead of {QUIET_RECORDS}")
    return servers.microseconds([request] * polls)


def compare(title: str, clusters: list[Servers], polls: int, rounds: int) -> None:
    """The clusters take turns, so that other load affects both alike. The first round warms them up."""
    costs = [[poll_cost(servers, polls) for servers in clusters] for _ in range(1 + rounds)]
    few = statistics.median(each[0] for each in costs[1:])
    many = statistics.median(each[1] for each in costs[1:])
    print(f"| {title} | {few:.0f} | {many:.0f} | {many / few:.2f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--changes", type=int, default=10_000, help="of the busy table; then ten times as many (10000)")
    parser.add_argument("--polls", type=int, default=2000, help="in a round (2000)")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    if options.changes < QUIET_RECORDS or min(options.polls, options.rounds) < 1:
        parser.error(f"--changes must be at least {QUIET_RECORDS}, and --polls and --rounds at least 1")
    with ouro(3, secure=False) as few, ouro(3, secure=False) as many:
        fill(many, 10 * options.changes)
        fill(few, options.changes)
        print(f"| CPU of GetRecords, µs | Beside {options.changes:,} changes | Beside ten times as many | Ratio |")
        print("|---|---|---|---|")
        compare("After the writes", [few, many], options.polls, options.rounds)
        compact(few)
        compact(many)
        compare("After `ouro node compact`", [few, many], options.polls, options.rounds)


if __name__ == "__main__":
    main()
