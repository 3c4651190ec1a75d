"""Every attempted write of a bucket, and what a read may therefore return. Pure: callers supply the times."""
import collections
import dataclasses
import math

EXPIRY_SLACK = 60  # seconds by which a value may outlive its TTL: a shard's clock stops while it has no leader


@dataclasses.dataclass
class Write:
    """Until it is acknowledged or rejected, it may take effect at any time after it began."""
    value: object  # None deletes; an amount in Counters
    began: float
    ttl: float = math.inf
    acknowledged: float = math.inf
    rejected: bool = False


@dataclasses.dataclass(frozen=True)
class Read:
    """When data was read from the cluster."""
    began: float
    ended: float
    restored: float = 0  # when a backup's data was read again; values expire until then


class Ledger:
    """One thread writes, one write at a time, and any thread may check."""

    def __init__(self):
        self.writes = collections.defaultdict(list)

    def begin(self, key, value, now, ttl=None):
        self.writes[key].append(Write(value, now, ttl or math.inf))
        return self.writes[key][-1]

    def split(self, key, read):
        """The writes that the read must reflect, and those that it may."""
        writes = [write for write in self.writes.get(key, ()) if write.began <= read.ended and not write.rejected]
        certain, possible = [], []
        for write in writes:
            (certain if write.acknowledged < read.began else possible).append(write)
        return certain, possible

    def check_key(self, key, values, read):
        """The problems of a read that returned these siblings."""
        allowed = self.allowed(key, read)
        if all(value in allowed for value in values or [self.absent]):
            return []
        return [f"{key} is {values or 'absent'}, but the writes allow only {allowed}"]

    def check(self, contents, read):
        """The problems of a whole copy, which maps keys to their siblings."""
        return [problem for key in sorted({*self.writes, *contents})
                for problem in self.check_key(key, contents.get(key, []), read)]


class Registers(Ledger):
    """Keys whose writes replace each other."""
    absent = None

    def allowed(self, key, read):
        certain, possible = self.split(key, read)
        values = set() if certain else {None}
        for write in certain[-1:] + possible:
            if read.began <= write.acknowledged + write.ttl + EXPIRY_SLACK:
                values.add(write.value)
            if max(read.ended, read.restored) >= write.began + write.ttl - 1:  # expiry times are rounded to seconds
                values.add(None)
        return values


class Counters(Ledger):
    """Keys whose writes add up, each at most once."""
    absent = 0

    def allowed(self, key, read):
        certain, possible = self.split(key, read)
        total = sum(write.value for write in certain)
        return range(total + sum(min(write.value, 0) for write in possible),
                     total + sum(max(write.value, 0) for write in possible) + 1)
