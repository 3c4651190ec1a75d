#!/usr/bin/env python3
"""`ouro ring what-if --down` judges a stop by each bucket's quorums, and by the nodes that are down already."""
import json

from cluster import ClusterTest, main, run_ouro, wait_until


class WhatIf(ClusterTest):
    def ask(self, name):
        done = run_ouro("ring", "what-if", "--down", name, "--json", *self.cluster.cli_flags())
        verdict = json.loads(done.stdout)
        self.assertEqual(done.returncode, 0 if verdict["safe"] else 1, done.stderr)
        return verdict

    def test_a_second_stop_is_unsafe_until_the_first_node_is_back(self):
        for bucket, properties in (("single", {"n": 1}), ("all", {"r": 3}), ("any", {"r": 1, "w": 1}),
                                   ("strong", {"conflict": "strong"})):
            answer = self.cluster.nodes[0].ask("PUT", f"/v1/buckets/{bucket}", json.dumps(properties))
            self.assertEqual(answer.status, 201, answer)
        wait_until(lambda: self.ask("n2")["safe"], 60, "a stop is safe on a healthy cluster")
        self.assertEqual(self.ask("n2")["tolerating_no_stop"]["buckets"], ["all", "single"])

        self.cluster.kill("n3")
        verdict = self.ask("n2")  # before the failure detector has noticed
        self.assertEqual(verdict["already_down"] + verdict["unready"], ["n3"])
        self.assertEqual(verdict["losing_quorum"],
                         {"defaults": True, "buckets": ["strong"], "buckets_truncated": False, "metadata": True})
        self.assertTrue(wait_until(lambda: self.ask("n3")["safe"], 60, "the node that is down may be stopped"))

        self.cluster.start_node("n3")
        wait_until(lambda: self.ask("n2")["safe"], 60, "a stop is safe again")


if __name__ == "__main__":
    main()
