#!/usr/bin/env python3
"""What do watches cost, and how soon do they hear of a write? Three real nodes, with all watches on the first.

    export OURO_BINARY=build/ouro
    bench/watch.py idle     writes per second without and with 10,000 idle watches, in turns: five minutes
    bench/watch.py delay    from sending one write until 1,000 watchers have it, beside etcd if it is on the PATH

Both measure a `siblings` and a strong bucket. Exit code 1 if idle watches cost writes more than a tenth."""
import argparse
import contextlib
import http.client
import json
import os
import pathlib
import random
import resource
import selectors
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence

import churn_nodes
from watch_clients import TIMEOUT, Etcd, Ouro, connect, read_until

BUCKETS = {"siblings": {"watch": True}, "strong": {"watch": True, "conflict": "strong"}}
COST_MAX = 0.1
OPENED_AT_ONCE = 100
SETTLE_SECONDS = 7  # a node follows a bucket for a few seconds after its last watch


class Nodes:
    """Three nodes of Ouro with one watched bucket of each kind, named after the kind."""

    def __init__(self, stack: contextlib.ExitStack, root: pathlib.Path, loops: int) -> None:
        cluster = churn_nodes.Cluster(root, loops)
        stack.callback(cluster.end)
        cluster.found(["n1", "n2", "n3"])
        self.ports: list[int] = [node.http for node in cluster.nodes.values()]
        self.pids: list[int] = [node.process.pid for node in cluster.nodes.values()]
        for name, properties in BUCKETS.items():
            repeat_until_ok(self.ports[0], "PUT", f"/v1/buckets/{name}", json.dumps(properties))
            for port in self.ports:
                repeat_until_ok(port, "GET", f"/v1/watch/{name}?feed=longpoll&timeout=1")

    def bucket(self, name: str) -> Ouro:
        return Ouro(self.ports[0], self.ports[1], name)

    def cpu_seconds(self) -> float:
        fields = [pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split() for pid in self.pids]
        return sum(int(each[11]) + int(each[12]) for each in fields) / os.sysconf("SC_CLK_TCK")

    def watching_node_mib(self) -> float:
        pages = int(pathlib.Path(f"/proc/{self.pids[0]}/statm").read_text().split()[1])
        return pages * resource.getpagesize() / 2**20

    def write(self, bucket: str, seconds: int) -> tuple[float, float]:
        """Writes as fast as they are answered. Returns writes per second, and the nodes' CPU microseconds for each."""
        nodes = ",".join(f"{churn_nodes.HOST}:{port}" for port in self.ports)
        before = self.cpu_seconds()
        done = subprocess.run(
            [churn_nodes.OURO, "bench", "--json", "--node", nodes, "--bucket", bucket, "--workload", "w", "--no-load",
             "--uniform", "--keys", "20000", "--value-size", "100", "--connections", "64", "--seconds", str(seconds)],
            capture_output=True, text=True, check=False)
        if not done.stdout.startswith("{") or json.loads(done.stdout)["failed"]:
            raise churn_nodes.Stuck(f"ouro bench: {done.stdout}{done.stderr}")
        result = json.loads(done.stdout)
        return result["ops_per_s"], (self.cpu_seconds() - before) * 1e6 / (result["ops_per_s"] * result["seconds"])


def repeat_until_ok(port: int, method: str, path: str, body: str | None = None) -> None:
    end = time.monotonic() + TIMEOUT
    while time.monotonic() < end:
        with contextlib.closing(http.client.HTTPConnection(churn_nodes.HOST, port, timeout=TIMEOUT)) as wire:
            with contextlib.suppress(OSError):
                wire.request(method, path, body)
                if wire.getresponse().status < 300:
                    return
        time.sleep(0.1)
    raise churn_nodes.Stuck(f"{method} {path} did not succeed within {TIMEOUT} s")


def start_etcd(stack: contextlib.ExitStack, root: pathlib.Path) -> Etcd:
    ports: list[int] = churn_nodes.free_ports(6)
    urls = [f"http://{churn_nodes.HOST}:{port}" for port in ports]
    members = ",".join(f"e{i}={urls[3 + i]}" for i in range(3))
    for i in range(3):
        process = subprocess.Popen(
            ["etcd", "--name", f"e{i}", "--data-dir", str(root / f"e{i}"), "--initial-cluster", members,
             "--listen-client-urls", urls[i], "--advertise-client-urls", urls[i], "--listen-peer-urls", urls[3 + i],
             "--initial-advertise-peer-urls", urls[3 + i], "--log-level", "fatal"], stderr=subprocess.DEVNULL)
        stack.callback(process.wait)
        stack.callback(process.kill)
    for port in ports[:3]:
        repeat_until_ok(port, "GET", "/health")
    return Etcd(ports[0], ports[1])


@contextlib.contextmanager
def watches(server: Ouro | Etcd, prefixes: Sequence[str]) -> Iterator[list[socket.socket]]:
    with contextlib.ExitStack() as stack:
        wires: list[socket.socket] = []
        for first in range(0, len(prefixes), OPENED_AT_ONCE):
            wires += [stack.enter_context(server.start_watch(each)) for each in prefixes[first:first + OPENED_AT_ONCE]]
            for wire in wires[first:]:
                server.await_watch(wire)
        yield wires


def check_open(wires: list[socket.socket]) -> None:
    """A watch that has ended costs nothing, which would flatter the result."""
    for wire in wires:
        wire.setblocking(False)
        with contextlib.suppress(BlockingIOError):
            received = wire.recv(1 << 20)
            if not received or b"event: e" in received:
                raise churn_nodes.Stuck(f"a watch has ended: {received[-400:]!r}")


def measure_idle(nodes: Nodes, options: argparse.Namespace) -> bool:
    # The prefixes have nothing in common and sort around the keys, so no filter on the replicas helps.
    prefixes = [f"{'az'[i % 2]}{i}/" for i in range(options.idle)]
    cheap = True
    for bucket in BUCKETS:
        nodes.write(bucket, options.seconds)  # warms up
        alone, watched, mib = [], [], []
        for _ in range(options.turns):
            time.sleep(SETTLE_SECONDS)
            alone.append(nodes.write(bucket, options.seconds))
            before = nodes.watching_node_mib()
            with watches(nodes.bucket(bucket), prefixes) as wires:
                mib.append(nodes.watching_node_mib() - before)
                watched.append(nodes.write(bucket, options.seconds))
                check_open(wires)
        rate, watched_rate = (statistics.median(turn[0] for turn in each) for each in (alone, watched))
        cpu, watched_cpu = (statistics.median(turn[1] for turn in each) for each in (alone, watched))
        print(f"{bucket:9} {rate:7.0f} writes/s, {watched_rate:7.0f} with {options.idle} idle watches "
              f"({watched_rate / rate - 1:+.1%}); CPU per write {cpu:.0f} and {watched_cpu:.0f} us "
              f"({watched_cpu / cpu - 1:+.1%}); {max(mib) * 1024 / options.idle:.0f} KiB per watch", flush=True)
        cheap = cheap and watched_rate >= (1 - COST_MAX) * rate
    return cheap


def time_event(server: Ouro | Etcd, wires: list[socket.socket], key: str) -> list[float]:
    """Milliseconds from sending a write of `key` until each watcher has read it, ascending."""
    received = dict.fromkeys(wires, b"")
    marker, delays = key.encode(), list[float]()
    with selectors.DefaultSelector() as selector, connect(server.write_port) as writer:
        for wire in wires:
            selector.register(wire, selectors.EVENT_READ, wire)
        sent = time.perf_counter()
        writer.sendall(server.put_request(key))
        while len(delays) < len(wires):
            if time.perf_counter() - sent > TIMEOUT:
                raise churn_nodes.Stuck(f"only {len(delays)} of {len(wires)} watchers got {key}")
            for ready, _ in selector.select(1):
                wire = ready.data
                received[wire] += wire.recv(65536)
                if marker in received[wire]:
                    delays.append((time.perf_counter() - sent) * 1000)
                    selector.unregister(wire)
        read_until(writer, b"\r\n\r\n")
    return delays


def measure_delay(name: str, server: Ouro | Etcd, options: argparse.Namespace) -> None:
    events = []
    with watches(server, ["hot/"] * options.watchers) as wires:
        for number in range(options.events):
            time.sleep(random.uniform(0.1, 0.3))  # not in step with any timer of the server
            events.append(time_event(server, wires, f"hot/{number:06}"))
    first, middle, last = (statistics.median(each[at] for each in events) for at in (0, options.watchers // 2, -1))
    print(f"{name:9} first watcher {first:6.1f} ms, median {middle:6.1f} ms, last {last:6.1f} ms "
          f"(medians of {options.events} events); slowest {max(each[-1] for each in events):6.1f} ms", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=("idle", "delay"))
    parser.add_argument("--loops", type=int, default=1, help="event loops of each node (1)")
    parser.add_argument("--idle", type=int, default=10_000, help="idle watches (10000)")
    parser.add_argument("--seconds", type=int, default=15, help="of each measurement of writes (15)")
    parser.add_argument("--turns", type=int, default=3, help="measurements without and with the watches (3)")
    parser.add_argument("--watchers", type=int, default=1000, help="that get each event (1000)")
    parser.add_argument("--events", type=int, default=50, help="that are timed (50)")
    options = parser.parse_args()
    hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
    try:
        with tempfile.TemporaryDirectory(prefix="ouro-watch-") as directory:
            with contextlib.ExitStack() as stack:
                nodes = Nodes(stack, pathlib.Path(directory), options.loops)
                if options.what == "idle":
                    return 0 if measure_idle(nodes, options) else 1
                for bucket in BUCKETS:
                    measure_delay(bucket, nodes.bucket(bucket), options)
            if not shutil.which("etcd"):
                print("etcd is not on the PATH")
                return 0
            with contextlib.ExitStack() as stack:
                measure_delay("etcd", start_etcd(stack, pathlib.Path(directory)), options)
    except churn_nodes.Stuck as stuck:
        sys.exit(str(stuck))
    return 0


if __name__ == "__main__":
    sys.exit(main())
