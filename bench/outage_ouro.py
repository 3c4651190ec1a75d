"""Ouro as a store of bench/outage.py, with the Python client of this checkout."""
import asyncio
import contextlib
import http.client
import json
import logging
import pathlib
import re
import signal
import sys
from collections.abc import AsyncIterator, Awaitable, Sequence

import outage_network as network
from outage_store import CALL_SECONDS, REPLICAS, Failed, Store

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/integration"))
import cluster as harness  # noqa: E402
from python_client import ouro  # noqa: E402

BUCKET = "outage"
ATTEMPT_SECONDS = 2  # as Cassandra's write_request_timeout
CONNECTIONS = 1000  # so many that no request waits for one, as none does in Cassandra's multiplexed protocol


async def call[T](request: Awaitable[T]) -> T:
    try:
        return await request
    except ouro.Error as error:
        raise Failed(error.code, isinstance(error, ouro.NotApplied)) from None


def founders(folder: pathlib.Path, nodes: int) -> list[harness.Process]:
    """Processes that bootstrap one cluster, each in its namespace. They have not been started."""
    processes = [harness.Process(f"n{number}", folder / f"n{number}") for number in range(1, nodes + 1)]
    members = ""
    for number, process in enumerate(processes, 1):
        node = process.node
        node.host = network.address(number)
        members += (f'[[node]]\nid = {number}\nname = "{node.name}"\nhost = "{node.host}"\n'
                    f"http_port = {node.port}\npeer_port = {node.port + 1}\n")
    for number, process in enumerate(processes, 1):
        config = folder / f"{process.name}.toml"
        config.write_text(f'self = "{process.name}"\ndata_dir = "{process.directory}"\n'
                          'insecure = true\n'  # as Cassandra, it has no TLS; the network is private
                          f'[cluster]\nid = "c0ffee"\nseed = "5eed"\narcs = 256\n{members}')
        command = [*network.prefix(number), harness.OURO, "serve", "--config", str(config)]
        process.binary, process.arguments = command[0], command[1:]
    return processes


class Ouro:
    warm_up_seconds = 3.0

    def __init__(self, processes: list[harness.Process]) -> None:
        self.processes = dict(enumerate(processes, 1))
        self.client = ouro.AsyncClient([f"{each.node.host}:{each.node.port}" for each in processes],
                                       timeout=CALL_SECONDS, attempt_timeout=ATTEMPT_SECONDS,
                                       max_connections=CONNECTIONS)
        self.bucket = self.client.bucket(BUCKET)

    def pid(self, number: int) -> int:
        return self.processes[number].process.pid

    def kill(self, number: int) -> None:
        self.processes[number].stop(signal.SIGKILL)

    def start(self, number: int) -> None:
        self.processes[number].start()

    def hint_bytes(self, number: int) -> int | None:
        if (metrics := self._fetch(number, "/metrics")) is None:
            return None
        if not (sizes := re.findall(rb"^ouro_hints_bytes\S* (\S+)$", metrics, re.M)):
            sys.exit(f"n{number} has no metric ouro_hints_bytes")
        return round(sum(map(float, sizes)))

    async def get(self, key: str) -> Sequence[bytes]:
        return [value.data for value in (await call(self.bucket.get(key))).values]

    async def put(self, key: str, value: bytes) -> None:
        await call(self.bucket.put(key, value))

    async def delete(self, key: str) -> bool:
        return (await call(self.bucket.remove(key))).may_return

    async def is_replicated(self, key: str) -> bool:
        report = await asyncio.to_thread(self._fetch, 1, f"/v1/debug/key/{BUCKET}/{key}")
        copies = json.loads(report)["replicas"] if report else []
        return sum(copy["role"] == "primary" and bool(copy.get("live")) for copy in copies) == REPLICAS

    def _fetch(self, number: int, path: str) -> bytes | None:
        node = self.processes[number].node
        with contextlib.suppress(OSError, http.client.HTTPException), \
                contextlib.closing(http.client.HTTPConnection(node.host, node.port, timeout=1)) as connection:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.read() if response.status == 200 else None
        return None


@contextlib.asynccontextmanager
async def running(folder: pathlib.Path, nodes: int, **properties: bool) -> AsyncIterator[Store]:
    """A new cluster whose bucket has these properties, and the defaults otherwise."""
    logging.getLogger("ouro").setLevel(logging.ERROR)  # it would log each failed attempt
    processes = founders(folder, nodes)
    async with contextlib.AsyncExitStack() as stack:
        for process in processes:
            stack.callback(process.stop, signal.SIGKILL)
            process.launch()
        for process in processes:
            harness.wait_until(process.is_ready, harness.START_SECONDS, process.text)
        store = Ouro(processes)
        await stack.enter_async_context(store.client)
        await store.client.create_bucket(BUCKET, n=REPLICAS, **properties)
        yield store
