#!/usr/bin/env python3
"""An SDK with default settings behind a TCP balancer: faults fail no call, and every call counts once."""
import concurrent.futures
import contextlib
import itertools
import os
import select
import signal
import socket
import socketserver
import threading

import cluster
from access_test import send
from dynamodb_fixture import DynamoDBTest, index, items

CLIENTS = 3
CUT_EVERY = 23


class Relay(socketserver.BaseRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", next(self.server.ports))) as node:
            while True:
                source = select.select([self.request, node], [], [])[0][0]
                data = source.recv(65536)
                if not data:
                    return
                if source is node and next(self.server.responses) % CUT_EVERY == 0:
                    self.request.sendall(b"".join(data.partition(b"\r\n\r\n")[:2]))
                    return
                (self.request if source is node else node).sendall(data)


class Balancer(socketserver.ThreadingTCPServer):
    """Round robin without health checks. It cuts some responses after their head."""
    daemon_threads = True

    def __init__(self, nodes):
        super().__init__(("127.0.0.1", 0), Relay)
        self.ports, self.responses = itertools.cycle([node.port for node in nodes]), itertools.count(1)
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Faults(DynamoDBTest):
    def work(self, client, table):
        def add(key, amount):
            return {"TableName": table.name, "Key": {"id": key}, "UpdateExpression": "ADD n :n SET kind = :kind",
                    "ExpressionAttributeValues": {":n": amount, ":kind": "account"}}
        while not self.stop.wait(0.02):
            number = client.update_item(**add("counter", 1), ReturnValues="ALL_NEW")["Attributes"]["n"]
            client.transact_write_items(TransactItems=[{"Update": add("bank", -1)}, {"Update": add(f"u{number}", 1)}])
            self.numbers.append(number)

    def progress(self):
        goal = len(self.numbers) + 10
        cluster.wait_until(lambda: len(self.numbers) >= goal or any(each.done() for each in self.workers), 60,
                           "the clients make progress")

    def cause_faults(self):
        node = self.cluster.nodes[0]
        self.progress()
        paused = self.cluster.pid("n2")
        os.kill(paused, signal.SIGSTOP)
        self.stop.wait(3)
        os.kill(paused, signal.SIGCONT)
        self.progress()
        done = cluster.run_ouro("bucket", "set", "dynamodb", "shards=8", *self.cluster.cli_flags())
        self.assertEqual(done.returncode, 0, done.stderr)
        self.cluster.kill("n3")
        cluster.wait_until(lambda: "growth" not in send(node, "GET", "/v1/shards/dynamodb").json(), 90, "it has grown")
        self.assertEqual(len(send(node, "GET", "/v1/shards/dynamodb").json()["shards"]), 8)
        self.progress()

    def test_cut_responses_a_pause_a_kill_and_growth(self):
        table = self.table(index_keys={"kind": "S", "n": "N"}, GlobalSecondaryIndexes=[index("amounts", "kind", "n")])
        balancer = Balancer(self.cluster.nodes)
        self.addCleanup(balancer.server_close)
        self.addCleanup(balancer.shutdown)
        self.stop, self.numbers = threading.Event(), []
        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            self.workers = [pool.submit(self.work, self.connect(balancer.server_address[1]).meta.client, table)
                            for _ in range(CLIENTS)]
            try:
                self.cause_faults()
            finally:
                self.stop.set()
        for worker in self.workers:
            worker.result()
        count = len(self.numbers)
        self.assertEqual(sorted(self.numbers), list(range(1, count + 1)))
        expected = sorted([("counter", count), ("bank", -count), *((f"u{number}", 1) for number in self.numbers)])
        for found in (items(table.scan), items(table.scan, IndexName="amounts")):
            self.assertEqual(sorted((item["id"], item["n"]) for item in found), expected)


if __name__ == "__main__":
    cluster.main()
