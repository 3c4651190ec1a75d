"""Compares the replication verdict with the copies on the replicas, and with the success of requests."""
import collections
import contextlib
import time

from deployment import Deployment
from machine import Machine
from report import Failure

NOTICE_SECONDS = 20  # for the verdict to notice a fault, on a busy machine
BUCKET = "verdict"


class VerdictAudit:
    """Its keys are never read, so only hints and anti-entropy bring them to a replica that has missed them."""

    def __init__(self, cluster: Deployment) -> None:
        self.cluster = cluster
        self.written: list[float] = []  # when each key was acknowledged
        self.checked = 0
        self.states: collections.Counter[str] = collections.Counter()
        self.failing_since: dict[str, float] = {}  # by node, while it said that all arcs are available

    def step(self) -> None:
        node, asked = self.cluster.contacts()[0], time.monotonic()
        state = "no response"
        with contextlib.suppress(Failure):
            state = node.request("GET", "/v1/overview").json()["replication"]["arcs"]["state"]
            if state == "full":
                self.check_copies(node, asked - NOTICE_SECONDS)
        self.states[state] += 1
        since, self.failing_since = self.failing_since.get(node.name, asked), {}
        try:
            node.request("PUT", f"/v1/kv/{BUCKET}/{len(self.written)}", "x")
            self.written.append(time.monotonic())
        except Failure as failure:
            if state not in ("no response", "unavailable"):
                self.failing_since = {node.name: since}
                self.cluster.report.check("requests succeed while all arcs are available",
                                          [f"{state}: {failure}"] * (asked - since > NOTICE_SECONDS))

    def check_copies(self, node: Machine, before: float) -> None:
        """Each key once, and older ones in turn, because a replica may have lost them since."""
        due = sum(at < before for at in self.written)
        for key in [self.states["full"] % due, *range(self.checked, due)] if due else []:
            copies = node.request("GET", f"/v1/debug/key/{BUCKET}/{key}").json()["replicas"]
            self.cluster.report.check("fully replicated arcs have every older write", [
                f"{copy['node']} lacks key {key}" for copy in copies
                if copy["role"] == "primary" and copy.get("live") == []])
            self.checked = max(self.checked, key + 1)

    def finish(self) -> None:
        def problems() -> list[str]:
            verdict = self.cluster.document("/v1/overview")["replication"]
            return [verdict["sentence"]] * (verdict["state"] != "full")

        self.cluster.expect("the cluster is fully replicated", problems)
        self.check_copies(self.cluster.contacts()[0], time.monotonic() - NOTICE_SECONDS)
        self.cluster.report.say(f"verdicts: {dict(self.states)}; {self.checked} keys were on all their replicas")
