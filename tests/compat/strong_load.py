"""Clients that run transactions and take locks in a strong bucket, and check every result."""
import collections
import json
import random
import time

import servers

BANK = "bank"
PROPERTIES = {"conflict": "strong", "shards": 4}
ACCOUNTS = [f"account{number}" for number in range(16)]
LOCK = f"/v1/locks/{BANK}/mutex"
LONGEST_LEASE = 86_400  # no lease ends during a test, so only a release may pass the lock on


def numbers_in(transaction):
    return [int(result.get("value", 0)) for result in transaction["results"]]


def send_once(client: servers.cluster.Node, method: str, target: str, body: str | None,
              headers: dict[str, str]) -> servers.cluster.Answer:
    """Unlike Node.ask(), does not repeat the request if a kept connection has broken."""
    client.connection = client.connection or client.connect()
    try:
        client.connection.request(method, target, body, client.headers(headers))
        return servers.cluster.Answer(client.connection.getresponse())
    except servers.TRANSPORT_ERRORS:
        client.disconnect()
        raise


class RetryingClient:
    """Repeats each request until its outcome is known, so it knows exactly what was applied."""

    def __init__(self, index, load):
        self.index, self.load, self.random = index, load, random.Random(index)
        self.succeeded = collections.Counter()  # by node name and kind of request
        self.requests, self.connections = 0, {}  # by node name

    def is_retryable(self, response):
        return response.status in (503, 504)

    def idempotency_headers(self, retried: bool) -> dict[str, str]:
        return {"Idempotency-Key": f"{self.index}-{self.requests}"}

    def send(self, node, method, target, document=None, fields=None):
        """Returns the first final response, the node that gave it, and whether it took a retry."""
        self.requests += 1
        takes_key = method != "GET" and target.startswith(("/v1/txn/", "/v1/kv/"))
        end, retried = time.monotonic() + servers.WAIT_SECONDS, False
        while True:
            connection = self.connections.setdefault(node.name, node.clone())
            headers = self.idempotency_headers(retried) if takes_key else fields or {}
            try:
                response = send_once(connection, method, target, document and json.dumps(document), headers)
                if not self.is_retryable(response):
                    return response, node, retried
            except servers.TRANSPORT_ERRORS as error:
                response = error
            assert time.monotonic() < end, f"{method} {target} keeps failing: {response!r}"
            node, retried = self.random.choice(self.load.nodes), True
            time.sleep(0.05)

    def transact(self, node, operations, **fields):
        """Returns the number that each operation read or wrote, and the node that responded."""
        response, node, _ = self.send(node, "POST", f"/v1/txn/{BANK}", {"then": operations, **fields})
        assert response.status == 200, f"{operations} on {node.name}: {response!r}"
        return numbers_in(response.json()), node

    def read(self, node, keys):
        return self.transact(node, [{"op": "get", "key": key} for key in keys])[0]

    def disconnect(self):
        for connection in self.connections.values():
            connection.disconnect()

    def require(self, holds, violation):
        if not holds:
            self.load.violations.append(f"client {self.index}: {violation}")


class TransferClient(RetryingClient):
    """Moves amounts between accounts in any shards, and counts its transfers in the same transaction."""

    kinds = ("transaction",)

    def __init__(self, index, load):
        super().__init__(index, load)
        self.counter, self.transfers, self.balances = f"transfers{index}", 0, collections.Counter()

    def step(self, node):
        source, target = self.random.sample(ACCOUNTS, 2)
        amount = self.random.randrange(1, 10**6)
        changes = {source: -amount, target: amount, self.counter: 1}
        sums, node = self.transact(node, [{"op": "add", "key": key, "by": by} for key, by in changes.items()])
        self.balances.update(changes)
        self.transfers += 1
        self.require(sums[-1] == self.transfers, f"{sums[-1]} transfers are stored, not {self.transfers}")
        self.require(sum(balances := self.read(node, ACCOUNTS)) == 0, f"the sum is not 0: {balances}")
        self.succeeded[node.name, "transaction"] += 1

    def verify(self, node):
        peers = [client for client in self.load.strong_clients if isinstance(client, TransferClient)]
        keys = [*ACCOUNTS, self.counter]
        expected = [sum(client.balances[key] for client in peers) for key in keys]
        found = self.read(node, keys)
        self.require(found == expected, f"the balances on {node.name} are {found}, not {expected}")


class Mutex:
    """What the clients of one lock know together. Only the lock keeps their threads apart."""

    def __init__(self):
        self.holder, self.token, self.entries = None, "", 0


class LockClient(RetryingClient):
    """Increments a key under a lock, with a separate read and a fenced write."""

    kinds = ("lock",)

    def __init__(self, index, load, mutex):
        super().__init__(index, load)
        self.mutex, self.lease = mutex, None

    def step(self, node):
        if self.lease is None:
            granted = self.send(node, "POST", f"/v1/leases/{BANK}", {"ttl": LONGEST_LEASE})[0]
            self.lease = granted.json()["lease"]
        response, node, _ = self.send(node, "POST", LOCK, {"lease": self.lease, "wait": 1})
        assert response.status in (200, 202), f"the lock on {node.name}: {response!r}"
        if response.status == 200:
            token = response.json()["token"]
            self.critical_section(node, token)
            self.release(node, token)
            self.succeeded[node.name, "lock"] += 1

    def critical_section(self, node, token):
        mutex = self.mutex
        self.require(mutex.holder is None, f"client {mutex.holder} holds the lock too")
        self.require(token > mutex.token, f"the fencing token {token} is not above {mutex.token}")
        mutex.holder, mutex.token = self.index, token
        self.verify(node)
        mutex.entries += 1
        self.transact(node, [{"op": "put", "key": "entries", "value": str(mutex.entries)}],
                      fence={"lock": "mutex", "token": token})
        mutex.holder = None

    def release(self, node, token):
        response, node, retried = self.send(node, "DELETE", f"{LOCK}?token={token}")
        self.require(response.status == 204 or (retried and response.status == 412), f"the release: {response!r}")
        stale = {"then": [{"op": "put", "key": "entries", "value": "-1"}], "fence": {"lock": "mutex", "token": token}}
        response = self.send(node, "POST", f"/v1/txn/{BANK}", stale)[0]
        self.require(response.status == 412, f"a write with a released token is not fenced: {response!r}")

    def verify(self, node):
        [entries] = self.read(node, ["entries"])
        self.require(entries == self.mutex.entries,
                     f"{entries} fenced writes are stored on {node.name}, not {self.mutex.entries}")


def strong_clients(load):
    mutex = Mutex()
    return [TransferClient(10, load), TransferClient(11, load),
            LockClient(12, load, mutex), LockClient(13, load, mutex)]
