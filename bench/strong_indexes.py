#!/usr/bin/env python3
"""Measures what indexes cost in strong buckets. Exit code 1 if a target is missed.

    OURO_BINARY=build/ouro bench/strong_indexes.py

bench/README.md describes the method."""
import argparse
import functools
import statistics
import sys
import time
from collections.abc import Sequence

from growth_nodes import Cluster
from queries import ROUNDS, call, compare, cpu_seconds, encoded, overwrite, record, started

CUSTOMERS = 10
PAGE = 20
SETTLING_SECONDS = 2.5  # for the removal of the unique values that a round gave up


def create_bucket(cluster: Cluster, bucket: str, shards: int, **indexes: object) -> None:
    call(cluster, "PUT", f"/v1/buckets/{bucket}", {"conflict": "strong", "shards": shards})
    for name, definition in indexes.items():
        call(cluster, "PUT", f"/v1/indexes/{bucket}/{name}", definition)
    cluster.wait(lambda: all(index["state"] == "ready" for index in
                             cluster.contact().document(f"/v1/indexes/{bucket}")["indexes"]), "the indexes are ready")


def write_costs(keys: int, connections: int, rounds: int) -> list[list[float]]:
    """For each round, the CPU seconds of a PUT without an index, with one, and with a unique one.

    Each bucket has a cluster of its own, so that none pays for another's background work."""
    keys = max(keys // connections, 1) * connections
    with started(3) as plain, started(3) as indexed, started(3) as unique:
        create_bucket(plain, "records", 1)
        create_bucket(indexed, "records", 1, f1={"fields": ["f1"]})
        create_bucket(unique, "records", 1, f1={"fields": ["f1"], "unique": True})

        def write(cluster: Cluster) -> None:
            overwrite(cluster, "records", keys, connections)
            time.sleep(SETTLING_SECONDS)
        idle = cpu_seconds(plain, lambda: time.sleep(SETTLING_SECONDS))
        return [[(cpu_seconds(cluster, functools.partial(write, cluster)) - idle) / keys
                 for cluster in (plain, indexed, unique)] for _ in range(rounds + 1)][1:]


def measure_writes(keys: int, connections: int) -> bool:
    rounds = write_costs(keys, connections, ROUNDS)
    return all([compare(f"A PUT with {name}, connections={connections}", [(each[0], each[at]) for each in rounds], most)
                for at, name, most in ((1, "one index", 1.35), (2, "one unique index", 1.6))])


def load_orders(cluster: Cluster, keys: int) -> None:
    operations = [{"op": "put", "bucket": "orders", "key": f"o{at}",
                   "value": encoded(dict(record(200), customer=at % CUSTOMERS, at=at))} for at in range(keys)]
    for first in range(0, keys, 50):
        for result in call(cluster, "POST", "/v1/batch", {"ops": operations[first:first + 50]})["results"]:
            if result["status"] >= 300:
                sys.exit(f"a write failed: {result}")


def run_queries(cluster: Cluster, index: str, conditions: Sequence[object], matches: int) -> None:
    for where in conditions:
        page = call(cluster, "POST", f"/v1/query/orders/{index}", {"where": where, "limit": PAGE})
        if len(page["items"]) != matches:
            sys.exit(f"{where} has {len(page['items'])} matches instead of {matches}")


def query_costs(shards: int, keys: int, queries: int, rounds: int) -> dict[str, list[float]]:
    """For each kind of query, its CPU microseconds in each round."""
    costs = {}
    with started(3) as cluster:
        create_bucket(cluster, "orders", shards, recent={"fields": ["customer", "-at"]},
                      at={"fields": ["at"], "unique": True})
        load_orders(cluster, keys)
        for name, index, conditions, matches in (
                (f"A page of {PAGE}", "recent", [{"customer": at % CUSTOMERS} for at in range(queries)], PAGE),
                ("A unique value", "at", [{"at": at % keys} for at in range(queries)], 1)):
            work = functools.partial(run_queries, cluster, index, conditions, matches)
            costs[name] = [1e6 * cpu_seconds(cluster, work) / queries for _ in range(rounds + 1)][1:]
    return costs


def measure_queries(shards: int, keys: int, queries: int) -> None:
    for name, times in query_costs(shards, keys, queries, ROUNDS).items():
        print(f"{name}, shards={shards}: {statistics.median(times):.0f} us of CPU "
              f"({min(times):.0f} to {max(times):.0f})", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=["writes", "queries"])
    parser.add_argument("--keys", type=int, default=3000)
    parser.add_argument("--connections", type=int, default=63, help="of the writes")
    parser.add_argument("--queries", type=int, default=100, help="in each round")
    parser.add_argument("--shards", type=int, nargs="+", default=[1, 4, 16, 64])
    options = parser.parse_args()
    if options.keys < CUSTOMERS * PAGE or min(options.connections, options.queries) < 1:
        parser.error(f"it needs at least {CUSTOMERS * PAGE} keys, one connection and one query")
    met = options.only == "queries" or measure_writes(options.keys, options.connections)
    for shards in [] if options.only == "writes" else options.shards:
        measure_queries(shards, options.keys, options.queries)
    return 0 if met else 1


if __name__ == "__main__":
    sys.exit(main())
