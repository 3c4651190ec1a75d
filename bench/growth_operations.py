"""The operations on many keys. To add one, write a function that returns measure(), and list it in OPERATIONS."""
import dataclasses
import functools
import itertools
import json
import pathlib
import statistics
import time
from collections.abc import Callable, Sequence

from growth_data import BUCKET, Dataset, send_batch
from growth_meter import Meter
from growth_nodes import STEP_SECONDS_MAX, TRANSFER_SECONDS_MAX, Cluster, Failure, Server, temporary_cluster

ARCS = 4  # the fewest for four nodes
UNTHROTTLED = ("--loops", "1", "--scrub-mib-per-second", "0", "--transfer-mib-per-second", "0",
               "--background-priority", "recovery")
SECONDS_PER_KEY_MAX = 0.005
MISSED_ONE_IN = 50
DOT_LOG_MIB = 1
DOT_LOG_TRIM_SECONDS = 16  # until entries have left the journal and the trimmer has seen them
PURGE_QUIET_SECONDS = 3
IDLE_READ_BYTES = 64 << 10  # more than an idle node reads from /proc in that time
LONG_KEY_BYTES = 4000
BACKUP_BUCKETS = 20
SMALL_BUCKET, SMALL_BUCKET_KEYS = "small", 10
WAL_BYTES = 'ouro_storage_log_bytes_total{db="data"}'
KEYS_FETCHED = "ouro_anti_entropy_repaired_keys_total"
DOTS_TRIMMED = "ouro_dots_trimmed_total"


@dataclasses.dataclass
class Cost:
    """Totals of one run, in seconds, bytes and keys."""
    seconds: float
    receiver_cpu: float
    source_cpu: float
    read: float  # from files, by all nodes, except for one pass over the files that a purge replaces
    sent: float  # between all nodes
    written: float  # to the receivers' write-ahead logs
    fetched: float  # keys, by the receivers' anti-entropy
    memory: float  # the largest rise of a node's resident memory
    purge: float = 0  # written by the old owners, which rewrite their files without the arcs that have left


def fill(cluster: Cluster, data: Dataset, buckets: Sequence[str] = (BUCKET,)) -> None:
    """Loads the keys, and waits until every replica has them in table files."""
    data.load(cluster.contact(), buckets=buckets)
    for server in cluster.running():
        server.command("hints", "sync", server.name)
    cluster.contact().command("node", "compact")


def table_files(servers: Sequence[Server]) -> dict[pathlib.Path, int]:
    return {path: path.stat().st_size for server in servers for path in server.directory.glob("data/*.sst")}


def wait_for_purge(cluster: Cluster, old_owners: Sequence[Server]) -> None:
    """Nodes report that they have begun to remove their former arcs. They have finished once they stop reading."""
    def is_quiet() -> bool:
        meter = Meter(old_owners)
        time.sleep(PURGE_QUIET_SECONDS)
        meter.sample()
        return all(meter.used([server]).read < IDLE_READ_BYTES for server in old_owners)

    cluster.wait(lambda: not any(server.document("/v1/cluster")["change"] or server.repair_status()["arcs_to_hand_over"]
                                 for server in old_owners), "the purge begins")
    cluster.wait(is_quiet, "the purge ends", TRANSFER_SECONDS_MAX)


def measure(cluster: Cluster, data: Dataset, receivers: Sequence[Server], start: Callable[[], object],
            is_done: Callable[[], bool], old_owners: Sequence[Server] = ()) -> Cost:
    """Measures from start() until is_done(), then verifies the receivers' replicas.

    The purge of `old_owners` may begin before or after is_done(), so reads are counted until it has ended."""
    def total(series: str) -> float:
        return sum(server.metric(series) for server in receivers if server.pid() is not None)

    def poll() -> bool:
        done = is_done()
        meter.sample()
        return done

    written, fetched, tables = total(WAL_BYTES), total(KEYS_FETCHED), table_files(old_owners)
    meter, began = Meter(cluster.servers), time.monotonic()
    start()
    cluster.wait(poll, "the operation ends", STEP_SECONDS_MAX + data.count * SECONDS_PER_KEY_MAX)
    used, receiver_cpu = meter.used(cluster.servers), meter.used(receivers).cpu
    cost = Cost(time.monotonic() - began, receiver_cpu, used.cpu - receiver_cpu, used.read, meter.sent(),
                total(WAL_BYTES) - written, total(KEYS_FETCHED) - fetched, used.peak)
    if old_owners:
        wait_for_purge(cluster, old_owners)
        meter.sample()
        replaced = sum(size for path, size in tables.items() if not path.exists())
        cost.read, cost.purge = meter.used(cluster.servers).read - replaced, meter.used(old_owners).written
    for server in receivers:
        data.verify(server)
    return cost


def measure_staged(cluster: Cluster, data: Dataset, receivers: Sequence[Server],
                   old_owners: Sequence[Server] = ()) -> Cost:
    plan = cluster.plan()
    return measure(cluster, data, receivers, lambda: cluster.commit(plan), cluster.is_stable, old_owners)


def set_bucket(cluster: Cluster, *properties: str) -> None:
    cluster.contact().command("bucket", "set", BUCKET, *properties)


def join(cluster: Cluster, data: Dataset) -> Cost:
    old_owners = cluster.bootstrap(3, ARCS)
    fill(cluster, data)
    return measure_staged(cluster, data, [cluster.stage_join()], old_owners)


def leave(cluster: Cluster, data: Dataset) -> Cost:
    *staying, leaving = cluster.bootstrap(4, ARCS)
    fill(cluster, data)
    cluster.contact().command("cluster", "leave", leaving.name)
    return measure_staged(cluster, data, staying)


def replace(cluster: Cluster, data: Dataset) -> Cost:
    *_, victim = cluster.bootstrap(3, ARCS)
    fill(cluster, data)
    return measure_staged(cluster, data, [cluster.stage_replacement(victim)])


def rebuild(cluster: Cluster, data: Dataset) -> Cost:
    """A node starts with corrupt table files."""
    *_, victim = cluster.bootstrap(3, ARCS)
    fill(cluster, data)
    victim.stop()
    for table in victim.directory.glob("data/*.sst"):
        table.write_bytes(b"\xff" * 64)
    return measure(cluster, data, [victim], victim.launch, victim.is_ready)


def overflow_dot_logs(cluster: Cluster) -> None:
    """Rewrites one long key in each arc until the arc's dot log is truncated. That adds almost no data."""
    keys: dict[int, bytes] = {}
    numbers = itertools.count()
    while len(keys) < ARCS:
        key = str(next(numbers)).zfill(LONG_KEY_BYTES)
        keys[cluster.contact().document(f"/v1/ring/locate/filler/{key}")["arc"]] = key.encode()
    operations = b",".join(b'{"op":"put","bucket":"filler","key":"%b"}' % key for key in keys.values())
    rewrites = (DOT_LOG_MIB << 20) // LONG_KEY_BYTES + 1
    trimmed = {server: server.metric(DOTS_TRIMMED) for server in cluster.running()}
    for _ in range(rewrites):
        send_batch(cluster.contact(), operations, ARCS)

    def is_truncated(server: Server) -> bool:
        status = server.repair_status()
        counted = server.metric(DOTS_TRIMMED) - trimmed[server] + status["log_rows"]
        return counted >= rewrites * ARCS and status["log_bytes"] <= DOT_LOG_MIB << 20

    time.sleep(DOT_LOG_TRIM_SECONDS)
    cluster.wait(lambda: all(map(is_truncated, trimmed)), "the dot logs are truncated")


def catch_up(cluster: Cluster, data: Dataset, delete: bool) -> Cost:
    """A node returns after scattered changes that neither hints nor the dot log can give it."""
    *sources, absent = cluster.bootstrap(3, ARCS)
    fill(cluster, data)
    # A start rewrites whatever is left in the dot journal, which would count as a cost of catching up.
    cluster.wait(lambda: all(each.metric(DOTS_TRIMMED) >= data.count for each in cluster.servers),
                 "the dot journals are trimmed")
    cluster.contact().command("node", "compact")
    cluster.contact().command("hints", "pause")
    absent.stop()
    data.change(cluster.contact(), range(0, data.count, MISSED_ONE_IN), delete)
    overflow_dot_logs(cluster)
    return measure(cluster, data, [absent], absent.launch,
                   lambda: absent.is_ready() and not any(each.repair_status()["differing_arcs"] for each in sources))


def raise_n(cluster: Cluster, data: Dataset) -> Cost:
    servers = cluster.bootstrap(3, ARCS)
    set_bucket(cluster, "n=2")
    cluster.wait(cluster.is_stable, "the bucket is configured")
    fill(cluster, data)
    return measure(cluster, data, servers, lambda: set_bucket(cluster, "n=3"), cluster.is_stable)


def add_region(cluster: Cluster, data: Dataset) -> Cost:
    cluster.bootstrap(1, ARCS)
    remote = cluster.stage_join("--region", "remote")
    cluster.commit(cluster.plan())
    cluster.wait(cluster.is_stable, "the region is added")
    fill(cluster, data)
    return measure(cluster, data, [remote], lambda: set_bucket(cluster, "regions=default:1,remote:1", "scope=local"),
                   cluster.is_stable)


def expect(what: str, found: int, expected: int) -> None:
    if found != expected:
        raise Failure(f"{what}: {found:,} instead of {expected:,}")


def backup(cluster: Cluster, data: Dataset) -> Cost:
    """The keys are spread over buckets with one, two and three replicas."""
    server, = cluster.bootstrap(1, ARCS)
    buckets = [f"{BUCKET}{number}" for number in range(BACKUP_BUCKETS)]
    for n in (1, 2):
        server.command("bucket", "set", buckets[n], f"n={n}")
    fill(cluster, data, buckets)

    def create() -> None:
        report = json.loads(server.command("backup", "create", cluster.root / "backups", "--json"))
        expect("keys in the backup", report["keys"], data.count)

    return measure(cluster, data, [], create, lambda: True)


def fill_with_small_bucket(cluster: Cluster, data: Dataset) -> Server:
    """One node with the dataset, and a bucket whose size does not depend on it."""
    server, = cluster.bootstrap(1, ARCS)
    puts = (b'{"op":"put","bucket":"%b","key":"%d"}' % (SMALL_BUCKET.encode(), key) for key in range(SMALL_BUCKET_KEYS))
    send_batch(server, b",".join(puts), SMALL_BUCKET_KEYS)
    fill(cluster, data)
    return server


def remove_bucket(cluster: Cluster, data: Dataset, command: str) -> Cost:
    server = fill_with_small_bucket(cluster, data)
    cost = measure(cluster, data, [], lambda: server.command("bucket", command, SMALL_BUCKET, "--yes"),
                   lambda: int(server.repair_status()["swept_keys_total"]) == SMALL_BUCKET_KEYS)
    data.verify(server)
    return cost


def export(cluster: Cluster, data: Dataset) -> Cost:
    server = fill_with_small_bucket(cluster, data)

    def run() -> None:
        expect("exported keys", server.command("export", SMALL_BUCKET).count(b"\n"), SMALL_BUCKET_KEYS)

    return measure(cluster, data, [], run, lambda: True)


def restore(cluster: Cluster, data: Dataset) -> Cost:
    """Replaces the keys of the small bucket. `truncate` measures the removal of the old ones."""
    server, backups = fill_with_small_bucket(cluster, data), cluster.root / "backups"
    server.command("backup", "create", backups)
    server.command("node", "compact")  # new files, of which nothing is cached

    def run() -> None:
        report = json.loads(server.command("backup", "restore", backups, "--bucket", SMALL_BUCKET, "--yes", "--json"))
        expect("restored keys", report["keys"], SMALL_BUCKET_KEYS)

    return measure(cluster, data, [], run, lambda: True)


@dataclasses.dataclass(frozen=True)
class Operation:
    """An operation and what it needs, as multiples of the dataset."""
    run: Callable[[Cluster, Dataset], Cost]
    moved: float  # what must reach the receivers
    scanned: float  # one pass over the affected arcs on each source and receiver
    flags: Sequence[str] = ()
    rewritten: float = 0  # what the old owners keep of the files that they purge

    def cost(self, keys: int, flags: Sequence[str]) -> Cost:
        with temporary_cluster([*UNTHROTTLED, *self.flags, *flags]) as cluster:
            return self.run(cluster, Dataset(keys))


SMALL_DOT_LOG = ("--dot-log-mib", str(DOT_LOG_MIB))
SMALL_CACHE = ("--memory-mib", "4")  # so that a second pass reads the files again
FEW_PLACES = 0.02
OPERATIONS = {
    "join": Operation(join, moved=0.75, scanned=1.5, rewritten=2.25),
    "leave": Operation(leave, moved=0.75, scanned=1.5),
    "replace": Operation(replace, moved=1, scanned=2),
    "rebuild": Operation(rebuild, moved=1, scanned=4),  # the second source is only compared
    "missed-puts": Operation(functools.partial(catch_up, delete=False), 1 / MISSED_ONE_IN, 2, SMALL_DOT_LOG),
    "missed-deletes": Operation(functools.partial(catch_up, delete=True), 1 / MISSED_ONE_IN, 2, SMALL_DOT_LOG),
    "raise-n": Operation(raise_n, moved=1, scanned=2),
    "add-region": Operation(add_region, moved=1, scanned=2),
    "backup": Operation(backup, moved=0, scanned=0.75, flags=SMALL_CACHE),  # a limit of 1.5 passes
    "drop": Operation(functools.partial(remove_bucket, command="drop"), 0, FEW_PLACES),
    "truncate": Operation(functools.partial(remove_bucket, command="truncate"), 0, FEW_PLACES),
    "export": Operation(export, 0, FEW_PLACES),
    "restore": Operation(restore, 0, FEW_PLACES),
}

STORED_BYTES = 230  # of a key with its value, metadata and index entry
HEADROOM = 2
PURGE_HEADROOM = 1.5  # so that a second rewrite fails
DIGEST_SHARE = 0.01  # of the data, for finding the keys that differ
SIZE_RATIO = 10


def print_costs(names: Sequence[str], keys: int, rounds: int, flags: Sequence[str]) -> None:
    """Prints the medians per stored key as a Markdown table."""
    print("| Operation | Keys | Seconds | Receiver CPU, µs/key | Source CPU, µs/key | Read, B/key | Sent, B/key "
          "| Written, B/key | Peak memory, B/key |\n|---|" + "---:|" * 8)
    for name, size in itertools.product(names, (keys // SIZE_RATIO, keys)):
        runs = [dataclasses.astuple(OPERATIONS[name].cost(size, flags)) for _ in range(rounds)]
        cost = Cost(*(statistics.median(column) for column in zip(*runs)))
        totals = (cost.receiver_cpu * 1e6, cost.source_cpu * 1e6, cost.read, cost.sent, cost.written, cost.memory)
        cells = " | ".join(f"{total / size:,.1f}" for total in totals)
        print(f"| {name} | {size:,} | {cost.seconds:.1f} | {cells} |", flush=True)


def check_counts(name: str, keys: int, flags: Sequence[str]) -> bool:
    """Whether each additional key costs no more than the operation needs. Fixed costs cancel out."""
    operation, fewer = OPERATIONS[name], keys // SIZE_RATIO
    small, large = operation.cost(fewer, flags), operation.cost(keys, flags)
    copied = HEADROOM * operation.moved + DIGEST_SHARE
    limits = {"read": HEADROOM * operation.scanned * STORED_BYTES, "sent": copied * STORED_BYTES,
              "written": copied * STORED_BYTES, "fetched": copied}
    if operation.rewritten:
        limits["purge"] = PURGE_HEADROOM * operation.rewritten * STORED_BYTES
    passed = True
    for count, limit in limits.items():
        before, after = getattr(small, count), getattr(large, count)
        growth = (after - before) / (keys - fewer)
        passed &= growth <= limit
        print(f"{'ok    ' if growth <= limit else 'FAILED'} {name:15} {count:8} {before:12,.0f} -> {after:12,.0f}"
              f" {growth:9.2f} per additional key, limit {limit:.2f}", flush=True)
    return passed
