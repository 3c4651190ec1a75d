"""The course of a soak: set-up, rounds of events under load, and the final checks."""
import threading
import time

import applications
import checks
import double_faults
import events
import healing
import pending
import tenant_events
from copies import Backups, Mirror
from deployment import MEMORY_MIB, MEMTABLE_MIB
from report import in_parallel

BACKUP_PAUSE = 60
CALLS_MIN = 10
REPORTED_CRASHES = 3


def event_function(kind):
    return next(getattr(module, kind) for module in (events, double_faults, tenant_events) if hasattr(module, kind))


class Scenario:
    def __init__(self, cluster, plan):
        self.cluster, self.plan, self.options, self.report = cluster, plan, cluster.options, cluster.report
        self.applications = [applications.ALL[name](cluster) for name in self.options.applications]
        self.backups = Backups(cluster)

    def run(self):
        """Only a failed set-up ends the run. A cluster that does not heal ends the rounds."""
        cluster = self.cluster
        self.deploy()
        mirrors = [Mirror(each) for each in self.applications if each.watched]
        with cluster.repeating(*((f"the mirror of {each.application.name}", each.step, 2) for each in mirrors)):
            if "first_copy" in pending.skipped(self.options.pending):
                self.check_mirrors(mirrors)
            with cluster.repeating(*self.workloads()):
                self.report.guard("all rounds run", self.run_rounds)
            cluster.round = None
            if not self.backups.completed:
                self.backups.step()
            self.report.say("the applications have stopped")
            self.check_mirrors(mirrors)
        self.check_calls()
        cluster.expect("the replicas are equal", self.differing_replicas)
        cluster.expect("the disk keeps its bound", self.disk_problems)
        cluster.expect("doctor reports nothing", lambda: checks.doctor_is_silent(cluster.doctor()))
        self.report.say(f"peak memory {max(each.peak_memory for each in cluster.running()) >> 20} MiB; "
                        f"files {sum(map(self.stored_bytes, cluster.running())) >> 20} MiB "
                        f"for {self.live_bytes() >> 20} MiB of values")
        self.report.guard("the cluster restarts", self.restart_all)
        cluster.close()
        self.backups.check_restore(self.applications)

    def deploy(self):
        self.cluster.bootstrap(self.plan.founders)
        if len(self.cluster.regions) > 1:
            self.cluster.insist("bucket", "defaults", "regions=eu:3,us:3")
        self.cluster.wait_redundant()
        self.report.say("the cluster serves")
        self.cluster.insist("bucket", "set", "uploads", "quota=256KiB")
        in_parallel(lambda each: each.deploy(), self.applications)
        self.cluster.strong_buckets = [each.name for each in self.applications if each.strong]
        self.cluster.wait_redundant()

    def workloads(self):
        jobs = [(each.name, each.step, 1 / self.options.rate) for each in self.applications]
        jobs.append(("backups", self.backups.step, BACKUP_PAUSE))
        self.check_data()  # measures the live data
        jobs.append(("peak disk", lambda: self.report.check("peak disk", self.disk_problems()), 5))
        return jobs

    def run_rounds(self):
        began = time.monotonic()
        for number, each in enumerate(self.plan.rounds, 1):
            if not self.options.no_pauses:
                time.sleep(max(began + each.start - time.monotonic(), 0))
            self.report.say(f"round {number} of {len(self.plan.rounds)}, with {each.shards} shards")
            self.run_round(each)

    def run_events(self, current):
        """Returns their follow-ups."""
        follow_ups = {}

        def run_event(event):
            self.report.say(f"{event} begins")
            machines = [self.cluster.machines[name] for name in event.nodes]
            follow_ups[event] = event_function(event.kind)(self.cluster, event, *machines)
            self.report.say(f"{event} has ended")

        threads = [threading.Timer(event.delay, self.report.guard, [str(event), lambda event=event: run_event(event)])
                   for event in current.events]
        for thread in threads:
            thread.daemon = True
            thread.start()
        for thread in threads:
            thread.join()
        return [(event, follow_ups[event]) for event in current.events if follow_ups.get(event)]

    def run_round(self, current):
        cluster = self.cluster
        cluster.round = current
        if "bank" in cluster.strong_buckets:
            cluster.insist("bucket", "set", "bank", f"shards={current.shards}")
        with cluster.repeating(*[("stuck changes", healing.StuckChanges(cluster).step, 5)] * current.resizes):
            follow_ups = self.run_events(current)
            cluster.wait_redundant()
        self.report.say("redundancy has returned")
        for event, follow_up in follow_ups:
            self.report.guard(f"the steps after {event}", follow_up)
            cluster.wait_redundant()
        if crashed := [each for each in cluster.running() if each.kills >= REPORTED_CRASHES]:
            events.rolling_restart(cluster, None, *crashed)  # doctor reports crashes until the next shutdown
            cluster.wait_redundant()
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
        self.report.guard("redundancy returns after the restart", self.cluster.wait_redundant)
        for region in self.cluster.regions:
            self.check_data(region)
        self.check_nodes()

    def check_data(self, region=None):
        """While an application writes, only its own region is sure to have all its writes."""
        in_parallel(lambda each: each.verify(self.cluster, region or each.region), self.applications)

    def check_mirrors(self, mirrors):
        for mirror in mirrors:
            self.cluster.expect(f"the mirror of {mirror.application.name} is exact", mirror.differences)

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
