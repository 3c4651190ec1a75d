"""The cluster records its last successful backup, and shows its age."""
import json
import pathlib
import re

import cluster
from access_test import Users, audit_records, send
from backup_fixture import BackupTest, fill
from cluster import ClusterTest, run_ouro, wait_until

DAY_US = 86_400_000_000


def recorded(node):
    return node.ask("GET", "/v1/backup").json().get("last_backup")


def metric(node):
    found = re.search(r"^ouro_backup_last_success_timestamp_seconds (\S+)$",
                      node.ask("GET", "/metrics").body.decode(), re.M)
    return found and float(found[1])


def report(node, days_ago=0, **fields):
    time = node.ask("GET", "/v1/backup").json()["time_us"] - int(days_ago * DAY_US)
    return {"id": "1", "destination": "/mnt/backups", "started_us": time, "finished_us": time, "keys": 1,
            "bytes": 2, **fields}


class ReadOnlyNode(BackupTest):
    def test_a_backup_succeeds_and_warns_that_it_is_not_recorded(self):
        process = cluster.Process("n1", self.root / "n1")
        self.addCleanup(process.stop)
        process.start()
        for bucket in "ab":
            fill(process.node, bucket, 10)
        process.stop()
        process.start("--read-only")
        done = self.run_backup(0, "create", self.root / "backups", "--json", "--node", f"127.0.0.1:{process.node.port}")
        self.assertEqual(json.loads(done.stdout)["keys"], 20)
        self.assertIn(b"monitoring may not show it", done.stderr)


class OneNode(BackupTest):
    def setUp(self):
        super().setUp()
        self.node, self.flags = self.single_node("n1")
        fill(self.node, "b", 10)

    def findings(self):
        done = run_ouro("doctor", "--json", *self.flags)
        return [finding for finding in json.loads(done.stdout) if "the last backup" in finding["what"]]

    def record(self, **fields):
        return send(self.node, "PUT", "/v1/backup/last", report(self.node, **fields))

    def test_nothing_is_shown_until_a_backup_succeeds(self):
        (self.root / "file").touch()
        self.assertNotEqual(run_ouro("backup", "create", self.root / "file", *self.flags).returncode, 0)
        self.assertEqual((recorded(self.node), metric(self.node), self.findings()), (None, None, []))

        created = self.backup("create", self.root / "backups", *self.flags)
        shared = ("id", "started", "finished", "keys", "bytes")
        for record in (recorded(self.node), self.node.ask("GET", "/v1/overview").json()["last_backup"]):
            self.assertEqual([record[name] for name in shared], [created[name] for name in shared])
            self.assertEqual(record["destination"], str(self.root / "backups"))
        self.assertAlmostEqual(metric(self.node), report(self.node)["finished_us"] / 1e6, delta=300)
        self.assertEqual([finding["grade"] for finding in self.findings()], ["ok"])

    def test_doctor_warns_after_eight_days_and_both_remedies_work(self):
        self.assertEqual(self.record(days_ago=7.5).status, 204)
        self.assertEqual([finding["grade"] for finding in self.findings()], ["ok"])
        self.record(days_ago=9)
        [old] = self.findings()
        self.assertEqual(old["grade"], "warning")
        self.assertIn("to /mnt/backups, finished 9 days ago", old["what"])

        create = [self.root / "backups" if word == "DEST" else word for word in old["fix"].split()[1:]]
        self.assertEqual(run_ouro(*create, *self.flags).returncode, 0)
        self.assertEqual([finding["grade"] for finding in self.findings()], ["ok"])

        self.record(days_ago=9)
        self.assertEqual(run_ouro(*old["what"].split(" with ouro ")[1].split(), *self.flags).returncode, 0)
        self.assertEqual((recorded(self.node), metric(self.node), self.findings()), (None, None, []))
        self.assertEqual(self.node.ask("DELETE", "/v1/backup/last").status, 204)

    def test_an_emptied_destination_causes_warnings_until_it_returns_or_the_record_is_cleared(self) -> None:
        destination = self.root / "backups"

        def create(grade: str) -> None:
            messages = self.run_backup(int(grade == "warning"), "create", destination, *self.flags).stderr
            self.assertEqual(b"was found empty" in messages, grade == "warning")
            self.assertEqual([finding["grade"] for finding in self.findings()], [grade])
        create("ok")
        share = destination.rename(self.root / "share")
        create("warning")
        create("warning")
        destination.rename(self.root / "covered")
        share.rename(destination)
        create("ok")
        destination.rename(share)
        create("warning")
        self.node.ask("DELETE", "/v1/backup/last")
        create("ok")

    def test_a_time_in_the_future_is_recorded_as_the_present(self):
        self.assertEqual(self.record(days_ago=-1000).status, 204)
        self.assertLess(metric(self.node), report(self.node)["finished_us"] / 1e6 + 1)

    def test_a_malformed_report_changes_nothing(self):
        self.record()
        before = metric(self.node)
        empty = {"id": "", "destination": "", "started_us": 0, "finished_us": 0, "keys": 0, "bytes": 0}
        for status, fields in ((400, empty), (400, {"keys": -1}), (400, {"partial": True}), (422, {"finished_us": 1}),
                               (422, {"destination": "s3://key:secret@b"}), (422, {"destination": "/\x1b[2J"}),
                               (422, {"id": "i" * 129})):
            self.assertEqual(self.record(**fields).status, status, fields)
        self.assertEqual(self.node.ask("DELETE", "/v1/backup/last?id=1").status, 400)
        self.assertEqual(metric(self.node), before)

    def test_any_directory_name_can_be_recorded(self):
        for padding in ("", "x"):  # one of them is cut within a character
            destination = self.root.joinpath(padding + "a\n\udcff", *["é" * 100] * 3)
            self.assertEqual(self.run_backup(0, "create", destination, *self.flags).stderr, b"")
            self.assertRegex(recorded(self.node)["destination"], rf"/{padding}a\\n\\xff/[é/]+\.\.\.$")

    def test_a_backup_that_cannot_be_recorded_succeeds_with_a_warning(self):
        process = cluster.Process("n2", self.root / "n2")
        self.addCleanup(process.stop)
        process.start("--read-only")
        done = self.run_backup(0, "create", self.root / "backups", "--json", "--node", f"127.0.0.1:{process.node.port}")
        self.assertIn("id", json.loads(done.stdout))
        self.assertRegex(done.stderr.decode(), "warning: the backup succeeded, .*read_only")
        self.assertIsNone(recorded(process.node))


class ThreeNodes(Users, ClusterTest):
    secure = True

    def test_a_backup_user_is_audited_and_every_node_keeps_the_record(self):
        self.admin, *_, last = self.cluster.nodes
        token = self.add_user("archivist", [{"verbs": ["backup"]}])["token"]
        done = run_ouro("backup", "create", pathlib.Path(self.temporary) / "backups", "--allow-unencrypted", "--json",
                        "--node", f"https://127.0.0.1:{last.port}", OURO_TOKEN=token, OURO_CA_FILE=self.cluster.ca_file)
        self.assertEqual(done.returncode, 0, done.stderr)
        created = json.loads(done.stdout)["id"]

        def audited():
            return [(record["user"], created in record["detail"])
                    for folder in self.cluster.directory.rglob("audit") for record in audit_records(folder)
                    if record.get("route") == "/v1/backup/last"]
        wait_until(audited, 30, "the audit record")
        self.assertEqual(audited(), [("archivist", True)])

        self.cluster.kill_all()
        self.cluster.start()
        for node in self.cluster.nodes:
            wait_until(lambda: (recorded(node) or {}).get("id") == created, 60, f"{node.name} has the record")


if __name__ == "__main__":
    cluster.main()
