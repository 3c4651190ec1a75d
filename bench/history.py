#!/usr/bin/env python3
"""Measures what history costs, against four targets. Exit code 1 if one is missed.

  unused    A PUT to a bucket without history takes at most 1 % more instructions than with --baseline.
  writes    A strong PUT of 1 kB with history, old values and a follower takes at most 1.8 times the CPU of a plain one.
  follow    Following an import into an eventual bucket takes at most 1.5 times its CPU, at two sizes ten times apart.
  restore   A restore of ten times the changes takes at most 12 times the CPU, and the same memory to within a quarter.

    ninja -C build ouro bench/libslow_clock.so
    OURO_BINARY=build/ouro bench/history.py --baseline OTHER_OURO [TARGET...]

`unused` needs valgrind, because CPU times vary by more than 1 %. The others count the CPU of the nodes and of the
command, and the memory of the command. Writes go to three nodes, and restores to one."""
import argparse
import datetime
import functools
import json
import os
import pathlib
import shutil
import signal
import sys
import tempfile
import time

import backup
from growth_meter import usage_of
from growth_nodes import Cluster, temporary_cluster
from indexes_instructions import KEYS, counted_cluster
from queries import call, compare, cpu_seconds, noise, overwrite, report, started

CONNECTIONS = 63
SETTLING_SECONDS = 4  # in which the follower reads and saves the last changes
FEED_LINGER_SECONDS = 6  # after which a node stops reading changes for a follower that is away
CATCH_UP_SECONDS_MAX = 1800
BATCH_BYTES = 200_000
IMPORTED_BYTES = 200
CHANGE_BYTES = 4000
HISTORY = {"conflict": "strong", "shards": 1, "history": 3600, "old_values": True}


def create_bucket(cluster: Cluster, properties: object) -> None:
    call(cluster, "PUT", "/v1/buckets/records", properties)
    cluster.contact().request("PUT", "/v1/kv/records/first", b"{}")  # waits for a leader


def start_follower(cluster: Cluster, host: Cluster) -> None:
    """`host` is an empty cluster, which owns and meters the process and holds the destination."""
    follower = host.create()
    follower.runner.arguments = ["backup", "follow", str(host.root / "backups"), "--interval", "2s"]
    follower.launch("--node", f"127.0.0.1:{cluster.contact().port}")
    host.wait(lambda: "took base backup" in follower.runner.text(), "the follower has a base backup")
    wait_restorable(host)


def wait_restorable(host: Cluster) -> str:
    """Waits until the present moment can be restored, and returns it."""
    def is_saved() -> bool:
        time.sleep(1)
        if not host.running():
            sys.exit(f"the follower has exited:\n{host.servers[0].runner.text()}")
        backup.timed(output, "backup", "list", str(host.root / "backups"), "--json")
        return any(each["to_us"] > moment * 1e6 for each in json.loads(output.read_text()).get("intervals", []))

    output, moment = host.root / "output", time.time() + 0.1
    host.wait(is_saved, "the follower catches up", CATCH_UP_SECONDS_MAX)
    return datetime.datetime.fromtimestamp(moment, datetime.timezone.utc).isoformat()


def measure_unused(options: argparse.Namespace) -> bool:
    buckets, counts = ["eventual", "strong"], []
    for binary in (options.baseline, backup.OURO):
        with tempfile.TemporaryDirectory(prefix="ouro-bench-") as folder, counted_cluster(
                pathlib.Path(folder) / "nodes", 3, binary, options.slow_clock.resolve(), buckets) as cluster:
            counts.append([[cluster.count(bucket, KEYS, CONNECTIONS) for _ in range(options.rounds)]
                           for bucket in buckets])
    return all([report(f"Percent more instructions of a PUT without history, {bucket}",
                       [100 * (new / old - 1) for old, new in zip(before, after)], 1)
                for bucket, before, after in zip(buckets, *counts)])


def measure_writes(options: argparse.Namespace) -> bool:
    """What an idle plain cluster uses while settling is subtracted from both, so the follower's polls count."""
    keys = 100 * CONNECTIONS

    def write(cluster: Cluster) -> None:
        overwrite(cluster, "records", keys, CONNECTIONS)
        time.sleep(SETTLING_SECONDS)

    with started(3) as plain, started(3) as followed, temporary_cluster([]) as host:
        create_bucket(plain, {"conflict": "strong", "shards": 1})
        create_bucket(followed, HISTORY)
        start_follower(followed, host)
        everything = Cluster(followed.root, [])
        everything.servers = followed.servers + host.servers
        idle = cpu_seconds(plain, lambda: time.sleep(SETTLING_SECONDS))
        rounds = []
        for _ in range(options.rounds + 1):  # the first has no old values
            rounds.append([(cpu_seconds(metered, functools.partial(write, cluster)) - idle) / keys
                           for metered, cluster in ((plain, plain), (everything, followed))])
            wait_restorable(host)
    return compare("A strong PUT with history, old values and a follower", rounds[1:], 1.8)


def add_keys(cluster: Cluster, numbers: range, size: int = CHANGE_BYTES) -> None:
    batch = BATCH_BYTES // size
    for first in range(0, len(numbers), batch):
        operations = [{"op": "put", "bucket": "records", "key": f"k{number}", "value": noise(size)}
                      for number in numbers[first:first + batch]]
        for result in call(cluster, "POST", "/v1/batch", {"ops": operations})["results"]:
            if result["status"] >= 300:
                sys.exit(f"a write failed: {result}")


def follow_cost(keys: int) -> tuple[float, float]:
    """The CPU seconds of an import while the follower is paused, and of catching up with it."""
    def catch_up() -> None:
        follower.send_signal(signal.SIGCONT)
        for _ in range(2):  # the first round may have begun before the pause
            wait_restorable(host)

    with temporary_cluster(["--loops", "1", "--memory-mib", "128"]) as cluster, temporary_cluster([]) as host:
        cluster.bootstrap(3, 16)  # many changes in each arc are the harder case
        create_bucket(cluster, {"conflict": "lww", "history": 3600})
        start_follower(cluster, host)
        follower = host.contact().runner.process
        everything = Cluster(cluster.root, [])
        everything.servers = cluster.servers + host.servers
        follower.send_signal(signal.SIGSTOP)
        time.sleep(FEED_LINGER_SECONDS)
        writing = cpu_seconds(cluster, lambda: add_keys(cluster, range(keys), IMPORTED_BYTES))
        following = cpu_seconds(everything, catch_up)
        if host.contact().runner.text().count("taking a base backup") != 1:
            sys.exit("the follower took a new base instead of reading the changes")
        return writing, following


def measure_follow(options: argparse.Namespace) -> bool:
    return all([compare(f"Following and importing {keys} keys", [follow_cost(keys)], 1.5)
                for keys in (options.keys // 10, options.keys)])


def restore_cost(host: Cluster, moment: str, changes: int) -> tuple[float, float]:
    """CPU seconds and peak MiB."""
    def used() -> float:
        """By the node, and by the commands that have ended."""
        return sum(usage.cpu for server in cluster.servers if (usage := usage_of(server))) + sum(os.times()[2:4])

    output = host.root / "output"
    with started(1) as cluster:
        before = used()
        _, mib = backup.timed(output, "backup", "restore", str(host.root / "backups"), "--at", moment, "--json",
                              "--node", f"127.0.0.1:{cluster.contact().port}")
        seconds = used() - before
    if (restored := json.loads(output.read_text())["keys"]) != changes + 1:
        sys.exit(f"the restore has {restored} keys instead of {changes + 1}")
    return seconds, mib


def measure_restore(options: argparse.Namespace) -> bool:
    """Every change is to another key, so the restore can discard none."""
    few, many = options.changes, 10 * options.changes
    with temporary_cluster([]) as host:
        with started(1) as cluster:
            create_bucket(cluster, HISTORY)
            start_follower(cluster, host)
            add_keys(cluster, range(few))
            early = wait_restorable(host)
            add_keys(cluster, range(few, many))
            late = wait_restorable(host)
            host.contact().stop()
        seconds, mib = zip(restore_cost(host, early, few), restore_cost(host, late, many))
    return all([compare(f"A restore of {many} and of {few} changes", [seconds], 12),
                report(f"Its memory, {mib[1]:.0f} against {mib[0]:.0f} MiB", [mib[1] / mib[0]], 1.25)])


TARGETS = {"unused": measure_unused, "writes": measure_writes, "follow": measure_follow, "restore": measure_restore}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("targets", nargs="*", metavar="TARGET", default=list(TARGETS))
    parser.add_argument("--baseline", help="a binary without history, built with the same options")
    parser.add_argument("--slow-clock", type=pathlib.Path,
                        default=pathlib.Path(backup.OURO).parent / "bench/libslow_clock.so")
    parser.add_argument("--rounds", type=int, default=3, help="of the PUTs")
    parser.add_argument("--changes", type=int, default=10_000,
                        help="of 4 kB in the smaller restore; they must fill its buffers")
    parser.add_argument("--keys", type=int, default=1_000_000, help="of 200 bytes in the larger import")
    options = parser.parse_args()
    if not set(options.targets) <= set(TARGETS):
        parser.error(f"the targets are {', '.join(TARGETS)}")
    if min(options.rounds, options.changes, options.keys // 10) < 1:
        parser.error("--rounds and --changes must be positive, and --keys at least 10")
    can_count = shutil.which(options.baseline or "") and shutil.which("valgrind") and options.slow_clock.exists()
    if "unused" in options.targets and not can_count:
        parser.error(f"the target unused needs --baseline, valgrind and {options.slow_clock}")
    return 0 if all([TARGETS[name](options) for name in options.targets]) else 1


if __name__ == "__main__":
    sys.exit(main())
