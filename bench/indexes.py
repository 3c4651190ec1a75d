#!/usr/bin/env python3
"""Measures indexes against their targets, beside MongoDB and CouchDB. Exit code 1 if a target is missed.

    OURO_BINARY=build/ouro bench/indexes.py --baseline OLD/ouro

bench/README.md describes the method."""
import argparse
import contextlib
import itertools
import pathlib
import random
import statistics
import sys
import tempfile

from indexes_instructions import KEYS, counted_cluster
from indexes_orders import ROOT, harness, order
from indexes_servers import LATEST, CouchDB, MongoDB, Ouro, Server

ORDERS_PER_CUSTOMER = 100
BATCH = 1000
ROUNDS = 5
MEMORY_MIB = 64


def target(name: str, value: float, limit: float, unit: str) -> bool:
    print(f"{name}: {value:.2f}{unit}; the limit is {limit:g}{unit}: {'met' if value <= limit else 'MISSED'}",
          flush=True)
    return value <= limit


def spread(values: list[float], digits: int = 0) -> str:
    low, median, high = (f"{each:,.{digits}f}" for each in (min(values), statistics.median(values), max(values)))
    return median if len(values) == 1 else f"{median} ({low} to {high})"


def load(server: Server, keys: int) -> None:
    for first in range(0, keys, BATCH):
        server.insert({f"o{number:09}": order(number, keys // ORDERS_PER_CUSTOMER)
                       for number in range(first, first + BATCH)})
    server.settle()


def build_costs(server: Server, keys: int) -> list[float]:
    """CPU microseconds per key of each build, with the compaction that follows it. The last index remains."""
    costs = []
    for number in range(server.builds):
        if number:
            server.drop_index()
            server.settle()
        before = server.cpu()
        server.build_index()
        server.settle()
        costs.append((server.cpu() - before) / keys * 1e6)
    return costs


def query_cost(server: Server, keys: int, seed: int) -> float:
    """CPU microseconds per query for random customers. Every result is checked."""
    customers = keys // ORDERS_PER_CUSTOMER
    chosen = random.Random(seed).choices(range(customers), k=server.queries)
    before = server.cpu()
    results = [[each["at"] for each in server.latest(order(number, customers)["customer"])] for number in chosen]
    cost = (server.cpu() - before) / len(chosen) * 1e6
    for number, result in zip(chosen, results):
        if result != [order(keys - customers * age + number, customers)["at"] for age in range(1, LATEST + 1)]:
            sys.exit(f"{server.name} returned the wrong orders for customer {number}")
    return cost


def measure_queries(options: argparse.Namespace, folder: pathlib.Path) -> bool:
    sizes = small, large = options.keys, 10 * options.keys
    servers: dict[Server, int] = {}
    for keys in sizes:
        servers[Ouro(folder / f"ouro-{keys}")] = keys
        servers[MongoDB(folder / f"mongodb-{keys}", options.peers)] = keys
        if keys == small or options.large_couchdb:
            servers[CouchDB(folder / f"couchdb-{keys}", options.peers)] = keys
    with contextlib.ExitStack() as stack:
        builds = {}
        for server, keys in servers.items():
            stack.callback(server.stop)
            server.start()
            load(server, keys)
            builds[server] = build_costs(server, keys)
        warm_up, *rounds = [{server: query_cost(server, keys, seed) for server, keys in servers.items()}
                            for seed in range(ROUNDS + 1)]
        print("| Server | Keys | Latest 20, CPU µs | Build, CPU µs per key |\n|---|---|---|---|")
        median = {}
        for server, keys in servers.items():
            costs = [each[server] for each in rounds]
            median[server.name, keys] = statistics.median(costs)
            print(f"| {server.name} {server.version()} | {keys:,} | {spread(costs)} | {spread(builds[server], 1)} |")
    return all([*(target(f"Latest 20 relative to MongoDB, {keys:,} keys",
                         median["Ouro", keys] / median["MongoDB", keys], 1, "x") for keys in sizes),
                target("Latest 20 at ten times the keys", median["Ouro", large] / median["Ouro", small], 1.3, "x")])


def measure_memory(options: argparse.Namespace, folder: pathlib.Path) -> bool:
    """Each build follows a restart, so that it cannot reuse memory that the process already holds."""
    server, idle, peaks = Ouro(folder / "memory", "--memory-mib", str(MEMORY_MIB)), [], []
    try:
        server.start()
        load(server, 10 * options.keys)
        for _ in range(server.builds):
            server.stop()
            server.start()
            server.settle()
            idle.append(server.memory_mib("VmRSS"))
            pathlib.Path(f"/proc/{server.pid}/clear_refs").write_text("5")  # resets VmHWM
            server.build_index()
            server.settle()
            peaks.append(server.memory_mib("VmHWM"))
            server.drop_index()
    finally:
        server.stop()
    print(f"Resident MiB with memory_mib={MEMORY_MIB}: {spread(idle)} before a build, {spread(peaks)} at its peak")
    rise = statistics.median(peak - before for peak, before in zip(peaks, idle))
    return target("Memory that a build adds", rise, MEMORY_MIB, " MiB")


def measure_instructions(options: argparse.Namespace, folder: pathlib.Path) -> bool:
    builds = [(harness.OURO, ["plain", "indexed"]), (harness.OURO, ["eight"]),
              *([(options.baseline, ["baseline"])] if options.baseline else [])]
    counts: dict[tuple[int, str], list[float]] = {}
    for (nodes, connections), (binary, buckets) in itertools.product([(1, 1), (3, 63)], builds):
        directory = folder / f"{buckets[0]}-{nodes}"
        with counted_cluster(directory, nodes, binary, options.slow_clock.resolve(), buckets) as cluster:
            for bucket in buckets * ROUNDS:
                counts.setdefault((nodes, bucket), []).append(cluster.count(bucket, KEYS, connections))
    print("| Nodes | Bucket | Instructions per PUT |\n|---|---|---|")
    for (nodes, bucket), values in counts.items():
        print(f"| {nodes} | {bucket} | {spread(values)} |")

    def added(nodes: int, bucket: str, other: str) -> float:
        return 100 * (statistics.median(counts[nodes, bucket]) / statistics.median(counts[nodes, other]) - 1)
    met = [target(f"One index adds, nodes={nodes}", added(nodes, "indexed", "plain"), 35, "%") for nodes in (1, 3)]
    met += [target(f"Eight indexes add, nodes={nodes}", added(nodes, "eight", "plain"), 100, "%") for nodes in (1, 3)]
    if options.baseline:  # on three nodes, the counts vary by more than the limit
        met.append(target("A bucket without an index pays, nodes=1", added(1, "plain", "baseline"), 1, "%"))
    return all(met)


def main() -> int:
    parts = {"queries": measure_queries, "memory": measure_memory, "instructions": measure_instructions}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=list(parts), default=list(parts))
    parser.add_argument("--keys", type=int, default=20_000, help="the smaller size; the larger is ten times that")
    parser.add_argument("--peers", type=pathlib.Path, default=ROOT / "build/tools",
                        help="the folder that has, or gets, the folders mongodb and couchdb")
    parser.add_argument("--large-couchdb", action="store_true", help="also at the larger size; several minutes more")
    parser.add_argument("--baseline", help="a build of ouro without indexes, to count what other buckets pay")
    parser.add_argument("--slow-clock", type=pathlib.Path, default=ROOT / "build/bench/libslow_clock.so")
    options = parser.parse_args()
    if options.keys <= 0 or options.keys % BATCH:
        parser.error(f"--keys must be a positive multiple of {BATCH}")
    if "instructions" in options.only and not options.slow_clock.exists():
        parser.error(f"{options.slow_clock} is missing: run ninja -C build bench/libslow_clock.so")
    with tempfile.TemporaryDirectory(prefix="ouro-bench-") as folder:
        return 0 if all([parts[name](options, pathlib.Path(folder)) for name in options.only]) else 1


if __name__ == "__main__":
    sys.exit(main())
