"""Cassandra as a store of bench/outage.py, with its Python driver."""
import asyncio
import contextlib
import logging
import pathlib
import sys
from collections.abc import AsyncIterator, Sequence
from typing import Any

import cassandra_cluster
import outage_network as network
from outage_store import CALL_SECONDS, REPLICAS, Failed, Store
from report_outage import DRIVER

sys.path.insert(0, str(DRIVER.path().parents[1]))
import cassandra.cluster as driver  # noqa: E402
import cassandra.policies as policies  # noqa: E402

KEYSPACE = "outage"
SPECULATION_SECONDS = 0.5  # Ouro's client takes a read to another node after the same time
# A consistency level for debugging, which reads only the coordinator's storage. With ONE it may ask another replica.
NODE_LOCAL = 11
ALLOW_NODE_LOCAL = ["env", "JAVA_TOOL_OPTIONS=-Dcassandra.enable_nodelocal_queries=true"]


def client_of(cluster: cassandra_cluster.Cluster) -> Any:
    profile = driver.ExecutionProfile(
        load_balancing_policy=policies.TokenAwarePolicy(
            policies.DCAwareRoundRobinPolicy(cassandra_cluster.DATACENTER)),
        speculative_execution_policy=policies.ConstantSpeculativeExecutionPolicy(
            SPECULATION_SECONDS, len(cluster.nodes) - 1),
        consistency_level=driver.ConsistencyLevel.QUORUM, request_timeout=CALL_SECONDS)
    return driver.Cluster([node.address for node in cluster.nodes], cluster.port, protocol_version=5,
                          execution_profiles={driver.EXEC_PROFILE_DEFAULT: profile},
                          reconnection_policy=policies.ConstantReconnectionPolicy(1, None))


class Cassandra:
    warm_up_seconds = 40.0  # for the JIT compilers

    def __init__(self, cluster: cassandra_cluster.Cluster, client: Any) -> None:
        self.nodes = dict(enumerate(cluster.nodes, 1))
        self.session = client.connect(KEYSPACE, wait_for_all_pools=True)
        self.select = self._prepare("SELECT value FROM kv WHERE key = ?")
        self.insert = self._prepare("INSERT INTO kv (key, value) VALUES (?, ?)")
        self.remove = self._prepare("DELETE FROM kv WHERE key = ?")

    def pid(self, number: int) -> int:
        return self.nodes[number].pid

    def kill(self, number: int) -> None:
        self.nodes[number].kill()

    def start(self, number: int) -> None:
        self.nodes[number].start()

    def hint_bytes(self, number: int) -> int | None:
        total = 0
        for path in self.nodes[number].hints.glob("*.hints"):
            with contextlib.suppress(FileNotFoundError):  # it has just been delivered
                total += path.stat().st_size
        return total

    async def get(self, key: str) -> Sequence[bytes]:
        return [row.value for row in await self._execute(self.select, key)]

    async def put(self, key: str, value: bytes) -> None:
        await self._execute(self.insert, key, value)

    async def delete(self, key: str) -> bool:
        await self._execute(self.remove, key)
        return False

    async def is_replicated(self, key: str) -> bool:
        def copies() -> int:
            replicas = {host.address for host in self.session.cluster.metadata.get_replicas(KEYSPACE, key.encode())}
            return sum(len(node.execute(f"SELECT key FROM {KEYSPACE}.kv WHERE key = '{key}'", NODE_LOCAL))
                       for node in self.nodes.values() if node.address in replicas)
        try:
            return await asyncio.to_thread(copies) == REPLICAS
        except (OSError, cassandra_cluster.QueryError):
            return False

    def _prepare(self, text: str) -> Any:
        statement = self.session.prepare(text)
        statement.is_idempotent = True
        return statement

    async def _execute(self, statement: Any, *parameters: object) -> Any:
        """No failure is a rejection, because a speculative attempt may have been applied."""
        loop = asyncio.get_running_loop()
        response: asyncio.Future[Any] = loop.create_future()

        def settle(outcome: object) -> None:
            if not response.done():  # each speculative attempt calls back
                response.set_result(outcome)

        def on_outcome(outcome: object) -> None:
            loop.call_soon_threadsafe(settle, outcome)
        self.session.execute_async(statement, parameters).add_callbacks(on_outcome, on_outcome)
        if isinstance(outcome := await response, Exception):
            raise Failed(type(outcome).__name__)
        return outcome


@contextlib.asynccontextmanager
async def running(folder: pathlib.Path, nodes: int, heap_mib: int) -> AsyncIterator[Store]:
    """A new cluster that syncs its commit log before it acknowledges a write, as Ouro does by default."""
    logging.getLogger("cassandra").setLevel(logging.CRITICAL)  # it would log each failed connection
    options = cassandra_cluster.Options(nodes=nodes, synced=True, heap_mib=heap_mib, address=network.address,
                                        prefix=lambda number: [*network.prefix(number), *ALLOW_NODE_LOCAL])
    with cassandra_cluster.Cluster(folder, options) as cluster:
        cluster.create_table(KEYSPACE, "kv", "key text PRIMARY KEY, value blob")
        with client_of(cluster) as client:
            yield Cassandra(cluster, client)
