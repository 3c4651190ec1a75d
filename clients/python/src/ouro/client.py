"""The entry point: the nodes of one cluster and the connections to them."""
import asyncio
from collections.abc import Iterable

from ._asyncio_runtime import AsyncioRuntime
from ._blocking_runtime import BlockingRuntime, run
from ._creation import create_bucket
from ._nodes import Node, NodeList, is_loopback
from ._runtime import Runtime
from ._tls import Path as Path, TlsSource
from ._token import TokenSource
from ._transport import TIMEOUT_SECONDS_MAX, Settings, Transport
from .async_bucket import AsyncBucket
from .bucket import Bucket

Property = bool | int | str


class _BaseClient:
    _runtime: Runtime

    def __init__(self, nodes: str | Iterable[str] = "127.0.0.1:7070", *, token: str | None = "",
                 ca_file: Path | None = None, cert_file: Path | None = None, key_file: Path | None = None,
                 discover: bool = True, timeout: float = 30, attempt_timeout: float = 5, token_file: Path | None = None,
                 region: str = "", max_connections: int = 100, routing: bool = True) -> None:
        if not 0 < timeout <= TIMEOUT_SECONDS_MAX or not 0 < attempt_timeout <= 60:
            raise ValueError("timeout must be positive and at most one day, and attempt_timeout at most one minute")
        if key_file and not cert_file:
            raise ValueError("key_file needs a cert_file")
        if region and not discover:
            raise ValueError("region needs discover")
        if max_connections < 1:
            raise ValueError("max_connections must be at least 1")
        tls = TlsSource(ca_file, cert_file, key_file)
        settings = Settings(TokenSource(token, token_file), tls, discover, timeout, attempt_timeout, region,
                            max_connections, routing)

        def uses_tls(host: str) -> bool:
            return tls.has_files or bool((token or token_file) and not is_loopback(host))
        seeds = [Node.parse(text.strip(), uses_tls) for text in (nodes.split(",") if isinstance(nodes, str) else nodes)]
        if not seeds:
            raise ValueError("nodes is empty")
        self._transport = Transport(self._runtime, NodeList(seeds), settings)

    @property
    def nodes(self) -> list[str]:
        """The URLs of the given and the discovered nodes."""
        return [node.url for node in self._transport.nodes.all()]


class Client(_BaseClient):
    """A blocking client that any number of threads may share. The first request makes the first connection.

    `nodes` are "host", "host:port" or "https://host:port", in a list or separated by commas. A node without a scheme
    uses TLS if a CA or certificate is given, or if a token would leave this machine. `ca_file` replaces the system's
    CAs. With `discover`, the client learns the other members and uses them too; turn it off behind a load
    balancer. A call starts no attempt after `timeout` seconds, and gives one node `attempt_timeout` seconds.

    `token_file` is read again for each request, and the TLS files for each connection, so they can be renewed while the
    program runs. At most `max_connections` requests run at once, besides watches, lock waits and lease renewals.
    Further calls wait for their turn, within their timeout.

    The client keeps to `region`, or else to the nearest of the regions of `nodes`, unless all its nodes fail. With
    `routing`, a request goes to a node that has its key, or to the members in turn if the user lacks the verb `route`.
    Without it, requests stay with one node until it fails.
    """

    _runtime = BlockingRuntime()

    def bucket(self, name: str) -> Bucket:
        return Bucket(self._transport, name)

    def create_bucket(self, name: str, *, timeout: float | None = None, **properties: Property) -> Bucket:
        """Creates the bucket with properties such as conflict="strong" or type="set", unless it is configured already.

        A configured bucket is not changed. If it differs in one of `properties`, raises NotApplied with bucket_exists.
        It may have more `shards`.
        """
        run(create_bucket(self._transport, name, properties, timeout))
        return self.bucket(name)

    def close(self) -> None:
        """Closes the watches and the idle connections. The client remains usable."""
        self._transport.close()

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class AsyncClient(_BaseClient):
    """Client for asyncio, with the same options. Any number of tasks may share it.

    Any call can be cancelled. A cancelled write may still take effect; to settle it, supply an idempotency key.
    """

    _runtime = AsyncioRuntime()

    def bucket(self, name: str) -> AsyncBucket:
        return AsyncBucket(self._transport, name)

    async def create_bucket(self, name: str, *, timeout: float | None = None, **properties: Property) -> AsyncBucket:
        await create_bucket(self._transport, name, properties, timeout)
        return self.bucket(name)

    async def close(self) -> None:
        self._transport.close()
        await asyncio.sleep(0)  # the event loop closes the sockets

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()
