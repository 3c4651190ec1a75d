#!/usr/bin/env python3
"""Measures the growth of a strong bucket on three local nodes. Exits with 1 if a target is missed.

    bench/shard_growth.py build/ouro latency    the longest write during a doubling
    bench/shard_growth.py build/ouro cpu        CPU per moved key, at --keys and at ten times as many
    bench/shard_growth.py build/ouro kill       2,000,000 keys from 1 to 8 shards, under load, with a node killed

Every run ends by verifying all keys. The nodes' data is in TMPDIR."""
import argparse
import contextlib
import os
import pathlib
import statistics
import sys
import time
from collections.abc import Iterator
from typing import Any

from dynamodb import Servers

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[1] / "tests" / name) for name in ("compat", "integration")]

import servers  # noqa: E402
import shard_load  # noqa: E402

BUCKET = "growing"
LATENCY_TARGET = 0.5
CPU_RATIO_TARGET = 1.3
GROWTH_SECONDS_MAX = 3600
WRITE_PAUSE = 0.002
SETTLING_SECONDS = 3


def set_shards(node: Any, shards: int) -> None:
    node.call("PUT", f"/v1/buckets/{BUCKET}", {"conflict": "strong", "shards": shards})


def status(node: Any) -> Any:
    return node.call("GET", f"/v1/shards/{BUCKET}")


def await_shards(node: Any, shards: int) -> None:
    servers.wait_until(lambda: shard_load.has_grown(node, BUCKET, shards), lambda: status(node), GROWTH_SECONDS_MAX)


@contextlib.contextmanager
def loaded_cluster(binary: str, keys: int) -> Iterator[list[Any]]:
    """Nodes with `keys` in one shard, which are verified afterwards."""
    with contextlib.ExitStack() as stack:
        nodes = servers.start_cluster(stack.callback, ["n1", "n2", "n3"], binary)
        set_shards(nodes[0], 1)
        shard_load.fill(nodes[0], BUCKET, keys)
        time.sleep(SETTLING_SECONDS)
        yield nodes
        shard_load.verify_filled(nodes[0], BUCKET, keys)


def cpu_seconds(nodes: list[Any]) -> float:
    return Servers(nodes, [node.process.pid for node in nodes]).cpu_seconds()


def writes_text(writers: Any) -> str:
    return (f"{len(writers.latencies):,} writes, {writers.retries.total()} retries, "
            f"median {statistics.median(writers.latencies) * 1000:.1f} ms, longest {max(writers.latencies):.3f} s")


def double_under_load(binary: str, keys: int) -> tuple[float, Any]:
    """The seconds that a doubling takes, and the writers that ran meanwhile."""
    with loaded_cluster(binary, keys) as nodes:
        began = time.monotonic()
        with shard_load.Writers(nodes, BUCKET, WRITE_PAUSE) as writers:
            set_shards(nodes[0], 2)
            await_shards(nodes[0], 2)
        taken = time.monotonic() - began
        writers.verify(nodes[0])
    return taken, writers


def measure_latency(binary: str, keys: int) -> bool:
    taken, writers = double_under_load(binary, keys)
    print(f"{keys:,} keys, 1 to 2 shards in {taken:.1f} s: {writes_text(writers)} (target {LATENCY_TARGET} s)")
    return bool(max(writers.latencies) <= LATENCY_TARGET)


def cpu_per_moved_key(binary: str, keys: int) -> float:
    """Of all three nodes, without clients. Half of the keys move."""
    with loaded_cluster(binary, keys) as nodes:
        began, before = time.monotonic(), cpu_seconds(nodes)
        set_shards(nodes[0], 2)
        await_shards(nodes[0], 2)
        taken, cost = time.monotonic() - began, (cpu_seconds(nodes) - before) / (keys / 2)
    print(f"{keys:,} keys, 1 to 2 shards in {taken:.1f} s: {cost * 1e6:.1f} us of CPU per moved key", flush=True)
    return cost


def measure_cpu(binary: str, keys: int) -> bool:
    small, large = cpu_per_moved_key(binary, keys), cpu_per_moved_key(binary, 10 * keys)
    if small == 0:
        sys.exit("the smaller doubling was too short to measure: raise --keys")
    print(f"ratio {large / small:.2f} (target {CPU_RATIO_TARGET})")
    return large / small <= CPU_RATIO_TARGET


def grow_with_kill(binary: str, keys: int) -> bool:
    """Kills the parent's leader during the first copy, and restarts it once the last doubling has begun."""
    with loaded_cluster(binary, keys) as nodes:
        leader = status(nodes[0])["shards"][0]["leader"]
        victim, *others = sorted(nodes, key=lambda node: bool(node.name != leader))
        began = time.monotonic()
        with shard_load.Writers(2 * others, BUCKET, WRITE_PAUSE) as writers:
            set_shards(others[0], 8)
            servers.wait_until(lambda: len((now := status(others[0]))["shards"]) > 2 or now["growth"]["percent"] > 0
                               or now["shards"][1]["bytes"], "the copy begins", GROWTH_SECONDS_MAX)
            victim.kill()
            after = status(others[0])
            if "growth" not in after:
                sys.exit("the bucket had grown before the node was killed: raise --keys")
            print(f"killed {victim.name} during the doubling to {len(after['shards'])} shards", flush=True)
            servers.wait_until(lambda: len(status(others[0])["shards"]) == 8, "the last doubling", GROWTH_SECONDS_MAX)
            victim.launch(binary)
            await_shards(others[0], 8)
        taken = time.monotonic() - began
        victim.wait_until_ready()
        writers.verify(victim)
    print(f"{keys:,} keys, 1 to 8 shards in {taken:.1f} s: {writes_text(writers)}; all keys and writes verified")
    for cause, count in writers.retries.most_common(5):
        print(f"{count:8} retries: {cause}")
    return True


def main() -> None:
    runs = {"latency": (measure_latency, 200_000), "cpu": (measure_cpu, 100_000), "kill": (grow_with_kill, 2_000_000)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("binary", type=pathlib.Path)
    parser.add_argument("run", choices=runs)
    parser.add_argument("--keys", type=int, help="default: " + ", ".join(f"{name} {runs[name][1]:,}" for name in runs))
    options = parser.parse_args()
    if options.keys is not None and options.keys < 1:
        parser.error("--keys must be positive")
    if not options.binary.is_file() or not os.access(options.binary, os.X_OK):
        parser.error(f"{options.binary} is not an executable file")
    run, keys = runs[options.run]
    sys.exit(0 if run(str(options.binary.resolve()), options.keys or keys) else 1)


if __name__ == "__main__":
    main()
