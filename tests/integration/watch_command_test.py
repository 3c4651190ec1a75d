#!/usr/bin/env python3
"""`ouro watch` behind fault proxies: how it leaves a node that fails."""
import json
import pathlib
import tempfile

from cluster import Cluster, ClusterTest, main, run_ouro, wait_until
from fault_proxy import FaultProxy
from watch_command import WatchCommand

POLLS = "GET /v1/watch"


def requests(proxy):
    return int(proxy.seen().split()[0])


class Failover(ClusterTest):
    size = 1

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.node = cls.cluster.nodes[0]
        for bucket, more in (("eventual", {}), ("strong", {"conflict": "strong", "shards": 2})):
            made = cls.node.ask("PUT", f"/v1/buckets/{bucket}", json.dumps({"watch": True, **more}))
            assert made.status == 201, made
            wait_until(lambda: cls.node.put("ready", "v", bucket=bucket).status < 300, 30, f"{bucket} takes writes")

    def proxy(self, actions, only=POLLS):
        proxy = FaultProxy(self.node)
        self.addCleanup(proxy.stop)
        proxy.script(actions, only)
        return proxy

    def watch(self, bucket, *proxies, discover=False):
        """The node ignores the token, which keeps the command to the proxies."""
        return WatchCommand(self, bucket, "--node", ",".join(proxy.url for proxy in proxies),
                            OURO_TOKEN="" if discover else "secret")

    def put(self, bucket, key):
        self.assertEqual(self.node.put(key, "v", bucket=bucket).status, 201)

    def wait_for_polls(self, proxy, count):
        wait_until(lambda: requests(proxy) >= count, 20, f"{count} polls have begun")

    def test_it_moves_to_the_next_named_node_and_misses_nothing(self):
        watches = []
        for bucket in ("eventual", "strong"):
            for action in ("no_quorum", "refuse", "unconfirmed", "lose", "gateway", "hang"):
                first = self.proxy(f"pass {action}*")
                watches.append(self.watch(bucket, first, self.proxy("pass*")))
                self.wait_for_polls(first, 2)
            self.put(bucket, "missed")
        for watch in watches:
            watch.expect("missed")

    def test_with_one_address_it_reconnects(self):
        for action in ("no_quorum", "refuse"):
            balancer = self.proxy("pass*")
            watch = self.watch("eventual", balancer)
            self.wait_for_polls(balancer, 2)
            balancer.strand(action)
            for key in (f"{action}-ends-the-poll", f"{action}-after"):
                self.put("eventual", key)
                watch.expect(key)
            self.assertEqual(balancer.stranded_requests, 1)

    def test_without_a_token_it_moves_to_a_member_that_was_not_named(self):
        named = self.proxy("pass no_quorum*")
        watch = self.watch("eventual", named, discover=True)
        self.wait_for_polls(named, 2)
        self.put("eventual", "discovered")
        watch.expect("discovered")

    def test_with_a_token_it_stays_with_the_named_nodes_and_exits_with_5_if_they_keep_failing(self):
        named = self.proxy("pass no_quorum*")
        watch = self.watch("eventual", named)
        self.wait_for_polls(named, 2)
        self.put("eventual", "unseen")
        self.assertEqual(watch.process.wait(60), 5)
        self.assertIn("(503 quorum_not_met)", watch.process.stderr.read())
        self.assertEqual(watch.keys, [])

    def test_a_command_tries_the_next_node_while_an_expiry_is_unconfirmed(self):
        failing, working = self.proxy("unconfirmed*", ""), self.proxy("pass*")
        for words in (["get", "strong", "ready"], ["add", "strong", "sum", "1"]):
            self.assertEqual(run_ouro(*words, "--node", failing.url).returncode, 5)
            self.assertEqual(run_ouro(*words, "--node", f"{failing.url},{working.url}").returncode, 0)

    def test_it_skips_a_named_node_of_another_cluster(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        other = Cluster(pathlib.Path(directory.name) / "other", 1).start()
        self.addCleanup(other.stop)
        foreign = FaultProxy(other.nodes[0])
        self.addCleanup(foreign.stop)
        for discover in (False, True):
            foreign.script("pass*", POLLS)
            watch = self.watch("eventual", self.proxy("pass no_quorum*"), foreign, self.proxy("pass*"),
                               discover=discover)
            self.wait_for_polls(foreign, 1)
            self.put("eventual", f"own-{discover}")
            watch.expect(f"own-{discover}")

    def test_a_final_error_is_not_retried(self):
        first, second = self.proxy("forbid*"), self.proxy("pass*")
        self.assertEqual(self.watch("eventual", first, second).process.wait(30), 7)
        self.assertEqual((requests(first), requests(second)), (1, 0))


if __name__ == "__main__":
    main()
