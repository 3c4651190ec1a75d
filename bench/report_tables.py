"""Formats the results of bench/report as Markdown."""
import re
from collections.abc import Callable, Mapping
from typing import NamedTuple

import report_cassandra
import report_outage
import report_overload
import report_peers
import report_ycsb
from dynamodb import RATIOS
from report_markdown import number, ratio, spread, table
from report_result import Result
from report_section import Section

SHARDS = (1, 4, 16, 64)
REQUESTS = {"get": "GET", "put": "PUT"}
UPDATES = {"counter": "increment", "set": "add to a set"}
STRONG_WORKLOADS = {**REQUESTS, "cas": "compare-and-set", "txn": "transaction", "lock": "lock hand-over"}
INDEX_WORKLOADS = {"query": "query", "build": "index build"}
ITEM_REQUESTS = {"GetItem": "GetItem", "PutItem": "PutItem"}
ENGINE_WORKLOADS = {"fillrandom": "put", "get": "get", "get_missing": "get of a missing key",
                    "scan": "scan of ten keys", "durable": "synced put"}
COLD_REQUESTS = {"GET": "GET", "query": "Query of an index", "page": "Page in key order"}
HEAVY_LOADS = {"batches": "Batches of 1,000 writes", "hot-key": "A hot key", "scans": "Scans", "values": "8 MB values"}


def requests_table(result: Result, *servers: str) -> str:
    def cells(name: str) -> list[object]:
        return [spread(result, f"{name}/ops_per_s"), number(result.median(f"{name}/cpu_us")),
                *(number(result.median(f"{name}/{each}_us") / 1000) for each in ("p50", "p99")),
                number(result.median(f"{name}/peak_mib")), result.failures(name)]
    return table(["Request", "Server", "Requests/s", "CPU, µs", "p50, ms", "p99, ms", "A node's peak MiB", "Failed"],
                 ([title, server, *cells(f"{server}/{name}")]
                  for name, title in REQUESTS.items() for server in servers))


def peers_table(result: Result, unit: str, workloads: Mapping[str, str], *peers: str) -> str:
    return table([unit, "Ouro", *peers], ([title, *(spread(result, f"{each}/{name}") for each in ("Ouro", *peers))]
                                          for name, title in workloads.items()))


def costs_table(result: Result, *rows: tuple[str, str, str, str]) -> str:
    """Each row has the title and the name of a sample, and those of its base."""
    return table(["Request", "CPU, µs", "Compared with", "Its CPU, µs", "Ratio"],
                 ([title, spread(result, name), base_title, spread(result, base), ratio(result, name, base)]
                  for title, name, base_title, base in rows))


def strong_table(result: Result) -> str:
    servers = ("Ouro", "sharded", "etcd")
    rows = {**{f"{title}s per second": f"{name}/ops_per_s" for name, title in STRONG_WORKLOADS.items()},
            "Seconds from killing a leader until writes succeed": "failover/seconds"}
    return table(["Measurement", "Ouro, one shard", "Ouro, 8 shards", "etcd"],
                 [*([title, *(spread(result, f"{each}/{name}") for each in servers)] for title, name in rows.items()),
                  ["Failed requests before the kill", *(str(result.failures(each)) for each in servers)]])


def growth_table(result: Result) -> str:
    return table(["Measurement", "Result"], [
        ["Duration with clients, s", spread(result, "doubling/seconds")],
        ["Median write meanwhile, ms", spread(result, "doubling/median")],
        ["Longest write, ms", spread(result, "doubling/longest")],
        ["Failed attempts, which were retried", str(result.failures())],
        *([f"CPU per moved key in the {size} bucket, µs", spread(result, size)] for size in ("small", "large"))])


def catch_up_table(result: Result) -> str:
    return table(["Bytes received per byte missed", "Seconds from its start until it has caught up"],
                 [[spread(result, "traffic"), spread(result, "seconds")]])


def queries_tables(result: Result) -> str:
    return costs_table(
        result, ("PUT with eight indexes, one node and connection", "one/cost", "No index", "one/base"),
        ("The same with three nodes and 63 connections", "three/cost", "No index", "three/base"),
        ("Count of 50 indexed arrays of 900 elements", "arrays/cost", "90 elements", "arrays/base")
    ) + "\n\n" + table(["Count on 12 nodes", "Traffic between nodes, % of the documents' size"],
                       ([name, spread(result, name)] for name in ("with an index", "without an index")))


def strong_indexes_table(result: Result) -> str:
    return costs_table(result, ("PUT with one index", "put/indexed", "No index", "put/plain"),
                       ("PUT with one unique index", "put/unique", "No index", "put/plain"))


def fan_out_table(result: Result) -> str:
    return table(["Shards", "A page of 20, CPU µs", "A unique value, CPU µs", "A page of 20 from a GSI, CPU µs"],
                 ([shards, *(spread(result, f"{shards}/{name}") for name in ("A page of 20", "A unique value", "GSI"))]
                  for shards in SHARDS))


def dynamodb_tables(result: Result) -> str:
    return (costs_table(result, *((name, f"secured/{name}", base, f"secured/{base}") for name, base in RATIOS))
            + "\n\n" + peers_table(result, "CPU of one node, µs", ITEM_REQUESTS, "dynalite"))


def tenants_table(result: Result) -> str:
    def cells(name: str) -> list[object]:
        return [spread(result, f"{name}/p50"), number(result.median(f"{name}/p99") / 1000),
                number(result.median(f"{name}/heavy")), result.failures(name)]
    return table(["Heavy load", "Light tenant's cluster", "Light p50, µs", "Light p99, ms", "Heavy requests/s",
                  "Heavy requests failed"],
                 ([title, cluster, *cells(f"{load}/{name}")] for load, title in HEAVY_LOADS.items()
                  for name, cluster in (("apart", "Another"), ("shared", "The same"))))


# The sections that have a module of their own.
SECTIONS: dict[str, Section] = {
    "cassandra": report_cassandra.SECTION,
    "garage": report_peers.GARAGE,
    "nodes": report_peers.NODES,
    "outage": report_outage.SECTION,
    "overload": report_overload.SECTION,
}
TABLES: dict[str, Callable[[Result], str]] = {
    "ycsb": report_ycsb.tables,
    "production": lambda result: requests_table(result, "Ouro", "etcd"),
    "types": lambda result: peers_table(result, "CPU, µs", UPDATES, "MongoDB"),
    "strong": strong_table,
    "growth": growth_table,
    "catch-up": catch_up_table,
    "indexes": lambda result: peers_table(result, "CPU, µs", INDEX_WORKLOADS, "MongoDB"),
    "queries": queries_tables,
    "strong-indexes": strong_indexes_table,
    "fan-out": fan_out_table,
    "dynamodb": dynamodb_tables,
    "tenants": tenants_table,
    "tenant-buckets": tenants_table,
    "engine": lambda result: peers_table(result, "Operations per second", ENGINE_WORKLOADS, "RocksDB", "LevelDB"),
    **{name: section.tables for name, section in SECTIONS.items()},
}
# The sections whose commit and machine are stated once, at the top of docs/benchmarks.md.
COMMON_RUN = [name for name in TABLES if name != "ycsb" and name not in SECTIONS]


class Comparison(NamedTuple):
    """Ouro beside a peer. The README's table has the first `shown` workloads, and all that are slower."""
    title: str
    section: str
    peer: str
    workloads: Mapping[str, str]
    shown: int
    figure: str = ""
    is_cost: bool = False
    own: str = "Ouro"

    def speeds(self, result: Result) -> list[tuple[str, float]]:
        def speed(name: str) -> float:
            own, peer = (result.median(f"{each}/{name}{self.figure}") for each in (self.own, self.peer))
            return peer / own if self.is_cost else own / peer
        return [(title, speed(name)) for name, title in self.workloads.items()
                if all(f"{each}/{name}{self.figure}" in result.samples for each in (self.own, self.peer))]

    def measure(self) -> str:
        return "Speed" if self.workloads is FAILOVER else "Work per CPU second" if self.is_cost else "Throughput"


RATE = "/ops_per_s"
FAILOVER = {"failover": "failover"}
YCSB = {letter: letter.upper() for letter in "abcdef"}
COMPARISONS = (
    Comparison("YCSB, eventual buckets", "ycsb", "mongodb_16x", YCSB, 6, "/cpu_us", True, "eventual"),
    Comparison("YCSB, plain eventual values", "ycsb", "mongodb_16x", YCSB, 0, "/cpu_us", True, "plain"),
    Comparison("YCSB, strong buckets", "ycsb", "mongodb_16x", YCSB, 6, "/cpu_us", True, "strong"),
    Comparison("Eventual buckets with TLS and tokens", "production", "etcd", REQUESTS, 0, RATE),
    Comparison("Counters and sets", "types", "MongoDB", UPDATES, 0, is_cost=True),
    Comparison("Strong buckets", "strong", "etcd", STRONG_WORKLOADS, 4, RATE),
    Comparison("Strong buckets of 8 shards", "strong", "etcd", STRONG_WORKLOADS, 0, RATE, own="sharded"),
    Comparison("Strong buckets", "strong", "etcd", FAILOVER, 0, "/seconds", True),
    Comparison("Strong buckets of 8 shards", "strong", "etcd", FAILOVER, 0, "/seconds", True, "sharded"),
    Comparison("Indexes, one node", "indexes", "MongoDB", INDEX_WORKLOADS, 2, is_cost=True),
    Comparison("DynamoDB API, one node", "dynamodb", "dynalite", ITEM_REQUESTS, 0, is_cost=True),
    Comparison("Storage engine", "engine", "RocksDB", ENGINE_WORKLOADS, 2),
    Comparison("Storage engine", "engine", "LevelDB", ENGINE_WORKLOADS, 0),
)


def speed_text(title: str, speed: float) -> str:
    return f"**{title} {speed:.2f}×**" if round(speed, 2) < 1 else f"{title} {speed:.1f}×"


def cold_row(page: str) -> list[str]:
    """`bench/cold.py --real` needs a cgroup and is run by hand, so its figures come from their table in the page."""
    figures = []
    for title, label in COLD_REQUESTS.items():
        ((own, peer),) = re.findall(rf"^\| {label} \| ([\d,]+) \| [\d,]+ \| ([\d,]+) \|$", page, re.M)
        figures.append(speed_text(title, int(own.replace(",", "")) / int(peer.replace(",", ""))))
    return ["Cold data, one node", "MongoDB", "Throughput", ", ".join(figures)]


def summary(results: Mapping[str, Result], page: str) -> str:
    rows = []
    for each in COMPARISONS:
        result = results.get(each.section)
        figures = []
        for at, (title, speed) in enumerate(each.speeds(result) if result else []):
            if round(speed, 2) < 1 or at < each.shown:
                figures.append(speed_text(title, speed))
        peer = report_ycsb.PEERS.get(each.peer, each.peer)
        text = ", ".join(figures) or "Not measured"
        for server, name in ((each.own, "Ouro"), (each.peer, "the peer")):
            if result and (failed := result.failures(server)):
                text += f"; {failed:,} requests to {name} failed"
        if figures or each.shown:
            rows.append([each.title, peer, each.measure(), text])
    return table(["Ouro", "Peer", "Measure", "Relative to the peer"], [*rows, cold_row(page)])


def run_of(result: Result) -> str:
    return f"Commit {result.commit}, {result.rounds} round{'s' * (result.rounds > 1)}, on {result.machine}"


def provenance(results: Mapping[str, Result]) -> str:
    runs: dict[str, list[str]] = {}
    for name, result in results.items():
        runs.setdefault(run_of(result), []).append(name)
    if len(runs) > 1:
        return "\n".join(f"- {run}: {', '.join(names)}." for run, names in runs.items())
    minutes = sum(result.seconds for result in results.values()) / 60
    return "".join(f"{run}. The measurements took {minutes:.0f} minutes." for run in runs)


def blocks(results: Mapping[str, Result], page: str) -> dict[str, str]:
    """The text for each pair of markers. `page` is the text of docs/benchmarks.md."""
    common = {name: results[name] for name in COMMON_RUN} if results.keys() >= set(COMMON_RUN) else {}

    def text(name: str, result: Result) -> str:
        is_stated = name in common or name == "ycsb"
        return f"{TABLES[name](result)}\n\n{result.setup}" + ("" if is_stated else f" {run_of(result)}.")
    return {**({"run": provenance(common)} if common else {}), "summary": summary(results, page),
            **{name: text(name, result) for name, result in results.items()}}
