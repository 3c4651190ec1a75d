"""Which cluster a client belongs to. It has no I/O."""
from collections.abc import Mapping


def is_cluster_bound(options: Mapping[str, object]) -> bool:
    """Whether a write has an ETag, a context or a lease, which mean something else in another cluster."""
    return any(map(options.get, ("if_match", "context", "lease")))


def _without_founding(cluster: str) -> str:
    return cluster.partition(".")[0]


class ClusterIdentity:
    """The cluster of the first seed that responded. Thread-safe without a lock."""

    def __init__(self) -> None:
        self.generation = 0  # how many clusters the client has left
        self._ids: dict[int, str] = {}  # by generation, because an attempt can outlast its cluster

    def id(self, generation: int) -> str:
        """CLUSTER or CLUSTER.FOUNDING. Empty if it is not known yet."""
        return self._ids.get(generation, "")

    def needs_verification(self, generation: int, is_seed: bool) -> bool:
        """Whether a new connection must show its cluster before it gets a request.

        Nodes before release 0.6.0 ignore Ouro-Cluster, and one can take over any address.
        """
        return not is_seed or bool(self.id(generation))

    def observe(self, seen: str, generation: int, is_seed: bool) -> bool:
        """Takes the id in the response to a request of `generation`. Returns whether it is the client's cluster."""
        own = self._ids.setdefault(generation, seen) if is_seed and seen else self.id(generation)
        if not own or generation != self.generation:
            return False
        if own == _without_founding(seen):
            own = self._ids[generation] = seen
        return seen in (own, _without_founding(own))

    def leave(self, generation: int) -> bool:
        """Leaves the cluster of `generation`. False if the client has left it already."""
        if generation != self.generation:
            return False
        self.generation = generation + 1
        return True
