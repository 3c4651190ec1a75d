#!/usr/bin/env -S python3 -B
"""Measures GETs, pages and queries on one node whose data is ten times its memory, page cache included.

    bench/cold.py OLD/ouro build/ouro    on a model of a cloud disk; exit code 1 if the last misses a target
    bench/cold.py --real build/ouro      on the real disk in a cgroup, beside the model of that disk and MongoDB

bench/results.md describes the method."""
import argparse
import contextlib
import math
import pathlib
import shutil
import signal
import sys
import tempfile
from collections.abc import Callable, Iterator

import cold_machine
import disk_model
from cold_clients import Clients, Figures, Load
from cold_servers import BATCH, ColdMongoDB, ColdOuro, ColdServer
from disk_model import Counts, DiskModel, Volume
from indexes_orders import ROOT
from report_markdown import number, table

Results = dict[Load, Figures]
KINDS = ("eventual", "strong")
DATA_PER_MEMORY = 10
ONE, SOME, MANY, BESIDE = Load("query", 1), Load("query", 16), Load("query", 128), Load("get", 1, beside=64)
LOADS = (Load("get", 1), Load("get", 16), Load("page", 1), Load("page", 16), ONE, SOME, MANY, BESIDE)


def quotient(value: float, base: float) -> float:
    return value / base if base else math.nan


def cell(value: float) -> str:
    return "–" if math.isnan(value) else number(value)


def measure(server: ColdServer, counts: Callable[[], Counts], options: argparse.Namespace) -> Results:
    server.start()
    clients, results = Clients(server, options.keys, counts), {}
    if options.real:
        clients.measure(SOME, 2 * options.seconds)  # fills the caches
    for load in LOADS:
        if not (options.real and load.overloads):
            results[load] = clients.measure(load, options.seconds)
            print(f"{server.name}, {load}: {results[load].rate:.1f}/s", file=sys.stderr)
    if server.process is None or server.process.poll() is not None:
        sys.exit(f"{server.name} has exited; it may need more than --memory-mib")
    return results


def on_model(server: ColdServer, volume: Volume, options: argparse.Namespace) -> Results:
    disk = DiskModel(server.directory / "disk", volume)
    server.prefix = ["env", *(f"{name}={value}" for name, value in disk.environment.items())]
    return measure(server, disk.counts, options)


def on_real_disk(server: ColdServer, options: argparse.Namespace) -> tuple[Results, int]:
    """Also returns the bytes that the server left to the page cache."""
    def counts() -> Counts:
        return Counts(cold_machine.device_reads(server.directory), server.io_bytes("read_bytes"))

    size = cold_machine.evict_all(server.directory)
    with cold_machine.memory_cgroup(options.cgroup, options.memory_mib) as group, contextlib.ExitStack() as stack:
        stack.callback(server.stop)
        server.prefix = cold_machine.joining(group)
        results, cache = measure(server, counts, options), cold_machine.page_cache_bytes(group)
    print(f"{server.name}: {size >> 20:,} MiB of files, and {cache >> 20} MiB of page cache.")
    return results, cache


def read_files(directory: pathlib.Path) -> None:
    """Brings them into the machine's page cache, so that only the model delays reads."""
    for path in filter(pathlib.Path.is_file, directory.rglob("*")):
        path.read_bytes()


def measure_all(folder: pathlib.Path, options: argparse.Namespace) -> Iterator[tuple[str, Results]]:
    servers: list[ColdServer] = [ColdOuro(folder / f"{kind}-{index}", binary, kind)
                                 for index, binary in enumerate(options.binaries) for kind in options.buckets]
    volume = Volume(cache_bytes=(options.memory_mib - options.cache_mib) << 20)
    if options.real:
        with cold_machine.memory_cgroup(options.cgroup, options.memory_mib):  # both fail before the long load
            cold_machine.device_reads(folder)
        servers.append(ColdMongoDB(folder / "mongodb", options.peers))
        volume = cold_machine.probe(folder)
    print(f"{options.keys:,} records of {options.record_bytes:,} bytes, and {options.memory_mib} MiB of memory, of "
          f"which the server's cache has {options.cache_mib}. The disk has {number(volume.latency_ns / 1e6)} ms, "
          f"{volume.iops:,} IOPS and {volume.bytes_per_second >> 20:,} MiB/s.")
    for server in servers:
        try:
            server.load(options.keys, options.record_bytes)
            server.limit_cache(options.cache_mib)
            if options.real:
                results, cache = on_real_disk(server, options)
                volume = volume._replace(cache_bytes=cache)
                yield f"{server.name}, real disk", results
            if isinstance(server, ColdOuro):
                read_files(server.directory)
                yield server.name, on_model(server, volume, options)
        finally:
            server.stop()


def print_figures(results: dict[str, Results]) -> None:
    def row(load: Load, figures: Figures) -> list[object]:
        requests = 0 if load.beside else math.fsum(figures.parts)  # the disk does not tell whose reads it serves
        values = (figures.rate, figures.milliseconds(0.5), figures.milliseconds(0.99),
                  quotient(figures.disk.reads, requests), quotient(figures.disk.read_bytes / 1024, requests))
        return [*map(cell, values), len(figures.failures)]

    print("\n" + table(["Request × clients", "Server", "Successes/s", "p50, ms", "p99, ms", "Disk reads each",
                        "KiB each", "Failed"],
                       ([load, name, *row(load, each[load])]
                        for load in LOADS for name, each in results.items() if load in each)))


def print_targets(results: dict[str, Results], judged: int) -> bool:
    """Returns whether the last `judged` servers meet all of them."""
    targets: list[tuple[str, float, float, Callable[[Results], float]]] = [
        ("Share of the disk's IOPS that 16 clients' queries use", 0.8, math.inf,
         lambda each: each[SOME].disk.reads / each[SOME].seconds / Volume().iops),
        ("Reads in flight for one query", 8, math.inf,
         lambda each: quotient(each[ONE].disk.read_ns, each[ONE].disk.busy_ns)),
        ("Successes with 128 clients, relative to 16", 0.8, math.inf,
         lambda each: quotient(each[MANY].rate, each[SOME].rate)),
        ("Median GET beside 64 queries, ms", 0, 50, lambda each: each[BESIDE].milliseconds(0.5))]
    rows, met = [], []
    for title, least, most, figure in targets:
        values = [figure(each) for each in results.values()]
        met.append(all(least <= value <= most for value in values[-judged:]))
        rows.append([title, *(cell(value) if least <= value <= most else f"**{cell(value)}**" for value in values)])
        if not met[-1]:
            print(f"{title}: must be {f'at least {least}' if least else f'at most {most}'}", file=sys.stderr)
    print("\n" + table(["Measurement", *results], rows))
    return all(met)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", nargs="+", metavar="BINARY")
    parser.add_argument("--buckets", nargs="+", choices=KINDS, default=KINDS)
    parser.add_argument("--seconds", type=float, default=3, help="of one measurement (3)")
    parser.add_argument("--memory-mib", type=int, help="all caches (12); with --real, the cgroup's limit (256)")
    parser.add_argument("--record-bytes", type=int, help="(1200; with --real, 4000)")
    parser.add_argument("--dir", type=pathlib.Path, help="keeps the loaded data for later runs")
    parser.add_argument("--real", action="store_true")
    parser.add_argument("--cgroup", type=pathlib.Path, help="in which --real creates its own (that of this process)")
    parser.add_argument("--peers", type=pathlib.Path, default=ROOT / "build/tools", help="has or gets mongodb")
    options = parser.parse_args()
    if options.real:
        parser.set_defaults(memory_mib=256, record_bytes=4000, cgroup=cold_machine.own_cgroup())
    else:
        parser.set_defaults(memory_mib=12, record_bytes=1200)
    options = parser.parse_args()
    if options.seconds <= 0 or options.memory_mib < 12 or not 100 <= options.record_bytes <= 16000:
        parser.error("--seconds must be positive, --memory-mib at least 12, and --record-bytes from 100 to 16000")
    if missing := [binary for binary in options.binaries if not shutil.which(binary)]:
        parser.error(f"'{missing[0]}' is not a program")
    options.cache_mib = max(options.memory_mib // 4, 8)
    options.keys = math.ceil(DATA_PER_MEMORY * (options.memory_mib << 20) / options.record_bytes / BATCH) * BATCH
    return options


def main() -> int:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("stopped"))  # unwinding stops the servers
    options = parse_options()
    disk_model.library()
    with tempfile.TemporaryDirectory(prefix="ouro-bench-") as scratch:
        folder = pathlib.Path(options.dir or scratch, f"{options.keys}x{options.record_bytes}")
        folder.mkdir(parents=True, exist_ok=True)
        results: dict[str, Results] = {}
        try:
            results.update(measure_all(folder, options))
        finally:
            print_figures(results)  # also of the servers before one that failed
    return 0 if options.real or print_targets(results, len(options.buckets)) else 1


if __name__ == "__main__":
    sys.exit(main())
