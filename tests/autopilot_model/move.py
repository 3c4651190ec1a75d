"""Automatic changes (P3, P9 to P12), for one write of one arc. A read with r + w > n must find the write or fail.

A node is a letter, and a list is a string with "|" between regions. A node applies an epoch only when a step needs
that, since a newer view only rejects more. Witnesses and anti-entropy only add copies, and are left out.
So are writes that count a hint, which a read may miss.
"""
from collections import namedtuple
from dataclasses import dataclass
from functools import cache
from itertools import combinations, product

NONE = frozenset()
NEVER = 99
Epoch = namedtuple("Epoch", "phase old new")
# partial: receivers that omitted a region. settled: the epoch at which each node of `absent` did so.
# taking: None, or the (source, heir, epoch) of a hand-over in progress.
State = namedtuple("State", "epoch views copies covered partial settled taking")


@cache
def nodes(owners):
    return frozenset(owners) - {"|"}


@cache
def subsets(among, size=None):
    sizes = range(len(among) + 1) if size is None else [size]
    return [frozenset(some) for each in sizes for some in combinations(sorted(among), each)]


def minimal(sets):
    return [some for some in sets if not any(other < some for other in sets)]


def majority(among):
    return len(among) // 2 + 1


def text(some):
    return "".join(sorted(some))


@dataclass(eq=False)
class Move:
    lists: str  # The arc's successive owners.
    r: int = 0  # 0: a majority.
    w: int = 0
    scope: str = "global"  # Or "local", in the first region.
    absent: str = "a"  # The nodes that are dead or sick when they are taken out. They may resume at any moment.
    down: str = ""  # These never take a step.
    aborted: bool = False  # The second change is a rollback from read_new.
    weak: str = None

    def __post_init__(self):
        lists = self.lists.split()
        self.epochs = [Epoch("before", lists[0], lists[0])]
        for old, new in zip(lists, lists[1:]):
            self.epochs += [Epoch("write_both", old, new), Epoch("read_new", old, new), Epoch("after", new, new)]
        if self.aborted:
            del self.epochs[3]
        self.names = text(nodes("".join(lists)))
        self.first = State(0, (0,) * len(self.names), NONE, NONE, NONE, (NEVER,) * len(self.absent), None)

    def is_done(self, s):
        return s.epoch == len(self.epochs) - 1

    @cache
    def applied(self, views, some, epoch):
        return tuple(max(view, epoch) if node in some else view for node, view in zip(self.names, views))

    @cache
    def accepting(self, views, epoch):
        """The nodes whose fence admits a request of that epoch."""
        return frozenset(node for node, view in zip(self.names, views)
                         if node not in self.down and (view <= epoch or self.weak == "unfenced-replicas"))

    @cache
    def counted(self, owners):
        return nodes(owners.split("|")[0] if self.scope == "local" else owners)

    def votes(self, quorum, among, spans_regions=False):
        """least_quorum() in quorum_needs.cpp."""
        return majority(among) if not quorum or (spans_regions and self.scope == "local") else min(quorum, len(among))

    def fault(self, s):
        for view, (phase, old, new) in enumerate(self.epochs[:s.epoch + 1] if s.copies else ()):
            asked = self.counted(new if phase == "read_new" else old)
            lacks_one = any(node not in asked and view < at for node, at in zip(self.absent, s.settled))
            if self.w == 1 and lacks_one and self.weak != "read-without-absent":
                continue  # absent_replica() in quorum.cpp
            missing = (asked & self.accepting(s.views, view)) - s.copies
            if self.scope == "global" and self.weak != "partial-receiver-counts":
                missing -= s.partial
            if len(missing) >= self.votes(self.r, asked):
                return f"a read of {text(missing)} in view {view} misses the write"
        return None

    def has_sources(self, epoch, told, omitted=NONE):
        """source_quorums() and excused_owners()."""
        excused = nodes(epoch.old if self.weak == "excuse-any-owner" else epoch.new + self.absent)
        for part in {*epoch.old.split("|"), epoch.old}:
            among = nodes(part)
            if among & omitted:
                continue
            needed = max(majority(among), len(among) + 1 - self.votes(self.w, among, "|" in part))
            if 1 < needed == len(among) and among & excused:
                needed -= 1
                if among - excused - told:
                    return False
            if len(among & told) < (1 if self.weak == "no-arc-waits" else needed):
                return False
        return True

    @cache
    def sources(self, epoch, omitted):
        return minimal([told for told in subsets(nodes(epoch.old) - omitted - nodes(self.down))
                        if self.has_sources(epoch, told, omitted)])

    def is_confirmed(self, epoch, aware):
        """ConfirmationRule::is_met()."""
        whole, regions = nodes(epoch.old), [nodes(part) for part in epoch.old.split("|")]
        outgoing = whole - nodes(epoch.new)
        relies_on_all = self.r == 1 and self.weak != "strict-r1-unconfirmed"

        def excess(among, spans_regions):
            least = 1 if relies_on_all else min(2, len(among))
            return len(among - aware) - max(min(self.votes(self.r, among, spans_regions), majority(among)), least)

        changed = [part for part in regions if part & outgoing and self.weak != "own-region-unconfirmed"]
        if any(excess(part, False) >= 0 for part in changed):
            return False
        if len(regions) == 1 or excess(whole, True) < 0 or outgoing <= aware:
            return True
        elsewhere = sum(len(part) for part in regions if part & aware)
        writes = majority(whole) if self.weak == "ignore-global-w" else self.votes(self.w, whole, True)
        return ((excess(whole, True) == 0 or self.weak == "any-number-unaware")
                and (elsewhere < min(majority(whole), writes) or self.weak == "omit-any-region"))

    @cache
    def confirmations(self, epoch):
        up = nodes(epoch.old) - nodes(self.down)
        return minimal([some for some in subsets(up) if self.is_confirmed(epoch, some)])

    @cache
    def write_quorums(self, epoch):
        old, new = (subsets(among, self.votes(self.w, among)) for among in map(self.counted, epoch[1:]))
        return minimal(sorted({one | other for one, other in product(old, new)}, key=text))

    def steps(self, s):
        # Cases with nodes that stay down only ask whether the change ends.
        for view in range(s.epoch + 1) if not s.copies and not self.down else ():
            for some in filter(self.accepting(s.views, view).issuperset, self.write_quorums(self.epochs[view])):
                yield (f"{text(some)} acknowledge in view {view}",
                       s._replace(copies=some, views=self.applied(s.views, some, view)))
        yield from self.change_steps(s)
        if self.w == 1:
            yield from self.hand_over_steps(s)
            yield from self.settle_steps(s)

    def change_steps(self, s):
        epoch = self.epochs[s.epoch]
        receivers = nodes(epoch.new) - nodes(epoch.old) - s.covered if epoch.phase == "write_both" else NONE
        for node in sorted(receivers):
            remote = [nodes(part) for part in epoch.new.split("|") if node not in part]
            for omitted in [NONE, *remote]:
                for told in self.sources(epoch, omitted):
                    yield f"{node} pulls from {text(told)}", s._replace(
                        views=self.applied(s.views, told | {node}, s.epoch), covered=s.covered | {node},
                        copies=s.copies | {node} if told & s.copies else s.copies,
                        partial=s.partial | {node} if omitted else s.partial)
        if receivers or self.is_done(s):
            return
        phase = self.epochs[s.epoch + 1].phase
        for aware in self.confirmations(epoch) if phase == "after" else [NONE]:
            yield (f"view {s.epoch + 1} is {phase}" + (f", confirmed by {text(aware)}" if aware else ""),
                   s._replace(epoch=s.epoch + 1, covered=NONE, views=self.applied(s.views, aware, s.epoch)))

    def hand_over_steps(self, s):
        """hand_over.cpp. A write with w=1 has set the mark, so one heir is enough."""
        if s.taking:
            node, heir, view = s.taking
            yield f"the hand-over of {node} fails", s._replace(taking=None)
            if heir in self.accepting(s.views, view) or self.weak == "unfenced-heir":
                yield f"{heir} has taken it from {node}", s._replace(taking=None, copies=s.copies - {node} | {heir})
            return
        for view, (phase, old, new) in enumerate(self.epochs[:s.epoch + 1] if len(s.copies) == 1 else ()):
            heirs = self.counted(new if phase == "read_new" else old) & self.accepting(s.views, view)
            if self.weak != "outgoing-heir":
                heirs &= nodes(new)
            for node, heir in product((s.copies & self.accepting(s.views, view)) - nodes(old + new), sorted(heirs)):
                yield (f"{node} asks {heir} to take the arc in view {view}",
                       s._replace(taking=(node, heir, view), views=self.applied(s.views, node + heir, view)))

    def settle_steps(self, s):
        """The command Settled, in apply_holders.cpp."""
        _, old, new = self.epochs[s.epoch]
        for index, node in enumerate(self.absent):
            if node in self.down or s.settled[index] != NEVER or node in old:
                continue
            if node in new:
                allowed = self.weak == "settle-while-returning"
            else:
                allowed = node not in s.copies or self.weak == "settle-with-data"
            if allowed:
                yield f"{node} settles", s._replace(settled=s.settled[:index] + (s.epoch,) + s.settled[index + 1:],
                                                    views=self.applied(s.views, node, s.epoch))
