#!/usr/bin/env python3
"""Measures incremental backups against their targets on three local nodes.

    OURO_BINARY=build/ouro bench/incremental_backup.py                 500,000 keys
    OURO_BINARY=build/ouro bench/incremental_backup.py --keys 20000

Targets: after 1 % of the keys change, the next backup adds at most 5 % of the first one's bytes to
the destination; and a restore from the longest chain takes at most 1.5 times as long as one from a
full backup of the same keys. Exit code 1 if one is missed."""
import argparse
import json
import pathlib
import random
import statistics
import sys

from backup import BATCH, load, put_batches, run, timed

CHAIN = 8  # the most patches on a chunk
RESTORES = 3


def change_keys(port: int, keys: int, value_size: int, file: pathlib.Path, seed: int) -> None:
    generator = random.Random(f"change {seed}")
    chosen = generator.sample(range(keys), keys // 100)
    for first in range(0, len(chosen), BATCH):
        file.write_text(json.dumps({"ops": [
            {"op": "put", "bucket": "source", "key": f"user{key:010}",
             "value": generator.randbytes(value_size // 2).hex()} for key in chosen[first:first + BATCH]]}))
        put_batches(port, [file])


def size_of(folder: pathlib.Path) -> int:
    return sum(path.stat().st_size for path in folder.rglob("*") if path.is_file())


def measure(port: int, keys: int, value_size: int, folder: pathlib.Path) -> bool:
    node, output = ["--node", f"127.0.0.1:{port}"], folder / "output"
    chained, full = folder / "chained", folder / "full"

    def create(destination: pathlib.Path) -> int:
        before = size_of(destination)
        timed(output, "backup", "create", str(destination), *node)
        return size_of(destination) - before

    def restore(destination: pathlib.Path) -> float:
        timed(output, "bucket", "drop", "source", "--yes", *node)
        seconds, _ = timed(output, "backup", "restore", str(destination), "--json", *node)
        if json.loads(output.read_text())["keys"] != keys:
            sys.exit("keys are missing from the restore")
        return seconds

    load(port, keys, value_size, folder)
    first = create(chained)
    shares = []
    for seed in range(CHAIN):
        change_keys(port, keys, value_size, folder / "changes", seed)
        shares.append(create(chained) / first)
    create(full)
    times = [(restore(chained), restore(full)) for _ in range(RESTORES)]
    from_chain, from_full = (statistics.median(each) for each in zip(*times))
    small, fast = max(shares) <= 0.05, from_chain <= 1.5 * from_full
    print(f"{keys:>9} keys  first backup {first} bytes, the next {CHAIN}: {min(shares):.2%} to {max(shares):.2%}  "
          f"{'met' if small else 'MISSED'}")
    print(f"{keys:>9} keys  restore from the chain {from_chain:.2f} s, from a full backup {from_full:.2f} s: "
          f"{from_chain / from_full:.2f}x  {'met' if fast else 'MISSED'}")
    return small and fast


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, default=500_000)
    parser.add_argument("--value-size", type=int, default=200)
    parser.add_argument("--port", type=int, default=27070, help="the first HTTP port; peer ports are 10 higher")
    arguments = parser.parse_args()
    return 0 if run(measure, arguments.keys, arguments.value_size, arguments.port) else 1


if __name__ == "__main__":
    sys.exit(main())
