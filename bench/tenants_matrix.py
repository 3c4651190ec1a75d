#!/usr/bin/env python3
"""Measures each kind of light request beside each kind of load on another bucket.

Three nodes run on this machine. Each kind of light request is sent ten times a second, to the node that gets the load.
A watch is timed from the start of a PUT to its event.

    OURO_BINARY=build/ouro bench/tenants_matrix.py

No light request may fail. A GET's median may be 100 times that without load, and that of another request ten times
the GET's beside the same load, each plus 20 ms. Administration shares its queue with metrics, and so has no target
beside them. Exit code 1 if a target is missed."""
import argparse
import asyncio
import concurrent.futures
import contextlib
import json
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Any, AsyncIterator, Callable, NamedTuple

import tenants

WARM_UP_SECONDS = 3
LIGHT_PER_SECOND = 10
HEAVY_KEYS = 20000
WATCHERS = 2000
TIMEOUT = 20
WATCH_START_SECONDS = 2  # a later start would leave its latencies to the time after the load
Streams = tuple[asyncio.StreamReader, asyncio.StreamWriter]


class Load(NamedTuple):
    connections: int
    request: Callable[[int], bytes]  # of the connection with this number


def request(method: str, path: str, body: Any = b"") -> bytes:
    data = body if isinstance(body, bytes) else json.dumps(body).encode()
    return f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(data)}\r\n\r\n".encode() + data


def batch(op: str, bucket: str, keys: range) -> bytes:
    value = {"value": "x" * 100} if op == "put" else {}
    return request("POST", "/v1/batch", {"ops": [{"op": op, "bucket": bucket, "key": str(i), **value} for i in keys]})


def thousand(number: int) -> range:
    first = number * 1000 % HEAVY_KEYS
    return range(first, first + 1000)


LIGHT = {
    "GET": request("GET", "/v1/kv/light/1"),
    "PUT": request("PUT", "/v1/kv/light/50", b"x" * 100),
    "BATCH": batch("get", "light", range(5)),
    "LIST": request("GET", "/v1/kv/light?limit=10"),
    "TXN": request("POST", "/v1/txn/light-strong", {"then": [{"op": "put", "key": "a", "value": "1"}]}),
    "WATCH": request("PUT", "/v1/kv/light-watched/a", b"x"),
    "ADMIN": request("GET", "/v1/cluster"),
}


def loads(lease: str) -> dict[str, Load]:
    return {
        "none": Load(0, lambda _: b""),
        "hot-key": Load(192, lambda _: request("PUT", "/v1/kv/heavy/0", b"x" * 100)),
        "read-batches": Load(64, lambda number: batch("get", "heavy", thousand(number))),
        "write-batches": Load(6, lambda number: batch("put", "heavy", thousand(number))),
        "scans": Load(64, lambda _: request("GET", "/v1/kv/heavy?values=1&limit=1000")),
        "transactions": Load(192, lambda number: request(
            "POST", "/v1/txn/heavy-strong", {"then": [{"op": "put", "key": str(number), "value": "x" * 100}]})),
        "leases": Load(500, lambda _: request("PUT", f"/v1/leases/heavy-strong/{lease}")),
        "watches": Load(4, lambda number: request("PUT", f"/v1/kv/heavy-watched/{number}", b"x")),
        "metrics": Load(64, lambda _: request("GET", "/metrics")),
        "restore": Load(0, lambda _: b""),
        "uploads": Load(24, lambda number: request("PUT", f"/v1/kv/files/{number}", os.urandom(2 << 20))),
    }


@contextlib.asynccontextmanager
async def connect(port: int) -> AsyncIterator[Streams]:
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    with contextlib.closing(writer):
        yield reader, writer


async def exchange(streams: Streams, data: bytes) -> bool:
    """Whether the request succeeded, with all its operations."""
    reader, writer = streams
    writer.write(data)
    head = (await reader.readuntil(b"\r\n\r\n")).lower()
    length = head.partition(b"\r\ncontent-length:")[2].partition(b"\r")[0]
    body = await reader.readexactly(int(length or 0))
    failed_operation = data.startswith(b"POST /v1/batch") and (b'"status":4' in body or b'"status":5' in body)
    return head.startswith(b"http/1.1 2") and not failed_operation


async def start_watch(streams: Streams, bucket: str) -> None:
    streams[1].write(request("GET", f"/v1/watch/{bucket}"))
    try:
        await streams[0].readuntil(b"event: cursor")
    except asyncio.IncompleteReadError as error:
        raise ConnectionError(f"a watch did not start: {error.partial!r}") from error


async def drain_watch(port: int, started: asyncio.Semaphore) -> None:
    async with connect(port) as streams:
        await start_watch(streams, "heavy-watched")
        started.release()
        while await streams[0].read(1 << 16):
            pass
        raise ConnectionError("a watch of the load ended")


async def repeat(port: int, data: bytes, end: float) -> int:
    served = 0
    while time.monotonic() < end:
        with contextlib.suppress(ConnectionError, asyncio.IncompleteReadError):  # a rejection may close it
            async with connect(port) as streams:
                while time.monotonic() < end:
                    served += await exchange(streams, data)
    return served


async def send_load(port: int, requests: list[bytes], watchers: int, end: float) -> float:
    started = asyncio.Semaphore(0)
    watches = [asyncio.create_task(drain_watch(port, started)) for _ in range(watchers)]
    for _ in watches:
        await asyncio.wait_for(started.acquire(), TIMEOUT)
    began = time.monotonic()
    served = sum(await asyncio.gather(*(repeat(port, data, end) for data in requests)))
    for watch in watches:
        if watch.done():
            watch.result()
    return served / (time.monotonic() - began)


def backup(port: int, *words: str) -> None:
    subprocess.run([tenants.OURO, "backup", *words, "--node", f"127.0.0.1:{port}"], check=True, capture_output=True)


def run_load(port: int, name: str, lease: str, backups: str, end: float) -> float:
    """Runs in its own process. Returns the requests served per second, or the keys restored."""
    if name == "restore":
        began, restores = time.monotonic(), 0
        while time.monotonic() < end:
            restores += 1
            backup(port, "restore", backups, "--bucket", "heavy", "--as", f"restored-{os.urandom(4).hex()}")
        return restores * HEAVY_KEYS / (time.monotonic() - began)
    load = loads(lease)[name]
    requests = [load.request(number) for number in range(load.connections)]
    return asyncio.run(send_load(port, requests, WATCHERS if name == "watches" else 0, end))


async def time_light(port: int, kind: str, end: float) -> list[float]:
    """The latencies in milliseconds. That of a failed request is infinite."""
    latencies: list[float] = []
    async with connect(port) as streams, connect(port) as watch:
        async def send() -> bool:
            served = await exchange(streams, LIGHT[kind])
            if served and kind == "WATCH":
                await watch[0].readuntil(b"event: put")
            return served

        if kind == "WATCH":
            await asyncio.wait_for(start_watch(watch, "light-watched"), WATCH_START_SECONDS)
        while not latencies or time.monotonic() < end:
            await asyncio.sleep((0.5 + os.urandom(1)[0] / 256) / LIGHT_PER_SECOND)
            began = time.monotonic()
            served = await asyncio.wait_for(send(), TIMEOUT)
            latencies.append((time.monotonic() - began) * 1000 if served else float("inf"))
    return latencies


async def time_all(port: int, end: float) -> dict[str, list[float]]:
    return dict(zip(LIGHT, await asyncio.gather(*(time_light(port, kind, end) for kind in LIGHT))))


async def store(port: int, requests: list[bytes]) -> None:
    """Retries, because a new strong bucket has no leader at first."""
    async with connect(port) as streams:
        async def insist(data: bytes) -> None:
            while not await exchange(streams, data):
                await asyncio.sleep(0.1)

        for data in requests:
            await asyncio.wait_for(insist(data), TIMEOUT)


def prepare(cluster: tenants.Demo, backups: str) -> str:
    """Creates the buckets, their keys and a backup. Returns the id of a lease."""
    for tenant in ("light", "heavy"):
        cluster.administer("PUT", f"/v1/buckets/{tenant}-strong", {"conflict": "strong"})
        cluster.administer("PUT", f"/v1/buckets/{tenant}-watched", {"watch": True})
    keys = [batch("put", "heavy", thousand(number)) for number in range(HEAVY_KEYS // 1000)]
    strong = request("PUT", "/v1/kv/heavy-strong/a", b"x")
    asyncio.run(store(cluster.ports[0], [*keys, batch("put", "light", range(100)), strong, *LIGHT.values()]))
    backup(cluster.ports[0], "create", backups)
    return str(cluster.administer("POST", "/v1/leases/heavy-strong", {"ttl": 600})["lease"])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, default=8, help="of each measurement (8)")
    parser.add_argument("--load", choices=list(loads("")), action="append", help="only this load; may be repeated")
    options = parser.parse_args()
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    missed: list[str] = []
    with tenants.demo(secure=False) as cluster, tempfile.TemporaryDirectory(prefix="ouro-tenants-") as backups, \
            concurrent.futures.ProcessPoolExecutor(1) as pool:
        port, lease = cluster.ports[0], prepare(cluster, backups)
        print("Median latencies of the light requests, in ms.")
        print(f"{'LOAD':14}{'LOAD/S':>8}{''.join(f'{kind:>8}' for kind in LIGHT)}{'FAILED':>8}")
        unloaded = 0.0
        for name in dict.fromkeys(["none", *(options.load or loads(lease))]):
            end = time.monotonic() + WARM_UP_SECONDS + options.seconds
            heavy = pool.submit(run_load, port, name, lease, backups, end)
            time.sleep(WARM_UP_SECONDS)
            latencies = asyncio.run(time_all(port, end))
            medians = {kind: statistics.median(each) for kind, each in latencies.items()}
            failed = sum(each.count(float("inf")) for each in latencies.values())
            rate = heavy.result()
            print(f"{name:14}{rate:8.0f}{''.join(f'{each:8.1f}' for each in medians.values())}{failed:8}", flush=True)
            unloaded = unloaded or medians["GET"]
            if name == "metrics":
                del medians["ADMIN"]
            missed += [f"{kind} beside {name}" for kind, each in medians.items()
                       if each > (100 * unloaded if kind == "GET" else 10 * medians["GET"]) + 20]
            if failed or (name != "none" and not rate):
                missed.append(f"failures beside {name}")
    print("The targets are " + (f"missed: {', '.join(missed)}." if missed else "met."))
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
