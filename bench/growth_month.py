"""Ages nodes on a fast clock under a constant live set, and checks that disk, memory and metadata level off."""
import contextlib
import dataclasses
import json
import statistics
from collections.abc import Sequence

from growth_clock import FastClock
from growth_nodes import Cluster, Server, temporary_cluster
from growth_workloads import BUCKET, WORKLOADS, Mixed, connect, verify

DAY = 86_400
ROUNDS, ROUND_SECONDS = 4, 600  # all within the hour for which nodes keep idempotency records
RESTART_DAYS = 3
ARCS = 4
STEP = 2  # a node that misses five seconds no longer trusts its clock to drop data
SETTLE_SECONDS = 30
SERVING_SECONDS, SERVING_STEP = 1320, 0.25  # of a strong bucket in each night
# The last third of the days against the middle one. Steady growth from nothing gives at least 1.5.
GROWTH_MAX = 1.2
CACHE_RATIO_MAX = 2
KIB, MIB = 2**10, 2**20
# Growth that is allowed in addition, because sizes change in steps.
SLACK = {"table bytes": 4 * KIB, "disk bytes": 256 * KIB, "resident bytes": 4 * MIB,
         "context bytes": 8, "new epochs": 2}
PEAK_SLACK = SLACK | {"disk bytes": MIB}


@dataclasses.dataclass(frozen=True)
class Plan:
    days: int
    keys: int  # of each of the three kinds in a round
    nodes: int
    quick: bool
    flags: Sequence[str]


class AgingCluster:
    """Runs one workload, a day at a time."""

    def __init__(self, cluster: Cluster, workload: Mixed, plan: Plan) -> None:
        self.cluster, self.workload, self.plan = cluster, workload, plan
        self.clock = FastClock(cluster.root)
        cluster.environment = self.clock.environment
        self.is_strong = workload.properties.get("conflict") == "strong"
        self.server = cluster.bootstrap(1 if self.is_strong else plan.nodes, ARCS)[0]
        with connect(self.server) as client:
            workload.create(client)
        self.epoch = 0

    def run_day(self, day: int) -> dict[str, float]:
        """Returns the sizes after the day's last round."""
        midnight = self.clock.now() + DAY
        for number in range(day * ROUNDS, (day + 1) * ROUNDS):
            if (number + 1) % ROUNDS != 0:
                self.clock.jump(ROUND_SECONDS)
            else:  # long enough for a steady time, and a sync barrier after it
                self.clock.run(ROUND_SECONDS, STEP, self.keep_up)
            with connect(self.server) as client:
                bucket = client.bucket(BUCKET)
                verify(self.workload, bucket, self.workload.run_round(self.server, bucket, number, self.plan.keys))
        self.clock.run(SETTLE_SECONDS, STEP, self.keep_up)
        sizes = self.measure()
        if (day + 1) % RESTART_DAYS == 0:
            self.restart(day // RESTART_DAYS)
        if self.is_strong:
            self.serve()
        self.clock.jump(midnight - self.clock.now())
        return sizes

    def keep_up(self) -> None:
        """This request passes through both event loops of a node."""
        for server in self.cluster.servers:
            server.request("GET", "/v1/cluster")

    def serve(self) -> None:
        """A shard keeps receipts and events by its serving time, which excludes jumps. A lease measures it."""
        path = f"/v1/leases/{BUCKET}"
        path += "/" + json.loads(self.server.request("POST", path, json.dumps({"ttl": DAY}).encode()))["lease"]
        while DAY - self.server.document(path)["remaining_ms"] / 1000 < SERVING_SECONDS:
            self.clock.run(SERVING_SECONDS / 10, SERVING_STEP)
        self.server.request("DELETE", path)

    def restart(self, number: int) -> None:
        server = self.cluster.servers[number % len(self.cluster.servers)]
        (server.kill if number % 2 == 0 else server.stop)()
        server.launch()
        self.cluster.wait(server.is_ready, f"{server.name} restarts")

    def measure(self) -> dict[str, float]:
        server, database = self.server, "strong" if self.is_strong else "data"
        if self.plan.quick:
            server.command("node", "compact", server.name)
        sizes = {"table bytes": server.metric(f'ouro_storage_table_bytes{{db="{database}"}}')}  # with value files
        if not self.plan.quick:  # without a compaction, a varying part of the data is only in the write-ahead log
            sizes["disk bytes"] = directory_bytes(server)
            sizes["resident bytes"] = server.metric("process_resident_memory_bytes")
        with connect(server) as client:  # the context of an absent key is the clock of its arc
            sizes["context bytes"] = len(client.bucket("unused").get("absent").context)
        epoch = server.document("/v1/cluster")["epoch"]
        sizes["new epochs"], self.epoch = epoch - self.epoch, epoch
        return sizes


def directory_bytes(server: Server) -> int:
    total = 0
    for path in server.directory.rglob("*"):
        with contextlib.suppress(FileNotFoundError):  # a compaction has removed it
            total += path.stat().st_blocks * 512
    return total


def check_level(name: str, size: str, daily: Sequence[float]) -> bool:
    """Prints the peak and the median of each third of the days, and returns whether both level off."""
    thirds = [daily[len(daily) * i // 3:len(daily) * (i + 1) // 3] for i in range(3)]
    passed = True
    for statistic, (first, middle, last), slack in (
            ("peak", [max(third) for third in thirds], PEAK_SLACK),
            ("median", [statistics.median(third) for third in thirds], SLACK)):
        level = last <= middle * GROWTH_MAX + slack[size]
        print(f"{name:11} {'level' if level else 'RISING':7} {size:15} {statistic:7} "
              f"{first:12,.0f} {middle:12,.0f} {last:12,.0f}", flush=True)
        passed &= level
    return passed


def run(names: Sequence[str], plan: Plan) -> bool:
    """Returns whether every size levels off, and the cache meets its target."""
    passed, stored = True, {}
    print(f"{f'Each third of {plan.days} days':43} {'first':>12} {'middle':>12} {'last':>12}")
    for name in names:
        with temporary_cluster(["--loops", "1", "--memory-mib", "16", *plan.flags]) as cluster:
            aging = AgingCluster(cluster, WORKLOADS[name], plan)
            days = [aging.run_day(day) for day in range(plan.days)]
        for size in days[0]:
            passed &= check_level(name, size, [day[size] for day in days])
            stored[name, size] = statistics.median(day[size] for day in days[plan.days // 3:])
    for size in "table bytes", "disk bytes":
        if {("cache", size), ("bare-cache", size)} <= stored.keys():
            ratio = stored["cache", size] / max(stored["bare-cache", size], 1)
            met = ratio <= CACHE_RATIO_MAX
            print(f"{'cache':11} {'met' if met else 'MISSED':7} {size} against bare-cache: {ratio:.2f} "
                  f"(at most {CACHE_RATIO_MAX})")
            passed &= met
    return passed
