"""The commands and routes of background workers and scrubs, on a real node."""
import json
import os
import pathlib
import tempfile
import unittest

from cluster import Process, run_ouro, wait_until


class WorkersTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.server = Process("n1", pathlib.Path(directory.name) / "n1")
        self.addCleanup(self.server.stop)
        self.server.start()
        self.node = self.server.node

    def ouro(self, *words):
        done = run_ouro(*words, "--node", f"http://127.0.0.1:{self.node.port}")
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.decode()

    def scrubs(self, field):
        return [scrub[field] for scrub in self.node.ask("GET", "/v1/scrub").json()["nodes"][0]["scrubs"]]

    def worker(self, name):
        workers = self.node.ask("GET", "/v1/workers").json()["nodes"][0]["workers"]
        return next(worker for worker in workers if worker["name"] == name)

    def test_a_pause_and_the_schedule_survive_a_restart(self):
        self.ouro("scrub", "start")
        wait_until(lambda: all(self.scrubs("last_finished")), 60, "the scrubs finish")
        next_start = self.scrubs("next_start")
        paused = json.loads(self.ouro("scrub", "pause", "n1", "--kind", "disk", "--json"))
        self.assertEqual([scrub["state"] for scrub in paused["nodes"][0]["scrubs"]], ["paused", "idle"])
        self.server.stop()
        self.node.disconnect()
        self.server.start()
        self.assertRegex(self.ouro("scrub", "status"), r"n1 +disk +paused")
        self.assertEqual(self.node.ask("POST", "/v1/scrub/pause").status, 200)
        wait_until(lambda: self.worker("replica_scrub")["state"] == "paused", 30, "the worker pauses")
        self.assertEqual(self.node.ask("POST", "/v1/scrub/resume").status, 200)
        self.assertEqual(self.scrubs("next_start"), next_start)

    def test_corruption_that_cannot_be_repaired_shows_as_a_failing_worker(self):
        for number in range(5):
            self.assertEqual(self.node.put(number, os.urandom(100_000)).status, 201)
        self.ouro("node", "compact")
        with max(self.server.directory.glob("data/*.val"), key=lambda path: path.stat().st_size).open("r+b") as table:
            table.seek(50_000)
            table.write(b"corrupt")
        self.assertEqual(self.node.ask("POST", "/v1/scrub/start?kind=disk").status, 200)
        wait_until(lambda: self.worker("corruption_repair")["state"] == "failing", 60, "the repair fails")
        self.assertGreater(self.scrubs("findings")[0], 0)
        self.assertRegex(self.ouro("node", "workers", "n1"), r"corruption_repair +failing .* has no other replica")
        wait_until(lambda: "worker=corruption_repair" in self.server.text(), 30, "the failure is logged")

    def test_bad_requests_change_nothing(self):
        for query, status in ("kind=all", 400), ("action=start", 400), ("node=n9", 404):
            self.assertEqual(self.node.ask("POST", f"/v1/scrub/pause?{query}").status, status, query)
        self.assertEqual(self.node.ask("GET", "/v1/scrub?action=pause").status, 400)
        self.assertEqual(self.node.ask("GET", "/v1/workers?node=n9").status, 404)
        self.assertEqual(self.scrubs("state"), ["idle", "idle"])


if __name__ == "__main__":
    unittest.main()
