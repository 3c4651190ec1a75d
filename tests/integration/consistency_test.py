#!/usr/bin/env python3
"""The workloads and checkers of tests/consistency on real nodes that are killed and stopped.

OURO_STRONG_SECONDS (default 20) is how long the faults last, and OURO_STRONG_SEED chooses them."""
import os
import random
import select
import signal
import subprocess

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
