#!/usr/bin/env python3
"""Measures what idle strong buckets cost on three local nodes, for each binary in turn.

    bench/idle_shards.py old/ouro build/ouro                 100 buckets with one lease each
    bench/idle_shards.py build/ouro --buckets 20 --settle 6

It prints the bytes per second that a node appends to its strong database's log, those that it
sends to its disk (zero on tmpfs, so set TMPDIR to a real disk), and its CPU time per second."""
import argparse
import contextlib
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


def measure(binary: str, buckets: int, settle: float, seconds: float) -> list[float]:
    """The rates of counters(), averaged over the nodes."""
    with contextlib.ExitStack() as stack:
        nodes = servers.start_cluster(stack.callback, ["n1", "n2", "n3"], binary)
        for number in range(buckets):
            nodes[0].call("PUT", f"/v1/buckets/idle{number}", {"conflict": "strong", "shards": 1})
            nodes[0].call("POST", f"/v1/leases/idle{number}", {"ttl": LEASE_SECONDS})
        time.sleep(settle)
        began, before = time.monotonic(), [counters(node) for node in nodes]
        time.sleep(seconds)
        taken, after = time.monotonic() - began, [counters(node) for node in nodes]
    return [(sum(new) - sum(old)) / len(nodes) / taken for old, new in zip(zip(*before), zip(*after))]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("binaries", nargs="+", type=pathlib.Path, metavar="BINARY")
    parser.add_argument("--buckets", type=int, default=100)
    parser.add_argument("--seconds", type=float, default=60, help="how long to measure")
    parser.add_argument("--settle", type=float, default=70,
                        help="seconds to wait first; a leader logs its time more often in its first minute")
    options = parser.parse_args()
    if options.buckets < 1 or options.seconds <= 0 or options.settle < 0:
        parser.error("--buckets and --seconds must be positive, and --settle must not be negative")
    for binary in options.binaries:
        if not binary.is_file() or not os.access(binary, os.X_OK):
            parser.error(f"{binary} is not an executable file")
    print(f"per node, {options.buckets} idle buckets with one lease each")
    print(f"{'log B/s':>10} {'disk B/s':>10} {'CPU ms/s':>10}  binary")
    for binary in options.binaries:
        logged, written, cpu = measure(str(binary.resolve()), options.buckets, options.settle, options.seconds)
        print(f"{logged:10.0f} {written:10.0f} {cpu * 1000:10.1f}  {binary}", flush=True)


if __name__ == "__main__":
    main()
