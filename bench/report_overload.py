"""The section `overload` of bench/report: what one node completes in time when ten times as much is asked of it."""
import contextlib
import json
import os
import pathlib
import re
import resource
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

import churn_nodes
from report_markdown import number, table
from report_result import Result
from report_section import OURO, Section

GENERATOR = OURO.parent / "bench/overload_load"
KEY, KEYS, VALUE = "########", 4000, "x" * 100
CLIENTS, TIMES = 3500, 10
BOLD_BELOW = 0.7  # of the capacity
POOLS = (32, 256)  # of clients that wait for each response. The better rate is the capacity
# Their patience, and the seconds until their queue has settled.
CLIENT_KINDS = {"patient": (5.0, 6.0), "impatient": (0.4, 3.0)}
SECONDS = 5
Request = tuple[str, str, str]
REQUESTS: dict[str, Request] = {
    "GET": ("GET", f"/v1/kv/plain/{KEY}", ""),
    "PUT": ("PUT", f"/v1/kv/plain/{KEY}", VALUE),
    "Batch of 200 writes": ("POST", "/v1/batch", json.dumps(
        {"ops": [{"op": "put", "bucket": "plain", "key": KEY, "value": VALUE}] * 200})),
    "Scan of 200 values": ("GET", f"/v1/kv/plain?values=1&limit=200&start={KEY}", ""),
    "Transaction": ("POST", "/v1/txn/strong", json.dumps(
        {"then": [{"op": "add", "key": KEY, "by": -1}, {"op": "add", "key": KEY, "by": 1}]})),
}


def send(node: churn_nodes.Node, method: str, path: str, body: Any = None) -> str:
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"http://{churn_nodes.HOST}:{node.http}{path}", data, method=method)
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=30) as response:
        return response.read().decode()


@contextlib.contextmanager
def filled_node(cores: list[int]) -> Iterator[churn_nodes.Node]:
    """The node has the first core, and what this process starts afterwards has the second."""
    with tempfile.TemporaryDirectory(prefix="ouro-overload-") as folder:
        cluster = churn_nodes.Cluster(folder, loops=1)
        try:
            os.sched_setaffinity(0, cores[:1])
            cluster.found(["n1"])
            os.sched_setaffinity(0, cores[1:2])
            node = cluster.any()
            send(node, "PUT", "/v1/buckets/plain", {"conflict": "lww"})
            send(node, "PUT", "/v1/buckets/strong", {"conflict": "strong"})
            for first in range(0, KEYS, 1000):
                send(node, "POST", "/v1/batch", {"ops": [
                    {"op": "put", "bucket": "plain", "key": f"{key:08}", "value": VALUE}
                    for key in range(first, first + 1000)]})
            yield node
            cluster.check()
        finally:
            cluster.end()


def rates(node: churn_nodes.Node, request: Request, *arguments: float) -> dict[str, float]:
    """The generator's counts per second. `arguments` are its own, from CLIENTS on."""
    method, path, body = request
    text = f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}"
    done = subprocess.run([str(GENERATOR), *map(str, (node.http, *arguments))], input=text.encode(),
                          stdout=subprocess.PIPE, check=True)
    print(method, path, arguments, done.stdout.decode(), end="", flush=True)
    return {name: count / arguments[-1] for name, count in json.loads(done.stdout).items()}


def figure(pattern: str, text: str) -> float:
    return float(re.findall(pattern, text, re.M)[0])


def measure_request(request: Request, cores: list[int], seconds: float) -> dict[str, float]:
    with filled_node(cores) as node:
        capacity = max(rates(node, request, pool, 0, 5, 1, seconds / 2)["succeeded"] for pool in POOLS)
        if not capacity:
            sys.exit(f"no request succeeded: {request[0]} {request[1]}")
        figures = {"capacity": capacity}
        for kind, (patience, warm_up) in CLIENT_KINDS.items():
            time.sleep(1)
            flood = rates(node, request, CLIENTS, TIMES * capacity, patience, warm_up, seconds)
            figures |= {f"{kind}/{name}": flood[name] / capacity for name in ("sent", "succeeded")}
        assert node.process
        status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
        bound = figure(r"^ouro_memory_bound_bytes (\S+)", send(node, "GET", "/metrics"))
        return figures | {"peak_mib": figure(r"^VmHWM:\s+(\d+)", status) / 1024, "bound_mib": bound / 2**20}


def measure(result: Result) -> str:
    cores = sorted(os.sched_getaffinity(0))
    if len(cores) < 2:
        sys.exit("this section needs two cores")
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    seconds = SECONDS * result.scale
    for _ in range(result.rounds):
        for name, request in REQUESTS.items():
            result.add_each(name, measure_request(request, cores, seconds).items())
    return f"One node with one event loop on one core, up to {CLIENTS:,} connections, and {seconds:g} s for each flood."


def tables(result: Result) -> str:
    def goodput(name: str) -> str:
        share = result.median(f"{name}/succeeded")
        text = f"{share:.2f}" if share >= BOLD_BELOW else f"**{share:.2f}**"
        return f"{text} of {result.median(f'{name}/sent'):.1f} sent"

    def memory(name: str) -> str:
        peak, bound = max(result.samples[f"{name}/peak_mib"]), result.median(f"{name}/bound_mib")
        return (f"{peak:,.0f}" if peak <= bound else f"**{peak:,.0f}**") + f" of {bound:,.0f}"
    return table(["Request", "Capacity per second", "Patient clients", "Impatient clients", "Peak memory, MiB"],
                 ([name, number(result.median(f"{name}/capacity")),
                   *(goodput(f"{name}/{kind}") for kind in CLIENT_KINDS), memory(name)] for name in REQUESTS))


SECTION = Section(measure, tables, rounds=1)
