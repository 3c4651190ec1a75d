#!/usr/bin/env python3
"""Measures two regions of three nodes, 80 ms apart, against their four targets.

  latency       The p50 of local GET and PUT is at most 1.2 times that of one region alone.
  traffic       A value crosses the link once, at most 1.2 times its compressed size.
  lag           At half of the highest write rate, the lag stays below one second.
  convergence   After a cut under that load, the regions converge in no more than the time that it lasted.

    export OURO_BINARY=build/ouro
    bench/regions.py

The clusters are those of `ouro demo`, so all nodes and the link's proxy share this machine. The traffic is measured
with values that are half random bytes and half zeros, whose compressed size is taken to be the random half. It
includes everything else that crosses the link in that direction meanwhile.

Exit code 1 if a target is missed."""
import argparse
import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import Any

OURO = os.environ.get("OURO_BINARY", "build/ouro")
BUCKET = "cities"  # the demo stores it in every region
RATIO_MAX = 1.2
LAG_SECONDS_MAX = 1.0
SAMPLE_SECONDS = 0.25
WRITERS = 16


def run_ouro(*words: object) -> str:
    done = subprocess.run([OURO, *map(str, words)], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"ouro {' '.join(map(str, words))} failed: {done.stderr}")
    return done.stdout


class Demo:
    """A running demo. Clients use the first region, which is the only one without --regions."""

    def __init__(self, directory: str, members: list[dict[str, Any]], options: argparse.Namespace) -> None:
        self.directory, self.members, self.options = directory, members, options
        self.near = [member["http"].removeprefix("http://") for member in members if member.get("region") != "us"]
        self.far = [member["http"].removeprefix("http://") for member in members if member.get("region") == "us"]

    def bench(self, workload: str, *flags: object) -> Any:
        result = json.loads(run_ouro("bench", "--json", "--node", ",".join(self.near), "--bucket", BUCKET, "--uniform",
                                     "--keys", self.options.keys, "--seconds", self.options.seconds,
                                     "--workload", workload, *flags))
        if result["failed"]:
            sys.exit(f"{result['failed']} requests failed: {result.get('refusals')}")
        return result

    def control(self, word: str) -> None:
        run_ouro("demo", word, "--dir", self.directory)

    def converge(self) -> None:
        run_ouro("hints", "sync", "--region", "us", "--timeout", "10m", "--node", self.far[0])

    def far_samples(self, name: str, label: str) -> list[float]:
        samples = []
        for address in self.far:
            with contextlib.closing(http.client.HTTPConnection(address, timeout=30)) as connection:
                connection.request("GET", "/metrics")
                lines = connection.getresponse().read().decode().splitlines()
            samples += [float(line.split()[-1]) for line in lines if line.startswith(name + "{") and label in line]
        if not samples:
            sys.exit(f"the nodes of us do not export {name}")
        return samples

    def bytes_crossed(self) -> float:
        time.sleep(1.5)  # the nodes sample these counters periodically
        return sum(self.far_samples("ouro_region_link_bytes_total", 'direction="received"'))

    def lag(self) -> float:
        return max(self.far_samples("ouro_region_lag_seconds", 'region="eu"'))


@contextlib.contextmanager
def running_demo(options: argparse.Namespace, *flags: str) -> Iterator[Demo]:
    with tempfile.TemporaryDirectory(prefix="ouro-regions-") as root:
        directory = str(pathlib.Path(root) / "demo")
        command = [OURO, "demo", "--json", "--dir", directory, "--http-port", str(options.port),
                   "--peer-port", str(options.port + 6), *flags]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
            try:
                members = []
                for line in process.stdout or ():
                    if "ready" in (member := json.loads(line)):
                        break
                    members.append(member)
                else:
                    sys.exit("the demo did not start")
                yield Demo(directory, members, options)
            finally:
                process.send_signal(signal.SIGINT)


def report(name: str, text: str, met: bool) -> bool:
    print(f"{name:12} {'met   ' if met else 'MISSED'} {text}", flush=True)
    return met


def median_latencies(demo: Demo) -> dict[str, float]:
    """Milliseconds by operation."""
    operations = demo.bench("a", "--rate", demo.options.rate, "--connections", WRITERS)["operations"]
    return {name: times["p50_us"] / 1000 for name, times in operations.items()}


def measure_latency(demo: Demo, alone: dict[str, float]) -> bool:
    both = median_latencies(demo)
    text = ", ".join(f"{name} p50 {both[name]:.2f} ms, alone {alone[name]:.2f} ms ({both[name] / alone[name]:.2f}x)"
                     for name in alone)
    return report("latency", text, all(both[name] <= RATIO_MAX * alone[name] for name in alone))


def measure_traffic(demo: Demo) -> bool:
    half, count = demo.options.value_size // 2, demo.options.keys

    def write(writer: int) -> None:
        with contextlib.closing(http.client.HTTPConnection(demo.near[writer % len(demo.near)], timeout=30)) as node:
            for number in range(writer, count, WRITERS):
                node.request("PUT", f"/v1/kv/{BUCKET}/traffic{number}", os.urandom(half) + bytes(half))
                response = node.getresponse()
                body = response.read()
                if response.status >= 300:
                    sys.exit(f"a write failed: {body!r}")

    demo.converge()
    before = demo.bytes_crossed()
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(write, range(WRITERS)))
    demo.converge()
    each = (demo.bytes_crossed() - before) / count
    return report("traffic", f"{each:.0f} bytes for a value of {2 * half}, compressed {half} ({each / half:.2f}x)",
                  each <= RATIO_MAX * half)


def measure_lag(demo: Demo, rate: int) -> bool:
    demo.converge()
    lags = []
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        load = pool.submit(demo.bench, "w", "--no-load", "--rate", rate)
        while not load.done():
            time.sleep(SAMPLE_SECONDS)
            lags.append(demo.lag())
        load.result()
    return report("lag", f"median {sorted(lags)[len(lags) // 2]:.2f} s, highest {max(lags):.2f} s at {rate} writes/s",
                  max(lags) < LAG_SECONDS_MAX)


def measure_convergence(demo: Demo, rate: int) -> bool:
    """The load continues while the regions converge, for as long as the cut lasted."""
    demo.converge()
    demo.control("cut")
    began = time.monotonic()
    demo.bench("w", "--no-load", "--rate", rate)
    restored = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        load = pool.submit(demo.bench, "w", "--no-load", "--rate", rate)
        demo.control("restore")
        demo.converge()
        taken = time.monotonic() - restored
        load.result()
    return report("convergence", f"{taken:.1f} s after a cut of {restored - began:.1f} s at {rate} writes/s",
                  taken <= restored - began)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, default=30, help="of each measurement, and of the cut (30)")
    parser.add_argument("--keys", type=int, default=20000, help="number of keys (20000)")
    parser.add_argument("--rate", type=int, default=500, help="requests per second for the latency (500)")
    parser.add_argument("--value-size", type=int, default=4096, help="bytes, for the traffic (4096)")
    parser.add_argument("--round-trip-ms", type=int, default=80, help="between the regions (80)")
    parser.add_argument("--port", type=int, default=17070, help="the first of twelve free ports (17070)")
    options = parser.parse_args()
    with running_demo(options) as demo:
        alone = median_latencies(demo)
    with running_demo(options, "--regions", "eu,us", "--round-trip-ms", str(options.round_trip_ms)) as demo:
        met = [measure_latency(demo, alone), measure_traffic(demo)]
        half_load = max(round(demo.bench("w", "--no-load")["ops_per_s"] / 2), 1)
        met += [measure_lag(demo, half_load), measure_convergence(demo, half_load)]
    return 0 if all(met) else 1


if __name__ == "__main__":
    sys.exit(main())
