"""A light client load that checks every response and records the latency of GET."""
import concurrent.futures
import contextlib
import http.client
import math
import random
import threading
import time
from collections.abc import Iterator, Sequence
from typing import Any

from growth_data import BUCKET, Dataset
from growth_nodes import Failure, Server

WRITTEN_KEYS = 1000
READS_PER_WRITE = 10
DELETE_SHARE = 0.2


class Clients:
    """One thread reads loaded keys at `rate` per second. Another reads, puts and deletes keys of a second bucket."""

    def __init__(self, servers: Sequence[Server], data: Dataset, rate: int) -> None:
        self.servers, self.data, self.rate = servers, data, rate
        self.stopping = threading.Event()
        self.latencies: list[float] = []
        self.failed: list[str] = []
        self.wrong: list[str] = []
        self.writes = 0
        # By path: the last acknowledged value, and those whose writes may take effect at any time. None is absence.
        self.acknowledged: dict[str, bytes | None] = {}
        self.indeterminate: dict[str, set[bytes | None]] = {}

    def p99_ms(self, first: int = 0) -> float:
        """Of latencies[first:]."""
        ordered = sorted(self.latencies[first:])
        return ordered[len(ordered) * 99 // 100] * 1000 if ordered else math.nan

    def send(self, client: Any, method: str, path: str, body: bytes | None = None) -> Any:
        """The response, or None if the request failed."""
        try:
            response = client.ask(method, path, body, {"Content-Type": "text/plain"} if body else None)
            if response.status <= 300 or response.status == 404:
                return response
            self.failed.append(f"{method} {path} on {client.name}: {response.status} {response.body[:300]!r}")
        except (OSError, http.client.HTTPException) as error:
            self.failed.append(f"{method} {path} on {client.name}: {error!r}")
        return None

    def check(self, client: Any, path: str, allowed: set[bytes | None]) -> None:
        if (response := self.send(client, "GET", path)) is None:
            return
        if response.status == 300:
            values = {sibling["value"].encode() for sibling in response.json()["values"]}
        else:
            values = {None if response.status == 404 else response.body}
        if not values <= allowed:
            self.wrong.append(f"GET {path} on {client.name} returned {values} instead of {allowed}")

    def check_written(self, client: Any, path: str) -> None:
        self.check(client, path, {self.acknowledged.get(path), *self.indeterminate.get(path, ())})

    def read(self) -> None:
        """A latency includes the time that the request would have queued behind slow ones at the fixed rate."""
        clients = [server.runner.node.clone() for server in self.servers]
        latency, interval = 0.0, 1 / self.rate
        while not self.stopping.wait(max(interval - latency, 0)):
            key, value = self.data.record(random.randrange(self.data.count))
            due = time.monotonic() - max(latency - interval, 0)
            self.check(random.choice(clients), f"/v1/kv/{BUCKET}/{key.decode()}", {value})
            latency = time.monotonic() - due
            self.latencies.append(latency)

    def write(self) -> None:
        clients = [server.runner.node.clone() for server in self.servers]
        while not self.stopping.wait(READS_PER_WRITE / self.rate):
            path = f"/v1/kv/written/k{random.randrange(WRITTEN_KEYS)}?consistency=strict"
            self.check_written(random.choice(clients), path)
            self.writes += 1
            value = None if random.random() < DELETE_SHARE else b"%d" % self.writes
            if self.send(random.choice(clients), "PUT" if value else "DELETE", path, value) is None:
                self.indeterminate.setdefault(path, set()).add(value)
            else:
                self.acknowledged[path] = value
        for path in self.acknowledged:
            self.check_written(random.choice(clients), path)


@contextlib.contextmanager
def client_load(servers: Sequence[Server], data: Dataset, rate: int) -> Iterator[Clients]:
    """Runs the clients during the block, and fails afterwards if a response was wrong."""
    clients = Clients(servers, data, rate)
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        threads = [pool.submit(clients.read), pool.submit(clients.write)]
        try:
            yield clients
        finally:
            clients.stopping.set()
    for thread in threads:
        thread.result()
    if clients.wrong:
        raise Failure(f"{len(clients.wrong)} responses were wrong; the first: {clients.wrong[0]}")
