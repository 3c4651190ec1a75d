#!/usr/bin/env python3
"""Measures what idle strong buckets cost on three local nodes, for each binary in turn.

    bench/idle_shards.py old/ouro build/ouro                 100 buckets with one lease each
    bench/idle_shards.py build/ouro --buckets 20 --settle 6
    bench/idle_shards.py build/ouro --buckets 8 --shards 256  the limit of 2,048 replicas per node

It prints the bytes per second that a node appends to its strong database's log, those that it
sends to its disk (zero on tmpfs, so set TMPDIR to a real disk), its CPU time per second, and its
resident memory. It then restarts one node, and then kills and starts all three, and prints the
seconds from each start until the nodes are ready and every shard has a leader and all its voters."""
import argparse
import contextlib
import functools
import os
import pathlib
import re
import sys
import time
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests" / "compat"))

import servers  # noqa: E402

LEASE_SECONDS = 3600


def counters(node: Any) -> tuple[float, float, float]:
    """Bytes logged, bytes sent to the disk, and seconds of CPU, since the node started."""
    process = pathlib.Path("/proc", str(node.process.pid))
    metrics = node.ask("GET", "/metrics").body.decode()
    logged = re.findall(r'^ouro_storage_log_bytes_total\{.*"strong".*\} (\S+)$', metrics, re.M)
    written = re.findall(r"^write_bytes: (\d+)$", (process / "io").read_text(), re.M)
    user, system = (process / "stat").read_text().rsplit(")", 1)[1].split()[11:13]
    return float(logged[0]), float(written[0]), (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


def resident_mib(node: Any) -> float:
    pages = pathlib.Path("/proc", str(node.process.pid), "statm").read_text().split()[1]
    return int(pages) * os.sysconf("SC_PAGE_SIZE") / 2**20


def wait_until_healthy(node: Any, buckets: list[str]) -> None:
    def is_healthy(bucket: str) -> bool:
        response = node.ask("GET", f"/v1/shards/{bucket}")
        return response.status == 200 and all(shard["state"] == "ok" for shard in response.json()["shards"])

    for name in buckets:
        servers.wait_until(functools.partial(is_healthy, name), f"the shards of {name} are healthy")


def seconds_to_start(nodes: list[Any], binary: str, buckets: list[str]) -> float:
    began = time.monotonic()
    servers.start(nodes, binary)
    wait_until_healthy(nodes[0], buckets)
    return time.monotonic() - began


def measure(binary: str, options: argparse.Namespace) -> list[float]:
    """The rates of counters() and the memory, averaged over the nodes, and the times of both restarts."""
    buckets = [f"idle{number}" for number in range(options.buckets)]
    with contextlib.ExitStack() as stack:
        nodes = servers.start_cluster(stack.callback, ["n1", "n2", "n3"], binary)
        for name in buckets:
            nodes[0].call("PUT", f"/v1/buckets/{name}", {"conflict": "strong", "shards": options.shards})
            wait_until_healthy(nodes[0], [name])
            nodes[0].call("POST", f"/v1/leases/{name}", {"ttl": LEASE_SECONDS})
        time.sleep(options.settle)
        began, before = time.monotonic(), [counters(node) for node in nodes]
        time.sleep(options.seconds)
        taken, after = time.monotonic() - began, [counters(node) for node in nodes]
        rates = [(sum(new) - sum(old)) / len(nodes) / taken for old, new in zip(zip(*before), zip(*after))]
        memory = sum(map(resident_mib, nodes)) / len(nodes)
        nodes[0].stop()
        one = seconds_to_start(nodes[:1], binary, buckets)
        for node in nodes:
            node.kill()
        three = seconds_to_start(nodes, binary, buckets)
    return [*rates, memory, one, three]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("binaries", nargs="+", type=pathlib.Path, metavar="BINARY")
    parser.add_argument("--buckets", type=int, default=100)
    parser.add_argument("--shards", type=int, default=1, choices=[2**n for n in range(9)], help="of each bucket")
    parser.add_argument("--seconds", type=float, default=60, help="how long to measure")
    parser.add_argument("--settle", type=float, default=70,
                        help="seconds to wait first; a leader logs its time more often in its first minute")
    options = parser.parse_args()
    if options.buckets < 1 or options.seconds <= 0 or options.settle < 0:
        parser.error("--buckets and --seconds must be positive, and --settle must not be negative")
    for binary in options.binaries:
        if not binary.is_file() or not os.access(binary, os.X_OK):
            parser.error(f"{binary} is not an executable file")
    print(f"per node, {options.buckets} idle buckets with shards={options.shards} and one lease each")
    print(f"{'log B/s':>10} {'disk B/s':>10} {'CPU ms/s':>10} {'MiB':>6} {'start 1, s':>10} {'start 3, s':>10}  binary")
    for binary in options.binaries:
        logged, written, cpu, memory, one, three = measure(str(binary.resolve()), options)
        print(f"{logged:10.0f} {written:10.0f} {cpu * 1000:10.1f} {memory:6.0f} {one:10.1f} {three:10.1f}  {binary}",
              flush=True)


if __name__ == "__main__":
    main()
