"""History, streams, triggers and backup logs while nodes and commands change their versions."""
import history_steps as steps
import servers
from golden_cluster import NAMES, follow_watch
from history_commands import BackupLog, restorable_time, run_trigger
from history_steps import EVENTUAL, STRONG
from servers import CURRENT, Server, output_of


class MixedHistory:
    """A base of test cases. Each test gets three nodes of `release`, of which the first is upgraded."""

    def setUp(self) -> None:
        self.nodes = servers.start_cluster(self.addCleanup, NAMES, self.release.binary)
        steps.create(self.nodes)
        self.upgrade(self.nodes[0])

    def upgrade(self, node: Server) -> None:
        node.stop()
        servers.start([node], CURRENT)
        servers.wait_until_connected(self.nodes)
        for each in self.nodes:
            steps.wait_until_available(each)

    def test_cursors_and_shard_iterators_continue_on_a_node_of_the_other_version(self) -> None:
        new, old, _ = self.nodes
        for step, (first, second) in enumerate(((new, old), (old, new)), 1):
            servers.synchronize(first)
            strong, eventual = (steps.watch_cursor(first, bucket) for bucket in (STRONG, EVENTUAL))
            iterators = steps.shard_iterators(first, "LATEST")
            steps.write(first, step)
            expected = {f"key{step - 1}": "delete", f"key{step}": "put", "replaced": "put"}
            changes = steps.strong_changes(second, strong, 1)
            self.assertEqual([(event["key"], event["event"]) for event in changes], list(expected.items()))
            self.assertEqual(changes[-1]["old"]["value"], str(step - 1))
            self.assertEqual(follow_watch(second, EVENTUAL, eventual, len(expected)), expected)
            steps.assert_records(self, steps.stream_records(second, iterators), [step])

    def test_each_version_continues_the_trigger_of_the_other(self) -> None:
        new, old, _ = self.nodes
        steps.assert_records(self, run_trigger(old.binary, old, 0), [0])
        for step, (binary, node) in enumerate(((CURRENT, old), (old.binary, new), (CURRENT, new)), 1):
            steps.write(node, step)
            steps.assert_records(self, run_trigger(binary, node, step), [step])

    def test_each_version_continues_and_restores_the_log_of_the_other(self) -> None:
        n1, n2, n3 = self.nodes
        old, new = (BackupLog(binary, [n1.root / "backups"]) for binary in (self.release.binary, CURRENT))
        with old.following(n1):
            times = [restorable_time(n1, old)]
        bases = old.backup_ids()
        for step, (log, source, upgraded) in enumerate(((new, n3, n2), (old, n1, n3)), 1):
            with log.following(source):
                self.upgrade(upgraded)
                steps.write(source, step)
                times.append(restorable_time(source, log))
        self.assertEqual(new.backup_ids(), bases)
        for log, server in ((old, CURRENT), (new, old.binary)):
            log.report("verify")
            [target] = servers.start_cluster(self.addCleanup, ["n1"], server)
            for step, at in enumerate(times):
                output_of(log.restore(target, at))
                steps.assert_state(self, target, step)
