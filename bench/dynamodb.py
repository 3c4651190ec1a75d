#!/usr/bin/env python3
"""Measures the server CPU of DynamoDB requests against native strong ones, and against dynalite.

    OURO_BINARY=build/ouro bench/dynamodb.py [--dynalite node_modules/.bin/dynalite]

Items have 250 bytes. Sixteen connections each send a request, and then each reads its response."""
import argparse
import contextlib
import dataclasses
import hashlib
import hmac
import json
import pathlib
import re
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Callable, Iterator
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests/integration"))
import cluster as harness  # noqa: E402

CONNECTIONS = 16
KEYS = 2000
OWNERS = 10
PAGE = 20
PADDING = "x" * 220
Request = tuple[str, str, str, dict[str, str]]  # method, path, body, headers
Costs = dict[str, list[float]]  # by workload, the CPU microseconds per request in each round
RATIOS = (("GetItem", "Strong GET"), ("PutItem", "Strong PUT with an idempotency key"),
          ("UpdateItem, all clients on one item", "PutItem"), ("PutItem with one GSI", "PutItem"))


@dataclasses.dataclass
class Servers:
    """The endpoints and processes of one system, and the keys that sign its requests."""
    nodes: list[Any]
    pids: list[int]
    key_id: str = "bench"
    secret: str = "bench"

    def cpu_seconds(self) -> float:
        threads = [path for pid in self.pids for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")]
        return sum(int(path.read_text().split()[0]) for path in threads) / 1e9

    def signed(self, operation: str, service: str = "DynamoDB", /, **parameters: Any) -> Request:
        body, now = json.dumps(parameters), time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        headers = {"content-type": "application/x-amz-json-1.0", "host": "localhost", "x-amz-date": now,
                   "x-amz-target": f"{service}_20120810.{operation}"}
        names, scope = ";".join(headers), f"{now[:8]}/us-east-1/dynamodb/aws4_request"
        lines = "".join(f"{name}:{value}\n" for name, value in headers.items())
        canonical = f"POST\n/\n\n{lines}\n{names}\n{hashlib.sha256(body.encode()).hexdigest()}"
        text = f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"
        key = f"AWS4{self.secret}".encode()
        for part in (*scope.split("/"), text):
            key = hmac.digest(key, part.encode(), "sha256")
        headers["Authorization"] = (f"AWS4-HMAC-SHA256 Credential={self.key_id}/{scope}, SignedHeaders={names}, "
                                    f"Signature={key.hex()}")
        return "POST", "/", body, {**headers, "amz-sdk-invocation-id": str(uuid.uuid4())}

    def ask(self, request: Request) -> Any:
        response = self.nodes[0].clone().ask(*request)
        if response.status >= 300:
            sys.exit(f"{request[:3]}: {response!r}")
        return response.json()

    def create_table(self, name: str, indexed: bool, **more: Any) -> None:
        index = {"IndexName": "owner", "KeySchema": [{"AttributeName": "owner", "KeyType": "HASH"}],
                 "Projection": {"ProjectionType": "ALL"}}
        attributes = [{"AttributeName": each, "AttributeType": "S"} for each in ("id", "owner")[:1 + indexed]]
        self.ask(self.signed("CreateTable", TableName=name, BillingMode="PAY_PER_REQUEST",
                             KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}], AttributeDefinitions=attributes,
                             **({"GlobalSecondaryIndexes": [index]} if indexed else {}), **more))
        describe = self.signed("DescribeTable", TableName=name)
        harness.wait_until(lambda: not re.search("CREATING|UPDATING", str(self.ask(describe))), 60, f"{name} is active")

    def microseconds(self, requests: list[Request]) -> float:
        """The CPU of all processes per request."""
        wires = [(f"{method} {path} HTTP/1.1\r\nContent-Length: {len(body)}\r\n"
                  + "".join(f"{name}: {value}\r\n" for name, value in {"host": "localhost", **headers}.items())
                  + "\r\n" + body).encode() for method, path, body, headers in requests]
        with contextlib.ExitStack() as stack:
            connections = [self.nodes[i % len(self.nodes)].connect() for i in range(CONNECTIONS)]
            for connection in connections:
                stack.callback(connection.close)
                connection.connect()
            before = self.cpu_seconds()
            for first in range(0, len(wires), CONNECTIONS):
                pairs = list(zip(connections, wires[first:first + CONNECTIONS]))
                for connection, wire in pairs:
                    connection.sock.sendall(wire)
                for connection, _ in pairs:
                    read_success(connection.sock)
            used = self.cpu_seconds() - before
        return used / len(wires) * 1e6


def read_success(connection: socket.socket) -> None:
    received = b""
    while part := connection.recv(65536):
        received += part
        head, complete, body = received.partition(b"\r\n\r\n")
        if complete and not head.startswith(b"HTTP/1.1 2"):
            break
        if complete and len(body) >= int(head.lower().partition(b"content-length:")[2].partition(b"\r")[0] or 0):
            return
    sys.exit(f"a request failed: {received!r}")


def document(key: str) -> dict[str, str]:
    return {"id": key, "owner": uuid.uuid4().hex[:8], "text": PADDING}


def workloads(servers: Servers) -> dict[str, Callable[[str], Request]]:
    """Each write precedes the read of its keys."""
    def put(table: str) -> Callable[[str], Request]:
        return lambda key: servers.signed("PutItem", TableName=table,
                                          Item={name: {"S": text} for name, text in document(key).items()})
    native = servers.nodes[0].headers
    return {
        "PutItem": put("plain"),
        "GetItem": lambda key: servers.signed("GetItem", TableName="plain", Key={"id": {"S": key}}),
        "PutItem with one GSI": put("indexed"),
        "UpdateItem, all clients on one item": lambda key: servers.signed(
            "UpdateItem", TableName="plain", Key={"id": {"S": "key000000"}}, UpdateExpression="ADD n :one",
            ExpressionAttributeValues={":one": {"N": "1"}}),
        "Strong PUT with an idempotency key": lambda key: (
            "PUT", f"/v1/kv/native/{key}", json.dumps(document(key)),
            native({"Idempotency-Key": str(uuid.uuid4()), "Content-Type": "application/json"})),
        "Strong GET": lambda key: ("GET", f"/v1/kv/native/{key}", "", native()),
    }


def measure(servers: Servers, names: list[str], options: argparse.Namespace) -> Costs:
    """The rounds after one for warming up."""
    servers.create_table("plain", indexed=False)
    servers.create_table("indexed", indexed=True)
    makers, keys = workloads(servers), [f"key{i % KEYS:06}" for i in range(options.requests)]
    rounds = [{name: servers.microseconds([makers[name](key) for key in keys]) for name in names}
              for _ in range(1 + options.rounds)]
    return {name: [each[name] for each in rounds[1:]] for name in names}


@contextlib.contextmanager
def ouro(size: int, secure: bool) -> Iterator[Servers]:
    with tempfile.TemporaryDirectory(prefix="ouro-dynamodb-") as directory:
        cluster = harness.Cluster(pathlib.Path(directory) / "demo", size, secure=secure).start()
        try:
            servers = Servers(cluster.nodes, [cluster.pid(node.name) for node in cluster.nodes])
            if secure:
                keys = servers.ask(("POST", "/v1/auth/tokens", '{"user": "admin", "aws": true}', {}))
                servers.key_id, servers.secret = keys["access_key_id"], keys["secret_access_key"]
            yield servers
        finally:
            cluster.stop()


@contextlib.contextmanager
def dynalite(program: str) -> Iterator[Servers]:
    port = harness.free_ports(1)
    with tempfile.TemporaryDirectory(prefix="ouro-dynalite-") as directory:
        command = [program, "--host", "127.0.0.1", "--port", str(port), "--path", directory]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
            try:
                if not process.stdout or not process.stdout.readline():
                    sys.exit("dynalite did not start")
                yield Servers([harness.Node("dynalite", "127.0.0.1", port)], [process.pid])
            finally:
                process.terminate()


def secured_costs(options: argparse.Namespace) -> Costs:
    with ouro(3, secure=True) as servers:
        servers.ask(("PUT", "/v1/buckets/native", '{"conflict": "strong", "shards": 4}', {}))
        return measure(servers, list(workloads(servers)), options)


def single_node_costs(options: argparse.Namespace) -> tuple[Costs, Costs]:
    """Ouro's and dynalite's."""
    names = ["PutItem", "GetItem"]
    with ouro(1, secure=False) as servers:
        own = measure(servers, names, options)
    with dynalite(options.dynalite) as servers:
        return own, measure(servers, names, options)


def gsi_query_costs(shards: int, items: int, queries: int, rounds: int) -> list[float]:
    """The CPU microseconds of three unsecured nodes for a page of one owner's items, in each round."""
    with ouro(3, secure=False) as servers:
        bucket = {"conflict": "strong", "type": "dynamodb", "shards": shards}
        servers.ask(("PUT", "/v1/buckets/dynamodb", json.dumps(bucket), {}))
        servers.create_table("indexed", indexed=True)
        servers.microseconds([servers.signed("PutItem", TableName="indexed", Item={
            "id": {"S": f"key{i:06}"}, "owner": {"S": str(i % OWNERS)}, "text": {"S": PADDING}}) for i in range(items)])
        requests = [servers.signed("Query", TableName="indexed", IndexName="owner", Limit=PAGE,
                                   KeyConditionExpression="#o = :o", ExpressionAttributeNames={"#o": "owner"},
                                   ExpressionAttributeValues={":o": {"S": str(i % OWNERS)}}) for i in range(queries)]

        def run_round() -> float:
            before = servers.cpu_seconds()
            for request in requests:
                if (count := servers.ask(request)["Count"]) != PAGE:
                    sys.exit(f"a query returned {count} items instead of {PAGE}")
            return (servers.cpu_seconds() - before) / queries * 1e6
        return [run_round() for _ in range(1 + rounds)][1:]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--requests", type=int, default=4000, help="of each workload in a round (4000)")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--dynalite", metavar="PROGRAM", help="also compare one unsecured node with dynalite")
    parser.add_argument("--shards", type=int, nargs="*", default=[4, 16, 64], help="of GSI queries, against one shard")
    options = parser.parse_args()
    cpu = secured_costs(options)
    rows = [(name, cpu[name], base, cpu[base]) for name, base in RATIOS]
    if options.dynalite:
        own, peer = single_node_costs(options)
        rows += [(f"{name}, one unsecured node", own[name], "dynalite", peer[name]) for name in own]
    queries = {shards: gsi_query_costs(shards, KEYS, 100, options.rounds) for shards in {1, *options.shards}}
    rows += [(f"Query of a GSI, {shards} shards", queries[shards], "One shard", queries[1])
             for shards in options.shards]
    print("| Request | CPU, µs | Compared with | Its CPU, µs | Ratio |\n|---|---|---|---|---|")
    for name, costs, base, base_costs in rows:
        cost, base_cost = statistics.median(costs), statistics.median(base_costs)
        print(f"| {name} | {cost:.0f} | {base} | {base_cost:.0f} | {cost / base_cost:.2f} |")


if __name__ == "__main__":
    main()
