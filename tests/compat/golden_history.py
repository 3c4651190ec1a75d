"""A golden node with history, a stream, a trigger, backup logs and conversions: how it is written, and its checks.

The followers and the trigger stopped after step 2 of history_steps.py, and the node after step 3.
History is kept for a day, so the checks set the clock to just after that.
"""
import pathlib

import history_steps as steps
import servers
from dynamodb_calls import call, create_table, definition, items
from golden_cluster import clock_set_to, copy_golden, follow_watch, golden_servers, start_golden
from history_commands import BackupLog, now_us, restorable_time, run_trigger, time_text
from history_steps import EVENTUAL, STRONG, TABLE
from releases import Release
from servers import CURRENT, Server, output_of
from shard_load import has_grown
from stored_values import scan_values

NAMES = ["n1"]
DOWNTIME_SECONDS = 60
NOT_FOUND = 3
GRANTS = [{"bucket": STRONG, "verbs": ["history"]}]


def logs_in(root: pathlib.Path, binary: str, **clock: str) -> tuple[BackupLog, BackupLog]:
    return (BackupLog(binary, [root / "backups"], clock),
            BackupLog(binary, [root / "encrypted-backups", "--key-file", root / "backup.key"], clock))


def write_logs(node: Server, output: pathlib.Path, clock: dict[str, str]) -> list[str]:
    """Returns a time after each of the steps 0 to 2. The plain log has a second base after step 1."""
    output_of(servers.run(node.binary, "encryption", "keygen", output / "backup.key"))
    logs = plain, encrypted = logs_in(output, node.binary, **clock)
    with plain.following(node), encrypted.following(node):
        times = [restorable_time(node, *logs)]
        steps.write(node, 1)
        times.append(restorable_time(node, *logs))
        plain.report("create", "--node", node.address)
        node.call("PATCH", "/v1/buckets/dynamodb", {"shards": 2})
        servers.wait_until(lambda: has_grown(node, "dynamodb", 2), "the shard of the stream has split")
        steps.write(node, 2)
        return [*times, restorable_time(node, *logs)]


def write_conversions(node: Server, clock: dict[str, str]) -> None:
    for bucket in ("converted", "unfinished"):
        assert node.put("k", b"v", bucket=bucket, Idempotency_Key="before").status == 201
    output_of(node.command("bucket", "convert", "converted", "conflict=strong", "shards=1", "--yes", **clock))
    node.call("POST", "/v1/backup/conversions/unfinished?lock=1&step=begin", {"conflict": "strong", "shards": 1})


def write_cluster(release: Release, binary: str, nodes: list[Server], output: pathlib.Path,
                  clock: dict[str, str]) -> dict:
    """Runs the node, and returns what the checks must find."""
    [node] = nodes
    servers.write_founder_configs(nodes, arcs=8, n=1)
    servers.start(nodes, binary, **clock)
    steps.create(nodes)
    node.call("PUT", "/v1/auth/roles/auditor", {"grants": GRANTS})
    cursors = {bucket: steps.watch_cursor(node, bucket) for bucket in (STRONG, EVENTUAL)}
    times = write_logs(node, output, clock)
    servers.set_bucket(nodes, "triggers", {"conflict": "strong", "shards": 1})
    run_trigger(binary, node, 2, **clock)
    iterators = steps.shard_iterators(node, "LATEST")
    write_conversions(node, clock)
    output_of(node.command("node", "compact", node.name))
    steps.write(node, 3)
    output_of(node.command("export", "--table", TABLE, "--file", output / "table.json.gz", **clock))
    return {"cursors": cursors, "times": times, "iterators": iterators, "stream": steps.stream_of(node),
            "changes": steps.strong_changes(node, cursors[STRONG], 3),
            "records": steps.stream_records(node, steps.shard_iterators(node, "TRIM_HORIZON")),
            "follower": node.call("GET", "/v1/backup")["follower"], "stopped_us": now_us(node)}


def without_additions(found: object, recorded: object) -> object:
    """`found` with only the fields that `recorded` has, at any depth."""
    if isinstance(found, dict) and isinstance(recorded, dict):
        return {name: without_additions(found[name], recorded[name]) for name in recorded if name in found}
    if isinstance(found, list) and isinstance(recorded, list) and len(found) == len(recorded):
        return list(map(without_additions, found, recorded))
    return found


class StoppedNode:
    """A base of test cases. Each test gets its own copy of the node in a `folder` of `release`."""

    def setUp(self) -> None:
        self.expected = self.release.expected[self.folder]
        [self.node] = nodes = golden_servers(self.release, self.addCleanup, self.folder)
        self.clock = clock_set_to(self.expected["stopped_us"] // 10**6 + DOWNTIME_SECONDS, self.node.root)
        start_golden(nodes, **self.clock)
        steps.wait_until_available(self.node)

    def assert_unchanged(self, found: object, recorded: object) -> None:
        self.assertEqual(without_additions(found, recorded), recorded)


class History(StoppedNode):
    """Checks of the node of `release`."""

    folder = "history"

    def test_properties_grants_table_settings_and_the_report_of_the_follower_are_kept(self) -> None:
        for bucket, properties in steps.BUCKETS.items():
            grown = {"shards": 2} if bucket == "dynamodb" else {}
            self.assert_unchanged(self.node.call("GET", f"/v1/buckets/{bucket}"), properties | grown)
        self.assert_unchanged(self.node.call("GET", "/v1/auth/roles/auditor")["grants"], GRANTS)
        table = call(self.node, "DescribeTable", TableName=TABLE)["Table"]
        self.assertEqual(table["SSEDescription"]["Status"], "ENABLED")
        backups = call(self.node, "DescribeContinuousBackups", TableName=TABLE)["ContinuousBackupsDescription"]
        self.assertEqual(backups["PointInTimeRecoveryDescription"]["PointInTimeRecoveryStatus"], "ENABLED")
        self.assertEqual(self.node.call("GET", "/v1/backup")["follower"]["destination"],
                         self.expected["follower"]["destination"])

    def test_cursors_and_a_time_yield_the_same_changes_with_their_stamps_and_old_values(self) -> None:
        cursors = self.expected["cursors"]
        for since in (cursors[STRONG], self.expected["times"][0]):
            self.assert_unchanged(steps.strong_changes(self.node, since, 3), self.expected["changes"])
        latest = {event["key"]: event["event"] for event in self.expected["changes"]}
        self.assertEqual(follow_watch(self.node, EVENTUAL, cursors[EVENTUAL], len(latest)), latest)

    def test_the_stream_keeps_its_shards_and_records_and_its_iterators_continue(self) -> None:
        self.assert_unchanged(steps.stream_of(self.node), self.expected["stream"])
        records = steps.stream_records(self.node, steps.shard_iterators(self.node, "TRIM_HORIZON"))
        steps.assert_records(self, records, range(4))
        self.assert_unchanged(records, self.expected["records"])
        steps.write(self.node, 4)
        steps.assert_records(self, steps.stream_records(self.node, self.expected["iterators"]), [3, 4])

    def test_the_trigger_continues_at_its_position(self) -> None:
        steps.write(self.node, 4)
        steps.assert_records(self, run_trigger(CURRENT, self.node, 4, **self.clock), [3, 4])

    def test_followers_continue_the_logs_without_a_new_base(self) -> None:
        logs = plain, encrypted = logs_in(self.node.root, CURRENT, **self.clock)
        bases = [log.backup_ids() for log in logs]
        with plain.following(self.node), encrypted.following(self.node):
            steps.write(self.node, 4)
            end = restorable_time(self.node, *logs)
        self.assertEqual([log.backup_ids() for log in logs], bases)
        [target] = servers.start_cluster(self.addCleanup, NAMES, CURRENT)
        for log in logs_in(self.node.root, CURRENT):
            log.report("prune", "--keep", 1)
            log.report("verify")
            output_of(log.restore(target, end))
            steps.assert_state(self, target, 4)
            # No follower ran at this time.
            output_of(log.restore(target, time_text(self.expected["stopped_us"]), "--bucket", STRONG))
            self.assertEqual(scan_values(target, STRONG), steps.values_after(3))

    def test_an_unfinished_conversion_is_finished_and_converted_buckets_reject_earlier_retries(self) -> None:
        self.assertEqual(self.node.put("new", b"v", bucket="unfinished").status, 503)
        output_of(self.node.command("bucket", "convert", "unfinished", "conflict=strong", "shards=1", "--yes",
                                    **self.clock))
        for bucket in ("converted", "unfinished"):
            servers.wait_until_available([self.node], bucket)
            self.assertEqual(scan_values(self.node, bucket), {"k": "v"})
            retry = self.node.put("k", b"v", bucket=bucket, Idempotency_Key="before")
            self.assertEqual((retry.status, retry.json()["code"]), (409, "attempt_too_old"))

    def test_the_export_of_a_table_is_imported(self) -> None:
        create_table(self.node, definition("imported", ["id"], {"id": "S"}))
        output_of(self.node.command("import", self.node.root / "table.json.gz", "--table", "imported", **self.clock))
        self.assertCountEqual(items(self.node, "Scan", TableName="imported"), steps.items_after(3))


class BackupLogs:
    """Checks of the logs of `release`, with a new cluster and the machine's clock."""

    def setUp(self) -> None:
        self.times = self.release.expected["history"]["times"]
        self.plain, self.encrypted = logs_in(copy_golden(self.release, self.addCleanup, "history"), CURRENT)
        [self.node] = servers.start_cluster(self.addCleanup, NAMES, CURRENT)

    def assert_restores(self, log: BackupLog, at: str, step: int) -> None:
        self.assertGreater(log.report("verify")["log_objects"], 0)
        output_of(log.restore(self.node, at))
        steps.assert_state(self, self.node, step)

    def test_the_encrypted_log_is_restored_to_each_time(self) -> None:
        for step, at in enumerate(self.times):
            self.assert_restores(self.encrypted, at, step)

    def test_a_prune_deletes_only_the_times_before_the_base_that_it_keeps(self) -> None:
        self.assert_restores(self.plain, self.times[1], 1)
        older, newer = self.plain.backup_ids()
        pruned = self.plain.report("prune", "--keep", 1)
        self.assertEqual((pruned["deleted"], pruned["kept"]), ([older], [newer]))
        self.assertGreater(pruned["log_objects_deleted"], 0)
        self.assertEqual(self.plain.restore(self.node, self.times[1]).returncode, NOT_FOUND)
        self.assert_restores(self.plain, "latest", 2)
