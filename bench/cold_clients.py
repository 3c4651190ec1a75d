"""Closed-loop clients that read random orders and check every result."""
import concurrent.futures
import dataclasses
import math
import random
import sys
import time
from collections.abc import Callable
from typing import NamedTuple

from cold_servers import RECORDS, ColdServer, Unavailable
from disk_model import Counts

RETRY_PAUSE = 0.1


class Load(NamedTuple):
    request: str  # a method of ColdServer
    clients: int
    beside: int = 0  # further clients, whose queries are not counted

    def __str__(self) -> str:
        name = "GET" if self.request == "get" else self.request
        return f"{name} × {self.clients}" + f" beside {self.beside} queries" * bool(self.beside)

    @property
    def overloads(self) -> bool:
        return self.clients + self.beside > 16


@dataclasses.dataclass
class Figures:
    seconds: float = 0
    disk: Counts = Counts(0, 0)
    parts: list[float] = dataclasses.field(default_factory=list)  # each response's share of its request's records
    latencies: list[float] = dataclasses.field(default_factory=list)  # with all pages and retries
    failures: list[Unavailable] = dataclasses.field(default_factory=list)

    @property
    def rate(self) -> float:
        return sum(self.parts) / self.seconds

    def milliseconds(self, share: float) -> float:
        return 1000 * sorted(self.latencies)[int(share * len(self.latencies))] if self.latencies else math.nan


def draw(request: str, keys: int) -> tuple[int, range]:
    """A request's argument, and the orders that it must return."""
    if request == "query":
        customer = random.randrange(keys // RECORDS)
        return customer, range(customer, keys, keys // RECORDS)[::-1]
    first = random.randrange(keys - RECORDS)
    return first, range(first, first + (1 if request == "get" else RECORDS))


class Clients:
    def __init__(self, server: ColdServer, keys: int, counts: Callable[[], Counts]) -> None:
        self.server, self.keys, self.counts = server, keys, counts
        self.running = self.warm = False

    def read(self, request: str, figures: Figures) -> None:
        """Follows short pages and repeats failed ones, as the client libraries do."""
        number, expected = draw(request, self.keys)
        began, missing, cursor = time.monotonic(), list(expected), None
        while missing and self.running:
            try:
                orders, cursor = getattr(self.server, request)(number, len(missing), cursor)
            except Unavailable as failure:
                if self.warm:
                    figures.failures.append(failure)
                time.sleep(RETRY_PAUSE)
                continue
            if [each["at"] for each in orders] != (missing[:len(orders)] if cursor else missing):
                sys.exit(f"{self.server.name} returned the wrong orders for {request} {number}")
            del missing[:len(orders)]
            if self.warm and self.running:
                figures.parts.append(len(orders) / len(expected))
        if self.warm and not missing:
            figures.latencies.append(time.monotonic() - began)

    def repeat(self, request: str, figures: Figures) -> None:
        while self.running:
            self.read(request, figures)

    def measure(self, load: Load, seconds: float) -> Figures:
        """An overload is counted for longer, and only after its first requests can have timed out."""
        self.server.settle()
        self.running, self.warm, figures = True, False, Figures()
        with concurrent.futures.ThreadPoolExecutor(load.clients + load.beside) as pool:
            try:
                clients = [pool.submit(self.repeat, load.request, figures) for _ in range(load.clients)]
                clients += [pool.submit(self.repeat, "query", Figures()) for _ in range(load.beside)]
                time.sleep(5 if load.overloads else 1)
                self.warm, began, before = True, time.monotonic(), self.counts()
                time.sleep(2 * seconds if load.overloads else seconds)
                figures.seconds, figures.disk = time.monotonic() - began, self.counts().since(before)
            finally:
                self.running = False
        for client in clients:
            client.result()
        return figures
