"""What it costs to copy a node to a second one, for several binaries in one run."""
import base64
import concurrent.futures
import dataclasses
import random
import statistics
import time
from collections.abc import Sequence

from growth_data import BUCKET, PUT, WRITERS, scrambled, send_batch
from growth_meter import Meter
from growth_nodes import TRANSFER_SECONDS_MAX, Failure, Server, temporary_cluster, use_binary
from growth_operations import UNTHROTTLED, set_bucket

CASES = {f"{kind}-{size}": (kind == "strong", size) for kind in ("eventual", "strong") for size in (100, 1024, 65536)}
ARCS = 64
DATA_BYTES = 200 << 20
KEY_OVERHEAD = 70  # stored bytes besides the value
BATCH_BYTES, BATCH_KEYS = 512 << 10, 500
SAMPLED_BATCHES = 200
QUIET_SECONDS, QUIET_BYTES = 2, 256 << 10


@dataclasses.dataclass
class CopyCost:
    source_cpu: float
    receiver_cpu: float
    written: float  # to the receiver's files, per stored byte
    logged: float  # to its write-ahead logs, per stored byte


def batch_keys(size: int) -> int:
    return min(BATCH_KEYS, BATCH_BYTES // size)


def records(batch: int, size: int) -> list[tuple[bytes, bytes]]:
    """Values that LZ4 cannot compress."""
    count = batch_keys(size)
    text = base64.urlsafe_b64encode(random.Random(batch).randbytes(count * size))
    return [(b"user" + scrambled(batch * count + slot), text[slot * size:(slot + 1) * size]) for slot in range(count)]


def wait_until_quiet(servers: Sequence[Server]) -> float:
    """Waits for flushes and compactions. Returns the CPU seconds of the last interval, in which none ran."""
    while True:
        meter = Meter(servers)
        time.sleep(QUIET_SECONDS)
        meter.sample()
        if meter.used(servers).written < QUIET_BYTES:
            return meter.used(servers).cpu


def logged_bytes(server: Server) -> float:
    lines = server.request("GET", "/metrics").splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith(b"ouro_storage_log_bytes_total"))


def copy_cost(case: str, scale: float, flags: Sequence[str]) -> CopyCost:
    strong, size = CASES[case]
    batch_bytes = batch_keys(size) * (size + KEY_OVERHEAD)
    batches = max(round(DATA_BYTES * scale / batch_bytes), 1)
    with temporary_cluster([*UNTHROTTLED, *(flags or ("--memory-mib", "64"))]) as cluster:
        source, = cluster.bootstrap(1, ARCS)
        if strong:
            set_bucket(cluster, "conflict=strong", "shards=4")

        def send(batch: int) -> None:
            send_batch(source, b",".join(PUT % record for record in records(batch, size)), batch_keys(size))

        with concurrent.futures.ThreadPoolExecutor(WRITERS) as writers:
            list(writers.map(send, range(batches)))
        source.command("node", "compact")
        receiver = cluster.stage_join()
        plan = cluster.plan()
        wait_until_quiet(cluster.servers)
        meter = Meter(cluster.servers)
        cluster.commit(plan)
        cluster.wait(cluster.is_stable, "the copy ends", TRANSFER_SECONDS_MAX)
        idle = wait_until_quiet(cluster.servers) / 2
        meter.sample()
        stored, received = batches * batch_bytes, meter.used([receiver])
        if received.written < stored / 2:
            raise Failure(f"{receiver.name} wrote {received.written} bytes for a copy of {stored}")
        for batch in range(0, batches, max(batches // SAMPLED_BATCHES, 1)):
            key, value = records(batch, size)[0]
            if receiver.request("GET", f"/v1/kv/{BUCKET}/{key.decode()}{'' if strong else '?r=1'}") != value:
                raise Failure(f"{receiver.name} has a wrong value for {key.decode()}")
        return CopyCost(meter.used([source]).cpu - idle, received.cpu - idle, received.written / stored,
                        logged_bytes(receiver) / stored)


def print_copy_costs(cases: Sequence[str], binaries: Sequence[str], rounds: int, scale: float,
                     flags: Sequence[str]) -> None:
    """Prints medians as a Markdown table. The binaries take turns, and the first is the baseline."""
    print("| Case | Binary | Source CPU, s | Receiver CPU, s | Written per byte | Logged per byte | Relative CPU |\n"
          "|---|---|" + "---:|" * 5)
    for case in cases:
        runs: dict[str, list[tuple[float, ...]]] = {binary: [] for binary in binaries}
        for binary in list(binaries) * rounds:
            use_binary(binary)
            runs[binary].append(dataclasses.astuple(copy_cost(case, scale, flags)))
        costs = {binary: CopyCost(*(statistics.median(column) for column in zip(*rows)))
                 for binary, rows in runs.items()}
        baseline = costs[binaries[0]]
        for binary, cost in costs.items():
            relative = (cost.source_cpu + cost.receiver_cpu) / (baseline.source_cpu + baseline.receiver_cpu)
            cells = " | ".join(f"{figure:.2f}" for figure in (*dataclasses.astuple(cost), relative))
            print(f"| {case} | {binary} | {cells} |", flush=True)
