"""A large cluster with default settings replaces a killed node and gains a fourth, under client load."""
import os
import pathlib
import shutil
import time
from collections.abc import Sequence
from typing import Any

from growth_clients import Clients, client_load
from growth_data import Dataset
from growth_meter import Meter
from growth_nodes import TRANSFER_SECONDS_MAX, Cluster, Failure, Server, temporary_cluster

BEGAN = time.monotonic()
BASELINE_SECONDS = 15
PROGRESS_KEYS = 1_000_000
IDLE_SECONDS = 3
IDLE_CPU_SHARE = 0.1


def say(text: str) -> None:
    print(f"[{time.monotonic() - BEGAN:5.0f} s] {text}", flush=True)


def snapshot_path(directory: pathlib.Path, keys: int) -> pathlib.Path:
    return directory / f"loaded-{keys}"


def start_alone(cluster: Cluster, server: Server) -> None:
    server.launch(*server.listen_flags())
    cluster.wait(server.is_ready, f"{server.name} serves")


def is_idle(server: Server) -> bool:
    meter = Meter([server])
    time.sleep(IDLE_SECONDS)
    meter.sample()
    return meter.used([server]).cpu < IDLE_SECONDS * IDLE_CPU_SHARE


def load(directory: pathlib.Path, keys: int, flags: Sequence[str]) -> None:
    """Loads a single node and keeps its stopped data directory, unless that exists."""
    snapshot = snapshot_path(directory, keys)
    if not snapshot.exists():
        directory.mkdir(parents=True, exist_ok=True)
        with temporary_cluster(flags, directory) as cluster:
            server = cluster.create()
            start_alone(cluster, server)
            Dataset(keys).load(server, lambda done: say(f"loaded {done:,}") if done % PROGRESS_KEYS == 0 else None)
            cluster.wait(lambda: is_idle(server), "compaction ends", TRANSFER_SECONDS_MAX)
            server.stop()
            server.directory.rename(snapshot)
    say(f"{snapshot} has {keys:,} keys")


def link_or_copy(source: str, target: str) -> None:
    """Table files and value files are immutable, so copies of a directory can share them."""
    if source.endswith((".sst", ".val")):
        os.link(source, target)
    else:
        shutil.copy2(source, target)


def start_from_snapshot(cluster: Cluster, snapshot: pathlib.Path) -> Server:
    """Also raises the feature level, since the previous release may have loaded the keys."""
    server = cluster.create()
    shutil.copytree(snapshot, server.directory, copy_function=link_or_copy)
    start_alone(cluster, server)
    server.command("put", "written", "registered", "yes")  # a node writes only after it has registered its level
    status = server.document("/v1/cluster")
    level = status["members"][0]["feature_level_max"]
    if status["feature_level"] < level:
        server.command("cluster", "feature-level", level)
    say(f"{server.name} serves at feature level {level}")
    return server


def describe(work: Any) -> str:
    """A plan, or what remains of it."""
    size = "?" if work["bytes"] is None else f"{work['bytes'] / 1e6:,.0f}"
    return f"{work['arcs']} arcs, {size} MB, {'?' if work['seconds'] is None else work['seconds']} s"


def run_change(cluster: Cluster, name: str, clients: Clients | None = None) -> None:
    """Commits what is staged, and reports its progress and cost."""
    plan, meter = cluster.plan(), Meter(cluster.running())
    first = len(clients.latencies) if clients else 0

    def client_report() -> str:
        if clients is None:
            return ""
        return f"; GET p99 {clients.p99_ms(first):.1f} ms, {len(clients.failed)} failed, {len(clients.wrong)} wrong"

    say(f"{name}: planned {describe(plan)}")
    cluster.commit(plan)
    timeline = cluster.follow(lambda at, left: say(f"  after {at:.0f} s: {describe(left)} left{client_report()}"))
    meter.sample()
    say(f"{name}: took {timeline.seconds:.0f} s, planned {plan['seconds']} s; "
        f"{meter.sent() / 1e6:,.0f} MB sent{client_report()}")
    if timeline.estimates:
        say("  seconds left, estimated/actual: " +
            " ".join(f"{left:.0f}/{timeline.seconds - at:.0f}" for at, left in timeline.estimates))
    if (error := timeline.estimate_error()) is not None:
        say(f"  after the first minute, estimates were within a factor of {error:.1f}")
    for server in meter.servers:
        used = meter.used([server])
        say(f"  {server.name}: {used.cpu:.1f} s of CPU, {used.read / 1e6:,.0f} MB read, "
            f"peak memory {meter.last[server].peak >> 20} MiB")


def verify(data: Dataset, servers: Sequence[Server]) -> None:
    for server in servers:
        began = time.monotonic()
        data.verify(server)
        say(f"verified {data.count:,} keys and values through {server.name} in {time.monotonic() - began:.0f} s")


def run(directory: pathlib.Path, keys: int, flags: Sequence[str], rate: int, verify_all: bool) -> None:
    load(directory, keys, flags)
    data = Dataset(keys)
    with temporary_cluster(flags, directory) as cluster:
        say(f"data and logs are in {cluster.root} until the run ends")
        first = start_from_snapshot(cluster, snapshot_path(directory, keys))
        survivors = [cluster.stage_join(), cluster.stage_join()]
        run_change(cluster, "grow to three nodes")
        with client_load(survivors, data, rate) as clients:
            time.sleep(BASELINE_SECONDS)
            say(f"usual GET p99 {clients.p99_ms():.1f} ms; killing {first.name}")
            replacement = cluster.stage_replacement(first)
            run_change(cluster, f"replace {first.name} with {replacement.name}", clients)
            fourth = cluster.stage_join()
            run_change(cluster, f"add {fourth.name}", clients)
        say(f"clients: {len(clients.latencies):,} timed reads, {clients.writes:,} writes, {len(clients.failed)} failed")
        for problem in clients.failed[:5]:
            say(f"  {problem}")
        if not clients.acknowledged:
            raise Failure("no client write succeeded")
        if verify_all:
            verify(data, survivors)
        # Each arc is on three of the four nodes, so the two new ones must have every key without the others.
        for server in survivors:
            server.kill()
        say(f"only {replacement.name} and {fourth.name} are running")
        verify(data, [replacement, fourth])
    say(f"done; the benchmark itself used {time.process_time():.1f} s of CPU")
