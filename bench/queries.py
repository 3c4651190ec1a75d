#!/usr/bin/env python3
"""Measures whether queries and indexes cost in proportion. Exit code 1 if a target is missed.

    OURO_BINARY=build/ouro bench/queries.py

bench/README.md describes the method."""
import argparse
import base64
import contextlib
import functools
import http.client
import json
import random
import statistics
import sys
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from growth_meter import Meter, usage_of
from growth_nodes import Cluster, temporary_cluster

ROUNDS = 5
FIELDS = [f"f{number}" for number in range(8)]
RANDOM = random.Random(1)


@contextlib.contextmanager
def started(nodes: int) -> Iterator[Cluster]:
    with temporary_cluster(["--loops", "1", "--memory-mib", "128"]) as cluster:
        cluster.bootstrap(nodes, 256)
        yield cluster


def encoded(document: object) -> str:
    return json.dumps(document, separators=(",", ":"))


def call(cluster: Cluster, method: str, path: str, body: object) -> Any:
    return json.loads(cluster.contact().request(method, path, encoded(body).encode()))


def noise(size: int) -> str:
    return base64.b64encode(RANDOM.randbytes(size))[:size].decode()


def record(size: int) -> dict[str, object]:
    """About `size` bytes, with a new value in each of FIELDS."""
    fields = {name: noise(10) if at % 2 else RANDOM.randrange(10**9) for at, name in enumerate(FIELDS)}
    return {**fields, "note": noise(size - 143)}


def create_index(cluster: Cluster, bucket: str, field: str) -> None:
    path = f"/v1/indexes/{bucket}/{field}"
    call(cluster, "PUT", path, {"fields": [field]})
    cluster.wait(lambda: cluster.contact().document(path)["state"] == "ready", "the index is ready")


def store(cluster: Cluster, bucket: str, documents: Sequence[object]) -> int:
    """Returns the size of the documents."""
    operations = [{"op": "put", "bucket": bucket, "key": f"k{number}", "value": encoded(document), "consistency": "all"}
                  for number, document in enumerate(documents)]
    size = sum(len(operation["value"]) for operation in operations)
    step = max(1, 200_000 * len(operations) // size)
    for first in range(0, len(operations), step):
        for result in call(cluster, "POST", "/v1/batch", {"ops": operations[first:first + step]})["results"]:
            if result["status"] >= 300:
                sys.exit(f"a write failed: {result}")
    return size


def count(cluster: Cluster, path: str, where: object, expected: int) -> None:
    total, page = 0, {"more": True, "count": 0}
    while page["more"]:
        body = {"where": where, "count": True, "cursor": page.get("cursor", "")}
        page = call(cluster, "POST", f"/v1/query/{path}", body)
        total += page["count"]
    if total != expected:
        sys.exit(f"{path} counts {total} keys instead of {expected}")


def cpu_seconds(cluster: Cluster, work: Callable[[], None]) -> float:
    def used() -> float:
        return sum(usage.cpu for server in cluster.servers if (usage := usage_of(server)))
    before = used()
    work()
    return used() - before


def report(name: str, ratios: Sequence[float], limit: float) -> bool:
    median = statistics.median(ratios)
    print(f"{name}: {median:.3g} ({min(ratios):.3g} to {max(ratios):.3g}); the limit is {limit:g}: "
          f"{'met' if median <= limit else 'MISSED'}", flush=True)
    return median <= limit


def compare(name: str, rounds: Sequence[Sequence[float]], limit: float) -> bool:
    """Each round has the CPU seconds of a base case and of the measured one."""
    base, measured = (statistics.median(column) * 1000 for column in zip(*rounds))
    return report(f"{name}, {measured:.3g} against {base:.3g} ms", [b / a for a, b in rounds], limit)


def array_costs(rounds: int) -> list[list[float]]:
    """For each round, the CPU seconds of a count over arrays of 90 and of 900 elements."""
    keys = 50
    with started(1) as cluster:
        queries = []
        for length in (90, 900):
            bucket = f"chats{length}"
            create_index(cluster, bucket, "messages.at")
            store(cluster, bucket, [{"messages": [{"at": keys * at + key, "text": noise(80)} for at in range(length)]}
                                    for key in range(keys)])
            queries.append(functools.partial(count, cluster, f"{bucket}/messages.at", {"messages.at": {"gte": 0}},
                                             keys))
        return [[cpu_seconds(cluster, query) for query in queries] for _ in range(rounds + 1)][1:]


def measure_arrays() -> bool:
    return compare("An array query at ten times the elements", array_costs(ROUNDS), 12)


def traffic_shares(keys: int, rounds: int) -> dict[str, list[float]]:
    """For each kind of count, the peer traffic of each round against the documents' size."""
    shares: dict[str, list[float]] = {}
    with started(12) as cluster:
        create_index(cluster, "records", "f0")
        size = store(cluster, "records", [record(1000) for _ in range(keys)])
        for name, path in (("with an index", "records/f0"), ("without an index", "records")):
            for _ in range(rounds):
                meter = Meter(cluster.servers)
                count(cluster, path, {"f0": {"gte": 0}, "f1": {"prefix": ""}}, keys)
                meter.sample()
                shares.setdefault(name, []).append(meter.sent() / size)
    return shares


def measure_traffic() -> bool:
    return all([report(f"Peer traffic of a count {name}, against the documents' size", shares, 0.05)
                for name, shares in traffic_shares(10_000, ROUNDS).items()])


def overwrite(cluster: Cluster, bucket: str, keys: int, connections: int) -> None:
    with contextlib.ExitStack() as stack:
        ports = [cluster.servers[at % len(cluster.servers)].port for at in range(connections)]
        wires = [stack.enter_context(contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)))
                 for port in ports]
        for first in range(0, keys, connections):
            for at, wire in enumerate(wires):
                wire.request("PUT", f"/v1/kv/{bucket}/k{first + at}", encoded(record(1000)).encode(),
                             {"Content-Type": "application/json"})
            for wire in wires:
                response = wire.getresponse()
                body = response.read()
                if response.status >= 300:
                    sys.exit(f"a PUT failed: {body!r}")


def write_costs(nodes: int, connections: int, keys: int, rounds: int) -> list[list[float]]:
    """For each round, the CPU seconds of a PUT without indexes and with eight.

    Each bucket has a cluster of its own, so that neither pays for the other's flushes."""
    with started(nodes) as plain, started(nodes) as indexed:
        for field in FIELDS:
            create_index(indexed, "records", field)
        return [[cpu_seconds(cluster, functools.partial(overwrite, cluster, "records", keys, connections)) / keys
                 for cluster in (plain, indexed)] for _ in range(rounds + 1)][1:]


def measure_writes() -> bool:
    return all([compare(f"A PUT with eight indexes, nodes={nodes}, connections={connections}",
                        write_costs(nodes, connections, 1260, ROUNDS), 2) for nodes, connections in ((1, 1), (3, 63))])


def main() -> int:
    parts = {"arrays": measure_arrays, "traffic": measure_traffic, "writes": measure_writes}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=list(parts), default=list(parts))
    return 0 if all([parts[name]() for name in parser.parse_args().only]) else 1


if __name__ == "__main__":
    sys.exit(main())
