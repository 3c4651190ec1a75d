#!/usr/bin/env python3
"""Measures the round trips of a strong bucket whose replicas and leaders are spread over three regions.

  transaction   A write of 100 new keys takes at most 5.
  snapshot      The first page of a scan takes at most 12 more with a snapshot than without.

    export OURO_BINARY=build/ouro
    bench/shard_rounds.py

Each figure is a median latency divided by the round-trip time. Exit code 1 if a target is missed."""
import argparse
import contextlib
import http.client
import json
import statistics
import sys
import time

from regions import report, run_ouro, running_demo

SAMPLES = 11


def seconds_for(address: str, path: str, body: str | None = None) -> float:
    with contextlib.closing(http.client.HTTPConnection(address, timeout=70)) as node:
        began = time.monotonic()
        node.request("POST" if body else "GET", path, body, {"Content-Type": "application/json"})
        response = node.getresponse()
        text = response.read()
        if response.status != 200:
            sys.exit(f"{path} failed: {text!r}")
        return time.monotonic() - began


def transaction(sample: int) -> str:
    return json.dumps({"then": [{"op": "put", "key": f"{sample}/{i}", "value": "x"} for i in range(100)]})


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--shards", type=int, default=64, help="of the bucket (64)")
    parser.add_argument("--round-trip-ms", type=int, default=100, help="between the regions (100)")
    parser.add_argument("--port", type=int, default=17070, help="the first of twelve free ports (17070)")
    options = parser.parse_args()
    flags = ("--regions", "eu,us,ap", "--nodes", "1", "--round-trip-ms", str(options.round_trip_ms))
    with running_demo(options, *flags) as demo:
        node = demo.near[0]
        run_ouro("bucket", "set", "wide", "conflict=strong", f"shards={options.shards}", "regions=eu:1,us:1,ap:1",
                 "--node", node)
        scan = "/v1/kv/wide?limit=1&timeout=60000"
        samples = [(seconds_for(node, scan), seconds_for(node, scan + "&snapshot=1"),
                    seconds_for(node, "/v1/txn/wide?timeout=60000", transaction(sample))) for sample in range(SAMPLES)]
    plain, pinned, write = (1000 * statistics.median(column) / options.round_trip_ms for column in zip(*samples))
    met = [report("transaction", f"{write:.1f} round trips", write <= 5),
           report("snapshot", f"{pinned:.1f} round trips, {plain:.1f} without", pinned - plain <= 12)]
    return 0 if all(met) else 1


if __name__ == "__main__":
    sys.exit(main())
