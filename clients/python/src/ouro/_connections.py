"""The connections to one node, whose name may have several addresses."""
import time
import weakref
from collections import deque
from dataclasses import dataclass

from ._nodes import Node, is_numeric
from ._runtime import Destination, Limit, Runtime, Stream, StreamError
from ._tls import TlsSource

DROP_INTERVAL_SECONDS = 5  # an overloaded node times out too, and must not get a handshake for every request
FAILED_ADDRESSES_MAX = 64


@dataclass
class Connection:
    stream: Stream
    address: str
    generation: int
    idle_seconds: int = 0  # how long it may be idle; 0 if it cannot take another request
    idle_since: float = 0  # wall time, because the monotonic clock stops while the machine is suspended

    @property
    def is_usable(self) -> bool:
        return abs(time.time() - self.idle_since) < self.idle_seconds and self.stream.is_idle()


def _pop(idle: deque[Connection]) -> Connection | None:
    try:
        return idle.pop()
    except IndexError:
        return None


def _close_all(idle: deque[Connection]) -> None:
    while connection := _pop(idle):
        connection.stream.close()


class Connections:
    """Keeps at most `idle_max` idle connections. Thread-safe."""

    def __init__(self, runtime: Runtime, node: Node, tls: TlsSource, idle_max: int) -> None:
        self._runtime, self._node, self._tls, self._idle_max = runtime, node, tls, idle_max
        self._idle: deque[Connection] = deque()
        self._generation = 0  # connections of an earlier one are not reused
        self._next_drop = 0.0
        self._failed: tuple[str, ...] = ()  # the addresses to try last, the latest failure at the end
        weakref.finalize(self, _close_all, self._idle)

    async def take(self, fresh: bool, limit: Limit) -> Connection:
        """A new connection if `fresh`, or if none is idle. Raises StreamError or Stopped."""
        generation = self._generation
        while not fresh and (connection := _pop(self._idle)):
            if connection.generation == generation and connection.is_usable:
                return connection
            connection.stream.close()
        return await self._connect(generation, limit)

    def release(self, connection: Connection) -> None:
        connection.idle_since = time.time()
        if not connection.idle_seconds:
            self._note_failure(connection.address)
        if connection.idle_seconds and connection.generation == self._generation and len(self._idle) < self._idle_max:
            self._idle.append(connection)
        else:
            connection.stream.close()

    @property
    def idle_count(self) -> int:
        return len(self._idle)

    def shrink(self) -> None:
        """Closes one idle connection, unless it is the last."""
        if len(self._idle) > 1 and (connection := _pop(self._idle)):
            connection.stream.close()

    def drop(self) -> None:
        """Like close(), but at most once in DROP_INTERVAL_SECONDS."""
        if time.monotonic() >= self._next_drop:
            self._next_drop = time.monotonic() + DROP_INTERVAL_SECONDS
            self.close()

    def close(self) -> None:
        """Closes the idle connections now, and those in use when they are released."""
        self._generation += 1
        _close_all(self._idle)

    def _note_failure(self, address: str) -> None:
        self._failed = (*[each for each in self._failed if each != address], address)[-FAILED_ADDRESSES_MAX:]

    async def _connect(self, generation: int, limit: Limit) -> Connection:
        host, tls = self._node.host, self._tls.current() if self._node.tls else None
        failure = StreamError("the name has no address")
        addresses = [host] if is_numeric(host) else await self._runtime.resolve(host, limit)
        ranks = {address: rank for rank, address in enumerate(self._failed, 1)}
        for address in sorted(addresses, key=lambda each: ranks.get(each, 0)):
            try:
                stream = await self._runtime.connect(Destination(address, self._node.port, tls, self._node.name), limit)
                return Connection(stream, address, generation)
            except StreamError as error:
                self._note_failure(address)
                failure = failure if failure.code == "untrusted" else error
        raise failure
