"""Updates of counters and sets on three nodes of Ouro, and on a replica set of MongoDB."""
import concurrent.futures
import contextlib
import dataclasses
import json
import pathlib
from collections.abc import Callable, Iterator
from typing import Any

import pymongo

import dynamodb
from indexes_orders import call, wait
from indexes_servers import MongoDB

CLIENTS = 16
KEYS = 160
TYPES = ("counter", "set")


@dataclasses.dataclass
class Store:
    version: str
    cpu_seconds: Callable[[], float]
    update: Callable[[str, int, str, int], None]  # type, client, key, a new number; raises if it fails
    updates: int = 0

    def microseconds(self, kind: str, requests: int) -> float:
        """The CPU of all processes per update."""
        def run(client: int) -> None:
            for number in range(client, requests, CLIENTS):
                self.update(kind, client, f"k{number % KEYS}", self.updates + number)
        before = self.cpu_seconds()
        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            list(pool.map(run, range(CLIENTS)))
        self.updates += requests
        return (self.cpu_seconds() - before) / requests * 1e6


@contextlib.contextmanager
def ouro() -> Iterator[Store]:
    with dynamodb.ouro(3, secure=False) as servers:
        clients = [servers.nodes[number % 3].clone() for number in range(CLIENTS)]
        for kind in TYPES:
            call(clients[0], "PUT", f"/v1/buckets/{kind}", {"type": kind})
        for node in servers.nodes:
            wait(lambda: '"type": "set"' in json.dumps(call(node, "GET", "/v1/buckets/set")), "the types are known")

        def update(kind: str, client: int, key: str, number: int) -> None:
            method, query, body = {"counter": ("POST", "?add=1", None),
                                   "set": ("PATCH", "", {"add": [str(number)]})}[kind]
            call(clients[client], method, f"/v1/kv/{kind}/{key}{query}", body)
        yield Store("Ouro", servers.cpu_seconds, update)


@contextlib.contextmanager
def mongodb(folder: pathlib.Path, tools: pathlib.Path) -> Iterator[Store]:
    with contextlib.ExitStack() as stack:
        members: list[MongoDB] = []
        for number in range(3):
            members.append(MongoDB(folder / f"mongodb-{number}", tools, "--replSet=bench", "--slowms=100000",
                                   "--setParameter=diagnosticDataCollectionEnabled=false",
                                   "--setParameter=shutdownTimeoutMillisForSignaledShutdown=0"))
            stack.callback(members[-1].stop)
            members[-1].start()
        primary: Any = stack.enter_context(pymongo.MongoClient(
            "127.0.0.1", members[0].port, directConnection=True, retryWrites=False, w="majority", journal=True))
        primary.admin.command("replSetInitiate", {
            "_id": "bench", "settings": {"electionTimeoutMillis": 4000},
            "members": [{"_id": number, "host": f"127.0.0.1:{member.port}", "priority": int(number == 0)}
                        for number, member in enumerate(members)]})
        wait(lambda: primary.admin.command("hello")["isWritablePrimary"], "MongoDB has a primary")
        for kind in TYPES:
            primary.bench.get_collection(kind, write_concern=pymongo.WriteConcern(w=3)).insert_many(
                {"_id": f"k{number}"} for number in range(KEYS))

        def update(kind: str, client: int, key: str, number: int) -> None:
            change = {"counter": {"$inc": {"n": 1}}, "set": {"$addToSet": {"members": str(number)}}}[kind]
            if primary.bench[kind].update_one({"_id": key}, change).modified_count != 1:
                raise RuntimeError(f"MongoDB did not update the {kind} {key}")
        yield Store(f"MongoDB {members[0].version()}", lambda: sum(member.cpu() for member in members), update)
