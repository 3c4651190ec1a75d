"""Real nodes whose data directory is mounted over, unmounted, renamed or deleted while they run."""
import contextlib
import http.client
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest

import autopilot_fixture
import cluster

IN_NAMESPACE = ["unshare", "--user", "--map-root-user", "--mount"]


def contents(directory):
    return {path.relative_to(directory): path.read_bytes() for path in directory.rglob("*") if path.is_file()}


def assert_exits(test, server, path):
    test.assertEqual(server.process.wait(30), 1, server.text())
    test.assertIn(f"{path} no longer names the directory", server.text())
    test.assertIn("may hold acknowledged writes", server.text())
    server.stop()


class SingleNode(unittest.TestCase):
    """`volume` holds a node with one key, and nothing is at `path` yet."""

    def setUp(self):
        root = pathlib.Path(tempfile.mkdtemp(prefix="ouro-volume-"))
        self.addCleanup(shutil.rmtree, root, ignore_errors=True)
        self.path, self.volume, self.covered = root / "n1", root / "volume", root / "covered"
        self.server = cluster.Process("n1", self.path)
        self.server.environment = {"OURO_MEMTABLE_MIB": "1"}
        self.addCleanup(self.server.stop, signal.SIGKILL)
        self.server.start()
        self.assertEqual(self.server.node.put("old", "on the volume").status, 201)
        self.assertEqual(self.server.stop(), 0)
        self.path.rename(self.volume)
        self.before = contents(self.volume)

    def write_until_exit(self):
        """Each value fills the memtable, so that files are created. Returns the acknowledged ones."""
        written = {}
        with contextlib.suppress(OSError, http.client.HTTPException):
            for key in range(20):
                value = os.urandom(1 << 20)
                self.assertEqual(self.server.node.put(key, value).status, 201)
                written[key] = value
        assert_exits(self, self.server, self.path)
        return written

    def assert_volume_is_unharmed(self):
        self.assertTrue(contents(self.path) == self.before)
        self.server.start()
        self.assertEqual(self.server.node.get("old").body, b"on the volume")
        self.server.stop()

    def link_to(self, target):
        link = self.path.with_name("link")
        link.symlink_to(target)
        link.rename(self.path)

    def start_in_namespace(self, script):
        """Runs `script` in the node's mount namespace before it starts."""
        self.path.mkdir(0o700)
        trial = subprocess.run([*IN_NAMESPACE, "mount", "--bind", self.volume, self.path], capture_output=True,
                               check=False)
        if trial.returncode != 0:
            self.skipTest("needs user namespaces")
        with open(self.server.log, "ab") as log:
            self.server.process = subprocess.Popen(
                [*IN_NAMESPACE, "sh", "-c", script + ' && exec "$0" "$@"', cluster.OURO, *self.server.arguments],
                cwd=self.path.parent, stdout=log, stderr=log, env={**os.environ, **self.server.environment})
        cluster.wait_until(self.server.is_ready, cluster.START_SECONDS, "the node serves")

    def run_in_namespace(self, *command):
        subprocess.run(["nsenter", f"--target={self.server.process.pid}", "--user", "--mount",
                        "--preserve-credentials", *command], check=True, timeout=30)

    def test_a_node_whose_files_are_deleted_exits(self):
        self.server.start()
        for path in list((self.path / "data").iterdir()):
            path.unlink(missing_ok=True)
        self.assertEqual(self.server.process.wait(30), 1, self.server.text())
        self.assertIn("LOCK was deleted", self.server.text())

    def test_a_switched_link_leaves_both_directories_whole(self):
        self.covered.mkdir(0o700)
        self.link_to(self.covered)
        self.server.start()
        self.assertEqual(self.server.node.put("new", "covered").status, 201)
        self.link_to(self.volume)
        written = {"new": b"covered", **self.write_until_exit()}
        self.assert_volume_is_unharmed()
        self.link_to(self.covered)
        self.server.start()
        for key, value in written.items():
            self.assertTrue(self.server.node.get(key).body == value, key)

    def test_a_late_mount(self):
        self.start_in_namespace("true")
        self.run_in_namespace("mount", "--bind", self.volume, self.path)
        self.write_until_exit()
        self.path.rename(self.covered)
        self.volume.rename(self.path)
        self.assert_volume_is_unharmed()

    def test_an_unmount_leaves_the_mount_point_empty(self):
        self.start_in_namespace("mount --bind volume n1")
        self.run_in_namespace("umount", "--lazy", self.path)
        self.write_until_exit()
        self.assertEqual(list(self.path.iterdir()), [])

    def test_a_renamed_directory_is_not_created_again(self):
        self.server.start()
        self.path.rename(self.covered)
        self.write_until_exit()
        self.assertFalse(self.path.exists())

    def test_a_single_database_is_watched_too(self):
        self.server.start()
        shutil.rmtree((self.path / "data").rename(self.covered))  # in one step, or LOCK may be missed first
        assert_exits(self, self.server, self.path / "data")

    def test_a_node_that_waits_to_join_exits_too(self):
        absent = cluster.Process("absent", self.covered)
        self.server.launch("--join", absent.peer)
        cluster.wait_until(lambda: "contacting" in self.server.text(), cluster.START_SECONDS, "the node waits")
        self.path.rename(self.covered)
        self.volume.rename(self.path)
        assert_exits(self, self.server, self.path)
        self.assert_volume_is_unharmed()


class WithAutopilot(autopilot_fixture.AutopilotTest):
    def test_volumes_that_return_during_and_after_their_replacement_lose_no_write(self):
        self.found(3, arcs=32)
        for number, action in (2, "rename"), (3, "remove"):
            self.settles()
            server = self.servers[number]
            server.stop()
            volume = server.directory.rename(self.root / "volume")
            before = contents(volume)
            server.launch()
            self.acts(action)
            server.directory.rename(self.root / f"covered-{number}")
            volume.rename(server.directory)
            assert_exits(self, server, server.directory)
            self.assertTrue(contents(server.directory) == before)
            self.start(number)
        self.settles()
        self.kill(1, 2, 3)
        self.start(1, 2, 3)
        self.settles()
        self.verify()


if __name__ == "__main__":
    cluster.main()
