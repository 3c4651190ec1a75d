"""The mark, the fences and the proof (P5, P6, P9), for one write of one arc."""
from collections import namedtuple
from itertools import combinations

NONE = frozenset()
NODES = frozenset(range(5))
# outs: in order, one for each epoch. views: the oldest view of each node, as of the last removal.
# proof: None, or (node, rounds left, nodes still to ask).
State = namedtuple("State", "outs views copies written marked wiped removed proof")


class Removal:
    """An owner and a fallback node are taken out at any moment and removed, and one disk is wiped.

    The first three nodes that are not out own the arc, and the next is its fallback node. Moves copy nothing, so only
    the proof protects the write. A node may resume with an old view even after its removal.
    """
    first = State((), (0,) * len(NODES), NONE, False, False, NONE, NONE, None)

    def __init__(self, victims, weak=None):
        self.victims, self.weak = victims, weak
        self.rounds = {"remove-on-timer": 0, "proof-in-one-round": 1}.get(weak, 2)

    def fault(self, s):
        return "only removed nodes have the write" if s.copies and s.copies <= s.removed else None

    def is_done(self, s):
        return len(s.removed) == len(self.victims)

    def steps(self, s):
        for node in self.victims:
            if node not in s.outs:
                yield f"{node} is taken out", s._replace(outs=s.outs + (node,), proof=None)
        if not s.marked and not s.written and not s.removed:
            yield "the mark is set", s._replace(marked=True)
        for node in s.copies if s.written else NODES:
            if s.written and not s.wiped:
                yield f"{node} is wiped", s._replace(wiped=frozenset({node}), copies=s.copies - {node})
            for view in range(self.oldest_view(s, node), len(s.outs) + 1):
                holders = sorted(NODES.difference(s.outs[:view]))[:4]
                if s.written:
                    yield from self.hand_overs(s, node, holders[:3])
                elif node in holders:
                    yield from self.writes(s, node, view, holders)
        yield from self.proof_steps(s)

    def oldest_view(self, s, node):
        if s.proof:
            victim, rounds, pending = s.proof
            if node in self.to_ask(s, victim) and (rounds < self.rounds or node not in pending):
                return len(s.outs)
        return s.views[node]

    def writes(self, s, node, view, holders):
        for other in holders:
            if other == node:
                accepts = s.marked or self.weak == "no-mark"
            else:
                accepts = self.oldest_view(s, other) <= view or self.weak == "no-fence"
            if accepts:
                copies = frozenset({node, other})
                yield f"{sorted(copies)} acknowledge in view {view}", s._replace(written=True, copies=copies)

    def hand_overs(self, s, node, owners):
        if node not in owners:  # The delivery of a hint is not fenced.
            heirs = sorted(set(owners) - s.wiped - s.removed)
            for some in combinations(heirs, 1 if self.weak == "hint-to-one-owner" else 2):
                yield f"{node} passes it to {list(some)}", s._replace(copies=s.copies - {node} | set(some))

    def to_ask(self, s, victim):
        return NODES.difference(s.removed, s.outs if self.weak == "proof-skips-out-members" else (victim,))

    def proof_steps(self, s):
        if s.proof is None:
            for node in set(s.outs) - s.removed if not s.marked else ():
                yield f"the proof for {node} begins", s._replace(proof=(node, self.rounds, self.to_ask(s, node)))
            return
        victim, rounds, pending = s.proof
        owners = set(sorted(NODES.difference(s.outs))[:3])
        if rounds == 0 and (not s.marked or self.weak == "mark-checked-early"):
            views = tuple(self.oldest_view(s, node) for node in sorted(NODES))
            yield f"{victim} is removed", s._replace(removed=s.removed | {victim}, views=views, proof=None)
        for node in pending - s.wiped if rounds else ():
            if node in s.copies and owners & s.wiped:
                continue
            left = pending - {node}
            proof = (victim, rounds, left) if left else (victim, rounds - 1, self.to_ask(s, victim))
            copies = s.copies | owners if node in s.copies else s.copies
            yield f"{node} responds", s._replace(proof=proof, copies=copies)
