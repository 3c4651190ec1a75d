"""Chooses the node for the first attempt of a request. It has no I/O."""
import os
import secrets
from dataclasses import dataclass, field
from typing import Literal

from ._nodes import Node, is_safe_member
from ._routing_table import RoutingTable
from ._topology import Topology

SUSPENSION_SECONDS_MIN = 5
SUSPENSION_DOUBLINGS_MAX = 6
METADATA_SPREAD_SECONDS = 2
KEY_BYTES_MAX = 4096


@dataclass(frozen=True)
class Route:
    """Requests for the metadata (none, change) are not routed. A pinned one goes to the same member each time."""

    kind: Literal["none", "change", "spread", "pinned", "read", "write"]
    bucket: str = ""  # as the path spells it; only of reads and writes
    key: bytes = b""  # empty for leases and locks

    @staticmethod
    def of(method: str, path: str, key: bytes) -> "Route":
        resource, bucket = (path + "//").split("/")[2:4]
        if resource in ("leases", "locks"):
            return Route("write", bucket)
        if resource == "txn" or (resource == "kv" and key):  # a longer key is rejected, and slow to hash
            return Route("read" if method == "GET" else "write", bucket, key[:KEY_BYTES_MAX])
        if resource in ("kv", "batch", "query", "update"):
            return Route("spread")
        return Route("pinned" if resource == "watch" else "none" if method == "GET" else "change")


@dataclass
class _Backoff:
    until: float = 0
    failures: int = 0

    def extend(self, now: float) -> None:
        self.until = now + (SUSPENSION_SECONDS_MIN << min(self.failures, SUSPENSION_DOUBLINGS_MAX))
        self.failures += 1


@dataclass
class _Candidate:
    node: Node
    verified: bool = False
    probes: _Backoff = field(default_factory=_Backoff)


class Router:
    """Routes to the members of the home region that own data.

    A member gets requests only after it has responded to this client, so an address that is unreachable from here fails
    no request. Nothing is routed until a seed has proved to accept writes. Thread-safe; a race can repeat a probe.
    """

    def __init__(self, seeds: list[Node], region: str) -> None:
        """An empty `region` is replaced by that of the first topology's source."""
        self._seeds, self._home, self._region_is_given = seeds, region, bool(region)
        self._home_source = seeds[0]  # the address through which the home region was chosen
        self._home_members: list[Node] = []  # the reachable ones; none if regions do not matter
        self._by_name: dict[str, _Candidate] = {}
        self._by_node: dict[Node, _Candidate] = {}
        self._turn = self._offset = secrets.randbits(30)  # spreads clients over equally good nodes
        self._paused_until = 0.0
        self._has_writable_seed = self._reaches_members = self._probe_succeeded = False
        self._all_probes = _Backoff()  # applies until a probe succeeds

    def set_topology(self, topology: Topology) -> None:
        if not self._region_is_given and self._home not in topology.regions:
            self._home, self._home_source = topology.region, topology.source
        home = {node: member for node, member in topology.members.items()
                if member.region == self._home and member.reachable and is_safe_member(topology.source, node)}
        self._home_members = list(home) if self._region_is_given or len(topology.regions) > 1 else []
        by_node = self._by_node = {node: self._by_node.get(node) or _Candidate(node)
                                   for node, member in home.items() if member.owns_data}
        self._by_name = {home[node].name: candidate for node, candidate in by_node.items()}
        if not topology.read_only:
            self._note_writable(topology.source)

    def preferred(self) -> list[Node]:
        """The nodes that a failover should try before it leaves the home region."""
        if self._region_is_given:
            return self._home_members
        if not self._has_writable_seed or not self._home_members:
            return []
        return self._home_members if self._reaches_members else [self._home_source]

    @property
    def has_choice(self) -> bool:
        """Whether a routing table could make a difference."""
        return self._has_writable_seed and self._reaches_members and len(self._by_name) > 1

    def choose(self, route: Route, table: RoutingTable | None, may_probe: bool, now: float) -> tuple[Node | None, bool]:
        """A node, if one is usable, and whether the caller must probe it first. Without a table, keys are spread."""
        if route.kind in ("none", "change") or not self._has_writable_seed or now < self._paused_until:
            return None, False
        probes = may_probe and (self._probe_succeeded or now >= self._all_probes.until)
        by_name, offset = self._by_name, self._offset + os.getpid()  # forked workers differ too

        def usable_of(names: list[str]) -> list[_Candidate]:
            return [each for each in map(by_name.get, names)
                    if each and (each.verified or (probes and now >= each.probes.until))]

        if table and (usable := usable_of(table.replicas_of(route.key))):
            position = offset if route.kind == "read" and table.reads_any else 0
        elif not (usable := usable_of(list(by_name))):
            return None, False
        elif route.kind == "pinned":
            position = offset
        else:
            position = self._turn = self._turn + 1
        chosen = usable[position % len(usable)]
        if chosen.verified:
            return chosen.node, False
        # The probe counts as failed until it succeeds, so that concurrent requests do not repeat it.
        chosen.probes.extend(now)
        self._all_probes.extend(now)
        return chosen.node, True

    def is_verified(self, node: Node) -> bool:
        candidate = self._by_node.get(node)
        return candidate is not None and candidate.verified

    def report_probe(self, seen: Topology) -> bool:
        """Takes the response to a probe, and returns whether its source may get requests."""
        self._probe_succeeded = True
        if seen.read_only or seen.is_isolated:
            return False
        self._note_writable(seen.source)
        return True

    def report_response(self, node: Node, read_only: bool, now: float) -> None:
        if read_only:
            self.report_failure(node, now)
        elif (candidate := self._note_writable(node)) and candidate.probes.failures:
            candidate.probes = _Backoff()

    def report_failure(self, node: Node, now: float) -> None:
        """Suspends the node for five seconds, and twice as long after each further failure."""
        if candidate := self._by_node.get(node):
            candidate.verified = False
            if now >= candidate.probes.until:
                candidate.probes.extend(now)

    def report_change(self, now: float) -> None:
        """Pauses routing, because only the node that changed the metadata is sure to know the new bucket or index."""
        self._paused_until = now + METADATA_SPREAD_SECONDS

    def _note_writable(self, node: Node) -> _Candidate | None:
        if not self._has_writable_seed and node in self._seeds:
            self._has_writable_seed = True
        if candidate := self._by_node.get(node):
            candidate.verified = self._reaches_members = True
        return candidate
