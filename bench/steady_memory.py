#!/usr/bin/env python3
"""Shows whether the memory of a node levels off under a light, steady mix of all kinds of request.

    OURO_BINARY=build/ouro bench/steady_memory.py --minutes 120

Three nodes run without restarts. The set of keys is fixed and memtables are small, so storage soon stops growing.
Each minute has a line per node, and the last lines have the slope of its anonymous memory in each quarter of the run.
The exit code is 1 if more than 1 % of the operations failed."""
import argparse
import collections
import contextlib
import os
import pathlib
import random
import signal
import statistics
import sys
import tempfile
import time
from typing import Any, Callable

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(ROOT / "tests" / "integration"), str(ROOT / "clients" / "python" / "src")]

import cluster  # noqa: E402

import ouro  # noqa: E402

KEYS = 500
MIB = 1 << 20
GAUGES = {"heap": "ouro_heap_allocated_bytes", "memtables": "ouro_storage_memtable_bytes",
          "indexes": "ouro_storage_index_cache_bytes", "raft": "ouro_shard_log_bytes"}


def key() -> str:
    return f"k{random.randrange(KEYS)}"


def value() -> bytes:
    return random.randbytes(random.choice((20, 200, 2000)))


def watch(bucket: ouro.Bucket) -> None:
    with bucket.watch() as events:
        bucket.put(key(), value())
        events.next(1)


def lease(bucket: ouro.Bucket) -> None:
    with ouro.Lease(bucket, keep_alive=False) as held:
        bucket.put(f"leased/{key()}", value(), ouro.WriteOptions(lease=held.id))
        held.renew()


def reconnect(node: cluster.Node) -> None:
    node.disconnect()
    node.get(key(), "plain")


def operations(client: ouro.Client, nodes: list[cluster.Node]) -> list[Callable[[], Any]]:
    plain = client.create_bucket("plain", watch=True)
    strong = client.create_bucket("strong", conflict="strong", watch=True, shards=2)
    documents = client.create_bucket("documents", type="document")
    counters = client.create_bucket("counters", type="counter")
    mix: list[Callable[[], Any]] = [
        lambda: documents.put_json(key(), {key(): random.random()}),
        lambda: documents.get(key()),
        lambda: counters.add(key(), 1),
        lambda: strong.transact([ouro.Compare.exists("t")], [ouro.Op.delete("t")], [ouro.Op.put("t", value())]),
        lambda: lease(strong),
        lambda: reconnect(random.choice(nodes))]
    return mix + key_operations(plain) + key_operations(strong)


def key_operations(bucket: ouro.Bucket) -> list[Callable[[], Any]]:
    return [lambda: bucket.get(key()),
            lambda: bucket.put(key(), value()),
            lambda: bucket.delete(key()),
            lambda: bucket.batch([ouro.Op.put(key(), value()), ouro.Op.put(key(), value()), ouro.Op.get(key())]),
            lambda: list(bucket.scan(start=key(), values=True, limit=10)),
            lambda: watch(bucket)]


def sample(node: cluster.Node, pid: int) -> dict[str, float]:
    """The node's memory in MiB. `anonymous` is `resident` without the pages of the program and other files."""
    status = dict(line.split(":", 1) for line in pathlib.Path(f"/proc/{pid}/status").read_text().splitlines())
    sizes = {name: int(status[field].split()[0]) / 1024
             for name, field in (("resident", "VmRSS"), ("anonymous", "RssAnon"))}
    lines = node.ask("GET", "/metrics").body.decode().splitlines()
    for name, metric in GAUGES.items():
        if values := [float(line.split()[-1]) for line in lines if line.startswith(metric)]:
            sizes[name] = sum(values) / MIB
    return sizes


def quarter_slopes(by_minute: list[float]) -> list[float]:
    """The least-squares slope of each quarter, per hour."""
    size = len(by_minute) // 4
    return [60 * statistics.linear_regression(range(size), by_minute[i * size:(i + 1) * size]).slope for i in range(4)]


def run(demo: cluster.Cluster, client: ouro.Client, options: argparse.Namespace) -> bool:
    mix = operations(client, demo.nodes)
    history: dict[str, list[float]] = collections.defaultdict(list)
    done = failed = 0
    start = time.monotonic()
    for minute in range(1, options.minutes + 1):
        while time.monotonic() < start + 60 * minute:
            try:
                mix[done % len(mix)]()
            except (ouro.Error, OSError) as error:
                failed += 1
                print(f"operation {done % len(mix)} failed: {error}", flush=True)
            done += 1
            time.sleep(1 / options.rate)
        for node in demo.nodes:
            sizes = sample(node, demo.pid(node.name))
            history[node.name].append(sizes["anonymous"])
            columns = (f"{name} {size:.1f}" for name, size in sizes.items())
            print(f"minute {minute} {node.name} MiB:", *columns, flush=True)
    print(f"{done} operations, {failed} failed")
    for name, by_minute in history.items():
        print(f"{name} MiB an hour, by quarter:", *(f"{slope:+.1f}" for slope in quarter_slopes(by_minute)))
    return failed <= done / 100


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=int, default=120, help="at least 8")
    parser.add_argument("--rate", type=float, default=8, help="operations a second, at most")
    parser.add_argument("--memtable-mib", default="2")
    options = parser.parse_args()
    if options.minutes < 8 or options.rate <= 0:
        parser.error("--minutes must be at least 8, and --rate positive")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="ouro-memory-"))
        demo = cluster.Cluster(os.path.join(directory, "demo"), environment={"OURO_MEMTABLE_MIB": options.memtable_mib})
        stack.callback(demo.stop)
        demo.start()
        client = stack.enter_context(ouro.Client([f"{node.host}:{node.port}" for node in demo.nodes]))
        succeeded = run(demo, client, options)
    return 0 if succeeded else 1


if __name__ == "__main__":
    sys.exit(main())
