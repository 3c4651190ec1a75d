"""Events and checks that need a capability which Ouro lacks. Every run prints them as skipped."""

# The soak has these checks. `--pending NAME` runs one; deleting its entry turns it on for good.
DISABLED = {
    "first_copy": "a mirror's first copy meets faults too: the snapshot of a watch is lost with its leader",
}

# These must be written together with the capability.
UNWRITTEN = (
    "a mirror learns of expiry in an eventual bucket, and resumes after a long outage: buckets keep no history",
    "the bank is restored to 100 random moments, under clock skew: there is no point-in-time restore",
    "a mirror behind a trigger equals the table: there are no DynamoDB streams",
)


def skipped(enabled):
    """The checks that a run omits, by name."""
    return {name: text for name, text in DISABLED.items() if name not in enabled}
