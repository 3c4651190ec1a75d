#!/usr/bin/env python3
"""Clusters move between the previous release and the current build under checked load.

The current build is OURO_BINARY. The release comes from build_release.sh, which builds it on first
use unless OURO_RELEASE_BINARY names one.
"""
import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import servers
from checked_load import STRICT, CheckedLoad, value_of
from servers import CURRENT, NEW_LEVEL, OLD_LEVEL

FAILED = 1


class Upgrade(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        script = pathlib.Path(__file__).with_name("build_release.sh")
        cls.release = subprocess.run([script], stdout=subprocess.PIPE, text=True,
                                     check=True).stdout.strip()

    def setUp(self):
        self.root = tempfile.mkdtemp(prefix="ouro-upgrade-")
        self.addCleanup(shutil.rmtree, self.root, ignore_errors=True)
        self.nodes = servers.new_servers(self.root, ["n1", "n2", "n3"])
        for node in self.nodes:
            self.addCleanup(node.kill)
        servers.write_founder_configs(self.nodes)
        servers.start(self.nodes, self.release)
        self.load = CheckedLoad(self.nodes)
        self.addCleanup(self.load.stop)
        self.load.start()
        self.load.wait_for_progress(20)

    def others(self, node):
        return [other for other in self.nodes if other is not node]

    def take_down(self, node, crash=False):
        """Stops a node, and waits until the others serve without it and keep hints for it."""
        node.kill() if crash else node.stop()
        self.load.nodes = self.others(node)
        self.load.wait_for_progress()
        servers.wait_until(lambda: self.total("ouro_hints", self.others(node)) > 0,
                           f"hints are stored for {node.name}")

    def bring_up(self, node, binary):
        """Starts a node, and waits until it has received its hints and serves every request."""
        others = self.others(node)
        delivered = self.total("ouro_hints_delivered_total", others)
        servers.start([node], binary)
        servers.wait_until(lambda: self.total("ouro_hints_delivered_total", others) > delivered,
                           f"hints are delivered to {node.name}")
        self.settle(node)

    def settle(self, node):
        self.load.nodes = list(self.nodes)
        servers.wait_until_connected(self.nodes)
        servers.synchronize(node)
        self.load.wait_for_progress()

    def restart(self, node, binary, crash=False):
        self.take_down(node, crash)
        self.bring_up(node, binary)

    def roll(self, binary):
        for node in self.nodes:
            self.restart(node, binary)

    @staticmethod
    def total(metric, nodes):
        return sum(node.metric(metric) for node in nodes)

    def new_joiner(self, name):
        [node] = servers.new_servers(self.root, [name])
        self.addCleanup(node.kill)
        servers.write_joiner_config(node, self.nodes[1])
        return node

    def stage_join(self, name, binary):
        node = self.new_joiner(name)
        servers.start([node], binary)
        self.nodes.append(node)
        servers.wait_until_connected(self.nodes)
        return node

    def commit(self, through):
        """Plans and commits with the commands of one node's version."""
        attempts = []

        def committed():  # a plan is void if the cluster changes before it is committed
            attempts.append(through.command("cluster", "plan", "--json"))
            if attempts[-1].returncode == 0:
                plan = json.loads(attempts[-1].stdout)
                self.assertGreater(plan["replicas"], 0)
                attempts.append(
                    through.command("cluster", "commit", "--yes", "--plan", plan["hash"]))
            return attempts[-1].returncode == 0

        servers.wait_until(committed, lambda: f"the plan is committed: {attempts[-1]}")

    def finish_join(self, node):
        def joined():
            states = [each.call("GET", "/v1/cluster") for each in self.nodes]
            return all(state["change"] is None and not state["staged"] for state in states)

        servers.wait_until(joined,
                           lambda: f"{node.name} has joined: {node.call('GET', '/v1/cluster')}")
        self.assertIn(node.name, node.call("GET", "/v1/ring")["owners"])
        self.settle(node)

    def assert_raise_is_rejected(self, old):
        """Through every node, whichever version it and the leader run."""
        for node in self.nodes:
            attempts = []

            def decided(node=node, attempts=attempts):
                attempts.append(node.command("cluster", "feature-level", NEW_LEVEL))
                return attempts[-1].returncode in (0, FAILED)

            servers.wait_until(decided, "the leader decides")
            self.assertEqual(attempts[-1].returncode, FAILED, attempts[-1])
            self.assertRegex(attempts[-1].stderr.decode(), rf"\b{old.name}\b")
        self.assert_level(OLD_LEVEL)

    def assert_level(self, level):
        self.assertEqual({node.feature_level() for node in self.nodes}, {level})

    def assert_release_exits(self, node):
        node.launch(self.release)

        def exited():
            self.assertFalse(node.is_ready(), f"the release serves as {node.name}")
            return not node.is_running()

        servers.wait_until(exited, lambda: f"the release exits\n{node.log_tail()}")
        self.assertEqual(node.process.returncode, FAILED, node.log_tail())

    def assert_nothing_is_lost(self):
        self.assertGreater(self.load.verify(), 200)

    def test_the_load_notices_a_lost_write_and_an_undone_delete(self):
        self.load.stop()
        node = self.nodes[0]
        certain = {name: history for name, history in self.load.clients[0].histories.items()
                   if name[0] == STRICT and history.acknowledged and not history.uncertain_puts
                   and not history.last_uncertain_delete}
        _, lost = next(name for name, history in certain.items() if history.exists)
        _, deleted = next(name for name, history in certain.items() if not history.exists)
        self.assertEqual(node.delete(lost, STRICT, "?w=3").status, 204)
        self.assertEqual(node.put(deleted, value_of(0), bucket=STRICT).status, 201)
        with self.assertRaises(AssertionError) as raised:
            self.load.verify()
        self.assertRegex(str(raised.exception), f"'{lost}'.* an acknowledged write is missing")
        self.assertRegex(str(raised.exception), f"'{deleted}'.* deleted value is back")

    def test_a_rolling_upgrade_with_hints_and_transfers_loses_nothing(self):
        n1, n2, n3 = self.nodes

        # A new node receives its arcs from old ones, one of which is upgraded during the change.
        n4 = self.stage_join("n4", CURRENT)
        self.take_down(n1)
        self.commit(through=n2)
        servers.wait_until(lambda: n2.call("GET", "/v1/cluster")["change"], "the change runs")
        self.bring_up(n1, CURRENT)
        self.finish_join(n4)

        self.restart(n2, CURRENT, crash=True)
        self.assert_raise_is_rejected(old=n3)
        # The last old node receives hints from new ones.
        self.restart(n3, self.release)
        self.restart(n3, CURRENT)
        self.assert_level(OLD_LEVEL)

        # An old node receives its arcs from new ones.
        n5 = self.stage_join("n5", self.release)
        self.commit(through=n1)
        self.finish_join(n5)
        self.assert_raise_is_rejected(old=n5)
        self.restart(n5, CURRENT)

        servers.raise_feature_level(self.nodes, NEW_LEVEL)
        self.load.wait_for_progress()
        self.roll(CURRENT)
        self.assert_level(NEW_LEVEL)
        self.assert_nothing_is_lost()

    def test_scans_and_watches_continue_on_a_node_of_the_other_version(self):
        self.restart(self.nodes[0], CURRENT)
        self.assert_nothing_is_lost()  # also stops the load, so that the listings stay the same
        new, old, _ = self.nodes
        new.call("PUT", "/v1/buckets/watched", {"watch": True})
        servers.wait_until_connected(self.nodes)
        for number, (first, second) in enumerate(((new, old), (old, new))):
            for order in ("key", "token"):
                target = f"/v1/kv/{STRICT}?order={order}"
                page = first.call("GET", f"{target}&limit=5")
                rest = second.call("GET", f"{target}&cursor={page['cursor']}")
                self.assertEqual(page["items"] + rest["items"], first.call("GET", target)["items"])

            target = "/v1/watch/watched?feed=longpoll&since="
            cursor = first.call("GET", f"{target}now&timeout=2000")["cursor"]
            written = first.put(f"k{number}", b"v", bucket="watched", query="?w=3")
            self.assertEqual(written.status, 201)
            events = second.call("GET", f"{target}{cursor}&timeout=10000")["events"]
            self.assertEqual([event["key"] for event in events], [f"k{number}"])

    def test_a_cluster_can_be_downgraded_until_the_level_is_raised(self):
        self.roll(CURRENT)
        # The release must also read what the new build writes once no old node is left.
        self.load.wait_for_progress(20)
        self.restart(self.nodes[0], self.release, crash=True)
        for node in self.nodes[1:]:
            self.restart(node, self.release)
        self.assert_level(OLD_LEVEL)
        self.assert_nothing_is_lost()

    def test_authentication_waits_for_the_level_beside_nodes_of_the_release(self):
        n1 = self.nodes[0]
        token_file = pathlib.Path(self.root, "admin.token")
        self.assertEqual(servers.run(CURRENT, "token", "generate", token_file).returncode, 0)
        n1.config.write_text(f'auth = "permissive"\nadmin_token_file = "{token_file}"\n' + n1.config.read_text())
        self.restart(n1, CURRENT)
        admin = n1.with_token(token_file.read_text().strip())
        self.addCleanup(admin.disconnect)
        self.assertEqual(admin.ask("GET", "/v1/auth/whoami").status, 401)
        self.assertIn("users and tokens need feature level 2", n1.log.read_text())

        self.restart(self.nodes[1], CURRENT)
        refused = self.nodes[1].ask("PUT", "/v1/auth/users/u", '{"roles": []}')
        self.assertIn("feature level", refused.json()["detail"])
        self.restart(self.nodes[2], CURRENT)
        servers.raise_feature_level(self.nodes, NEW_LEVEL)
        servers.wait_until(lambda: admin.ask("GET", "/v1/auth/users").status == 200, "the token is enrolled")
        self.assert_nothing_is_lost()

    def test_after_the_raise_the_release_exits_and_damages_nothing(self):
        n1, _, n3 = self.nodes
        self.roll(CURRENT)
        servers.raise_feature_level(self.nodes, NEW_LEVEL)
        self.load.wait_for_progress()
        lowered = n1.command("cluster", "feature-level", OLD_LEVEL)
        self.assertEqual(lowered.returncode, FAILED, lowered)

        self.assert_release_exits(self.new_joiner("n4"))
        self.assertEqual(len(n1.call("GET", "/v1/cluster")["members"]), 3)

        self.take_down(n3)
        self.assert_release_exits(n3)
        self.bring_up(n3, CURRENT)
        self.assert_level(NEW_LEVEL)

        # The directory alone must stop the release, without a peer that rejects it.
        self.load.stop()
        for node in self.nodes:
            node.stop()
        self.assert_release_exits(n1)
        servers.start(self.nodes, CURRENT)
        servers.wait_until_connected(self.nodes)
        self.assert_nothing_is_lost()


if __name__ == "__main__":
    servers.main()
