"""`ouro backup` while the clock of a single node jumps."""
import os
import subprocess
from unittest import mock

import cluster
from backup_fixture import BackupTest

CLOCK_SOURCE = r"""
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec* time) {
  int result = syscall(SYS_clock_gettime, clock, time);
  if (clock == CLOCK_REALTIME && access(AHEAD_FILE, F_OK) == 0) time->tv_sec += 400 * 86400;
  return result;
}
"""


class ClockTest(BackupTest):
    def test_keys_are_neither_read_nor_restored_until_the_time_returns(self):
        library, ahead, destination = self.root / "clock.so", self.root / "ahead", self.root / "backups"
        subprocess.run(["cc", "-shared", "-fPIC", f'-DAHEAD_FILE="{ahead}"', "-xc", "-", "-o", library],
                       input=CLOCK_SOURCE.encode(), check=True)
        with mock.patch.dict(os.environ, LD_PRELOAD=str(library),
                             ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"):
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
