"""The nodes that a client knows, and the one that it uses."""
import ipaddress
import random
import time
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass
from urllib.parse import urlsplit


def is_numeric(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


def is_loopback(host: str) -> bool:
    return ipaddress.ip_address(host).is_loopback if is_numeric(host) else host == "localhost"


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

    @property
    def name(self) -> str:
        """The host without the zone of an IPv6 address, or the final dot of a DNS name."""
        return self.host.partition("%")[0].rstrip(".")

    @property
    def host_header(self) -> str:
        name = self.name if self.name.isascii() else self.name.encode("idna").decode()
        host = f"[{name}]" if ":" in name else name
        return host if self.port == (443 if self.tls else 80) else f"{host}:{self.port}"


def is_safe_member(source: Node, member: Node) -> bool:
    """False for a member that would downgrade TLS, and for the loopback address of another machine."""
    return (member.tls or not source.tls) and (is_loopback(source.host) or not is_loopback(member.host))


def _shuffled(nodes: Iterable[Node]) -> list[Node]:
    """Spreads clients over the nodes."""
    distinct = list(set(nodes))
    random.SystemRandom().shuffle(distinct)
    return distinct


class NodeList:
    """Retries and requests that are not routed stay with one node until it fails, and then move to the next.

    They leave the preferred nodes only after all of these have failed in a row, and return once a discovery finds
    one reachable.

    Thread-safe. Of two simultaneous changes one can be lost, and the next failure or discovery repeats it.
    """

    def __init__(self, seeds: Iterable[Node]) -> None:
        self.seeds = list(dict.fromkeys(seeds))  # in the order in which they were given
        self.known = frozenset(self.seeds)
        self._nodes = _shuffled(self.seeds)  # the node in use is first; the list is replaced, never changed
        self._next_discovery = 0.0
        self._preferred: frozenset[Node] = frozenset()
        self._untried = self._preferred  # those that have not failed since the last success

    def all(self) -> list[Node]:
        return list(self._nodes)

    def pick(self, excluded: Collection[Node], failed_on: Sequence[Node] = ()) -> Node | None:
        """The first node on which the call has failed least often, and a preferred one while such a one is in use.

        The order alone is not enough: in a partition, calls that need the other side keep changing it back.
        """
        if not excluded and not failed_on:
            return self._nodes[0]
        nodes, preferred = [node for node in self._nodes if node not in excluded], self._preferred
        if nodes and nodes[0] in preferred:
            nodes = [node for node in nodes if node in preferred]
        return min(nodes, key=failed_on.count, default=None)

    def report_failure(self, node: Node) -> None:
        untried = self._untried = self._untried - {node}
        self._nodes = sorted(self._nodes, key=lambda each: (each not in untried, each == node))

    def report_success(self) -> None:
        if self._nodes[0] in self._preferred:  # a success elsewhere does not show that they are back
            self._untried = self._preferred

    def prefer(self, nodes: Iterable[Node]) -> None:
        """Replaces the preferred nodes, and moves them to the front."""
        preferred = self._untried = self._preferred = frozenset(nodes)
        self._nodes = sorted(self._nodes, key=lambda each: each not in preferred)

    @property
    def has_left_preferred(self) -> bool:
        return bool(self._preferred) and self._nodes[0] not in self._preferred

    def claim_discovery(self) -> bool:
        """True once when discovery is due: a minute after a success, 5 s after a failure."""
        now = time.monotonic()
        due = now >= self._next_discovery
        if due:
            self._next_discovery = now + 5
        return due

    def postpone_discovery(self) -> None:
        self._next_discovery = time.monotonic() + 60

    def reset(self) -> None:
        """Forgets the discovered nodes, and makes a discovery due."""
        self.set_members(self.seeds[0], [])
        self.prefer([])
        self._next_discovery = 0.0

    def set_members(self, source: Node, members: Iterable[Node]) -> None:
        """Replaces the discovered nodes with the safe ones of `members`."""
        known = self.known = frozenset(self.seeds + [node for node in members if is_safe_member(source, node)])
        kept = [node for node in self._nodes if node in known]
        self._nodes = kept + _shuffled(known - set(kept))
        self.postpone_discovery()
