#!/usr/bin/env python3
"""Measures writes on full links, while jobs hold locks in two strong buckets.

    bench/narrow_link.py build/ouro                      16 writers of 1 MB, 20 Mbit/s to each node
    bench/narrow_link.py build/ouro --mbit 10 --forward

The three nodes run in a network namespace of their own. The exit code is 1 if a lock is lost, or if the
acknowledged writes use less than 0.7 of a link."""
import argparse
import collections
import concurrent.futures
import contextlib
import http.client
import os
import pathlib
import subprocess
import sys
import time
from typing import Any

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[1] / "tests" / name) for name in ("compat", "soak")]

import network  # noqa: E402
import servers  # noqa: E402

SHARE_MIN = 0.7
LOCKED = ("strong", "other")


def write(node: Any, prefix: str, value: bytes, end: float) -> collections.Counter[int]:
    statuses: collections.Counter[int] = collections.Counter()
    while time.monotonic() < end:
        with contextlib.closing(http.client.HTTPConnection(node.address, timeout=30)) as connection:
            connection.request("PUT", f"{prefix}-{statuses.total()}", value)
            statuses[connection.getresponse().status] += 1
    return statuses


def measure(options: argparse.Namespace, stack: contextlib.ExitStack) -> bool:
    binary = str(options.binary.resolve())
    nodes = servers.start_cluster(stack.callback, ["n1", "n2", "n3"], binary)
    for bucket in LOCKED:
        nodes[0].call("PUT", f"/v1/buckets/{bucket}", {"conflict": "strong", "shards": options.shards})
        servers.wait_until_available(nodes, bucket)
    time.sleep(7)  # the preferred leaders take over
    leader = nodes[0].call("GET", "/v1/shards/strong")["shards"][0]["leader"]
    node = next(each for each in nodes if (each.name == leader) != options.forward)
    stack.enter_context(network.narrow_links(nodes, options.mbit))
    jobs = [stack.enter_context(subprocess.Popen([binary, "lock", bucket, "job", "--ttl", "10", "--node", node.address,
                                                  "--", "sleep", str(options.seconds)])) for bucket in LOCKED]
    for bucket in LOCKED:
        servers.wait_until(lambda: node.ask("GET", f"/v1/locks/{bucket}/job").status == 200, "the job has its lock")
    began, value = time.monotonic(), os.urandom(options.value_size)
    path = "/v1/kv/eventual" if options.eventual else "/v1/kv/strong"
    statuses: collections.Counter[int] = collections.Counter()
    with concurrent.futures.ThreadPoolExecutor(options.writers) as pool:
        for counts in pool.map(lambda number: write(node, f"{path}/{number}", value, began + options.seconds),
                               range(options.writers)):
            statuses += counts
    written = sum(count for status, count in statuses.items() if status < 300) * len(value)
    share = 8 * written / (time.monotonic() - began) / (options.mbit * 1e6)
    kept = sum(job.wait() == 0 for job in jobs)
    print(f"{share:.2f} of {options.mbit} Mbit/s; statuses {dict(statuses)}; {kept} of {len(jobs)} locks kept")
    return kept == len(jobs) and share >= SHARE_MIN


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("binary", type=pathlib.Path)
    numbers = {"mbit": 20, "writers": 16, "value-size": 1_000_000, "shards": 1, "seconds": 25}
    for name, default in numbers.items():
        parser.add_argument(f"--{name}", type=int, default=default, help=f"default: {default}")
    parser.add_argument("--forward", action="store_true", help="use a node that does not lead the first shard")
    parser.add_argument("--eventual", action="store_true", help="fill the links with eventual writes")
    options = parser.parse_args()
    for name in numbers:
        if getattr(options, name.replace("-", "_")) < 1:
            parser.error(f"--{name} must be positive")
    if not options.binary.is_file() or not os.access(options.binary, os.X_OK):
        parser.error(f"{options.binary} is not an executable file")
    network.enter_namespaces()
    subprocess.run(["ip", "link", "set", "lo", "mtu", "1500"], check=True)
    with contextlib.ExitStack() as stack:
        sys.exit(not measure(options, stack))


if __name__ == "__main__":
    main()
