"""The servers of indexes_servers.py with larger orders, and the requests of cold.py."""
import abc
import base64
import http.client
import json
import pathlib
import random
import shutil
import sys
import threading
import time
from typing import Any

import pymongo

from indexes_orders import Order, call, wait
from indexes_servers import MongoDB, Ouro, Server

RECORDS = 100  # of a page, and of a customer
BATCH = 500
Page = tuple[list[Order], str | None]  # with the cursor of the next


class Unavailable(Exception):
    """A request was rejected or timed out."""


def key_of(number: int) -> str:
    return f"o{number:09}"


class ColdServer(Server):
    """Any thread may send requests."""

    def load(self, keys: int, size: int) -> None:
        """Stores the orders with the default settings, and stops. Keeps those of an earlier run."""
        if (loaded := self.directory / "loaded").exists():
            return
        shutil.rmtree(self.directory)  # of an interrupted load
        self.directory.mkdir()
        self.start()
        self.build_index()
        rng = random.Random(1)
        for first in range(0, keys, BATCH):
            self.insert({key_of(number): {"customer": number % (keys // RECORDS), "at": number,
                                          "note": base64.b64encode(rng.randbytes(size * 3 // 4)).decode()}
                         for number in range(first, first + BATCH)})
        self.settle()
        self.stop()
        loaded.touch()

    def io_bytes(self, field: str) -> int:
        lines = pathlib.Path(f"/proc/{self.pid}/io").read_text().splitlines()
        return int(dict(line.split(": ") for line in lines)[field])

    def settle(self) -> None:
        """Waits until it has stopped reading. Work that waits for a disk uses too little CPU to show."""
        def is_idle() -> bool:
            before = self.io_bytes("rchar")
            time.sleep(0.5)
            return self.io_bytes("rchar") - before < 16 << 10
        wait(is_idle, f"{self.name} is idle")

    @abc.abstractmethod
    def limit_cache(self, mib: int) -> None:
        """From the next start."""

    @abc.abstractmethod
    def get(self, number: int, limit: int, cursor: str | None) -> Page: ...

    @abc.abstractmethod
    def page(self, number: int, limit: int, cursor: str | None) -> Page:
        """The orders from this one on."""

    @abc.abstractmethod
    def query(self, number: int, limit: int, cursor: str | None) -> Page:
        """This customer's orders, newest first."""


class ColdOuro(ColdServer, Ouro):
    def __init__(self, directory: pathlib.Path, binary: str, kind: str) -> None:
        Ouro.__init__(self, directory, "--loops=2", "--scrub-mib-per-second=0")
        self.binary, self.kind, self.name = binary, kind, f"{binary}, {kind}"
        self.connections = threading.local()

    def build_index(self) -> None:
        call(self.http, "PUT", "/v1/buckets/orders", {"conflict": "strong" if self.kind == "strong" else "lww"})
        super().build_index()

    def limit_cache(self, mib: int) -> None:
        self.flags += (f"--memory-mib={mib}", f"--memtable-mib={max(mib // 8, 1)}")

    def _send(self, method: str, path: str, body: str | None = None) -> Any:
        node = self.connections.node = getattr(self.connections, "node", None) or self.http.clone()
        try:
            response = node.ask(method, path, body)
        except (OSError, http.client.HTTPException) as error:
            raise Unavailable from error
        if response.status in (429, 503, 504):
            raise Unavailable
        if response.status != 200:
            sys.exit(f"{method} {path}: {response!r}")
        return response.json()

    def get(self, number: int, limit: int, cursor: str | None) -> Page:
        return [self._send("GET", f"/v1/kv/orders/{key_of(number)}")], None

    def page(self, number: int, limit: int, cursor: str | None) -> Page:
        path = f"/v1/kv/orders?values=1&start={key_of(number)}&limit={limit}"
        page = self._send("GET", f"{path}&cursor={cursor}" if cursor else path)
        return [json.loads(item["value"]) for item in page["items"]], page.get("cursor")

    def query(self, number: int, limit: int, cursor: str | None) -> Page:
        body = {"where": {"customer": number}, "limit": limit, **({"cursor": cursor} if cursor else {})}
        page = self._send("POST", "/v1/query/orders/recent", json.dumps(body))
        return [item["document"] for item in page["items"]], page.get("cursor")


class ColdMongoDB(ColdServer, MongoDB):
    def __init__(self, directory: pathlib.Path, peers: pathlib.Path) -> None:
        MongoDB.__init__(self, directory, peers, "--slowms=100000",
                         "--setParameter=diagnosticDataCollectionEnabled=false")

    def limit_cache(self, mib: int) -> None:
        self.flags += (f"--wiredTigerEngineConfigString=cache_size={mib}M",)

    def _find(self, where: object, **options: object) -> Page:
        try:
            return list(self.orders.find(where, **options)), None
        except pymongo.errors.ConnectionFailure as error:
            raise Unavailable from error

    def get(self, number: int, limit: int, cursor: str | None) -> Page:
        return self._find({"_id": key_of(number)}, limit=limit)

    def page(self, number: int, limit: int, cursor: str | None) -> Page:
        return self._find({"_id": {"$gte": key_of(number)}}, sort=[("_id", 1)], limit=limit)

    def query(self, number: int, limit: int, cursor: str | None) -> Page:
        return self._find({"customer": number}, sort=[("at", -1)], limit=limit)
