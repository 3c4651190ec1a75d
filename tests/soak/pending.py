"""Events and checks that need a capability which Ouro lacks. Every run prints them as skipped."""

# The soak has these checks. `--pending NAME` runs one; deleting its entry turns it on for good.
DISABLED = {
    "sick_node_out": "a node whose disk hangs or that keeps crashing is taken out: the autopilot sees only liveness",
    "crash_report": "doctor reports a node that has crashed repeatedly: it does not count crashes",
    "peak_disk": "the disk bound also holds during overwrites: the collection of value files is unbounded",
}

# These must be written together with the capability.
UNWRITTEN = (
    "bursts of the largest batches and table reads keep the memory bound: only burst_test.py sends them",
    "a light tenant does not slow a heavy one: only bench/tenants.py measures it",
    "a flipped bit on two replicas of a shard, or beside a death: only the simulator draws these pairs",
    "a node that most peers cannot reach is taken out: the autopilot sees only liveness",
    "healing beside a w=1 bucket, a second death or a death in another region: a refusal stops all rebuilding",
    "doctor reports slow syncs, the mark, and a cluster that deaths have shrunk: it has no such advice",
    "a new node gets its share of each strong bucket: shards are not balanced by bucket",
    "a mirror learns of expiry in an eventual bucket, and resumes after a long outage: buckets keep no history",
    "the bank is restored to 100 random moments, under clock skew: there is no point-in-time restore",
    "a mirror behind a trigger equals the table: there are no DynamoDB streams",
    "a bucket is converted under faults: there is no conversion between kinds of bucket",
)


def skipped(enabled):
    """The checks that a run omits, by name."""
    return {name: text for name, text in DISABLED.items() if name not in enabled}
