"""What happens to which node and when, as a pure function of the seed."""
import dataclasses
import random

ROUND_SECONDS = 64
SATURATE_EVERY = 3  # of the rounds whose events may overlap others
HOME, REMOTE = "eu", "us"
TABLE_SHARDS = (2, 4, 8)  # in each third of a run
DESTRUCTIVE = ("death", "wiped_volume", "late_volume", "flipped_bit", "shortened_log")
RESIZING = ("grow", "shrink")
ON_DESTINATION = ("replaced_destination", "undone_accidents")  # an undo needs the share that the other takes away
EXCLUSIVE = (DESTRUCTIVE, RESIZING, ON_DESTINATION)  # a round has at most one kind of each
DOUBLE = ("two_deaths", "death_beside_cache", "two_bad_values", "bad_value_and_death", "corruption_beside_cache")
# Beside a second fault, the replicas with room may be no majority, and a shard may then trim its history.
ALONE = (*DOUBLE, "full_disk", "runaway_stream", "long_outage")
UNTARGETED = ("key_rotation", "full_quota", "heavy_tenant", "region_cut", "two_bad_values", "bad_value_and_death",
              *ON_DESTINATION, "runaway_stream")
# The remote region has only as many nodes as replicas, so it cannot lose one. Cut off, it cannot correct a clock.
AT_HOME = ("death", "shrink", "two_deaths", "death_beside_cache", "blocked_port", "burst", "clock_skew",
           "corruption_beside_cache", "impatient_clients")
KINDS = (*ALONE, *DESTRUCTIVE, *RESIZING, "key_rotation", "full_quota", "heavy_tenant", "burst", "conversion",
         *ON_DESTINATION, "region_cut", "slow_disk", "hung_disk", "crash_loop", "cut", "blocked_port",
         "narrow_link", "clock_skew", "impatient_clients", "rolling_restart")
FULL_SECONDS = ROUND_SECONDS * ((len(KINDS) + len(ALONE) + 1) // 2)  # the shortest run that has every kind


@dataclasses.dataclass(frozen=True)
class Event:
    kind: str
    nodes: tuple
    delay: int  # seconds from the start of its round
    seconds: int  # the shortest duration of a fault that the soak ends
    seed: int  # for the event's own choices

    def __str__(self):
        return " ".join((self.kind, *self.nodes))


@dataclasses.dataclass(frozen=True)
class Round:
    """Events that overlap. A round starts only once redundancy has returned after the previous one."""
    start: int  # its earliest second
    shards: int  # to which the growing bucket is raised at the start
    table_shards: int  # the same for the table's bucket
    events: tuple
    crash_delay: int  # seconds from its start until the follower and the active trigger are killed
    saturated: bool  # by the tenants of flood.py

    @property
    def resizes(self):
        return any(event.kind in RESIZING for event in self.events)


@dataclasses.dataclass(frozen=True)
class Schedule:
    regions: dict  # of all machines, by name
    founders: tuple
    rounds: tuple
    cloud_disks: bool  # the nodes run on the disk model of bench/


def may_overlap(one, other):
    if one == other or one in ALONE or other in ALONE:
        return False
    return not any(one in group and other in group for group in EXCLUSIVE)


def pairs(rng, kinds):
    """Deals one shuffled deck after another, so that all kinds occur. One without a partner occurs alone."""
    while True:
        deck, dealt = rng.sample(kinds, len(kinds)), []
        while deck:
            first = next((kind for kind in deck if kind in sum(EXCLUSIVE, ())), deck[0])  # these have less choice
            partners = [kind for kind in deck + rng.sample(kinds, len(kinds)) if may_overlap(first, kind)]
            dealt.append([first, *partners[:1]])
            deck = [kind for kind in deck if kind not in dealt[-1]]
        yield from rng.sample(dealt, len(dealt))


def assign_nodes(rng, kinds, regions, members):
    """Returns a round's events, no two of which share a node, and the members afterwards."""
    events, free = [], list(members)
    spare = [name for name in regions if name not in members]
    delays = rng.sample([0, rng.randint(0, 5)], 2)
    for kind in sorted(kinds, key=KINDS.index):  # a rolling restart is last, and takes the nodes that are left
        if kind in RESIZING:
            kind = "grow" if spare else "shrink"
        if kind in UNTARGETED:
            nodes = []
        elif kind == "grow":
            nodes = spare
        elif kind == "long_outage" and REMOTE in regions.values():  # three nodes have no fallback node
            nodes = [rng.choice([name for name in free if regions[name] == REMOTE])]
        elif kind == "rolling_restart":
            nodes = rng.sample(free, len(free))
        else:
            nodes = [rng.choice([name for name in free if regions[name] == HOME or kind not in AT_HOME])]
        if kind == "two_deaths":
            others = [name for name in free if name not in nodes]
            nodes.append(rng.choice([name for name in others if regions[name] == REMOTE] or others))
        if kind in RESIZING:
            members = sorted(set(members) ^ set(nodes))
        free = [name for name in free if name not in nodes]
        events.append(Event(kind, tuple(nodes), delays.pop(), rng.randint(10, 35), rng.getrandbits(32)))
    return tuple(events), members


def draw(seed, seconds, kinds=KINDS, shards=64, saturate_every=SATURATE_EVERY):
    """Odd seeds have one region, and even seeds two. One machine is a spare, so the cluster grows before it shrinks."""
    rng = random.Random(seed)
    layout = [HOME] * 5 if seed % 2 else [HOME] * 4 + [REMOTE] * 3
    regions = {f"n{number}": region for number, region in enumerate([*layout, HOME], 1)}
    founders = members = tuple(regions)[:-1]
    kinds = sorted({"cut" if kind == "region_cut" and REMOTE not in layout else kind for kind in kinds})
    count, doublings, rounds = max(seconds // ROUND_SECONDS, 1), shards.bit_length() - 1, []
    for number, pair in zip(range(count), pairs(rng, kinds)):
        events, members = assign_nodes(rng, pair, regions, members)
        remaining = doublings * (count - 1 - number) // count
        table_shards = TABLE_SHARDS[(len(TABLE_SHARDS) * (number + 1) - 1) // count]
        earlier = sum(each.events[0].kind not in ALONE for each in rounds)
        saturated = pair[0] not in ALONE and saturate_every > 0 and earlier % saturate_every == 0
        rounds.append(Round(number * ROUND_SECONDS, shards >> remaining, table_shards, events, rng.randint(0, 20),
                            saturated))
    return Schedule(regions, founders, tuple(rounds), cloud_disks=seed % 4 >= 2)
