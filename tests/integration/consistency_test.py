#!/usr/bin/env python3
"""The workloads and checkers of tests/consistency on real nodes that are killed and stopped.

OURO_STRONG_SECONDS (default 20) is how long the faults last, and OURO_STRONG_SEED chooses them."""
import concurrent.futures
import os
import random
import select
import signal
import subprocess
import time

import cluster
from cluster import ClusterTest

CAMPAIGN = os.environ.get("OURO_CAMPAIGN", "build/tests/integration/process_campaign")
SECONDS = int(os.environ.get("OURO_STRONG_SECONDS", "20"))
SEED = int(os.environ.get("OURO_STRONG_SEED", "1"))


def has_output(process, seconds):
    return bool(select.select([process.stdout], [], [], seconds)[0])


class Consistency(ClusterTest):
    def inject(self, campaign, name, kills, seconds):
        """Takes one node away for a while."""
        if kills:
            self.cluster.kill(name)
            has_output(campaign, seconds)
            self.cluster.start_node(name)
            return
        pid = self.cluster.pid(name)
        self.assertNotEqual(pid, 0, f"{name} has exited\n{self.cluster.logs()}")
        os.kill(pid, signal.SIGSTOP)
        try:
            has_output(campaign, seconds)
        finally:
            os.kill(pid, signal.SIGCONT)

    def test_a_resumed_coordinator_does_not_apply_a_write_that_was_retried_elsewhere(self):
        origin, paused = self.cluster.nodes[:2]
        self.assertLess(origin.ask("PUT", "/v1/buckets/resumed", '{"type":"document"}').status, 300)
        keys = [key for key in map(str, range(40))
                if origin.ask("GET", f"/v1/ring/locate/resumed/{key}").json()["primary"] == paused.name][:6]
        for key in keys:
            self.assertEqual(origin.put(key, '{"v":0}', bucket="resumed", query="?w=3").status, 201)

        def write(key):
            node = origin.clone()
            self.addCleanup(node.disconnect)
            statuses = [node.put(key, '{"v":1}', bucket="resumed", Idempotency_Key="one").status for _ in range(2)]
            return [*statuses, node.put(key, '{"v":2}', bucket="resumed", Idempotency_Key="two").status]

        # The first attempts wait in its socket. The other nodes close their connections meanwhile.
        pid = self.cluster.pid(paused.name)
        os.kill(pid, signal.SIGSTOP)
        try:
            with concurrent.futures.ThreadPoolExecutor(len(keys)) as pool:
                outcomes = list(pool.map(write, keys))
            time.sleep(0.7)
        finally:
            os.kill(pid, signal.SIGCONT)
        time.sleep(2)
        acknowledged = [key for key, statuses in zip(keys, outcomes) if statuses[1:] == [204, 204]]
        self.assertTrue(acknowledged, outcomes)
        for key in acknowledged:
            cluster.wait_until(lambda key=key: origin.get(key, bucket="resumed", query="?r=3").status == 200, 30, key)
            self.assertEqual(origin.get(key, bucket="resumed", query="?r=3").json(), {"v": 2})

    def test_histories_have_no_anomaly_under_kill_and_stop(self):
        ports = [str(node.port) for node in self.cluster.nodes]
        campaign = subprocess.Popen([CAMPAIGN, "strong", "4", str(SECONDS), str(SEED), *ports],
                                    stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.addCleanup(campaign.wait)
        self.addCleanup(campaign.kill)
        self.assertEqual(campaign.stdout.readline(), b"running\n")
        chance, faults = random.Random(SEED), 0
        while not has_output(campaign, chance.uniform(1, 2)):
            self.inject(campaign, chance.choice(self.cluster.nodes).name, faults % 2 == 0, chance.uniform(1, 4))
            faults += 1
        report = campaign.communicate(b"\n", timeout=300 + SECONDS)[0].decode()
        self.assertEqual(campaign.returncode, 0, f"{report}\n{self.cluster.logs()}")
        self.assertGreaterEqual(faults, 2)
        acknowledged = [int(line.split()[2]) for line in report.splitlines() if line.startswith("steps ")]
        self.assertEqual(len(acknowledged), 6, report)
        self.assertGreater(min(acknowledged), 0, report)


if __name__ == "__main__":
    cluster.main()
