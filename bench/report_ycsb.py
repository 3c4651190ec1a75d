"""The YCSB section of bench/report: its options, tables and plot. Any server or workload may be missing."""
import argparse
import math
from typing import Any

from report_markdown import number, speed, spread, table
from report_plot import Chart, svg
from report_result import Result

PEERS = {"mongodb_16x": "MongoDB, 16× cache", "mongodb": "MongoDB, equal cache"}
SERVERS = {"eventual": "Ouro, eventual", "plain": "Ouro, plain", "strong": "Ouro, strong", **PEERS}
BUCKETS = {"eventual": "eventual buckets", "plain": "plain eventual values", "strong": "strong buckets"}
WORKLOADS = (*"abcdef", "sustained")
PLOT = "ycsb.svg"
RECORD_BYTES = 1000  # of its values alone
DATA_PER_CACHE = 10


def add_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("the section ycsb")
    group.add_argument("--servers", default=",".join(SERVERS), help="(%(default)s)")
    group.add_argument("--workloads", default=",".join(WORKLOADS), help="(%(default)s)")
    group.add_argument("--memory-mib", type=int, help="the cache of each node (32 times the scale)")
    group.add_argument("--records", type=int, help=f"({DATA_PER_CACHE} times the cache)")
    group.add_argument("--seconds", type=float, help="of a round (2 times the scale)")
    group.add_argument("--shards", type=int, default=1, help="of the strong bucket (1)")
    group.add_argument("--rate", type=float, default=0, help="of the sustained run (70%% of the sustained peak)")


def records_for(memory_mib: int) -> int:
    return math.ceil(DATA_PER_CACHE * memory_mib * 2**20 / RECORD_BYTES)


def serve_options(parser: argparse.ArgumentParser, options: argparse.Namespace) -> dict[str, Any]:
    """Those of `bench/serve --ycsb`."""
    if unknown := set(options.servers.split(",")) - set(SERVERS) | set(options.workloads.split(",")) - set(WORKLOADS):
        parser.error(f"unknown server or workload: {', '.join(sorted(unknown))}")
    sizes = (options.memory_mib, options.records, options.seconds, options.shards)
    if options.rate < 0 or any(size is not None and size <= 0 for size in sizes):
        parser.error("--memory-mib, --records, --seconds, --shards and --rate must be positive")
    memory = options.memory_mib or math.ceil(32 * options.scale)
    return {"servers": options.servers, "workloads": options.workloads, "memory-mib": memory,
            "keys": math.ceil((options.records or records_for(memory)) / 100) * 100,
            "seconds": options.seconds or 2 * options.scale, "shards": options.shards, "rate": options.rate}


def seconds_max(result: Result) -> float:
    """Enough for servers that manage 500 operations a second, or the given rate."""
    options = result.options
    rounds = len(WORKLOADS) * (result.rounds + 1) * (options["seconds"] + 60)
    return len(SERVERS) * (rounds + 9 * options["keys"] / min(options["rate"] or 500, 500))


def keep_earlier(result: Result, earlier: Result) -> None:
    """Adds the servers and workloads that only `earlier` has, if the two are comparable."""
    def conditions(each: Result) -> list[object]:
        return [each.machine, each.rounds, each.setup]
    kept = {name: values for name, values in earlier.samples.items() if name not in result.samples}
    if kept and conditions(result) == conditions(earlier):
        result.samples |= kept
        result.seconds += earlier.seconds
        result.commit = " and ".join(dict.fromkeys([*earlier.commit.split(" and "), result.commit]))


def servers_with(result: Result, figure: str) -> dict[str, str]:
    return {server: title for server, title in SERVERS.items() if f"{server}/{figure}" in result.samples}


def efficiency(result: Result, server: str, peer: str, letter: str) -> str:
    if {server, peer} - set(servers_with(result, f"{letter}/cpu_us")):
        return "–"
    factor = result.median(f"{peer}/{letter}/cpu_us") / result.median(f"{server}/{letter}/cpu_us")
    failures = [f" ({failed:,} failed on {product})" for name, product in ((server, "Ouro"), (peer, "MongoDB"))
                if (failed := result.failures(f"{name}/{letter}/"))]
    return speed(factor) + "".join(failures)


def summary(result: Result) -> str:
    return table(["Work per CPU second in YCSB", "Relative to", *"ABCDEF"],
                 ([BUCKETS[server], title, *(efficiency(result, server, peer, letter) for letter in "abcdef")]
                  for peer, title in PEERS.items() for server in BUCKETS))


def details(result: Result) -> str:
    def milliseconds(name: str, *figures: str) -> list[str]:
        return [number(result.median(f"{name}/{figure}_us") / 1000) for figure in figures]

    def closed_loop(name: str) -> list[object]:
        return [spread(result, f"{name}/ops_per_s"), spread(result, f"{name}/cpu_us"),
                *milliseconds(name, "p50", "p99"), number(result.median(f"{name}/peak_mib")), result.failures(name)]

    def tail(name: str) -> str:
        return f"{result.median(name):.2f}" if name in result.samples else "–"

    def sustained(name: str) -> list[object]:
        return [number(result.median(f"{name}/rate")), number(result.median(f"{name}/ops_per_s")),
                *milliseconds(name, "p50", "p99", "longest_update"),
                tail(f"{name}/tail/loop_wait"), tail(f"{name}/tail/machine/idle"),
                number(max(result.samples[f"{name}/series/disk_ratio"])), result.failures(name)]

    parts = [table(
        ["Workload", "Server", "Operations/s", "CPU, µs", "p50, ms", "p99, ms", "A node's peak MiB", "Failed"],
        ([letter, title, *closed_loop(f"{server}/{letter}")]
         for letter in "abcdef" for server, title in servers_with(result, f"{letter}/cpu_us").items()))]
    if servers := servers_with(result, "sustained/series/seconds"):
        parts.append(table(["Sustained run", "Scheduled/s", "Served/s", "p50, ms", "p99, ms", "Longest write, ms",
                            "Slowest 1%: a loop's wait for a core", "Slowest 1%: idle cores",
                            "Peak disk / live data", "Failed"],
                           ([title, *sustained(f"{server}/sustained")] for server, title in servers.items())))
        parts.append(f"![Throughput, p99 and disk use during the sustained run](../docs/{PLOT})")
    return "\n\n".join(parts)


def plot(result: Result) -> str:
    """Empty without a sustained run."""
    def lines(figure: str) -> dict[str, list[tuple[float, float]]]:
        return {title: list(zip(result.samples[f"{server}/sustained/series/seconds"],
                                result.samples[f"{server}/sustained/series/{figure}"]))
                for server, title in servers_with(result, f"sustained/series/{figure}").items()}
    # A second without any response has no percentile.
    p99 = {title: [(at, value / 1000) for at, value in line if value] for title, line in lines("p99_us").items()}
    if not p99:
        return ""
    charts = [Chart("Operations per second", lines("ops_per_s")),
              Chart("p99 from the scheduled time, ms", p99, logarithmic=True),
              Chart("Largest share of the time that an event loop waited for a core", lines("loop_wait")),
              Chart("Disk use / live data", lines("disk_ratio"))]
    return svg([chart for chart in charts if chart.lines])
