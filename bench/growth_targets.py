"""The performance targets of transfers, repairs and storage. Each function measures one round."""
import concurrent.futures
import contextlib
import dataclasses
import os
import pathlib
import socket
import statistics
import time
from collections.abc import Callable, Sequence

from growth_clients import client_load
from growth_data import BATCH, KEY_BYTES, VALUE_BYTES, Dataset
from growth_lifecycle import BASELINE_SECONDS, start_alone
from growth_meter import Meter
from growth_nodes import TRANSFER_SECONDS_MAX, Failure, temporary_cluster
from growth_operations import ARCS, MISSED_ONE_IN, OPERATIONS, SIZE_RATIO, UNTHROTTLED, fill, measure_staged
from growth_storage import WINDOW_SECONDS, busy_neighbors, measure_load, measure_start, usual_start


@dataclasses.dataclass(frozen=True)
class Settings:
    scale: float
    rate: int
    flags: Sequence[str]

    def keys(self, full_size: int) -> int:
        return max(round(full_size * self.scale / BATCH), 1) * BATCH


@dataclasses.dataclass(frozen=True)
class Figure:
    """A measured value, and its target if it has one."""
    name: str
    value: float
    at_most: float | None = None
    at_least: float | None = None


def join_cpu(keys: int, arcs: int, settings: Settings) -> tuple[float, float]:
    """Microseconds per key to load a node, and for a second node to receive the keys."""
    with temporary_cluster([*UNTHROTTLED, *settings.flags]) as cluster:
        data, meter = Dataset(keys), Meter(cluster.bootstrap(1, arcs))
        data.load(cluster.contact())
        meter.sample()
        cost = measure_staged(cluster, data, [cluster.stage_join()])
        return meter.used(meter.servers).cpu / keys * 1e6, cost.receiver_cpu / keys * 1e6


def cpu(settings: Settings) -> list[Figure]:
    keys = settings.keys(160_000)
    small_load, small = join_cpu(keys, 256, settings)
    large_load, large = join_cpu(2 * keys, 2, settings)
    return [Figure(f"µs per key with {keys // 256:,} keys per arc, to load", small_load),
            Figure("  to receive", small),
            Figure("  ratio", small / small_load, at_most=0.5),
            Figure(f"µs per key with {keys:,} keys per arc, to load", large_load),
            Figure("  to receive", large),
            Figure("  ratio", large / large_load, at_most=0.5),
            Figure("factor between the receivers", max(large / small, small / large), at_most=1.3)]


def copy_seconds(files: Sequence[pathlib.Path], target: pathlib.Path) -> float:
    """The time to send the files over loopback, and to write and sync each in `target`."""
    def send(path: pathlib.Path) -> None:
        with socket.create_connection(listener.getsockname()) as connection, path.open("rb") as file:
            connection.sendfile(file)

    buffer = memoryview(bytearray(1 << 20))
    with socket.create_server(("127.0.0.1", 0)) as listener, concurrent.futures.ThreadPoolExecutor(1) as sender:
        began = time.monotonic()
        for path in files:
            sending = sender.submit(send, path)
            with listener.accept()[0] as connection, (target / path.name).open("wb") as copy:
                while size := connection.recv_into(buffer):
                    copy.write(buffer[:size])
                copy.flush()
                os.fsync(copy.fileno())
            sending.result()
        return time.monotonic() - began


def throughput(settings: Settings) -> list[Figure]:
    data = Dataset(settings.keys(250_000), 4096)
    with temporary_cluster([*UNTHROTTLED, *settings.flags]) as cluster:
        source, = cluster.bootstrap(1, ARCS)
        fill(cluster, data)
        transfer = measure_staged(cluster, data, [cluster.stage_join()]).seconds
        for server in cluster.servers:
            server.kill()
        files = sorted(path for path in source.directory.glob("data/*") if path.suffix in (".sst", ".val"))
        megabytes = sum(path.stat().st_size for path in files) / 1e6
        copy = copy_seconds(files, cluster.root)
    return [Figure("MB/s of a join", megabytes / transfer), Figure("MB/s of a file copy", megabytes / copy),
            Figure("ratio", copy / transfer, at_least=0.3)]


def latency(settings: Settings) -> list[Figure]:
    data = Dataset(settings.keys(150_000 * ARCS))
    with temporary_cluster(["--loops", "1", *settings.flags]) as cluster:
        *staying, leaving = cluster.bootstrap(4, ARCS)
        fill(cluster, data)
        cluster.contact().command("cluster", "leave", leaving.name)
        plan = cluster.plan()
        with client_load(staying, data, settings.rate) as clients:
            time.sleep(BASELINE_SECONDS)
            usual, first = clients.p99_ms(), len(clients.latencies)
            cluster.commit(plan)
            seconds = cluster.follow().seconds
            during = clients.p99_ms(first)
    return [Figure("seconds of a leave", seconds), Figure("GET p99 before it, ms", usual),
            Figure("GET p99 during it, ms", during), Figure("ratio", during / usual, at_most=2),
            Figure("failed requests", len(clients.failed), at_most=0)]


def catch_up(settings: Settings) -> list[Figure]:
    """The missed bytes are those of the keys and values that were overwritten or deleted."""
    keys = settings.keys(500_000)
    stored = keys * (KEY_BYTES + VALUE_BYTES)
    missed = stored / MISSED_ONE_IN
    return [Figure(f"{name}: bytes sent per byte missed", OPERATIONS[name].cost(keys, settings.flags).sent / missed,
                   at_most=2 + 0.01 * stored / missed) for name in ("missed-puts", "missed-deletes")]


def estimate(settings: Settings) -> list[Figure]:
    """A low rate limit makes a join last for minutes."""
    data = Dataset(settings.keys(600_000))
    with temporary_cluster(["--loops", "1", "--transfer-mib-per-second", "1", *settings.flags]) as cluster:
        servers = cluster.bootstrap(1, ARCS)
        fill(cluster, data)
        cluster.stage_join()
        with client_load(servers, data, settings.rate):
            cluster.commit(cluster.plan())
            timeline = cluster.follow()
    if (error := timeline.estimate_error()) is None:
        raise Failure(f"a join of {timeline.seconds:.0f} s gave no estimate after its first minute; raise --scale")
    return [Figure("seconds of a join", timeline.seconds),
            Figure("largest factor between estimated and actual time left", error, at_most=2)]


def storage(settings: Settings) -> list[Figure]:
    """Small memtables stand in for a node that is 32 times as large."""
    figures, starts, keys = [], [], settings.keys(3_000_000)
    for size in max(keys // SIZE_RATIO // BATCH, 1) * BATCH, keys:
        with temporary_cluster(["--memory-mib", "16", *settings.flags]) as cluster:
            server = cluster.create()
            start_alone(cluster, server)
            load = measure_load(cluster, server, Dataset(size))
            measure_start(server)
            starts.append(usual_start(server))
        figures += [Figure(f"bytes written per byte, with {size:,} keys",
                           load.written / size / (KEY_BYTES + VALUE_BYTES), at_most=25),
                    Figure("  seconds to start", starts[-1].seconds),
                    Figure("  MiB of heap after a start", starts[-1].heap / 2**20)]
    small, large = starts
    return [*figures, Figure("factor between the start times", large.seconds / small.seconds, at_most=1.5),
            Figure("factor between the heaps", large.heap / small.heap, at_most=1.5)]


def stalls(settings: Settings) -> list[Figure]:
    figures = []
    for name, neighbors in ("alone", contextlib.nullcontext()), ("beside busy processes", busy_neighbors()):
        with temporary_cluster(["--memory-mib", "128", *settings.flags]) as cluster:
            server = cluster.create()
            start_alone(cluster, server)
            with neighbors:
                load = measure_load(cluster, server, Dataset(settings.keys(3_000_000)))
        figures += [Figure(f"keys per second of a bulk load {name}", load.keys_per_second),
                    Figure(f"  in its slowest {WINDOW_SECONDS} s", load.slowest_window),
                    Figure("  longest pause, s", load.longest_pause, at_most=2)]
    return figures


def metadata(settings: Settings) -> list[Figure]:
    figures, costs, created, sampled = [], [], 0, 200
    with temporary_cluster(["--loops", "1", *settings.flags]) as cluster:
        server, = cluster.bootstrap(1, ARCS)

        def create(number: int) -> None:
            server.request("PUT", f"/v1/buckets/tenant-{number}", b'{"ttl":3600}')

        def cpu_of(work: Callable[[], object]) -> float:
            meter = Meter([server])
            work()
            meter.sample()
            return meter.used([server]).cpu

        def start() -> None:
            server.launch()
            cluster.wait(server.is_ready, "the node restarts", TRANSFER_SECONDS_MAX)

        few = max(round(1000 * settings.scale), sampled)
        for count in few, few * SIZE_RATIO:
            with concurrent.futures.ThreadPoolExecutor(4) as pool:
                list(pool.map(create, range(created, count - sampled)))
                change = cpu_of(lambda: list(pool.map(create, range(count - sampled, count)))) / sampled
            created = count
            server.stop()
            costs.append((cpu_of(start), change))
            figures += [Figure(f"ms of CPU with {count:,} buckets, to restart", costs[-1][0] * 1000),
                        Figure("  to create one", change * 1000)]
    small, large = costs
    return [*figures, Figure("factor between the restarts", large[0] / small[0], at_most=12),
            Figure("factor between the changes", large[1] / small[1], at_most=3)]


TARGETS: dict[str, Callable[[Settings], list[Figure]]] = {
    "cpu": cpu, "throughput": throughput, "latency": latency, "catch-up": catch_up, "estimate": estimate,
    "storage": storage, "stalls": stalls, "metadata": metadata}


def check_target(name: str, rounds: int, settings: Settings) -> bool:
    """Prints the median of each figure, and returns whether all meet their targets."""
    passed = True
    for samples in zip(*(TARGETS[name](settings) for _ in range(rounds))):
        figure, median = samples[0], statistics.median(sample.value for sample in samples)
        met, target = True, ""
        if figure.at_most is not None:
            met, target = median <= figure.at_most, f" (at most {figure.at_most:g})"
        if figure.at_least is not None:
            met, target = median >= figure.at_least, f" (at least {figure.at_least:g})"
        verdict = "" if not target else "met" if met else "MISSED"
        print(f"{name:11} {verdict:7} {figure.name}: {median:,.2f}{target}", flush=True)
        passed &= met
    return passed
