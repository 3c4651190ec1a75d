"""The course of a soak: set-up, rounds of events under load, and the final checks."""
import contextlib
import threading
import time

import applications
import checks
import events
from copies import Backups, Mirror
from deployment import MEMORY_MIB, MEMTABLE_MIB
from ledger import Read
from report import Failure, Repeater

BACKUP_PAUSE = 30
CALLS_MIN = 10


class Scenario:
    def __init__(self, cluster, plan, options):
        self.cluster, self.plan, self.options, self.report = cluster, plan, options, cluster.report
        self.applications = [applications.ALL[name](cluster, options) for name in options.applications]
        self.strong_buckets = [each.name for each in self.applications if each.strong]
        self.backups = Backups(cluster)

    def run(self):
        self.deploy()
        mirrors = [Mirror(each) for each in self.applications if each.watched]
        with self.repeating([(f"the mirror of {each.application.name}", each.step, 0.5) for each in mirrors]):
            self.run_rounds()
            self.report.say("the applications have stopped")
            for mirror in mirrors:
                self.expect(f"the mirror of {mirror.application.name} is exact", mirror.differences)
        self.check_calls()
        self.expect("the replicas are equal", self.differing_replicas)
        self.expect("the disk keeps its bound", self.disk_problems)
        self.expect("doctor reports nothing", lambda: checks.doctor_is_silent(self.cluster.doctor()))
        self.report.say(f"peak memory {max(each.peak_memory for each in self.cluster.running()) >> 20} MiB; "
                        f"files {sum(map(self.stored_bytes, self.cluster.running())) >> 20} MiB "
                        f"for {self.live_bytes() >> 20} MiB of values")
        self.restart_all()
        for region in self.cluster.regions:
            self.check_data(region)
            self.check_indexes(region)
        self.check_nodes()
        self.cluster.close()
        self.backups.check_restore(self.applications)

    def deploy(self):
        self.cluster.bootstrap(self.plan.founders)
        if len(self.cluster.regions) > 1:
            self.cluster.insist("bucket", "defaults", "regions=eu:3,us:3")
        self.cluster.wait_redundant()
        self.report.say("the cluster serves")
        self.cluster.insist("bucket", "set", "uploads", "quota=256KiB")
        for application in self.applications:
            application.deploy()
        self.cluster.wait_redundant(self.strong_buckets)
        self.check_data()

    @contextlib.contextmanager
    def repeating(self, jobs):
        threads = [Repeater(self.report, *job) for job in jobs]
        try:
            yield
        finally:
            for thread in threads:
                thread.ending.set()
        for thread in threads:
            thread.join()

    def expect(self, what, check):
        self.report.guard(what, lambda: self.cluster.wait(what, check))

    def run_rounds(self):
        jobs = [(each.name, each.step, 1 / self.options.rate) for each in self.applications]
        jobs.append(("backups", self.backups.step, BACKUP_PAUSE))
        if "peak_disk" not in self.cluster.skipped:
            jobs.append(("peak disk", lambda: self.report.check("peak disk", self.disk_problems()), 5))
        with self.repeating(jobs):
            self.cluster.wait("the first backup", lambda: [] if self.backups.completed else ["none is complete"])
            began = time.monotonic()
            for number, each in enumerate(self.plan.rounds, 1):
                if not self.options.no_pauses:
                    time.sleep(max(began + each.start - time.monotonic(), 0))
                self.report.say(f"round {number} of {len(self.plan.rounds)}, with {each.shards} shards")
                self.run_round(each)

    def run_round(self, current):
        follow_ups = {}

        def run_event(event):
            self.report.say(f"{event} begins")
            machines = [self.cluster.machines[name] for name in event.nodes]
            follow_ups[event] = getattr(events, event.kind)(self.cluster, event, *machines)
            self.report.say(f"{event} has ended")

        if "bank" in self.strong_buckets:
            self.cluster.insist("bucket", "set", "bank", f"shards={current.shards}")
        threads = [threading.Timer(event.delay, self.report.guard, [str(event), lambda event=event: run_event(event)])
                   for event in current.events]
        for thread in threads:
            thread.daemon = True
            thread.start()
        for thread in threads:
            thread.join()
        if len(follow_ups) < len(threads):
            raise Failure(f"an event did not end; doctor reports {checks.doctor_is_silent(self.cluster.doctor())}")
        self.cluster.wait_redundant(self.strong_buckets)
        self.report.say("redundancy has returned")
        for follow_up in filter(None, map(follow_ups.get, current.events)):
            follow_up()
            self.cluster.wait_redundant(self.strong_buckets)
        self.check_data()
        self.check_nodes()

    def restart_all(self):
        """Afterwards, reads show what is on the volumes."""
        self.report.say("all nodes are killed and started")
        machines = self.cluster.running()
        for machine in machines:
            machine.kill()
        for machine in machines:
            machine.launch()
        self.cluster.wait_ready(*machines)
        self.cluster.wait_redundant(self.strong_buckets)

    def check_data(self, region=None):
        """While an application writes, only its own region is sure to have all its writes."""
        for each in self.applications:
            began = time.monotonic()
            contents = self.cluster.retry("a scan", lambda: each.contents(self.cluster, region or each.region))
            self.report.check(f"the writes to {each.name}", each.check(contents, Read(began, time.monotonic())))

    def check_indexes(self, region):
        for each in self.applications:
            if each.indexed:
                began = time.monotonic()
                contents = self.cluster.retry("a query", lambda: each.indexed_contents(self.cluster, region))
                self.report.check(f"the index of {each.name}", each.check(contents, Read(began, time.monotonic())))

    def check_nodes(self):
        bound = self.cluster.contacts()[0].metric("ouro_memory_bound_bytes")
        for name, machine in self.cluster.machines.items():
            self.report.check(f"{name} keeps its memory bound", checks.memory(machine.peak_memory, bound, MEMORY_MIB))
            self.cluster.check_log(machine)

    def check_calls(self):
        for each in self.applications:
            required = [call for call in each.calls if checks.had_quorum(call, self.cluster.outages)]
            self.report.check(f"{each.name} made progress", ["too few calls"] * (len(required) < CALLS_MIN))
            self.report.say(f"{each.name}: {len(each.calls)} calls, {sum(bool(call.error) for call in each.calls)} "
                            f"failed; {len(required)} had a quorum, and took at most "
                            f"{max((call.ended - call.began for call in required), default=0):.1f} s")

    def differing_replicas(self):
        return [f"arcs differ: {node['arcs']}"
                for node in self.cluster.document("/v1/anti-entropy")["nodes"] if node["differing_arcs"]]

    def live_bytes(self):
        return sum(each.live_bytes for each in self.applications if not each.strong)

    @staticmethod
    def stored_bytes(machine):
        return sum(status.st_size for status in machine.files("data").values())

    def disk_problems(self):
        return [problem for region in self.cluster.regions for problem in checks.disk(
            [self.stored_bytes(each) for each in self.cluster.region(region) if each.process],
            self.live_bytes(), MEMTABLE_MIB)]
