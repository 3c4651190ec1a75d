"""One node that grows: the cost and smoothness of a bulk load, and what a start and cold reads then take."""
import contextlib
import dataclasses
import itertools
import os
import pathlib
import random
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence

from growth_data import BATCH, BUCKET, KEY_BYTES, VALUE_BYTES, Dataset
from growth_lifecycle import is_idle, say, start_alone, verify
from growth_meter import Meter, usage_of
from growth_nodes import STEP_SECONDS_MAX, TRANSFER_SECONDS_MAX, Cluster, Failure, Server, temporary_cluster
from growth_operations import SIZE_RATIO

STARTS = 3
COLD_READS = 5000
WINDOW_SECONDS = 5


@dataclasses.dataclass
class Load:
    """A bulk load, and the compaction that follows it."""
    keys_per_second: float
    slowest_window: float  # keys per second
    longest_pause: float  # seconds between two acknowledged batches
    cpu: float  # seconds
    written: int  # bytes, to all files
    peak: int  # resident bytes


@dataclasses.dataclass
class Start:
    seconds: float
    heap: int  # bytes
    read: int  # bytes from files


def process_field(server: Server, file: str, name: str) -> int:
    found = re.search(rf"^{name}:\s+(\d+)", pathlib.Path(f"/proc/{server.pid()}/{file}").read_text(), re.M)
    if found is None:
        raise Failure(f"/proc/PID/{file} has no {name}")
    return int(found[1])


def measure_load(cluster: Cluster, server: Server, data: Dataset, first: int = 0) -> Load:
    """Loads the keys from number `first` on."""
    meter, times, written = Meter([server]), [time.monotonic()], process_field(server, "io", "write_bytes")
    data.load(server, lambda done: times.append(time.monotonic()), first)
    cluster.wait(lambda: is_idle(server), "compaction ends", TRANSFER_SECONDS_MAX)
    meter.sample()
    seconds = times[-1] - times[0]
    windows = [0] * (int(seconds / WINDOW_SECONDS) + 1)
    for at in times[1:]:
        windows[int((at - times[0]) / WINDOW_SECONDS)] += BATCH
    rate = (data.count - first) / seconds
    return Load(rate, min((keys / WINDOW_SECONDS for keys in windows[:-1]), default=rate),
                max(after - before for before, after in itertools.pairwise(times)), meter.used([server]).cpu,
                process_field(server, "io", "write_bytes") - written, meter.last[server].peak)


def evict_files(server: Server) -> None:
    os.sync()
    for path in server.directory.glob("data/*"):
        with path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def measure_start(server: Server) -> Start:
    """Kills the node and starts it with a cold page cache."""
    server.kill()
    evict_files(server)
    began = time.monotonic()
    server.launch()
    while not server.is_ready():
        if server.pid() is None or time.monotonic() - began > STEP_SECONDS_MAX:
            raise Failure(f"{server.name} does not start:\n{server.runner.text()}")
        time.sleep(0.01)
    seconds, usage = time.monotonic() - began, usage_of(server)
    return Start(seconds, process_field(server, "status", "RssAnon") * 1024, usage.read if usage else 0)


def usual_start(server: Server) -> Start:
    """Medians of the starts after one that has replayed the log, whose size does not depend on the data."""
    starts = [measure_start(server) for _ in range(STARTS)]
    return Start(statistics.median(start.seconds for start in starts),
                 statistics.median_low(start.heap for start in starts),
                 statistics.median_low(start.read for start in starts))


def cold_reads(server: Server, data: Dataset) -> str:
    client, meter, latencies = server.runner.node.clone(), Meter([server]), []
    for _ in range(COLD_READS):
        key, value = data.record(random.randrange(data.count))
        began = time.monotonic()
        if (response := client.ask("GET", f"/v1/kv/{BUCKET}/{key.decode()}")).body != value:
            raise Failure(f"GET {key.decode()} returned {response!r}")
        latencies.append(time.monotonic() - began)
    meter.sample()
    used, cuts = meter.used([server]), statistics.quantiles(latencies, n=100)
    return (f"p50 {cuts[49] * 1e3:.2f} ms, p99 {cuts[98] * 1e3:.2f} ms, "
            f"{used.cpu / COLD_READS * 1e6:.0f} µs of CPU and {used.read / COLD_READS / 1e3:.1f} kB read each")


@contextlib.contextmanager
def busy_neighbors() -> Iterator[None]:
    """One spinning process of normal priority for each CPU. They end with this process at the latest."""
    spin = "import os\nparent = os.getppid()\nwhile os.getppid() == parent: sum(range(100_000))"
    processes = [subprocess.Popen([sys.executable, "-c", spin]) for _ in os.sched_getaffinity(0)]
    try:
        yield
    finally:
        for process in processes:
            process.kill()
            process.wait()


def run(directory: pathlib.Path, keys: int, flags: Sequence[str]) -> None:
    """Loads a tenth of the keys and then all, and kills, restarts and reads the node at both sizes."""
    directory.mkdir(parents=True, exist_ok=True)
    with temporary_cluster(flags, directory) as cluster:
        server = cluster.create()
        start_alone(cluster, server)
        data = Dataset(keys)
        for first, end in (0, keys // SIZE_RATIO), (keys // SIZE_RATIO, keys):
            data.count = end
            load, added = measure_load(cluster, server, data, first), data.count - first
            stored = server.metric('ouro_storage_table_bytes{db="data"}')
            say(f"{data.count:,} keys take {stored / 1e9:.2f} GB. Load: {load.keys_per_second:,.0f} keys/s, "
                f"slowest {WINDOW_SECONDS} s {load.slowest_window:,.0f} keys/s, longest pause "
                f"{load.longest_pause:.1f} s, {load.cpu / added * 1e6:.1f} µs of CPU per key, "
                f"{load.written / added / (KEY_BYTES + VALUE_BYTES):.1f} bytes written per byte, "
                f"peak memory {load.peak >> 20} MiB")
            for name, measure in ("start with log replay", measure_start), ("later starts", usual_start):
                start = measure(server)
                say(f"  {name}: {start.seconds:.2f} s, heap {start.heap >> 20} MiB, {start.read / 1e6:.1f} MB read")
            say(f"  cold GET: {cold_reads(server, data)}")
        verify(data, [server])
