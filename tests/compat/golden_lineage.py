"""An encrypted golden node whose buckets began new lives under a follower: how it is written, and its checks.

Between steps 1 and 2 of history_steps.py, one bucket was restored, one converted and one truncated.
The records of step 0 became dead letters. The node was killed while a drop waited for the follower.
"""
import contextlib
import http.client
import json
import pathlib
import re
import shutil

import history_steps as steps
import servers
from golden_cluster import copy_golden
from golden_history import NAMES, StoppedNode
from golden_model import ENTRIES_PER_SNAPSHOT
from history_commands import BackupLog, now_us, restorable_time, run_trigger, triggering
from history_steps import EVENTUAL, ITEMS, STRONG, TABLE
from observed_interface import field_facts
from releases import Release
from servers import CURRENT, Server, output_of
from stored_values import scan_values

RESTORED, CONVERTED, TRUNCATED = STRONG, EVENTUAL, "document"
STOPPED, CONVERTED_LAST = "stopped", "converted-last"
TRIGGERS = f"dynamodb/{TABLE}"
REPORTED_LAG_SECONDS = 3600


def log_in(root: pathlib.Path, binary: str, **clock: str) -> BackupLog:
    return BackupLog(binary, [root / "backups", "--key-file", root / "backup.key"], clock)


def convert(node: Server, bucket: str, clock: dict[str, str]) -> None:
    output_of(node.command("bucket", "convert", bucket, "conflict=strong", "shards=1", "--yes", **clock))
    servers.wait_until_available([node], bucket)


def converted_from(node: Server) -> dict[str, int]:
    return {bucket: node.call("GET", f"/v1/backup/buckets/{bucket}")["converted_from"]
            for bucket in (CONVERTED, CONVERTED_LAST)}


def dead_letters(node: Server) -> dict[str, dict]:
    return {key: json.loads(value) for key, value in scan_values(node, "triggers").items()
            if key.startswith(f"{TRIGGERS}/mirror/dead/")}


def reject_records(node: Server, last_step: int, clock: dict[str, str]) -> dict[str, dict]:
    """Turns the undelivered records into dead letters. Returns all letters."""
    with triggering(node.binary, node, False, "--retries", 0, **clock):
        servers.wait_until(lambda: len(dead_letters(node)) == len(ITEMS) * (last_step + 1), "the letters are stored")
    return dead_letters(node)


def write_lives(node: Server, log: BackupLog, clock: dict[str, str]) -> list[str]:
    """Returns a time after each of the steps 0 to 2."""
    with log.following(node):
        times = [restorable_time(node, log)]
        steps.write(node, 1)
        times.append(restorable_time(node, log))
        output_of(log.restore(node, times[1], "--bucket", RESTORED))
        convert(node, CONVERTED, clock)
        # From 0.9.0 on, it fails if the follower is slow to confirm the last writes.
        servers.wait_until(lambda: node.ask("DELETE", f"/v1/buckets/{TRUNCATED}?keep=properties").status == 204,
                           "the bucket is truncated")
        restorable_time(node, log)  # so that step 2 is in the log, and in no base
        steps.write(node, 2)
        return [*times, restorable_time(node, log)]


def write_metadata_snapshot(node: Server) -> None:
    """What was written before is then read from a snapshot, and what follows from commands."""
    for _ in range(ENTRIES_PER_SNAPSHOT // 2):
        for method, body in (("PUT", {}), ("DELETE", None)):
            node.call(method, f"/v1/triggers/triggers/{TRIGGERS}/filler", body)


def awaits_follower(node: Server) -> bool:
    return node.call("GET", "/v1/backup").get("awaits_follower", False)


def write_cluster(release: Release, binary: str, nodes: list[Server], output: pathlib.Path,
                  clock: dict[str, str]) -> dict:
    """Runs the node, and returns what the checks must find."""
    [node] = nodes
    for key in ("master.key", "backup.key"):
        output_of(servers.run(binary, "encryption", "keygen", output / key))
    servers.write_founder_configs(nodes, 'encryption_key_file = "master.key"\n', arcs=8, n=1)
    shutil.copy(output / "master.key", node.root)
    servers.start(nodes, binary, **clock)
    steps.create(nodes)
    servers.set_bucket(nodes, "triggers", {"conflict": "strong", "shards": 1})
    servers.set_bucket(nodes, STOPPED, {"conflict": "strong", "shards": 1, "history": 86_400})
    for bucket in (STOPPED, CONVERTED_LAST):
        servers.wait_until_available(nodes, bucket, scan="")
        assert node.put("k", b"v", bucket=bucket).status == 201
    expected = {"dead_letters": reject_records(node, 0, clock)}
    expected["times"] = write_lives(node, log_in(output, binary, **clock), clock)
    if release.has_merged_hints:
        node.call("PUT", f"/v1/triggers/triggers/{TRIGGERS}/mirror", {})  # a report counts the dead letters
    write_metadata_snapshot(node)
    node.call("PUT", f"/v1/triggers/triggers/{TRIGGERS}/lagging", {"lag_seconds": REPORTED_LAG_SECONDS})
    convert(node, CONVERTED_LAST, clock)
    expected.update(converted_from=converted_from(node), stopped_us=now_us(node))
    with contextlib.closing(http.client.HTTPConnection(node.address)) as drop:
        drop.request("DELETE", f"/v1/buckets/{STOPPED}")
        servers.wait_until(lambda: awaits_follower(node), "the writes are stopped")
        node.kill()
    snapshot = servers.run(binary, "engine", "dump", f"{node.name}/meta", "--table", "raft", "--from", "s",
                           "--encryption-key-file", "master.key", cwd=node.root)
    assert f"{TRIGGERS}/mirror".encode() in output_of(snapshot), "the metadata has no recent snapshot"
    return expected


class Lineage(StoppedNode):
    """Checks of the node of `release`."""

    folder = "lineage"

    def test_the_reports_of_triggers_and_the_generations_of_converted_buckets_are_kept(self) -> None:
        metrics = self.node.ask("GET", "/metrics").body.decode()
        lags = dict(re.findall(rf'^ouro_trigger_lag_seconds\{{.*"{TRIGGERS}/(\w+)"\}} (\d+)$', metrics, re.M))
        self.assertCountEqual(lags, ["mirror", "lagging"])
        self.assertEqual([int(lags[name]) // REPORTED_LAG_SECONDS for name in ("mirror", "lagging")], [0, 1])
        self.assertEqual(converted_from(self.node), self.expected["converted_from"])
        if self.release.has_merged_hints:
            self.assertEqual(self.node.metric("ouro_trigger_dead_letters"), len(self.expected["dead_letters"]))

    def test_the_trigger_continues_after_its_dead_letters(self) -> None:
        steps.assert_records(self, run_trigger(CURRENT, self.node, 2, **self.clock), [1, 2])
        self.assertEqual(dead_letters(self.node), self.expected["dead_letters"])

    def test_new_dead_letters_have_the_fields_of_the_stored_ones_and_sort_after_them(self) -> None:
        stored = self.expected["dead_letters"]
        letters = list(reject_records(self.node, 2, self.clock).values())
        steps.assert_records(self, [record for letter in letters for record in letter["Records"]], range(3))
        self.assertLessEqual(set(field_facts("letter", list(stored.values()))),
                             set(field_facts("letter", letters[len(stored):])))

    def test_the_write_stop_of_an_interrupted_drop_ends_and_the_bucket_keeps_its_keys(self) -> None:
        servers.wait_until(lambda: self.node.put("new", b"v", bucket=STOPPED).status < 300, "writes continue")
        self.assertEqual(scan_values(self.node, STOPPED), {"k": "v", "new": "v"})

    def test_a_follower_continues_the_log_after_its_partial_bases(self) -> None:
        log = log_in(self.node.root, CURRENT, **self.clock)
        bases = log.backup_ids()
        with log.following(self.node):
            steps.write(self.node, 3)
            end = restorable_time(self.node, log)
        self.assertEqual(log.backup_ids(), bases)
        [target] = servers.start_cluster(self.addCleanup, NAMES, CURRENT)
        output_of(log_in(self.node.root, CURRENT).restore(target, end))
        steps.assert_state(self, target, 3)


class PartialBases:
    """Checks of the log of `release`, with a new cluster and the machine's clock."""

    def setUp(self) -> None:
        self.times = self.release.expected["lineage"]["times"]
        self.log = log_in(copy_golden(self.release, self.addCleanup, "lineage"), CURRENT)
        [self.node] = servers.start_cluster(self.addCleanup, NAMES, CURRENT)

    def test_the_lives_before_and_after_the_partial_bases_are_restored(self) -> None:
        whole, *partial = sorted(self.log.report("list")["backups"], key=lambda backup: backup["id"])
        self.assertEqual((whole["origin"], whole["partial"]), ("follow", False))
        self.assertEqual({(backup["origin"], backup["partial"]) for backup in partial}, {("follow", True)})
        if self.release.has_merged_hints:
            self.assertEqual([backup["builds_on"] for backup in partial],
                             [backup["id"] for backup in (whole, *partial[:-1])])
        self.log.report("verify")
        for step, at in enumerate(self.times):
            output_of(self.log.restore(self.node, at))
            steps.assert_state(self, self.node, step)

    def test_a_prune_keeps_the_bases_and_the_lineage_so_that_only_the_truncation_is_doubted(self) -> None:
        self.assertEqual(self.log.report("prune", "--keep", 1)["deleted"], [])
        restored = self.log.restore(self.node, "latest")
        output_of(restored)
        self.assertEqual(re.findall(r"warning: bucket (\S+)", restored.stderr.decode()), [TRUNCATED], restored)
        steps.assert_state(self, self.node, 2)
