"""Builds a copy of examples/ outside the checkout, and checks what the programs do on a real node."""
import json
import os
import pathlib
import shutil
import subprocess

from cluster import ClusterTest, wait_until

ROOT = pathlib.Path(__file__).resolve().parents[2]


def run(*command, cwd=None, status=0, **environment):
    """The standard output of a command that must exit with `status`."""
    done = subprocess.run(list(map(str, command)), cwd=cwd, env={**os.environ, **environment}, capture_output=True,
                          text=True, timeout=1500, check=False)
    assert done.returncode == status, f"{command}: exit {done.returncode}\n{done.stdout[-4000:]}\n{done.stderr[-4000:]}"
    return done.stdout


def documented(language):
    """The code blocks of one language in the manual's pages about clients."""
    page = "".join((ROOT / "docs" / "using" / name).read_text() for name in ("python.md", "cpp.md"))
    return [part.partition("```")[0] for part in page.split(f"```{language}\n")[1:]]


class ExampleNode(ClusterTest):
    """One node with the examples' buckets, and a copy of examples/ in `project`."""

    size = 1

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.node, cls.folder = cls.cluster.nodes[0], pathlib.Path(cls.temporary)
        cls.address = f"127.0.0.1:{cls.node.port}"
        for bucket in ("bank", "election"):
            answer = cls.node.ask("PUT", f"/v1/buckets/{bucket}", json.dumps({"conflict": "strong", "watch": True}))
            assert answer.status == 201, answer
            wait_until(lambda: cls.node.get("ready", bucket).status == 404, 60, f"{bucket} has a leader")
        cls.project = shutil.copytree(ROOT / "examples", cls.folder / "project")


class ExamplePrograms:
    """Tests for an ExampleNode whose project is built in `project/build`."""

    def example(self, name, *arguments, **more):
        return run(self.project / "build" / name, *arguments, **more)

    def test_the_cart_merges_siblings(self):
        self.assertEqual(self.example("cart", self.address, "ann"),
                         "values: 2, items: milk\nvalues: 1, items: milk rice\n")

    def test_a_transfer_is_atomic_and_is_not_repeated_under_its_key(self):
        self.node.put("ann", "100", bucket="bank")
        for _ in range(2):
            self.assertEqual(self.example("transfer", self.address, "ann", "bob", 30, "key-1"), "ann: 70, bob: 30\n")
        self.assertEqual(self.example("transfer", self.address, "ann", "bob", 71, status=2), "ann has less than 71\n")
        self.assertEqual([self.node.get(key, "bank").body for key in ("ann", "bob")], [b"70", b"30"])

    def test_the_next_candidate_leads_once_the_leader_is_killed(self):
        def candidate(name, rounds):
            process = subprocess.Popen([self.project / "build" / "leader", self.address, name, str(rounds)],
                                       stdout=subprocess.PIPE, text=True)
            self.addCleanup(process.communicate)
            self.addCleanup(process.kill)
            return process
        first = candidate("a", 1000)
        announcement = first.stdout.readline()
        second = candidate("b", 2)
        wait_until(lambda: self.node.ask("GET", "/v1/locks/election/leader").json()["waiters"] == 1, 60, "b waits")
        self.assertEqual(self.node.get("leader", "election").body, b"a")
        first.kill()
        self.assertEqual(second.wait(60), 0)
        leads, resigns = second.stdout.read().splitlines()
        self.assertGreater(leads.split()[-1], announcement.split()[-1])
        self.assertEqual((resigns, self.node.get("leader", "election").status), ("b resigns", 404))

    def test_the_embedded_engine_keeps_its_keys(self):
        self.example("embedded", self.folder / "engine", "b", "2")
        self.assertEqual(self.example("embedded", self.folder / "engine", "a", "1"), "a=1\nb=2\n")
