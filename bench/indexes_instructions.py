"""Counts the instructions of JSON PUTs with callgrind, by the method of `bench/serve --guard`."""
import contextlib
import json
import os
import pathlib
import re
import struct
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence

from indexes_orders import STEP_SECONDS_MAX, call, harness, order, wait

KEYS = 630
CUSTOMERS = 50
SLOWDOWN = 40
# The fields of each index, by bucket. A counted PUT changes all of them except `status`.
INDEXES = {"indexed": ["customer,-at"],
           "eight": ["customer,-at", "at", "customer", "total", "note", "status,-at", "status,total", "items.sku"]}
PROPERTIES = {"strong": {"conflict": "strong", "shards": 1}}


class CountedCluster:
    """Nodes with one loop each. Their clocks are slowed while counting; see bench/serve/slow_clock.hpp."""

    def __init__(self, directory: pathlib.Path, size: int) -> None:
        directory.mkdir()
        self.directory, self.clock_file, self.port = directory, directory / "clock", harness.free_ports(2 * size)
        self.nodes = [harness.Node(f"n{i}", "127.0.0.1", self.port + i) for i in range(size)]
        self.processes: list[subprocess.Popen[bytes]] = []
        self.dumps = self.writes = 0

    def start(self, binary: str, slow_clock: pathlib.Path) -> None:
        self.clock_file.write_bytes(struct.pack("3q", 0, 0, 0))
        size = len(self.nodes)
        seeds = ",".join(f"127.0.0.1:{self.port + size + i}" for i in range(size))
        founding = ["--bootstrap-expect", str(size), "--join", seeds] if size > 1 else []
        for i in range(size):
            with open(self.directory / f"n{i}.log", "wb") as log:
                self.processes.append(subprocess.Popen(
                    ["valgrind", "--tool=callgrind", "--instr-atstart=no", "--fair-sched=yes",
                     f"--callgrind-out-file={self.directory}/callgrind.%p", binary, "serve", "--loops", "1",
                     "--data-dir", f"{self.directory}/n{i}", "--http-port", str(self.port + i),
                     "--peer-port", str(self.port + size + i), *founding],
                    stdout=log, stderr=log,
                    env={**os.environ, "LD_PRELOAD": str(slow_clock), "SLOW_CLOCK_FILE": str(self.clock_file)}))
        wait(self._is_ready, "the nodes start")

    def _is_ready(self) -> bool:
        if any(process.poll() is not None for process in self.processes):
            sys.exit("a node exited:\n" + "".join(log.read_text()[-1000:] for log in self.directory.glob("*.log")))
        try:
            return all(node.ask("GET", "/readyz").status == 200 for node in self.nodes)
        except OSError:
            return False

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()

    def _control(self, option: str) -> None:
        for process in self.processes:
            subprocess.run(["callgrind_control", option, str(process.pid)], capture_output=True, check=True)

    def begin_counting(self) -> None:
        with open(self.clock_file, "r+b") as file:
            file.write(struct.pack("3q", time.time_ns(), time.monotonic_ns(), SLOWDOWN))
        self._control("--instr=on")

    def put(self, bucket: str, requests: int, connections: int) -> bool:
        """Overwrites keys with later orders, so each PUT moves an index row. False if one was rejected."""
        wires, succeeded = [self.nodes[i % len(self.nodes)].connect() for i in range(connections)], True
        for wire in wires:
            wire.timeout = STEP_SECONDS_MAX  # valgrind is slow, and so are the nodes' clocks
        for _ in range(requests // connections):
            for wire in wires:
                self.writes += 1
                wire.request("PUT", f"/v1/kv/{bucket}/o{self.writes % KEYS}",
                             json.dumps(order(self.writes, CUSTOMERS), separators=(",", ":")).encode(),
                             {"Content-Type": "application/json"})
            for wire in wires:
                succeeded &= harness.Answer(wire.getresponse()).status < 300
        for wire in wires:
            wire.close()
        return succeeded

    def count(self, bucket: str, requests: int, connections: int) -> float:
        """The instructions of all nodes for one PUT."""
        self._control("--zero")
        if not self.put(bucket, requests, connections):
            sys.exit("a counted PUT failed")
        self._control("--dump")
        self.dumps += 1
        dumps = [self.directory / f"callgrind.{process.pid}.{self.dumps}" for process in self.processes]
        return sum(int(re.findall(r"^totals: (\d+)", dump.read_text(), re.M)[0]) for dump in dumps) / requests


@contextlib.contextmanager
def counted_cluster(directory: pathlib.Path, size: int, binary: str, slow_clock: pathlib.Path,
                    buckets: Sequence[str]) -> Iterator[CountedCluster]:
    """A cluster whose `buckets` are loaded, and whose counting has begun. They have their PROPERTIES and INDEXES."""
    cluster = CountedCluster(directory, size)
    try:
        cluster.start(binary, slow_clock)
        node = cluster.nodes[0]
        for bucket in buckets:
            body = json.dumps(PROPERTIES.get(bucket, {}))
            wait(lambda: node.ask("PUT", f"/v1/buckets/{bucket}", body).status < 300, "the bucket is configured")
            for number, fields in enumerate(INDEXES.get(bucket, [])):
                path = f"/v1/indexes/{bucket}/i{number}"
                call(node, "PUT", path, {"fields": fields.split(",")})
                wait(lambda: call(node, "GET", path)["state"] == "ready", "the index is ready")
            wait(lambda: cluster.put(bucket, KEYS, 63), "the keys are loaded")
        time.sleep(10)  # until the replicas have compared their clocks
        cluster.begin_counting()
        for bucket in buckets:
            cluster.put(bucket, 126, 63)  # valgrind is slow on the first use of any code
        yield cluster
    finally:
        cluster.stop()
