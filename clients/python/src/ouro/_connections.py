"""The connections to one address."""
import ssl
import threading
import time
from dataclasses import dataclass

import urllib3

from ._nodes import Node

IDLE_CONNECTIONS_MAX = 32
DROP_INTERVAL_SECONDS = 5  # an overloaded node times out too, and must not get a handshake for every request


@dataclass(frozen=True)
class Connection:
    http: urllib3.HTTPConnectionPool  # of one connection, so that it can be closed by itself
    generation: int


class Connections:
    """No request ever waits for another's connection. Thread-safe, but not to be shared across fork()."""

    def __init__(self, node: Node, tls: ssl.SSLContext | None) -> None:
        self._node = node
        self._tls = (tls or ssl.create_default_context()) if node.tls else None
        if self._tls:
            # urllib3 1.26 does not tell the context an IP address, so urllib3 matches the host name itself.
            self._tls.check_hostname = False
        self._mutex = threading.Lock()
        self._idle: list[Connection] = []
        self._generation = 0  # connections of an earlier one are not reused
        self._next_drop = 0.0

    def take(self, fresh: bool) -> Connection:
        """A new connection if `fresh`, or if none is idle."""
        with self._mutex:
            if self._idle and not fresh:
                return self._idle.pop()
            generation = self._generation
        host, port = self._node.host, self._node.port
        if not self._tls:
            return Connection(urllib3.HTTPConnectionPool(host, port), generation)
        return Connection(urllib3.HTTPSConnectionPool(host, port, ssl_context=self._tls, cert_reqs="CERT_REQUIRED",
                                                      assert_hostname=host), generation)

    def release(self, connection: Connection, reusable: bool) -> None:
        with self._mutex:
            if reusable and connection.generation == self._generation and len(self._idle) < IDLE_CONNECTIONS_MAX:
                self._idle.append(connection)
                return
        connection.http.close()

    def drop(self) -> None:
        """Like close(), but at most once in DROP_INTERVAL_SECONDS."""
        with self._mutex:
            if time.monotonic() < self._next_drop:
                return
            self._next_drop = time.monotonic() + DROP_INTERVAL_SECONDS
        self.close()

    def close(self) -> None:
        """Closes the idle connections now, and those in use when they are released."""
        with self._mutex:
            idle, self._idle = self._idle, []
            self._generation += 1
        for connection in idle:
            connection.http.close()
