"""Ouro, MongoDB and CouchDB on loopback behind one interface."""
import abc
import base64
import ctypes
import json
import os
import pathlib
import re
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from typing import Any

import pymongo

from indexes_orders import ROOT, Order, call, harness, wait

LATEST = 20
LIBC = ctypes.CDLL(None)


def installed(folder: pathlib.Path, package: str, program: str) -> pathlib.Path:
    """The path of a program from conda-forge, which is installed into `folder` if it is not there."""
    prefix = folder.resolve() / package
    if not (prefix / "bin" / program).exists():
        subprocess.run(["bash", "-c", '. scripts/packages.sh && conda_packages "$@"', "-", prefix, package],
                       cwd=ROOT, check=True)
    return prefix / "bin" / program


class Server(abc.ABC):
    """One process with one collection of orders, used over one connection."""

    name: str
    queries: int  # in one round
    builds: int
    prefix: Sequence[object] = ()  # of its command

    def __init__(self, directory: pathlib.Path) -> None:
        directory.mkdir(exist_ok=True)
        self.directory, self.port = directory, harness.free_ports(2)
        self.http = harness.Node(self.name, "127.0.0.1", self.port)
        self.process: subprocess.Popen[bytes] | None = None

    def launch(self, command: Sequence[object], **environment: str) -> None:
        with open(self.directory / "output", "ab") as output:
            self.process = subprocess.Popen(list(map(str, [*self.prefix, *command])), stdin=subprocess.DEVNULL,
                                            stdout=output, stderr=output, env={**os.environ, **environment})
        wait(self._has_started, f"{self.name} starts")

    def _has_started(self) -> bool:
        if self.process is None or self.process.poll() is not None:
            sys.exit(f"{self.name} exited:\n{(self.directory / 'output').read_text()[-2000:]}")
        try:
            return self.is_ready()
        except (OSError, pymongo.errors.ConnectionFailure):
            return False

    def stop(self) -> None:
        self.http.disconnect()
        if self.process:
            self.process.terminate()
            self.process.wait()
            self.process = None

    @property
    def pid(self) -> int:
        assert self.process is not None
        return self.process.pid

    def cpu(self) -> float:
        """Seconds of all its threads so far."""
        clock = ctypes.c_int()
        if LIBC.clock_getcpuclockid(self.pid, ctypes.byref(clock)) != 0:
            sys.exit(f"{self.name} has exited")
        return time.clock_gettime(clock.value)

    def memory_mib(self, field: str) -> float:
        """VmRSS or VmHWM."""
        status = pathlib.Path(f"/proc/{self.pid}/status").read_text()
        return int(re.findall(rf"^{field}:\s+(\d+)", status, re.M)[0]) / 1024

    def settle(self) -> None:
        """Waits until background work, such as compaction, takes under 5% of a core."""
        def is_idle() -> bool:
            before = self.cpu()
            time.sleep(1)
            return self.cpu() - before < 0.05
        wait(is_idle, f"{self.name} is idle")

    @abc.abstractmethod
    def start(self) -> None: ...

    @abc.abstractmethod
    def is_ready(self) -> bool: ...

    @abc.abstractmethod
    def version(self) -> str: ...

    @abc.abstractmethod
    def insert(self, orders: Mapping[str, Order]) -> None: ...

    @abc.abstractmethod
    def build_index(self) -> None:
        """Returns when the index on the customer and the time is ready."""

    @abc.abstractmethod
    def drop_index(self) -> None: ...

    @abc.abstractmethod
    def latest(self, customer: str) -> list[Order]:
        """The customer's LATEST newest orders, whole."""


class Ouro(Server):
    name, queries, builds = "Ouro", 500, 3

    def __init__(self, directory: pathlib.Path, *flags: str) -> None:
        super().__init__(directory)
        self.binary, self.flags = harness.OURO, flags

    def start(self) -> None:
        self.launch([self.binary, "serve", "--data-dir", self.directory / "data", "--http-port", self.port,
                     "--peer-port", self.port + 1, *self.flags])

    def is_ready(self) -> bool:
        return self.http.ask("GET", "/readyz").status == 200

    def version(self) -> str:
        return harness.run_ouro("--version").stdout.decode().split()[1]

    def insert(self, orders: Mapping[str, Order]) -> None:
        operations = [{"op": "put", "bucket": "orders", "key": key, "content_type": "application/json",
                       "value": json.dumps(value, separators=(",", ":"))} for key, value in orders.items()]
        results = call(self.http, "POST", "/v1/batch", {"ops": operations})["results"]
        if failed := [result for result in results if result["status"] >= 300]:
            sys.exit(f"Ouro rejected a write: {failed[0]}")

    def build_index(self) -> None:
        call(self.http, "PUT", "/v1/indexes/orders/recent", {"fields": ["customer", "-at"]})
        wait(lambda: call(self.http, "GET", "/v1/indexes/orders/recent")["state"] == "ready", "the index is ready")

    def drop_index(self) -> None:
        call(self.http, "DELETE", "/v1/indexes/orders/recent")

    def latest(self, customer: str) -> list[Order]:
        page = call(self.http, "POST", "/v1/query/orders/recent", {"where": {"customer": customer}, "limit": LATEST})
        return [item["document"] for item in page["items"]]


class MongoDB(Server):
    name, queries, builds = "MongoDB", 500, 3

    def __init__(self, directory: pathlib.Path, peers: pathlib.Path, *flags: str) -> None:
        super().__init__(directory)
        self.program, self.flags = installed(peers, "mongodb", "mongod"), flags
        self.client: pymongo.MongoClient[Any] = pymongo.MongoClient(
            "127.0.0.1", self.port, connect=False, directConnection=True, serverSelectionTimeoutMS=1000)
        self.orders = self.client.shop.orders

    def start(self) -> None:
        self.launch([self.program, "--dbpath", self.directory, "--bind_ip", "127.0.0.1", "--port", self.port,
                     "--nounixsocket", "--wiredTigerCacheSizeGB", 0.5, *self.flags])

    def stop(self) -> None:
        self.client.close()
        super().stop()

    def is_ready(self) -> bool:
        return bool(self.version())

    def version(self) -> str:
        return self.client.server_info()["version"]

    def insert(self, orders: Mapping[str, Order]) -> None:
        self.orders.insert_many({"_id": key, **value} for key, value in orders.items())

    def build_index(self) -> None:
        self.orders.create_index([("customer", 1), ("at", -1)], name="recent")

    def drop_index(self) -> None:
        self.orders.drop_index("recent")

    def latest(self, customer: str) -> list[Order]:
        return list(self.orders.find({"customer": customer}).sort("at", -1).limit(LATEST))


class CouchDB(Server):
    """A Mango index on one shard. Its builds and queries take so long that there are fewer of them."""

    name, queries, builds = "CouchDB", 20, 1

    def __init__(self, directory: pathlib.Path, peers: pathlib.Path) -> None:
        super().__init__(directory)
        self.program, self.password = installed(peers, "couchdb", "couchdb").resolve(), os.urandom(12).hex()
        self.headers = {"Authorization": "Basic " + base64.b64encode(f"admin:{self.password}".encode()).decode()}

    def start(self) -> None:
        # Without a node name, Erlang starts no port mapper. Its schedulers would otherwise spin while they wait.
        (self.directory / "vm.args").write_text("+Bd -noinput\n+sbwt none\n+sbwtdcpu none\n+sbwtdio none\n")
        (self.directory / "local.ini").write_text(
            f"[couchdb]\nsingle_node = true\ndatabase_dir = {self.directory}\nview_index_dir = {self.directory}\n"
            f"[chttpd]\nbind_address = 127.0.0.1\nport = {self.port}\n[log]\nlevel = error\n"
            f"[admins]\nadmin = {self.password}\n")
        self.launch([self.program], COUCHDB_ARGS_FILE=str(self.directory / "vm.args"),
                    COUCHDB_INI_FILES=f"{self.program.parent.parent}/etc/default.ini {self.directory}/local.ini")
        self._call("PUT", "/orders?q=1&n=1")
        self._call("PUT", "/orders/_security", {})  # so that queries need no password check

    def _call(self, method: str, path: str, body: object = None) -> Any:
        return call(self.http, method, path, body, self.headers)

    def is_ready(self) -> bool:
        return self.http.ask("GET", "/_up").status == 200

    def version(self) -> str:
        return self._call("GET", "/")["version"]

    def insert(self, orders: Mapping[str, Order]) -> None:
        self._call("POST", "/orders/_bulk_docs", {"docs": [{"_id": key, **value} for key, value in orders.items()]})

    def build_index(self) -> None:
        self._call("POST", "/orders/_index", {"index": {"fields": ["customer", "at"]}, "ddoc": "d", "name": "recent"})
        wait(self._is_built, "the index is ready")

    def _is_built(self) -> bool:
        """A query starts the build, and waits for its end."""
        try:
            return self.http.ask("POST", "/orders/_find", json.dumps(self._query("")),
                                 {"Content-Type": "application/json"}).status == 200
        except TimeoutError:
            return False

    def drop_index(self) -> None:
        self._call("DELETE", "/orders/_index/d/json/recent")

    @staticmethod
    def _query(customer: str) -> object:
        return {"selector": {"customer": customer}, "sort": [{"customer": "desc"}, {"at": "desc"}], "limit": LATEST}

    def latest(self, customer: str) -> list[Order]:
        return call(self.http, "POST", "/orders/_find", self._query(customer))["docs"]
