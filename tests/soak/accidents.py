"""An operator destroys a followed bucket by mistake, and undoes that. The event is like those of events.py."""
import random
import time

import checks
from application import Application, digest
from deployment import WAIT_SECONDS_MAX, Deployment
from harness import run_ouro
from schedule import HOME, Event


class Notes(Application):
    """Every write has a new key, so each that is lost shows."""
    properties = "conflict=lww history=1h"
    accidents = ("drop", "truncate", "rollback")

    def step(self) -> None:
        key = f"k{len(self.calls)}"
        self.write({key: digest(key.encode())}, lambda: self.bucket.put(key, key.encode(), self.write_options()))

    def check_call(self, call: checks.Call) -> list[str]:
        rejected = call.error.startswith(("restoring", "attempt_too_old"))
        return [] if rejected and checks.outages_during(call, self.cluster.accidents) else super().check_call(call)

    def stored(self) -> set[str]:
        """Takes no snapshot, because the bucket is a default one after a drop."""
        return self.cluster.retry(f"{self.name} is scanned", lambda: {
            item.key.decode() for item in self.bucket.scan(consistency=self.consistency)})

    def acknowledged(self, since: float, until: float) -> set[str]:
        return {key for key, writes in self.ledger.writes.copy().items() for write in writes
                if since <= write.began and write.acknowledged <= until}


class Invoices(Notes):
    properties = "conflict=strong shards=2 history=1h"
    accidents = ("drop", "rollback")  # a strong bucket cannot be truncated


def destroy(cluster: Deployment, words: list[str]) -> bool:
    """Whether the command has promised that the follower saved everything. A repetition destroys a second time."""
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while True:  # a refusal has changed nothing
        done = run_ouro(*words, *cluster.flags(), timeout=WAIT_SECONDS_MAX)
        if b"nothing was deleted" not in done.stderr or time.monotonic() > deadline:
            break
        time.sleep(1)
    if done.returncode == 0 and b"follower" not in done.stderr.partition(b"warning")[2]:
        return True
    cluster.report.say(f"ouro {words[0]} {words[1]} exited with {done.returncode}: {done.stderr.decode()}")
    if done.returncode:
        cluster.insist(*words)
    return False


def destroy_and_undo(cluster: Deployment, notes: Notes, accident: str) -> None:
    follower, since = cluster.follower, time.monotonic()
    restore = ["backup", "restore", *follower.destination, "--bucket", notes.name, "--yes", "--at"]
    expected = notes.stored()
    saved = follower.wait_saved(notes.name)
    words = [*restore, saved] if accident == "rollback" else ["bucket", accident, notes.name, "--yes"]
    with cluster.during(cluster.accidents, notes.name):
        complete = destroy(cluster, words)
    ended = time.monotonic()
    if complete:
        remaining = notes.stored() - notes.acknowledged(since, cluster.accidents[-1].began)
        expected |= notes.acknowledged(since, ended) - remaining
        saved = [each["to"] for each in follower.listed(notes.name) if follower.from_text(each["from"]) < ended][-1]
    time.sleep(2)
    replaced = notes.acknowledged(ended, time.monotonic())
    with cluster.during(cluster.accidents, notes.name):
        cluster.insist(*restore, saved)
    found = cluster.retry(f"{notes.name} is read", lambda: notes.contents(cluster, HOME))
    cluster.report.check(f"the {accident} of {notes.name} is undone", checks.undone(set(found), expected, replaced))
    cluster.report.say(f"the {accident} of {notes.name} was undone, with {len(expected)} keys")


def undone_accidents(cluster: Deployment, event: Event) -> None:
    """Buckets are dropped, truncated and rolled back under writes, and each time restored to the end of their log."""
    if not cluster.follower:
        cluster.report.say("no follower runs for these applications, so nothing is destroyed")
        return
    rng = random.Random(event.seed)
    for kind in rng.sample([Notes, Invoices], 2):
        notes = kind.for_event(cluster, event)
        with cluster.repeating((notes.name, notes.step, 0.1)):
            for accident in rng.sample(kind.accidents, len(kind.accidents)):
                destroy_and_undo(cluster, notes, accident)
        cluster.follower.wait_saved(notes.name)  # the last restore has brought back the history too
        cluster.insist("bucket", "drop", notes.name, "--yes")
