"""Events that the cluster's users cause. They are like those of events.py."""
import contextlib
import functools
import random
import subprocess
import time
from collections.abc import Callable

import checks
import events
from applications import Imports, Reports, Runaway, Votes
from burst_clients import VALUES, in_process, item_reader, value_reader
from deployment import Deployment
from flood import ImpatientFlood
from harness import OURO, ouro
from machine import Machine
from report import in_parallel
from schedule import Event

BURST_CLIENTS = checks.CONNECTIONS_MAX // 2  # of each of the two kinds
SMALL_DISK_MIB = 150  # free when a runaway stream begins


def full_quota(cluster, event):
    """One tenant fills its bucket, and can write again after a truncation."""
    rng = random.Random(event.seed)

    def upload():
        cluster.client().bucket("uploads").put(str(rng.random()), rng.randbytes(64 << 10))

    def accepted():
        try:
            upload()
            return ["a write was accepted"]
        except ouro.Error as error:
            return [] if error.code == "quota_exceeded" else [str(error)]

    cluster.expect("a full bucket rejects writes", accepted)
    events.hold_fault(cluster, event, "uploads", "quota_exceeded")
    cluster.insist("bucket", "truncate", "uploads", "--yes")
    cluster.retry("the bucket accepts writes again", upload)


def heavy_tenant(cluster, event):
    """A user writes batches as fast as it can. Its calls must succeed in time, like those of the light users."""
    imports = Imports.for_event(cluster, event)
    in_parallel(imports.load, range(4))
    return imports.check_and_drop


def impatient_clients(cluster: Deployment, event: Event, machine: Machine) -> Callable[[], None]:
    """A user floods one node with batches that it does not wait for. The others' calls must succeed in time."""
    flood = ImpatientFlood.for_event(cluster, event)
    clients = [f"c{number}" for number in range(BURST_CLIENTS)]
    in_parallel(functools.partial(flood.abandon_batches, machine.node.with_token(flood.token)), clients)
    cluster.report.say(f"{flood.stored()} batches of the impatient clients were acknowledged")

    def unserved() -> list[str]:
        flood.step("patient")
        return flood.unserved()

    cluster.expect("the user is served after its flood", unserved)
    return flood.check_and_drop


def runaway_stream(cluster: Deployment, event: Event) -> None:
    """A stream gets more than the disks have room for: two images of each write, which compress to half at best."""
    runaway = Runaway.for_event(cluster, event)
    with events.small_disks(cluster, SMALL_DISK_MIB, *cluster.running()):
        for _ in range(SMALL_DISK_MIB * checks.MIB // runaway.item_bytes_max):
            runaway.put_largest(runaway.key())
            if runaway.calls[-1].error:  # the run has failed
                break
        time.sleep(event.seconds)
    runaway.check_and_drop()


def burst(cluster, event, machine):
    """Clients ask one node for more than its memory bound at once, in the largest batches and table reads."""
    reports = Reports.for_event(cluster, event)
    large = cluster.client().bucket("large")
    for number in range(VALUES):
        value = reports.rng.randbytes(checks.VALUE_MAX)
        cluster.retry("a large value is written", lambda: large.put(str(number), value))

    def timed(read):
        count = reports.call("a batch", read)
        return 0 if isinstance(count, ouro.Error) else count

    def unserved():
        counts = in_parallel(lambda read: read(), clients)
        cluster.report.say(f"the burst got {sum(counts[::2])} values and {sum(counts[1::2])} items")
        return [] if any(counts[::2]) and any(counts[1::2]) else ["one kind of request got nothing"]

    def finish():
        reports.check_and_drop()
        cluster.insist("bucket", "truncate", "large", "--yes")

    node, clients = (machine.url, cluster.ca_file), []
    with contextlib.ExitStack() as stack:
        for _ in range(BURST_CLIENTS):
            values = stack.enter_context(in_process(value_reader, *node, cluster.token))
            items = stack.enter_context(in_process(item_reader, *node, reports.aws_keys(cluster), reports.name))
            clients += [values, functools.partial(timed, items)]
        cluster.expect("the burst is served", unserved)
    return finish


def conversion(cluster, event, machine):
    """Counters become strong while they are in use. The command and a node are killed under the lock."""
    votes = Votes.for_event(cluster, event)
    words = ["bucket", "convert", votes.name, "conflict=strong", *cluster.strong_placement, "--yes"]

    def interrupt():
        with subprocess.Popen([OURO, *words, *cluster.flags()], text=True, stdout=subprocess.DEVNULL,
                              stderr=subprocess.PIPE) as command:
            while command.poll() is None and not votes.is_locked():
                time.sleep(0.1)
            time.sleep(votes.rng.uniform(0, 1))
            command.kill()
            return [command.stderr.read()] if command.wait() > 0 else []

    with cluster.repeating((votes.name, votes.step, 0.2)):
        with cluster.during(cluster.conversions, votes.name):
            cluster.wait("the conversion begins", interrupt)
            with events.down(cluster, machine):
                time.sleep(2)  # for a step that the command had already requested
                if votes.is_locked():
                    cluster.report.say("the conversion was interrupted")
                    cluster.expect_reported(votes.name, "conversion_unfinished")
            cluster.insist(*words)
        cluster.retry("the bucket is strong", lambda: cluster.document(f"/v1/shards/{votes.name}"))
    for _ in range(votes.keys):
        votes.step()
    return votes.check_and_drop
