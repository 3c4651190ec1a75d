#!/usr/bin/env python3
"""Measures `ouro bucket convert` against its targets on three local nodes.

    OURO_BINARY=build/ouro bench/convert.py                    200,000 and 2,000,000 keys
    OURO_BINARY=build/ouro bench/convert.py --keys 20000       a short run, in which fixed costs weigh more

Targets: a conversion takes at most 2.5 times as long as a backup and a restore of the bucket, and the
tool stays under 256 MiB. Exit code 1 if one is missed."""
import json
import pathlib
import sys

import backup

RATIO_MAX = 2.5


def measure(port: int, keys: int, value_size: int, folder: pathlib.Path) -> bool:
    node, output = ["--node", f"127.0.0.1:{port}"], folder / "output"
    backup.load(port, keys, value_size, folder)
    met = True
    for number, changes in enumerate(("placement=/", "conflict=strong shards=4", "shards=2")):
        destination = str(folder / f"backups{number}")
        baseline = backup.timed(output, "backup", "create", destination, *node)[0]
        baseline += backup.timed(output, "backup", "restore", destination, "--yes", *node)[0]
        seconds, mib = backup.timed(output, "bucket", "convert", "source", *changes.split(), "--yes", "--json", *node)
        report = json.loads(output.read_text())
        if (report["outcome"], report["keys"]) != ("converted", keys):
            sys.exit(f"the conversion is incomplete: {report}")
        good = seconds <= RATIO_MAX * baseline and mib < backup.MEMORY_MAX_MIB
        met = met and good
        print(f"{keys:>9} keys  {changes:<24} {seconds:.1f} s  {seconds / baseline:.2f}x backup and restore  "
              f"locked {report['locked_seconds']:.1f} s (estimated {report['estimated_seconds']:.1f} s)  "
              f"{mib:.0f} MiB  {'met' if good else 'MISSED'}", flush=True)
    return met


if __name__ == "__main__":
    sys.exit(backup.main(measure, __doc__))
