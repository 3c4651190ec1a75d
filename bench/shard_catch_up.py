#!/usr/bin/env python3
"""Measures what a restarted replica of a strong bucket fetches, against what it missed.

    bench/shard_catch_up.py build/ouro                       120 MB stored, 12 MB missed
    bench/shard_catch_up.py build/ouro --keys 120000 --missed 12000 --value-size 1000

"streamed" is what the replica received from its leader's disk, as log entries or as a snapshot. "traffic"
is all that its TCP connections received until it had caught up, as `ss` of iproute2 reports it.
The exit code is 1 if the traffic exceeds 1.5 times the missed values."""
import argparse
import contextlib
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import time
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests" / "compat"))

import servers  # noqa: E402

RATIO_MAX = 1.5


def write(node: Any, keys: int, size: int, draw: random.Random) -> None:
    for key in range(keys):
        value = draw.randbytes(size)
        servers.wait_until(lambda: node.ask("PUT", f"/v1/kv/s/k{key}", value).status < 300, f"k{key} is written")


def received_bytes(pid: int) -> int:
    sockets = subprocess.run(["ss", "-tinpOH"], capture_output=True, text=True, check=True).stdout
    return sum(map(int, re.findall(rf"pid={pid},.*bytes_received:(\d+)", sockets)))


def measure(options: argparse.Namespace) -> tuple[float, int, float]:
    """The bytes streamed, the bytes received, and the seconds from the start until it has caught up."""
    binary, draw = str(options.binary.resolve()), random.Random(1)
    with contextlib.ExitStack() as stack:
        nodes = servers.start_cluster(stack.callback, ["n1", "n2", "n3"], binary)
        nodes[0].call("PUT", "/v1/buckets/s", {"conflict": "strong", "shards": 1})
        write(nodes[0], options.keys, options.value_size, draw)
        leader = nodes[0].call("GET", "/v1/shards/s")["shards"][0]["leader"]
        follower = next(node for node in nodes[1:] if node.name != leader)
        servers.synchronize(follower)
        follower.stop()
        write(nodes[0], options.missed, options.value_size, draw)
        began = time.monotonic()
        servers.start([follower], binary)
        servers.synchronize(follower)
        seconds, traffic = time.monotonic() - began, received_bytes(follower.process.pid)
        if traffic == 0:
            sys.exit("ss reports no traffic for the replica's process")
        time.sleep(0.5)  # the metrics of shards lag
        streamed = follower.metric("ouro_shard_catch_up_bytes_total")
    return streamed, traffic, seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("binary", type=pathlib.Path)
    parser.add_argument("--keys", type=int, default=1200)
    parser.add_argument("--missed", type=int, default=120, help="writes while the replica is down")
    parser.add_argument("--value-size", type=int, default=100_000)
    options = parser.parse_args()
    if min(options.keys, options.missed, options.value_size) < 1:
        parser.error("--keys, --missed and --value-size must be positive")
    if not options.binary.is_file() or not os.access(options.binary, os.X_OK):
        parser.error(f"{options.binary} is not an executable file")
    if shutil.which("ss") is None:
        parser.error("ss is missing: install iproute2")
    streamed, traffic, seconds = measure(options)
    stored, missed = options.keys * options.value_size, options.missed * options.value_size
    print(f"stored {stored / 1e6:.1f} MB, missed {missed / 1e6:.1f} MB, streamed {streamed / 1e6:.1f} MB, "
          f"traffic {traffic / 1e6:.1f} MB ({traffic / missed:.2f} times), {seconds:.1f} s")
    sys.exit(traffic > RATIO_MAX * missed)


if __name__ == "__main__":
    main()
