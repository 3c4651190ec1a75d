"""The nodes that a client knows, and the one that it uses."""
import ipaddress
import random
import threading
import time
from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass
from urllib.parse import urlsplit


def is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


@dataclass(frozen=True)
class Node:
    host: str
    port: int
    tls: bool

    @staticmethod
    def parse(text: str, uses_tls: Callable[[str], bool] = lambda host: False) -> "Node":
        """`uses_tls` decides, by its host, for a node without a scheme. Raises ValueError."""
        if "@" in text:  # not quoted: it may hold a password
            raise ValueError("a node's address cannot contain credentials")
        url = urlsplit(text if "://" in text else "//" + text)
        extra = url.path.strip("/") or url.query or url.fragment
        if url.scheme not in ("", "http", "https") or not url.hostname or " " in text or url.port == 0 or extra:
            raise ValueError(f"invalid node {text!r}: use host:port, http://host:port or https://host:port")
        return Node(url.hostname, url.port or 7070, url.scheme == "https" if url.scheme else uses_tls(url.hostname))

    @property
    def url(self) -> str:
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{'https' if self.tls else 'http'}://{host}:{self.port}"


def _shuffled(nodes: Iterable[Node]) -> list[Node]:
    """Spreads clients over the nodes."""
    distinct = list(set(nodes))
    random.SystemRandom().shuffle(distinct)
    return distinct


class NodeList:
    """Requests stay with one node until it fails, and then move to the next. Thread-safe."""

    def __init__(self, seeds: Iterable[Node]) -> None:
        self._mutex = threading.Lock()
        self._seeds = _shuffled(seeds)
        self._nodes = list(self._seeds)  # the node in use is first
        self._next_discovery = 0.0

    def all(self) -> list[Node]:
        with self._mutex:
            return list(self._nodes)

    def pick(self, excluded: Collection[Node]) -> Node | None:
        return next((node for node in self.all() if node not in excluded), None)

    def report_failure(self, node: Node) -> None:
        with self._mutex:
            if node in self._nodes:
                self._nodes.remove(node)
                self._nodes.append(node)

    def claim_discovery(self) -> bool:
        """True for one caller when discovery is due: a minute after a success, 5 s after a failure."""
        with self._mutex:
            due = time.monotonic() >= self._next_discovery
            if due:
                self._next_discovery = time.monotonic() + 5
            return due

    def set_members(self, source: Node, members: Iterable[Node]) -> None:
        """Replaces the discovered nodes. Drops those that would downgrade TLS, and another machine's loopback."""
        known = {*self._seeds, *(node for node in members if (node.tls or not source.tls)
                                 and (is_loopback(source.host) or not is_loopback(node.host)))}
        with self._mutex:
            self._nodes = [node for node in self._nodes if node in known] + _shuffled(known - set(self._nodes))
            self._next_discovery = time.monotonic() + 60
