#!/usr/bin/env python3
"""Measures a strong bucket with many shards against three targets.

  backup        The peer traffic of a backup is at most 1.5 times the bucket.
  page          That of a page of 25 documents of 1 kB from an index is at most 3 times the page.
  claims        Sixteen workers claim 8 times as many jobs as one. This bucket has 4 shards.

    OURO_BINARY=build/ouro bench/many_shards.py [TARGET...]

Three nodes of `ouro demo` are one region each, so that their traffic is counted and delayed. Traffic includes
heartbeats. Values are random, so the links cannot compress them. Exit code 1 if a target is missed."""
import argparse
import base64
import concurrent.futures
import itertools
import json
import os
import pathlib
import sys
import time
from typing import Any

import regions

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests" / "compat"))

import servers  # noqa: E402

Nodes = list[servers.Server]
ROUND_TRIP_MS = 60
CLAIM_SECONDS = 8


def random_text(size: int) -> str:
    return base64.b64encode(os.urandom(size)).decode()[:size]


def create_bucket(nodes: Nodes, shards: int, documents: list[dict[str, Any]], home: bool = False) -> None:
    """The bucket "b", with the index "i". With `home`, the first node leads all shards."""
    settings = ["conflict=strong", f"shards={shards}", "regions=eu:1,us:1,ap:1"] + ["home=eu"] * home
    regions.run_ouro("bucket", "set", "b", *settings, "--node", nodes[0].address)
    servers.wait_until_available(nodes, "b")
    if home:
        servers.wait_until(lambda: {each.get("leader") for each in nodes[0].call("GET", "/v1/shards/b")["shards"]}
                           == {nodes[0].name}, "the leaders are at home")
    servers.create_index(nodes, "b", "i", {"fields": ["state", "at"]})
    puts = [{"op": "put", "bucket": "b", "key": f"k{at}", "value": json.dumps({"state": "new", "at": at, **fields})}
            for at, fields in enumerate(documents)]
    for first in range(0, len(puts), 50):
        results = nodes[0].batch(puts[first:first + 50])
        assert all(result["status"] < 300 for result in results), results


def traffic(nodes: Nodes) -> float:
    """Both ends count each byte."""
    time.sleep(1.5)  # the nodes sample these counters periodically
    return sum(node.metric("ouro_region_link_bytes_total") for node in nodes) / 2


def backup(nodes: Nodes, shards: int) -> tuple[str, bool]:
    count, size = 8 * shards, 70_000
    create_bucket(nodes, shards, [{"text": random_text(size)} for _ in range(count)])
    before = traffic(nodes)
    regions.run_ouro("backup", "create", nodes[0].root.parent / "backup", "--node", nodes[0].address)
    ratio = (traffic(nodes) - before) / (count * size)
    return f"{ratio:.2f} times the bucket", ratio <= 1.5


def page(nodes: Nodes, shards: int) -> tuple[str, bool]:
    create_bucket(nodes, shards, [{"text": random_text(1000)} for _ in range(40 * shards)])
    before, returned = traffic(nodes), 0
    for start, node in enumerate(nodes * 100):
        query = {"where": {"state": "new", "at": {"gte": start % (10 * shards)}}, "limit": 25}
        items = node.call("POST", "/v1/query/b/i", query)["items"]
        assert len(items) == 25
        returned += len(json.dumps(items))
    ratio = (traffic(nodes) - before) / returned
    return f"{ratio:.2f} times the page", ratio <= 3


def claim_jobs(node: servers.Server) -> list[str]:
    """The jobs that one worker gets, on a connection of its own."""
    worker, keys = servers.Server(node.root, node.name, node.host, node.port), []
    end = time.monotonic() + CLAIM_SECONDS
    while time.monotonic() < end:
        result = worker.call("POST", "/v1/update/b/i", {"where": {"state": "new"}, "patch": {"state": "running"}})
        keys += [item["key"] for item in result["items"] if time.monotonic() <= end]
    worker.disconnect()
    return keys


def claims(nodes: Nodes, _shards: int) -> tuple[str, bool]:
    create_bucket(nodes, 4, [{}] * 1600, home=True)
    alone = claim_jobs(nodes[0])
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        together = list(itertools.chain(*pool.map(claim_jobs, nodes[:1] * 16)))
    assert len({*alone, *together}) == len(alone) + len(together), "a job was claimed twice"
    ratio = len(together) / len(alone)
    return f"{ratio:.1f} times the {len(alone)} jobs of one worker", ratio >= 8


# Each with the round trip between its nodes.
TARGETS = {"backup": (backup, 0), "page": (page, 0), "claims": (claims, ROUND_TRIP_MS)}


def run_target(name: str, options: argparse.Namespace) -> bool:
    measure, round_trip = TARGETS[name]
    options.port = servers.free_ports(24)
    flags = ("--regions", "eu,us,ap", "--nodes", "1", "--round-trip-ms", str(round_trip))
    with regions.running_demo(options, *flags) as demo:
        nodes = []
        for member in demo.members:
            host, port = member["http"].removeprefix("http://").split(":")
            nodes.append(servers.Server(demo.directory, member["name"], host, int(port)))
        return regions.report(name, *measure(nodes, options.shards))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("targets", nargs="*", metavar="TARGET", default=list(TARGETS))
    parser.add_argument("--shards", type=int, default=64, choices=[2 ** depth for depth in range(9)])
    options = parser.parse_args()
    if not set(options.targets) <= set(TARGETS):
        parser.error(f"the targets are {', '.join(TARGETS)}")
    met = [run_target(name, options) for name in options.targets]
    sys.exit(0 if all(met) else 1)


if __name__ == "__main__":
    main()
