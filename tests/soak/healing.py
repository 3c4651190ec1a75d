"""What the events expect of the autopilot, and the one refusal at which the operator must step in."""
import shlex
import time

import checks
from harness import AUTOPILOT
from schedule import REMOTE

STUCK_SECONDS = 25  # longer than down_after, after which the autopilot may abort a change by itself


def wait_removed(cluster, machine):
    cluster.wait(f"the autopilot removes {machine.name}", lambda: [
        "it is a member" for member in cluster.document("/v1/cluster")["members"] if member["name"] == machine.name])


def not_rebuilt(cluster, machine, reasons=()):
    return checks.rebuilt(machine.name, cluster.document(AUTOPILOT), cluster.document("/v1/cluster"), reasons)


def not_taken_out(cluster, machine):
    """A sick node's replicas are rebuilt, unless its region or the round's other event justifies a refusal."""
    reasons = ["too_few_nodes"] * (machine.region == REMOTE) + ["change_stuck"] * cluster.round.resizes
    if cluster.failing() - {machine.name}:
        reasons += ["too_many_down", "too_few_nodes", "sole_copy", "receiver_down", "change_stuck"]
        if checks.waits_for_majority(machine.name, cluster.document("/v1/cluster"), cluster.advice()):
            return []
    return not_rebuilt(cluster, machine, reasons)


def expect_refusal(cluster, reason):
    cluster.expect(f"the autopilot refuses with {reason}", lambda: [] if reason in (
        each["reason"] for each in cluster.document(AUTOPILOT)["refusals"]) else ["it does not"])


def clear_mark(cluster):
    if cluster.document(AUTOPILOT)["marked"]:
        cluster.insist("cluster", "autopilot", "unmark")
        cluster.wait("the mark is cleared", lambda: ["marked"] * cluster.document(AUTOPILOT)["marked"])


class StuckChanges:
    """If a node loses its disk while it receives the arcs of a resize, the manual has the operator declare it lost."""

    def __init__(self, cluster):
        self.cluster, self.since = cluster, {}

    def step(self):
        cluster, now = self.cluster, time.monotonic()
        dead = [event.nodes[0] for event in cluster.round.events if event.kind == "death"]
        refusals = cluster.retry("the refusals", lambda: cluster.document(AUTOPILOT)["refusals"])
        commands = [each["command"] for each in refusals
                    if each["reason"] == "change_stuck" and (each["node"] in dead or each["node"].startswith("old-"))]
        self.since = {command: self.since.get(command, now) for command in commands}
        for command, since in self.since.items():
            if now - since > STUCK_SECONDS:
                cluster.report.say(f"the change is stuck, so the operator runs: {command}")
                cluster.insist(*shlex.split(command)[1:], "--yes")
                self.since[command] = now
