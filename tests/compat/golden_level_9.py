"""Checks that the golden clusters of a release have each stored format of feature level 9."""
import pathlib

import golden_raised
import golden_strict
import servers
from golden_cluster import NAMES, WRITTEN_AT, clock_set_to, copy_golden, golden_servers, response_to
from make_golden_additions import GUARDED
from stored_rows import Entry, bucket_of, commands_of, hinted_record, marked_entries, rows_of

SET_FEATURE_LEVEL, CHANGE_ACCESS, CONVERT_ARCS = 18, 26, 57
ALL_REPLICAS, GLOBAL, FIRST_REGION = 1, 2, 3
MARK = Entry(GLOBAL, is_floor=False, is_hidden=False, is_backfill=False)
FLOOR = Entry(GLOBAL, is_floor=True, is_hidden=False, is_backfill=False)
HIDDEN_FLOOR = Entry(GLOBAL, is_floor=True, is_hidden=True, is_backfill=False)
BACKFILL = Entry(GLOBAL, is_floor=False, is_hidden=False, is_backfill=True)
ENTRIES = {golden_strict.VALUES: {MARK, FLOOR, HIDDEN_FLOOR, BACKFILL},
           golden_strict.SETS: {FLOOR, HIDDEN_FLOOR, BACKFILL},
           golden_strict.DOCUMENTS: {MARK, HIDDEN_FLOOR}}


def records_by_place(root: pathlib.Path, name: str) -> list[tuple[str, bytes, bytes]]:
    """The place, data key and object record of each row of a node that is not encrypted."""
    log = b"".join(path.read_bytes() for path in (root / name / "data").glob("*.wal"))
    return [*(("log" if record in log else "table", key, record)
              for key, record in rows_of(root, f"{name}/data", "data").items()),
            *(("hint", *hinted_record(hint)) for hint in rows_of(root, f"{name}/data", "hints").values())]


class Level9Formats:
    """Checks of the files of `release` that start no node."""

    def copy(self, folder: str = ".") -> pathlib.Path:
        return copy_golden(self.release, self.addCleanup, folder)

    def test_tables_logs_and_hints_have_every_kind_of_marked_entry(self) -> None:
        root = self.copy("strict")
        found = {(place, bucket_of(key), entry) for name in golden_strict.NAMES[:2]
                 for place, key, record in records_by_place(root, name) for entry in marked_entries(record)}
        self.assertEqual({(place, bucket, entry) for place in ("table", "log", "hint")
                          for bucket, entries in ENTRIES.items() for entry in entries} - found, set())

    def test_the_failed_writes_are_on_one_node(self) -> None:
        root = self.copy("strict")
        self.assertEqual([sum(golden_strict.FAILED.encode() in record
                              for record in rows_of(root, f"{name}/data", "data").values())
                          for name in golden_strict.NAMES], [0, 0, 3])

    def test_only_a_metadata_snapshot_records_the_unfinished_conversion(self) -> None:
        root, bucket = self.copy("strict"), golden_strict.CONVERTING.encode()
        for name in golden_strict.NAMES[:2]:
            self.assertIn(bucket, rows_of(root, f"{name}/meta", "raft")[b"s"])
            self.assertEqual([command for _, command in commands_of(root, name) if bucket in command], [])

    def test_the_regions_have_marks_of_every_quorum_system(self) -> None:
        root = self.copy("regions")
        systems = {entry.system for name in ("n1", "n3") for record in rows_of(root, f"{name}/data", "data").values()
                   for entry in marked_entries(record)}
        self.assertLessEqual({ALL_REPLICAS, GLOBAL, FIRST_REGION, FIRST_REGION + 1}, systems)

    def test_the_metadata_has_the_identity_a_conversion_and_guarded_changes_of_access(self) -> None:
        root = self.copy()
        for name in NAMES:
            self.assertEqual(rows_of(root, f"{name}/meta", "system")[b"identity"][0], self.release.level + 1)
        commands = commands_of(root, "n1")
        self.assertIn(CONVERT_ARCS, dict(commands))
        # Such a command ends with its basis (8) and keep_auth. The role and the user have one each.
        self.assertEqual(sum(kind == CHANGE_ACCESS and GUARDED.encode() in command and any(command[-9:-1])
                             and command[-10:-9] + command[-1:] == b"\0\1" for kind, command in commands), 2)

    def test_a_raise_names_the_kept_buckets_and_the_node_that_missed_it_is_unswept(self) -> None:
        root = self.copy("kept-sloppy")
        raises = [command for kind, command in commands_of(root, "n1") if kind == SET_FEATURE_LEVEL]
        for bucket in golden_raised.KEPT_SLOPPY:
            self.assertIn(bucket.encode(), raises[-1])
        self.assertIn(b"unswept", rows_of(root, "n3/meta", "system"))


class StoredConfirmation:
    """Checks of the row `access_confirmed` of `release`."""

    def launch_alone(self, minutes_later: int) -> servers.Server:
        node = golden_servers(self.release, self.addCleanup)[2]
        confirmed = int.from_bytes(rows_of(node.root, "n3/meta", "system")[b"access_confirmed"][1:], "little")
        self.assertAlmostEqual(confirmed / 10**6, WRITTEN_AT, delta=3600)
        clock = clock_set_to(confirmed // 10**6 + 60 * minutes_later, node.root)
        servers.secure([node], servers.CURRENT, "--days", 36_000, **clock)  # valid by both clocks
        node.launch(servers.CURRENT, **clock)
        return node

    def test_a_node_that_starts_alone_accepts_tokens_only_soon_after_its_stored_confirmation(self) -> None:
        for node, status in ((self.launch_alone(0), 200), (self.launch_alone(10), 503)):
            servers.wait_until(lambda: (response := response_to(node, "/startupz")) and response.status == 200,
                               lambda: f"the node has started\n{node.log_tail()}")
            response = node.ask("GET", "/v1/auth/users")
            self.assertEqual(response.status, status, response)
