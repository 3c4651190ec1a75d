#!/usr/bin/env python3
"""Without any option, exports and totals of a strong bucket show whole transactions."""
import concurrent.futures
import json
import random
import subprocess
import threading

from cluster import OURO, ClusterTest, main, run_ouro, wait_until
from python_client import ouro

ACCOUNTS = 3000  # several pages


class DefaultSnapshot(ClusterTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        client = cls.enterClassContext(ouro.Client([f"{node.host}:{node.port}" for node in cls.cluster.nodes]))
        cls.bank = client.create_bucket("bank", conflict="strong", shards=4)
        for first in range(0, ACCOUNTS, 100):
            cls.bank.transact(then=[cls.put(number, 0) for number in range(first, first + 100)])

    @staticmethod
    def put(number, balance):
        return ouro.Op.put(f"a{number:04}", json.dumps({"balance": balance, "text": "x" * 500}))

    def setUp(self):
        stop, self.transfers = threading.Event(), 0
        transfers = self.enterContext(concurrent.futures.ThreadPoolExecutor(1)).submit(self.transfer, stop)
        self.addCleanup(transfers.result)
        self.addCleanup(stop.set)

    def transfer(self, stop):
        """Gives an account and its counterpart at the other end opposite balances."""
        rng = random.Random(1)
        while not stop.is_set():
            number, balance = rng.randrange(ACCOUNTS // 2), rng.randrange(10**6)
            self.bank.transact(then=[self.put(number, balance), self.put(ACCOUNTS - 1 - number, -balance)])
            self.transfers += 1

    def assert_balanced(self, export):
        balances = [json.loads(json.loads(line)["value"])["balance"] for line in export.splitlines()]
        self.assertEqual((len(balances), sum(balances)), (ACCOUNTS, 0))

    def test_exports_and_totals_beside_transfers(self):
        wait_until(lambda: self.transfers, 30, "a transfer")
        for _ in range(3):
            self.assert_balanced(run_ouro("export", "bank", *self.cluster.cli_flags()).stdout)
        for _ in range(20):
            totals = self.bank.aggregate(None, sum="balance")
            self.assertEqual((totals.count, totals.sum), (ACCOUNTS, 0))

    def test_an_export_outlasts_an_election(self):
        def leaders():
            return {shard["leader"] for shard in self.cluster.nodes[0].ask("GET", "/v1/shards/bank").json()["shards"]}

        killed = min(leaders())
        nodes = ",".join(f"{node.host}:{node.port}" for node in self.cluster.others(killed))
        with subprocess.Popen([OURO, "export", "bank", "--node", nodes], stdout=subprocess.PIPE) as export:
            first = export.stdout.readline()  # it then waits, because the pipe is full
            self.cluster.kill(killed)
            self.addCleanup(self.cluster.start_node, killed)
            before = self.transfers
            wait_until(lambda: self.transfers > before + 20, 60, "transfers go on")
            self.assert_balanced(first + export.stdout.read())
        self.assertEqual(export.returncode, 0)


if __name__ == "__main__":
    main()
