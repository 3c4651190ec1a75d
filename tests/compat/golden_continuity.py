"""A golden cluster that has recorded a loss, with backups on both sides of it: how it is written, and its checks.

The backups are a whole one, one that leaves a bucket out, and one after n3 was declared lost.
"""
import json
import pathlib

import servers
from golden_cluster import golden_servers, start_golden
from releases import Release
from servers import CURRENT, Server, output_of
from stored_values import scan_values

NAMES = ["n1", "n2", "n3"]
KEPT, LEFT_OUT = "kept", "left-out"
BACKUP_OPTIONS = ((), ("--exclude-bucket", LEFT_OUT), ())


def write_cluster(release: Release, binary: str, nodes: list[Server], output: pathlib.Path,
                  clock: dict[str, str]) -> dict:
    node, _, lost = nodes
    servers.write_founder_configs(nodes, arcs=8)
    servers.start(nodes, binary, **clock)
    servers.wait_until_connected(nodes)
    servers.set_bucket(nodes, "single", {"n": 1})  # so that the loss of one node is a loss of data
    for number, options in enumerate(BACKUP_OPTIONS):
        if number == len(BACKUP_OPTIONS) - 1:
            node.call("DELETE", "/v1/buckets/single")
        for bucket in (KEPT, LEFT_OUT):
            assert node.put("k", str(number), bucket=bucket).status < 300
        output_of(node.command("backup", "create", output / "backups", *options, **clock))
        if options:
            lost.stop()
            servers.wait_until_connected(nodes[:2])
            servers.wait_until(lambda: node.command("cluster", "lost", lost.name, "--yes", "--accept-data-loss",
                                                    **clock).returncode == 0, f"{lost.name} is declared lost")
    return {"backups": [backup["id"] for backup in backups_in(output / "backups", binary)]}


def backups_in(destination: pathlib.Path, binary: str) -> list[dict]:
    listed = json.loads(output_of(servers.run(binary, "backup", "list", destination, "--json")))
    return sorted(listed["backups"], key=lambda backup: backup["id"])


class Continuity:
    """Checks of the cluster and the backups of `release`."""

    def setUp(self) -> None:
        self.ids = self.release.expected["continuity"]["backups"]
        self.nodes = golden_servers(self.release, self.addCleanup, "continuity")[:2]
        self.destination = self.nodes[0].root / "backups"

    def restore(self, *options: str) -> tuple[dict[str, dict], str]:
        """The buckets of a new node after a restore, and the warnings."""
        [target] = servers.start_cluster(self.addCleanup, ["n1"], CURRENT)
        restored = target.command("backup", "restore", self.destination, *options)
        output_of(restored)
        return {bucket: scan_values(target, bucket) for bucket in (KEPT, LEFT_OUT)}, restored.stderr.decode()

    def test_a_backup_names_the_bucket_that_it_left_out_and_restores_the_others(self) -> None:
        output_of(servers.run(CURRENT, "backup", "verify", self.destination))
        self.assertEqual([backup.get("excluded_buckets") for backup in backups_in(self.destination, CURRENT)],
                         [None, [LEFT_OUT], None])
        values, warnings = self.restore("--backup", self.ids[1])
        self.assertEqual(values, {KEPT: {"k": "1"}, LEFT_OUT: {}})
        self.assertIn(LEFT_OUT, warnings)

    def test_a_restore_warns_of_the_loss_that_a_backup_records(self) -> None:
        values, warnings = self.restore()
        self.assertEqual(values, {KEPT: {"k": "2"}, LEFT_OUT: {"k": "2"}})
        self.assertIn("recorded a loss", warnings)

    def test_the_cluster_keeps_its_loss_and_records_it_in_a_new_backup(self) -> None:
        (self.destination / "manifests" / next(
            path.name for path in (self.destination / "manifests").iterdir() if self.ids[2] in path.name)).unlink()
        start_golden(self.nodes)
        output_of(self.nodes[0].command("backup", "create", self.destination))
        self.assertIn("recorded a loss", self.restore()[1])
