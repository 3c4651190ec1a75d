"""Which cluster a client belongs to. It has no I/O."""
from collections.abc import Mapping


def is_cluster_bound(options: Mapping[str, object]) -> bool:
    """Whether a write has an ETag, a context or a lease, which mean something else in another cluster."""
    return any(map(options.get, ("if_match", "context", "lease")))


class ClusterIdentity:
    """The cluster of the first seed that responded. Thread-safe without a lock."""

    def __init__(self) -> None:
        self.generation = 0  # how many clusters the client has left
        self._ids: dict[int, str] = {}  # by generation, because an attempt can outlast its cluster

    def id(self, generation: int) -> str:
        """CLUSTER.FOUNDING. Empty if it is not known yet."""
        return self._ids.get(generation, "")

    def observe(self, seen: str, generation: int, is_seed: bool) -> bool:
        """Takes the id in the response to a request of `generation`. Returns whether it is the client's cluster."""
        own = self._ids.setdefault(generation, seen) if is_seed and seen else self.id(generation)
        return seen == own and generation == self.generation

    def leave(self, generation: int) -> bool:
        """Leaves the cluster of `generation`. False if the client has left it already."""
        if generation != self.generation:
            return False
        self.generation = generation + 1
        return True
