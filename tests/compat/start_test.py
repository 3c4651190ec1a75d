#!/usr/bin/env python3
"""A golden cluster waits for its members, is raised to the base level, and loses nothing however that goes.

In every golden cluster, n1 and n2 were killed while they had hints for n3.
"""
import re
import unittest

import servers
from golden_cluster import (CHANGES, follow_watch, golden_servers, launch_without, response_to, start_golden,
                            wait_until_serving)
from golden_model import assert_model, write_metadata_snapshot
from releases import V0_1_0, V0_2_0, V0_3_0, V0_4_0, V0_5_0, V0_6_0, V0_7_0, V0_8_0, V0_9_0
from servers import CURRENT, Server, output_of

OPTION = "--upgrade-without"
RAISED = b'msg="upgrade"'  # in the log of the node that proposed the raise
POLL_SECONDS = 0.002  # short enough to kill the nodes between two steps of the raise


def kill(nodes: list[Server]) -> None:
    """SIGKILL for all before any is waited for."""
    for node in nodes:
        node.process.kill()
    for node in nodes:
        node.disconnect()
        node.process.wait()


class PendingHints:
    """Checks of the cluster of `release`."""

    def setUp(self) -> None:
        self.nodes = golden_servers(self.release, self.addCleanup)

    def serve_without_n3(self) -> None:
        start_golden(self.nodes[:2])

    def assert_whole(self) -> None:
        for node in self.nodes:
            servers.synchronize(node)
        servers.wait_until(lambda: not any(node.metric("ouro_hints") for node in self.nodes), "no hints are pending")
        assert_model(self, self.release, self.nodes)

    def test_hints_and_a_watch_cursor_are_kept_while_their_target_is_down(self) -> None:
        self.serve_without_n3()
        # Until n3 returns, the cluster cannot close earlier boots, which ends a cursor of this age.
        self.assertEqual(follow_watch(self.nodes[1], "events", self.release.expected["watch_cursor"], len(CHANGES)),
                         CHANGES)
        # The others are older than a day, and go to a replica that runs.
        servers.wait_until(lambda: sum(node.metric("ouro_hints") for node in self.nodes[:2])
                           >= len(self.release.expected["only_in_hints"]), "the hints are counted")
        self.nodes[2].launch(CURRENT)
        wait_until_serving(self.nodes)
        self.assert_whole()


class Raise(PendingHints):
    """Adds the checks for a release below the base level."""

    def serve_without_n3(self) -> None:
        """n3 registers, and is down again before the level rises."""
        _, n2, n3 = self.nodes
        launch_without(n2, self.nodes)
        n3.stop()
        n2.launch(CURRENT)
        wait_until_serving(self.nodes[:2])

    def meta_dump(self, node: Server, *options: object) -> bytes:
        key = ["--encryption-key-file", "security/master.key"] * self.release.has_security
        return output_of(servers.run(CURRENT, "engine", "dump", f"{node.name}/meta", *options, *key, cwd=node.root))

    def identity_format(self, node: Server) -> int:
        """The format of a stopped node's identity row. A release rejects those of later levels."""
        row = self.meta_dump(node, "--table", "system", "--from", "identity", "--limit", 1)
        return int(re.search(rb"identity\s+\\x(..)", row)[1], 16)

    def snapshot_of(self, node: Server) -> bytes:
        return self.meta_dump(node, "--table", "raft", "--from", "s")

    def test_a_waiting_node_is_live_names_what_it_lacks_and_keeps_the_format_of_its_identity_row(self) -> None:
        *waiting, missing = self.nodes
        formats = list(map(self.identity_format, waiting))
        launch_without(missing, self.nodes)
        for node in waiting:
            self.assertEqual(node.ask("GET", "/livez").status, 200)
            readiness = node.ask("GET", "/readyz")
            self.assertEqual(readiness.status, 503)
            self.assertRegex(readiness.body.decode(), rf"\b{missing.name}\b.* {OPTION}\b")
            self.assertEqual(node.get("log/text", "plain").status, 503)
        for node in waiting:
            node.stop()
        self.assertEqual(list(map(self.identity_format, waiting)), formats)

    def test_a_crash_before_during_and_just_after_the_raise_loses_nothing(self) -> None:
        n1, _, n3 = self.nodes
        launch_without(n3, self.nodes)
        kill(self.nodes[:2])
        moments = {"the last member registers": lambda: response_to(n3, "/livez"),
                   "the level has risen": lambda: any(RAISED in node.log.read_bytes() for node in self.nodes),
                   "a node serves": lambda: False}
        for name, has_come in moments.items():
            for node in self.nodes:
                node.launch(CURRENT)
            servers.wait_until(lambda: has_come() or n1.is_ready(), lambda: f"{name}\n{n1.log_tail()}",
                               interval=POLL_SECONDS)
            kill(self.nodes)
        start_golden(self.nodes)
        self.assert_whole()

    def test_the_cluster_goes_on_without_a_lost_member_and_restarts_from_a_snapshot(self) -> None:
        n1, n2 = survivors = self.nodes[:2]
        snapshots = list(map(self.snapshot_of, survivors))
        # The bucket `single` has one replica, so a part of it is lost with n3.
        n1.launch(CURRENT, OPTION, "n3", "--accept-data-loss")
        n2.launch(CURRENT)
        wait_until_serving(survivors)
        self.assertEqual([member["name"] for member in n2.call("GET", "/v1/cluster")["members"] if member["lost"]],
                         ["n3"])
        write_metadata_snapshot(survivors)
        for node in survivors:
            node.stop()
        for node, snapshot in zip(survivors, snapshots):
            self.assertNotEqual(self.snapshot_of(node), snapshot, f"{node.name} has no new snapshot")
        start_golden(survivors)
        assert_model(self, self.release, survivors, is_complete=False)


class Start010(Raise, unittest.TestCase):
    release = V0_1_0


class Start020(Raise, unittest.TestCase):
    release = V0_2_0


class Start030(Raise, unittest.TestCase):
    release = V0_3_0


class Start040(Raise, unittest.TestCase):
    release = V0_4_0


class Start050(Raise, unittest.TestCase):
    release = V0_5_0


class Start060(Raise, unittest.TestCase):
    release = V0_6_0


class Start070(Raise, unittest.TestCase):
    release = V0_7_0


class Start080(PendingHints, unittest.TestCase):
    release = V0_8_0


class Start090(PendingHints, unittest.TestCase):
    release = V0_9_0


if __name__ == "__main__":
    servers.main()
