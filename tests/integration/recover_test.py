"""The way out of the loss of a majority of the metadata's voters, as docs/operating/forced-recovery.md has it."""
import json
import pathlib
import shutil
import signal
import tempfile
import unittest

import cluster

KEYS = 40


class RecoverTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="ouro-test-"))
        self.addCleanup(shutil.rmtree, self.directory, ignore_errors=True)
        self.nodes = [cluster.Process(f"n{i}", self.directory / f"n{i}") for i in range(1, 6)]
        for node in self.nodes:
            self.addCleanup(node.stop)

    def ouro(self, *arguments, code=0):
        done = cluster.run_ouro("cluster", *arguments)
        self.assertEqual(done.returncode, code, (arguments, done.stdout, done.stderr))
        return done.stdout.decode()

    def ask(self, node, *arguments):
        return self.ouro(*arguments, "--node", f"{node.node.host}:{node.node.port}")

    def test_two_of_five_go_on_when_the_others_burnt(self):
        first, *others = self.nodes
        first.start()
        for node in others:
            node.start("--join", first.peer)
        self.ask(first, "join")
        cluster.commit_staged(first.node)
        for i in range(KEYS):
            self.assertIn(first.node.put(f"k{i}", f"v{i}", query="?w=3").status, (201, 204))
        cluster.wait_until(
            lambda: json.loads(self.ask(first, "status", "--json"))["metadata"]["voters"]
            == ["n1", "n2", "n3", "n4", "n5"], 60, "all five vote")

        *survivors, _, _, _ = self.nodes
        for node in self.nodes[2:]:
            node.stop(signal.SIGKILL)
            shutil.rmtree(node.directory)
        for node in survivors:
            node.stop()
        leader, follower = sorted(survivors, key=self.position, reverse=True)
        told = json.loads(self.ouro("recover", leader.directory, "--lead", "--yes", "--json"))
        self.ouro("recover", follower.directory, "--follow", told["follow"], "--yes")
        leader.start()
        follower.start()

        lost = ["n3", "n4", "n5"]
        refused = cluster.run_ouro("cluster", "lost", *lost, "--node",
                                   f"{leader.node.host}:{leader.node.port}")
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn(b"accept", refused.stderr)
        self.ask(leader, "lost", *lost, "--accept-data-loss")
        for name in lost:
            self.ask(leader, "leave", name)
        cluster.commit_staged(leader.node)
        self.check_keys(leader, follower)

    def position(self, node):
        standing = json.loads(self.ouro("recover", node.directory, "--json"))
        self.assertEqual(standing["node"]["name"], node.name)
        self.assertEqual(standing["voters"], ["n1", "n2", "n3", "n4", "n5"])
        return standing["last_term"], standing["last"]

    def check_keys(self, leader, follower):
        """Each was on three of five: so a survivor has it, or both were without it."""
        found = 0
        for i in range(KEYS):
            answers = [node.node.get(f"k{i}") for node in (leader, follower)]
            self.assertEqual(answers[0].status, answers[1].status)
            found += answers[0].status == 200
            if answers[0].status == 200:
                self.assertEqual([answer.body for answer in answers], [f"v{i}".encode()] * 2)
            self.assertIn(leader.node.put(f"k{i}", "new").status, (200, 201, 204))
            self.assertEqual(follower.node.get(f"k{i}").body, b"new")
        self.assertGreater(found, KEYS // 2)


if __name__ == "__main__":
    cluster.main()
