"""Events that are two faults in themselves. Each has a round of its own, and otherwise is like those of events.py."""
import random
from collections.abc import Callable

import events
import healing
from applications import Cache, Thumbnails
from deployment import Deployment
from machine import Machine
from schedule import HOME, Event

FLIPS = 12  # so that some hit live values in arcs whose only copy of the cache is on the same node


def two_deaths(cluster, event, first, second):
    """The second node keeps its volume and returns. From another region, it must not delay the first one's rebuild."""
    with events.dead(cluster, event, first), events.down(cluster, second):
        if second.region == first.region:
            healing.expect_refusal(cluster, "too_many_down")
        else:
            cluster.expect("the home region heals", lambda: healing.not_rebuilt(cluster, first))


def death_beside_cache(cluster, event, machine):
    """A bucket with w=1 delays only the removal. The node returns with the writes that it alone may have."""
    def finish():
        cache.check_and_drop()
        healing.clear_mark(cluster)

    cache = Cache.for_event(cluster, event)
    cluster.expect_reported(cache.name, "bucket_blocks_removal")
    with cluster.repeating((cache.name, cache.step, 0.5)):
        cluster.expect_reported("mark", "autopilot_marked")
        with events.down(cluster, machine):
            cluster.expect("the cluster heals beside w=1", lambda: healing.not_rebuilt(cluster, machine))
            healing.expect_refusal(cluster, "marked")
    return finish


def corruption_beside_cache(cluster: Deployment, event: Event, machine: Machine) -> Callable[[], None]:
    """A bucket with n=1 must neither stop the repair of the others, nor lose a key to it."""
    def flip() -> object:
        return machine.flip_bit(rng.choice(machine.finished_files("data", ".val")), rng)

    rng, cache = random.Random(event.seed), Thumbnails.for_event(cluster, event)
    cluster.insist("node", "compact", machine.name)
    with cluster.outage(machine.name):
        events.wait_repaired(cluster, {machine: [cluster.retry("a bit flips", flip) for _ in range(FLIPS)]})
    cache.check_and_drop()
    return lambda: events.acknowledge_corruption(cluster, machine)


def two_replicas(cluster, rng):
    """Of a shard that has large values."""
    voters = rng.choice(cluster.document("/v1/shards/customers")["shards"])["voters"]
    return rng.sample([machine for machine in cluster.region(HOME) if machine.name in voters], 2)


def corrupt_values(cluster, rng, *machines):
    """Encryption hides where a value is, so every value file of the shards gets a flipped bit.

    That is no outage: each value has a good copy, so every call must succeed."""
    flipped = {machine: cluster.retry("bits flip", lambda: [
        machine.flip_bit(path, rng) for path in machine.finished_files("strong", ".val")]) for machine in machines}
    events.wait_repaired(cluster, flipped)
    return lambda: events.acknowledge_corruption(cluster, *machines)


def two_bad_values(cluster, event):
    rng = random.Random(event.seed)
    return corrupt_values(cluster, rng, *two_replicas(cluster, rng))


def bad_value_and_death(cluster, event):
    rng = random.Random(event.seed)
    corrupt, dying = two_replicas(cluster, rng)
    with events.dead(cluster, event, dying):
        return corrupt_values(cluster, rng, corrupt)
