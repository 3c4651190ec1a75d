"""Which nodes have a key, as /v1/ring/routes/BUCKET reports it, and the cache of these tables."""
from dataclasses import dataclass

from ._wire import Json
from ._xxh3 import xxh3

BUCKETS_MAX = 256
RANGES_MAX = 1 << 17
LIFETIME_SECONDS = 60
FETCH_INTERVAL_SECONDS = 5


@dataclass(frozen=True)
class RoutingTable:
    epoch: int
    seed: int
    placement: bytes
    reads_any: bool  # every replica serves reads equally well
    ranges: list[list[str]]  # equal token ranges; each has the names of its replicas, the best for writes first

    @staticmethod
    def from_json(document: Json) -> "RoutingTable":
        names = [str(name) for name in document["nodes"]]
        ranges = [[names[index] for index in replicas] for replicas in document["ranges"]]
        seed = int(document["seed"], 16)
        if not ranges or seed >> 64:
            raise ValueError("the routing table is malformed")
        return RoutingTable(int(document["epoch"]), seed, document["placement"].encode(), document["reads"] == "any",
                            ranges)

    def replicas_of(self, key: bytes) -> list[str]:
        """The empty key stands for leases and locks, which are in the first range."""
        if not key:
            return self.ranges[0]
        hashed = key.partition(self.placement)[0] if self.placement else key
        return self.ranges[xxh3(hashed, self.seed) * len(self.ranges) >> 64]


@dataclass
class _Cached:
    claimed: float
    table: RoutingTable | None = None


class RoutingTables:
    """The tables of recently used buckets, up to BUCKETS_MAX tables or RANGES_MAX ranges. Thread-safe."""

    def __init__(self) -> None:
        self._buckets: dict[str, _Cached] = {}
        self._ranges = 0
        self._allowed = False

    def find(self, bucket: str) -> RoutingTable | None:
        cached = self._buckets.get(bucket)
        return cached.table if cached else None

    def claim_fetch(self, bucket: str, epoch: int, now: float) -> bool:
        """Whether the caller should fetch the table now: it is missing, a minute old, or older than `epoch`."""
        if cached := self._buckets.get(bucket):
            is_current = cached.table and cached.table.epoch >= epoch
            if now < cached.claimed + (LIFETIME_SECONDS if is_current else FETCH_INTERVAL_SECONDS):
                return False
        elif not self._allowed or len(self._buckets) >= BUCKETS_MAX or self._ranges >= RANGES_MAX:
            return False
        self._buckets.setdefault(bucket, _Cached(now)).claimed = now
        return True

    def store(self, bucket: str, table: RoutingTable) -> None:
        if cached := self._buckets.get(bucket):
            cached.table = table
            self._count_ranges()

    def expire(self, allowed: bool, now: float) -> None:
        """Forgets the tables that are no longer fetched. Unless `allowed`, forgets all and claims no more fetches."""
        self._allowed = allowed
        self._buckets = {bucket: cached for bucket, cached in self._buckets.copy().items()
                         if allowed and now < cached.claimed + 2 * LIFETIME_SECONDS}
        self._count_ranges()

    def _count_ranges(self) -> None:
        self._ranges = sum([len(cached.table.ranges) for cached in self._buckets.copy().values() if cached.table])
