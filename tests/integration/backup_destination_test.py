"""Directories as destinations of `ouro backup`: mistyped names, and shares that lack system calls."""
import os
import subprocess
import unittest

import cluster
from backup_fixture import BackupTest, fill

SHARE_SOURCE = r"""
#include <errno.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
int chmod(const char* path, mode_t mode) { errno = EPERM; return -1; }
int fchmod(int file, mode_t mode) { errno = EOPNOTSUPP; return -1; }
int renameat2(int a, const char* from, int b, const char* to, unsigned flags) {
  errno = access(to, F_OK) == 0 ? EEXIST : EINVAL;
  return -1;
}
#ifdef NO_LINKS
int link(const char* from, const char* to) { errno = EPERM; return -1; }
#endif
int fsync(int file) {
  struct stat status;
  if (fstat(file, &status) != 0 || !S_ISDIR(status.st_mode)) return syscall(SYS_fsync, file);
  errno = DIRECTORY_ERROR;
  return -1;
}
"""


class DestinationTest(BackupTest):
    def setUp(self):
        super().setUp()
        self.node, self.flags = self.single_node("n1")
        fill(self.node, "b", 10)

    def share(self, directory_error, *flags):
        """Variables that make chmod and renameat2 fail, and the fsync of a directory with the given errno."""
        library = self.root / f"{directory_error}.so"
        subprocess.run(["cc", "-shared", "-fPIC", f"-DDIRECTORY_ERROR={directory_error}", *flags,
                        "-xc", "-", "-o", library], input=SHARE_SOURCE.encode(), check=True)
        return {"LD_PRELOAD": str(library),
                "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}

    def test_a_share_needs_neither_chmod_nor_the_fsync_of_directories(self):
        destination = self.root / "share" / "prod"
        self.environment = self.share("EINVAL")
        for value in ("first", "second"):
            fill(self.node, "b", 10, value)
            self.backup("create", destination, *self.flags)
        self.assertEqual(len(self.backup("prune", destination, "--keep", "1")["deleted"]), 1)
        self.assertEqual([each["ok"] for each in self.backup("verify", destination)["backups"]], [True])
        self.assertEqual({path.stat().st_mode & 0o077 for path in destination.rglob("*")}, {0})
        self.assertIn("Input/output error", self.failure(1, "create", destination, *self.flags, **self.share("EIO")))

    def test_a_share_causes_a_warning_only_if_it_also_lacks_hard_links(self) -> None:
        destination = self.root / "share"
        for flags in ([], ["-DNO_LINKS"]):
            done = self.run_backup(0, "create", destination, *self.flags, **self.share("EINVAL", *flags))
            self.assertEqual(done.stderr.count(b"no conditional writes"), len(flags))
        self.assertEqual([each["ok"] for each in self.backup("verify", destination)["backups"]], [True, True])
        self.assertEqual(list(destination.rglob("*.partial-*")), [])

    def check_that_root_writes_as_the_owner(self, parent_mode):
        destination, private, owner = self.root / "backups", self.root / "private", 65534
        self.root.chmod(parent_mode)
        destination.mkdir()
        private.mkdir(0o700)
        os.chown(destination, owner, owner)
        self.backup("create", destination, *self.flags)
        self.backup("restore", destination, "--bucket", "b", "--as", "copy", *self.flags)
        self.assertEqual({path.stat().st_uid for path in destination.rglob("*")}, {owner})
        (destination / "locks").rmdir()
        for target in (private, "../private"):
            (destination / "locks").symlink_to(target)
            os.lchown(destination / "locks", owner, owner)
            self.assertRegex(self.failure(7, "create", destination, *self.flags), "backups/locks/.*Permission denied")
            (destination / "locks").unlink()

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_root_writes_as_the_owner_of_the_destination(self):
        self.check_that_root_writes_as_the_owner(0o755)

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_root_writes_as_an_owner_who_cannot_use_the_same_path(self):
        self.check_that_root_writes_as_the_owner(0o700)

    def test_a_prune_of_a_shared_destination_needs_to_know_its_cluster(self):
        destination, (_, other_flags) = self.root / "shared", self.single_node("n2")
        own, other = ([self.backup("create", destination, *flags) for _ in range(2)]
                      for flags in (self.flags, other_flags))
        prune = ("prune", destination, "--keep", "1")
        self.assertIn("2 clusters", self.failure(2, *prune, OURO_NODE=""))
        self.assertIn("no backup of cluster", self.failure(3, *prune, "--cluster", "1f"))
        self.failure(2, *prune, "--cluster", "prod")
        self.failure(2, *prune, "--cluster", own[0]["founding"], "--all-clusters")
        for flags, backups in ((["--all-clusters"], [own, other]), (other_flags, [other]),
                               (["--cluster", other[0]["founding"]], [other])):
            self.assertEqual(self.backup(*prune, "--dry-run", *flags)["deleted"], [each[0]["id"] for each in backups])
        self.run_backup(0, *prune, OURO_NODE=self.flags[1])
        self.assertEqual([each["id"] for each in self.backup("list", destination)["backups"]],
                         [each["id"] for each in (own[1], *other)])

    def test_a_mistyped_s3_destination_creates_no_directory(self):
        current = self.root / "current"
        current.mkdir()

        def run(*arguments):
            return subprocess.run([os.path.abspath(cluster.OURO), "backup", *arguments], cwd=current,
                                  capture_output=True, text=True, timeout=180, check=False)
        for arguments in (["create", "s3:backups/prod", *self.flags], ["list", "s3:/backups/prod"],
                          ["create", "backups/prod", "--s3-region", "eu-west-1", *self.flags]):
            done = run(*arguments)
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertIn("s3://BUCKET", done.stderr)
        self.assertEqual(list(current.iterdir()), [])
        self.assertEqual(run("create", "./s3:backups", *self.flags).returncode, 0)


if __name__ == "__main__":
    cluster.main()
