"""The section of bench/report in which YCSB itself drives Ouro and Cassandra. Any store or workload may be missing."""
import argparse
import contextlib
import json
import math
import pathlib
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

import cassandra_cluster
import ycsb_driver
import ycsb_stores
from report_markdown import number, speed, spread, table
from report_result import Result
from report_section import CASSANDRA, OURO, Peer, Section
from ycsb_driver import Driver, Run
from ycsb_stores import Store

STORES = {"documents": "Ouro, documents", "plain": "Ouro, plain", "cassandra": "Cassandra"}
DURABILITIES = {"disk": "synced", "os": "not synced"}
# Those that insert come last. Cassandra cannot scan in key order.
WORKLOADS = {"a": "A", "b": "B", "c": "C", "f": "F", "put": "PUT", "d": "D", "e": "E", "e-key": "E by key"}
SERVE_NAMES = {"documents": "eventual", "plain": "plain"}  # in bench/serve, which scans in key order
SERVE_WORKLOADS = {"a": "a", "b": "b", "c": "c", "d": "d", "e-key": "e", "f": "f"}
RECORDS = 100_000
ROUND_SECONDS = 2.5
WARM_UP_SECONDS_MAX = 240
STEADY_TURNS = 2
STEADY_GAIN_MAX = 0.03
STEADY_COMPILER_SHARE_MAX = 0.05


def add_options(parser: argparse.ArgumentParser) -> None:
    def subset(known: Mapping[str, str]) -> Callable[[str], list[str]]:
        def parse(text: str) -> list[str]:
            if unknown := set(text.split(",")) - set(known):
                raise argparse.ArgumentTypeError(f"unknown: {', '.join(sorted(unknown))}")
            return [name for name in known if name in text.split(",")]
        return parse
    group = parser.add_argument_group("the section cassandra")
    for name, known in (("stores", STORES), ("durabilities", DURABILITIES), ("mixes", WORKLOADS)):
        group.add_argument(f"--{name}", type=subset(known), default=",".join(known), help="(%(default)s)")


def parts(options: argparse.Namespace) -> dict[str, Any]:
    return {"stores": options.stores, "durabilities": options.durabilities, "mixes": options.mixes}


def heap_mib(result: Result) -> int:
    return min(max(result.scaled(2048), 512), 4096)


def mix_of(workload: str) -> str:
    return workload.removesuffix("-key")


def properties_of(workload: str) -> dict[str, object]:
    return {**ycsb_driver.WORKLOADS[mix_of(workload)], "order": "token" if workload == "e" else "key"}


class Cost(NamedTuple):
    run: Run
    cpu_seconds: float  # without the JIT compilers, which in time have nothing left to do
    compiler_seconds: float

    @property
    def cpu_us(self) -> float:
        return 1e6 * self.cpu_seconds / (self.run.operations - self.run.failed)


def cost_of(store: Store, driver: Driver, workload: str, seconds: float, settles: bool) -> Cost:
    cpu, compilers = store.cpu_seconds(), store.compiler_seconds()
    run = driver.run(properties_of(workload), seconds)
    if run.operations <= run.failed:
        sys.exit(f"no operation of {workload} succeeded")
    if settles:
        store.settle()
    compilers = store.compiler_seconds() - compilers
    return Cost(run, store.cpu_seconds() - cpu - compilers, compilers)


def compiler_share(costs: list[Cost]) -> float:
    compilers = sum(cost.compiler_seconds for cost in costs)
    return compilers / (compilers + sum(cost.cpu_seconds for cost in costs))


def warm_up(store: Store, driver: Driver, workloads: list[str], scale: float) -> dict[str, float]:
    """Runs all workloads in turn, until turns are hardly cheaper than the best before and little is compiled."""
    began, best, steady_turns, failed = time.monotonic(), math.inf, 0, 0
    while steady_turns < STEADY_TURNS and time.monotonic() - began < WARM_UP_SECONDS_MAX * scale:
        costs = [cost_of(store, driver, workload, 1, settles=False) for workload in workloads]
        mean, share = statistics.geometric_mean(cost.cpu_us for cost in costs), compiler_share(costs)
        print(f"warm-up: {mean:.0f} us of CPU each; the compilers take {share:.0%}, and have taken "
              f"{store.compiler_seconds():.0f} s", file=sys.stderr)
        is_steady = mean > (1 - STEADY_GAIN_MAX) * best and share < STEADY_COMPILER_SHARE_MAX
        steady_turns = steady_turns + 1 if is_steady else 0
        best, failed = min(best, mean), failed + sum(cost.run.failed for cost in costs)
    return {"seconds": time.monotonic() - began, "steady": steady_turns == STEADY_TURNS, "failed": failed}


def figures_of(cost: Cost) -> dict[str, float]:
    run = cost.run
    tails = {f"{name}_p99_us": run.p99_us[kind] for name, kinds in (
        ("read", ("READ", "SCAN")), ("write", ("UPDATE", "INSERT"))) for kind in kinds if kind in run.p99_us}
    return {"served": run.operations - run.failed, "ops_per_s": (run.operations - run.failed) / run.seconds,
            "cpu_us": cost.cpu_us, "failed": run.failed, **tails}


def measure_store(result: Result, name: str, store: Store, driver: Driver, workloads: list[str]) -> None:
    if result.scale >= 1:  # a trial may share the machine
        store.set_compiler_niceness(-10)
    print(f"{name}: loaded in {driver.load(result.scaled(RECORDS, 100)).seconds:.0f} s", file=sys.stderr)
    store.flush()
    store.settle()
    result.add(f"{name}/loaded_mib", store.disk_mib())
    for workload in workloads:
        driver.prepare(properties_of(workload))
    result.add_each(f"{name}/warm_up", warm_up(store, driver, workloads, result.scale).items())
    store.set_compiler_niceness(0)
    seconds, costs, memory = max(ROUND_SECONDS * result.scale, 0.5), [], []
    for workload in workloads:
        result.add(f"{name}/{workload}/failed", cost_of(store, driver, workload, seconds / 3, settles=True).run.failed)
        for _ in range(result.rounds):
            costs.append(cost_of(store, driver, workload, seconds, settles=True))
            memory.append(store.memory_mib())
            result.add_each(f"{name}/{workload}", figures_of(costs[-1]).items())
        print(f"{name}, {workload}: {cpu_us(result, f'{name}/{workload}'):.0f} us of CPU each", file=sys.stderr)
    result.add_each(name, {"compiler_share": compiler_share(costs), "memory_mib": max(memory),
                           "final_mib": store.disk_mib(), "used_mib": max(memory) - store.free_heap_mib()}.items())


def measure_with_serve(result: Result, store: str, workloads: list[str]) -> None:
    """The same work from our own generator, on a cluster of its own."""
    letters = {workload: SERVE_WORKLOADS[workload] for workload in workloads if workload in SERVE_WORKLOADS}
    if not letters:
        return
    command = [str(OURO.parent / "bench/serve"), "--ycsb", f"--ouro={OURO}", f"--rounds={result.rounds}",
               f"--servers={SERVE_NAMES[store]}", f"--workloads={','.join(letters.values())}",
               f"--keys={result.scaled(RECORDS, 100)}", f"--memory-mib={ycsb_stores.MEMORY_MIB}",
               f"--seconds={max(1.5 * result.scale, 0.5)}"]
    samples = json.loads(subprocess.check_output(command))
    for workload, letter in letters.items():
        # Its rounds are equally long, so their rates weigh them.
        for figure, source in (("cpu_us", "cpu_us"), ("served", "ops_per_s"), ("failed", "failed")):
            result.add(f"serve/{store}/{workload}/{figure}", *samples[f"{SERVE_NAMES[store]}/{letter}/{source}"])


def measure(result: Result) -> str:
    with tempfile.TemporaryDirectory() as scratch:
        classes, folder = pathlib.Path(scratch, "classes"), pathlib.Path(scratch, "nodes")
        ycsb_driver.compile_bindings(classes)
        for durability in result.options["durabilities"]:
            for name in result.options["stores"]:
                workloads = result.options["mixes"]
                if name == "cassandra":  # its E stands for both orders
                    workloads = list(dict.fromkeys(map(mix_of, workloads)))
                with contextlib.ExitStack() as stack:
                    store = stack.enter_context(
                        ycsb_stores.cassandra(folder, durability, heap_mib(result)) if name == "cassandra"
                        else ycsb_stores.ouro(folder, durability, name == "documents"))
                    driver = stack.enter_context(ycsb_driver.driver(classes, store.properties))
                    measure_store(result, f"{durability}/{name}", store, driver, workloads)
                shutil.rmtree(folder)
                if durability == "disk" and name in SERVE_NAMES:
                    measure_with_serve(result, name, workloads)
    return (f"YCSB {ycsb_driver.version()} with {ycsb_driver.THREADS} threads, {result.scaled(RECORDS, 100):,} records "
            f"and {max(ROUND_SECONDS * result.scale, 0.5):g} s in a round. Cassandra {cassandra_cluster.version()} has "
            f"a heap of {heap_mib(result):,} MiB on each node, and Ouro `memory_mib={ycsb_stores.MEMORY_MIB}`.")


def cpu_us(result: Result, name: str) -> float:
    """Over all rounds, because a median would leave out the round with the compaction."""
    return statistics.fmean(result.samples[f"{name}/cpu_us"], result.samples[f"{name}/served"])


def cpu_ratio(result: Result, name: str, base: str, form: Callable[[float], str]) -> str:
    if any(f"{each}/cpu_us" not in result.samples for each in (name, base)):
        return "–"
    failed = result.failures(f"{name}/") + result.failures(f"{base}/")
    return form(cpu_us(result, name) / cpu_us(result, base)) + (f" ({failed:,} failed)" if failed else "")


def workload_row(result: Result, name: str) -> list[object]:
    costs = result.samples[f"{name}/cpu_us"]
    tails = [number(result.median(tail) / 1000) if tail in result.samples else "–"
             for tail in (f"{name}/read_p99_us", f"{name}/write_p99_us")]
    return [f"{number(cpu_us(result, name))} ({number(min(costs))}–{number(max(costs))})",
            spread(result, f"{name}/ops_per_s"), *tails, result.failures(f"{name}/")]


def store_row(result: Result, name: str) -> list[object]:
    notes = [*([] if result.median(f"{name}/warm_up/steady") else ["not steady"]),
             *([f"{failed:,} failed"] if (failed := result.failures(f"{name}/warm_up/")) else [])]
    return [*(number(result.median(f"{name}/{figure}_mib")) for figure in ("memory", "used", "loaded", "final")),
            ", ".join([f"{result.median(f'{name}/warm_up/seconds'):.0f} s", *notes]),
            f"{result.median(f'{name}/compiler_share'):.0%}"]


def stores_of(result: Result, *durabilities: str) -> dict[str, list[str]]:
    return {f"{durability}/{store}": [STORES[store], DURABILITIES[durability].capitalize()]
            for durability in durabilities for store in STORES if f"{durability}/{store}/used_mib" in result.samples}


def figures_tables(result: Result, durability: str) -> list[str]:
    stores = stores_of(result, durability)
    return [
        table(["Workload", "Store", "Writes", "CPU, µs", "Operations/s", "Read p99, ms", "Write p99, ms", "Failed"],
              ([title, *titles, *workload_row(result, f"{name}/{each}")] for each, title in sorted(WORKLOADS.items())
               for name, titles in stores.items() if f"{name}/{each}/cpu_us" in result.samples)),
        table(["A node of", "Writes", "Memory, MiB", "Without free heap", "Disk after the load, MiB", "At the end",
               "Warm-up", "JIT compilers' share of the CPU"],
              ([*titles, *store_row(result, name)] for name, titles in stores.items()))]


def tables(result: Result) -> str:
    workloads = dict(sorted(WORKLOADS.items()))
    return "\n\n".join([
        table(["Work per CPU second, relative to Cassandra", "Writes", *workloads.values()],
              ([*titles, *(cpu_ratio(result, f"{name.split('/')[0]}/cassandra/{mix_of(each)}", f"{name}/{each}", speed)
                           for each in workloads)]
               for name, titles in stores_of(result, *DURABILITIES).items() if "cassandra" not in name)),
        *figures_tables(result, "disk")])


def details(result: Result) -> str:
    return "\n\n".join([
        *figures_tables(result, "os"),
        table(["Ouro's CPU under `bench/serve`, relative to YCSB", *(WORKLOADS[each] for each in SERVE_WORKLOADS)],
              ([STORES[store], *(cpu_ratio(result, f"serve/{store}/{each}", f"disk/{store}/{each}", "{:.2f}".format)
                                 for each in SERVE_WORKLOADS)] for store in SERVE_NAMES))])


YCSB = Peer("YCSB", "ycsb", "pom.xml", "java_packages | ensure_packages; python3 -B bench/ycsb_driver.py")
SECTION = Section(measure, tables, (CASSANDRA, YCSB), add_options=add_options, parts=parts,
                  seconds_max=lambda result: (1500 + 500 * result.rounds) * max(result.scale, 1))
