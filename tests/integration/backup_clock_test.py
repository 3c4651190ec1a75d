"""`ouro backup` while the clock of a single node jumps."""
import os
from unittest import mock

import cluster
from backup_fixture import BackupTest
from shifted_clock import shifted_clock


class ClockTest(BackupTest):
    def test_keys_are_neither_read_nor_restored_until_the_time_returns(self):
        ahead, destination = self.root / "ahead", self.root / "backups"
        with mock.patch.dict(os.environ, shifted_clock(ahead, 400 * 86400)):
            node, flags = self.single_node("n1")
        node.put("session", "v", bucket="b", Ouro_TTL="86400")
        self.backup("create", destination, *flags)

        ahead.touch()
        cluster.wait_until(lambda: node.ask("GET", "/v1/backup").json()["time_state"] == "stepped", 60, "the step")
        self.assertEqual(node.ask("GET", "/v1/backup/records/b").json()["code"], "clock_unsteady")
        self.assertIn("nothing was changed", self.failure(5, "restore", destination, *flags, "--yes"))
        ahead.unlink()
        self.assertEqual(self.backup("create", destination, *flags)["keys"], 1)


if __name__ == "__main__":
    cluster.main()
