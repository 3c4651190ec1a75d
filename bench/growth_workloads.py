"""Workloads with a constant live set, one for each kind of bucket. They use the Python client library."""
import dataclasses
import os
import pathlib
import sys
from collections.abc import Callable
from typing import Any

from growth_nodes import Failure, Server

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "clients/python/src"))
import ouro  # noqa: E402

BUCKET = "aging"
TTL_SECONDS = 300  # less than the time between two rounds
CACHE_VALUE_BYTES, VALUE_BYTES = 4096, 200
PERMANENT, EXPIRING = ouro.WriteOptions(), ouro.WriteOptions(ttl=TTL_SECONDS)


def connect(server: Server) -> Any:
    return ouro.Client(f"127.0.0.1:{server.port}", discover=False, timeout=120)


def put_value(bucket: Any, key: str, options: Any) -> None:
    bucket.put(key, os.urandom(VALUE_BYTES), options)


def patch_document(bucket: Any, key: str, options: Any) -> None:
    bucket.patch(key, {"tag": os.urandom(8).hex(), "text": os.urandom(VALUE_BYTES // 2).hex()}, options)


@dataclasses.dataclass(frozen=True)
class Mixed:
    """A round overwrites keys, writes as many that expire, and writes as many that the next round deletes."""
    properties: dict[str, Any]
    write: Callable[[Any, str, Any], object] = put_value
    delete: Callable[[Any, str], object] = lambda bucket, key: bucket.delete(key)
    names: Callable[[Any], set[str]] = lambda bucket: {item.key.decode() for item in bucket.scan()}
    index: str = ""

    def create(self, client: Any) -> None:
        bucket = client.create_bucket(BUCKET, **self.properties)
        if self.index:
            bucket.create_index(self.index, [self.index])

    def run_round(self, server: Server, bucket: Any, number: int, keys: int) -> set[str]:
        """Returns the names that must exist afterwards."""
        live = set()
        for i in range(keys):
            writes = {f"kept-{i}": PERMANENT, f"expiring-{number}-{i}": EXPIRING, f"deleted-{number}-{i}": PERMANENT}
            for key, options in writes.items():
                self.write(bucket, key, options)
                live.add(key)
            self.delete(bucket, f"deleted-{number - 1}-{i}")
        return live


@dataclasses.dataclass(frozen=True)
class Cache(Mixed):
    """A round writes only new keys that expire."""
    bare: bool = False  # plain HTTP requests, without idempotency keys

    def run_round(self, server: Server, bucket: Any, number: int, keys: int) -> set[str]:
        live = {f"expiring-{number}-{i}" for i in range(3 * keys)}
        for key in live:
            value = os.urandom(CACHE_VALUE_BYTES)
            if self.bare:
                server.request("PUT", f"/v1/kv/{BUCKET}/{key}", value)
            else:
                bucket.put(key, value)
        return live


def verify(workload: Mixed, bucket: Any, live: set[str]) -> None:
    found = workload.names(bucket)
    if found != live:
        raise Failure(f"missing: {sorted(live - found)[:5]}; expired or deleted: {sorted(found - live)[:5]}")


WORKLOADS = {
    "bare-cache": Cache({"ttl": TTL_SECONDS}, bare=True),
    "cache": Cache({"ttl": TTL_SECONDS}),
    "siblings": Mixed({"watch": True}),
    "lww": Mixed({"conflict": "lww"}),
    "document": Mixed({"type": "document"}, patch_document, index="tag"),
    "counter": Mixed({"type": "counter"}, lambda bucket, key, options: bucket.add(key, 1, options)),
    "set": Mixed({"type": "set"}, lambda bucket, key, options: bucket.add_members("set", [key], options),
                 lambda bucket, key: bucket.remove_members("set", [key]), lambda bucket: set(bucket.members("set"))),
    "strong": Mixed({"conflict": "strong", "shards": 1, "watch": True}),
}
