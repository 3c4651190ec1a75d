#!/usr/bin/env python3
"""Measures `ouro backup` against its targets on three local nodes.

    OURO_BINARY=build/ouro bench/backup.py                    200,000 and 2,000,000 keys
    OURO_BINARY=build/ouro bench/backup.py --keys 200000

Targets: a backup is at least as fast as `ouro export`, a restore at least as fast as batched PUTs on
as many connections, and the tool stays under 256 MiB. Exit code 1 if one is missed."""
import argparse
import concurrent.futures
import http.client
import json
import os
import pathlib
import random
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

OURO = os.environ.get("OURO_BINARY", "build/ouro")
BATCH = 1000
CONNECTIONS = 4
MEMORY_MAX_MIB = 256


def batch_body(first: int, last: int, value_size: int) -> bytes:
    """Values compress to about half, as hexadecimal text does."""
    generator = random.Random(first)
    return json.dumps({"ops": [
        {"op": "put", "bucket": "source", "key": f"user{key:010}", "value": generator.randbytes(value_size // 2).hex()}
        for key in range(first, last)]}).encode()


def put_batches(port: int, files: list[pathlib.Path]) -> None:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=120)
    for file in files:
        for attempt in range(20):
            connection.request("POST", "/v1/batch", file.read_bytes())
            response = connection.getresponse()
            body = response.read()
            if response.status == 200 and b'"code"' not in body:
                break
            time.sleep(0.1 * attempt)
        else:
            sys.exit(f"a batch keeps failing: {body[:300]!r}")


def load(port: int, keys: int, value_size: int, folder: pathlib.Path) -> float:
    """Seconds that the batched PUTs take. Their bodies are generated beforehand."""
    files = [folder / f"batch{first}" for first in range(0, keys, BATCH)]
    for index, file in enumerate(files):
        file.write_bytes(batch_body(index * BATCH, min(keys, (index + 1) * BATCH), value_size))
    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
        list(pool.map(lambda i: put_batches(port, files[i::CONNECTIONS]), range(CONNECTIONS)))
    return time.monotonic() - began


def timed(output: pathlib.Path, *arguments: str) -> tuple[float, float]:
    """Seconds and peak resident MiB of one command."""
    began = time.monotonic()
    with open(output, "wb") as file:
        process = subprocess.Popen([OURO, *arguments], stdout=file)
        _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode != 0:
        sys.exit(f"ouro {' '.join(arguments)} exited with {process.returncode}")
    return time.monotonic() - began, usage.ru_maxrss / 1024


def measure(port: int, keys: int, value_size: int, folder: pathlib.Path) -> bool:
    node, destination, output = ["--node", f"127.0.0.1:{port}"], str(folder / "backups"), folder / "output"
    puts = load(port, keys, value_size, folder)
    export, _ = timed(output, "export", "source", *node)
    create, create_mib = timed(output, "backup", "create", destination, "--json", *node)
    saved = json.loads(output.read_text())["keys"]
    timed(output, "bucket", "drop", "source", "--yes", *node)
    restore, restore_mib = timed(output, "backup", "restore", destination, "--json", *node)
    if (saved, json.loads(output.read_text())["keys"]) != (keys, keys):
        sys.exit("keys are missing from the backup or the restore")
    met = True
    for name, seconds, baseline_name, baseline, mib in (("backup", create, "export", export, create_mib),
                                                        ("restore", restore, "batched PUTs", puts, restore_mib)):
        good = seconds <= baseline and mib < MEMORY_MAX_MIB
        met = met and good
        print(f"{keys:>9} keys  {name:<7} {keys / seconds:>9.0f} keys/s  {baseline / seconds:.2f}x {baseline_name} "
              f"({keys / baseline:.0f} keys/s)  {mib:.0f} MiB  {'met' if good else 'MISSED'}", flush=True)
    return met


def run(measurement: Callable[[int, int, int, pathlib.Path], bool], keys: int, value_size: int, port: int) -> bool:
    with tempfile.TemporaryDirectory(prefix="ouro-bench-") as name:
        folder = pathlib.Path(name)
        with subprocess.Popen([OURO, "demo", "--nodes", "3", "--dir", str(folder / "demo"), "--json", "--http-port",
                               str(port), "--peer-port", str(port + 10)], stdout=subprocess.PIPE) as demo:
            try:
                if demo.stdout is None or not any(b'"ready":true' in line for line in demo.stdout):
                    sys.exit("the cluster did not start")
                return measurement(port, keys, value_size, folder)
            finally:
                demo.send_signal(signal.SIGINT)


def main(measurement: Callable[[int, int, int, pathlib.Path], bool], description: str | None) -> int:
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, nargs="+", default=[200_000, 2_000_000])
    parser.add_argument("--value-size", type=int, default=200)
    parser.add_argument("--port", type=int, default=27070, help="the first HTTP port; peer ports are 10 higher")
    arguments = parser.parse_args()
    results = [run(measurement, keys, arguments.value_size, arguments.port) for keys in arguments.keys]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main(measure, __doc__))
