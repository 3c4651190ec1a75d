#!/usr/bin/env python3
"""Measures how much a heavy tenant slows down a light one.

Two clusters of three nodes run on this machine, and a heavy load runs on the first. A light tenant reads 200 keys a
second: from the second cluster, where it shares only the machine, and then from the first.

    OURO_BINARY=build/ouro bench/tenants.py

The targets are a second median of at most 20 times the first, and a heavy rate of at least 0.75 times the first.
Between users they are 10 and 0.65. Exit code 1 if one is missed."""
import argparse
import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import random
import re
import socket
import ssl
import subprocess
import sys
import tempfile
import time
from typing import Any, Iterator, Optional

OURO = os.environ.get("OURO_BINARY", "build/ouro")
BUCKET_TARGETS = (20.0, 0.75)
USER_TARGETS = (10.0, 0.65)
LOADS = ("batches", "hot-key", "scans", "values")
WARM_UP_SECONDS = 3
HEAVY_CONNECTIONS = 6


class Demo:
    """A running cluster with the tenants `light` and `heavy`. Each has a bucket, and a user if it is secure."""

    def __init__(self, port: int, ready: dict[str, Any]) -> None:
        self.ports = [port, port + 1, port + 2]
        self.ca_file: Optional[str] = ready.get("ca_file")
        self.tokens: dict[str, str] = {}
        if self.ca_file:
            self.tokens["admin"] = pathlib.Path(ready["admin_token_file"]).read_text().strip()
            for user in ("light", "heavy"):
                self.administer("PUT", f"/v1/auth/users/{user}", {"roles": ["admin"]})
                self.tokens[user] = self.administer("POST", "/v1/auth/tokens", {"user": user})["token"]

    def connect(self, port: int) -> http.client.HTTPConnection:
        if not self.ca_file:
            return http.client.HTTPConnection("127.0.0.1", port, timeout=30)
        context = ssl.create_default_context(cafile=self.ca_file)
        return http.client.HTTPSConnection("127.0.0.1", port, timeout=30, context=context)

    def headers(self, tenant: str) -> dict[str, str]:
        return {"Authorization": f"Bearer {self.tokens[tenant]}"} if self.tokens else {}

    def administer(self, method: str, path: str, body: dict[str, Any]) -> Any:
        with contextlib.closing(self.connect(self.ports[0])) as connection:
            connection.request(method, path, json.dumps(body), self.headers("admin"))
            return json.load(connection.getresponse())

    def bench(self, tenant: str, ports: list[int], options: str) -> Any:
        nodes = ",".join(f"{'https' if self.ca_file else 'http'}://127.0.0.1:{port}" for port in ports)
        access = {"OURO_CA_FILE": self.ca_file, "OURO_TOKEN": self.tokens[tenant]} if self.ca_file else {}
        done = subprocess.run([OURO, "bench", "--json", "--node", nodes, "--bucket", tenant, *options.split()],
                              capture_output=True, text=True, timeout=600, env={**os.environ, **access})
        if not done.stdout:
            sys.exit(f"ouro bench failed: {done.stderr}")
        return json.loads(done.stdout)


def free_port_range(count: int) -> int:
    for first in random.sample(range(10000, 32000), 100):
        with contextlib.suppress(OSError):
            for port in range(first, first + count):
                socket.create_server(("127.0.0.1", port)).close()
            return first
    sys.exit("there are no free ports")


@contextlib.contextmanager
def demo(secure: bool) -> Iterator[Demo]:
    port = free_port_range(6)
    with tempfile.TemporaryDirectory(prefix="ouro-tenants-") as directory:
        command = [OURO, "demo", "--json", "--dir", f"{directory}/demo", "--http-port", str(port),
                   "--peer-port", str(port + 3), *(["--secure"] if secure else [])]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
            try:
                ready = next((line for line in map(json.loads, process.stdout or []) if line.get("ready")), None)
                if ready is None:
                    sys.exit("the cluster did not start")
                yield Demo(port, ready)
            finally:
                process.terminate()


def repeat(cluster: Demo, port: int, load: str, number: int, seconds: int) -> tuple[int, int]:
    """Sends one connection's part of a load, and returns how many requests succeeded and failed."""
    method, path, body = "GET", "/v1/kv/heavy?values=1&limit=1000", None
    if load == "batches":
        puts = [{"op": "put", "bucket": "heavy", "key": f"z/{number}/{i}", "value": "x" * 100} for i in range(1000)]
        method, path, body = "POST", "/v1/batch", json.dumps({"ops": puts}).encode()
    elif load == "values":
        method, path, body = "PUT", f"/v1/kv/heavy/zz/{number}", random.Random(number).randbytes(8_000_000)
    sent, served, end = 0, 0, time.monotonic() + seconds
    with contextlib.closing(cluster.connect(port)) as connection:
        while time.monotonic() < end:
            sent += 1
            try:
                connection.request(method, path, body, cluster.headers("heavy"))
                response = connection.getresponse()
                text = response.read()
                served += response.status < 300 and not (load == "batches" and re.search(rb'"status":[45]', text))
            except ConnectionError:  # a node that rejects a large body closes the connection
                connection.close()
    return served, sent - served


def heavy_rate(cluster: Demo, ports: list[int], load: str, seconds: int) -> tuple[float, int]:
    """The requests served per second, and the number of failed ones."""
    if load == "hot-key":
        result = cluster.bench("heavy", ports, f"--no-load --keys 1 --connections 192 --seconds {seconds}")
        return float(result["ops_per_s"] - result["failed"] / result["seconds"]), result["failed"]
    with concurrent.futures.ThreadPoolExecutor(HEAVY_CONNECTIONS) as pool:
        parts = [pool.submit(repeat, cluster, ports[i % len(ports)], load, i, seconds)
                 for i in range(HEAVY_CONNECTIONS)]
        return sum(part.result()[0] for part in parts) / seconds, sum(part.result()[1] for part in parts)


def measure(loaded: Demo, read: Demo, load: str, options: argparse.Namespace) -> tuple[float, float, float, int]:
    """The light tenant's median and p99 in microseconds, and the heavy one's rate and failures."""
    heavy_ports, light_ports = (loaded.ports[:2], read.ports[2:]) if options.apart else (loaded.ports, read.ports)
    light = "--no-load --workload c --keys 100 --rate 200 --connections 12 --seconds"
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        heavy = pool.submit(heavy_rate, loaded, heavy_ports, load, WARM_UP_SECONDS + options.seconds + 1)
        read.bench("light", light_ports, f"{light} {WARM_UP_SECONDS}")
        result = read.bench("light", light_ports, f"{light} {options.seconds}")
        if result["failed"]:
            sys.exit(f"{result['failed']} of the light tenant's reads failed beside {load}")
        (reads,) = result["operations"].values()
        return reads["p50_us"], reads["p99_us"], *heavy.result()


@contextlib.contextmanager
def loaded_demos(secure: bool) -> Iterator[tuple[Demo, Demo]]:
    """A cluster with both tenants' keys, and one with the light tenant's."""
    with demo(secure) as first, demo(secure) as second:
        for cluster, tenant, keys in ((first, "light", 100), (second, "light", 100), (first, "heavy", 2000)):
            cluster.bench(tenant, cluster.ports, f"--workload c --keys {keys} --rate 10 --seconds 1")
        yield first, second


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, default=10, help="of each measurement (10)")
    parser.add_argument("--load", choices=LOADS, action="append", help="only this load; may be repeated")
    parser.add_argument("--users", action="store_true", help="secure clusters, whose tenants are users")
    parser.add_argument("--apart", action="store_true", help="the tenants send their requests to different nodes")
    options = parser.parse_args()
    latency_target, throughput_target = USER_TARGETS if options.users else BUCKET_TARGETS
    missed: dict[str, list[str]] = {"latency": [], "throughput": []}
    with loaded_demos(options.users) as (first, second):
        print("Each pair: the light tenant on a second cluster, and on the same one.")
        print(f"{'LOAD':8} {'LIGHT P50, US':>15} {'RATIO':>6} {'LIGHT P99, US':>15} {'HEAVY, REQ/S':>17} "
              f"{'RATIO':>6} {'FAILED':>13}")
        for load in options.load or LOADS:
            alone, shared = measure(first, second, load, options), measure(first, first, load, options)
            latency, throughput = shared[0] / alone[0], shared[2] / alone[2] if alone[2] else 0.0
            if latency > latency_target:
                missed["latency"].append(load)
            if throughput < throughput_target:
                missed["throughput"].append(load)
            print(f"{load:8} {alone[0]:7.0f} {shared[0]:7.0f} {latency:6.1f} "
                  f"{alone[1]:7.0f} {shared[1]:7.0f} {alone[2]:8.1f} {shared[2]:8.1f} {throughput:6.2f} "
                  f"{alone[3]:6} {shared[3]:6}", flush=True)
    for target, loads in missed.items():
        print(f"The target for {target} is " + (f"missed with {', '.join(loads)}." if loads else "met."))
    return 1 if any(missed.values()) else 0


if __name__ == "__main__":
    sys.exit(main())
