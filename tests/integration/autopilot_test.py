"""The autopilot on a few real nodes. autopilot_long_test.py covers every action and refusal."""
import os
import pathlib
import subprocess
import tempfile
import unittest

import autopilot_fixture
import cluster
from autopilot_fixture import ROUTE

SCALE = pathlib.Path(__file__).resolve().parents[2] / "deploy/kubernetes/scale.sh"


class SmallCluster(autopilot_fixture.AutopilotTest):
    def scale(self, current, wanted):
        """Runs scale.sh with a kubectl that only prints. The node nI stands for the pod ouro-I."""
        script = f"""
            kubectl() {{ if [ "$3" = get ]; then echo {current}; else echo "kubectl $*"; fi; }}
            ouro() {{ "$BINARY" "${{@/#ouro-/n}}" $FLAGS | sed -E 's/^n([0-9])/ouro-\\1/'; }}
            export -f kubectl ouro
            exec "$0" {wanted}
        """
        variables = {**os.environ, "BINARY": cluster.OURO, "FLAGS": " ".join(map(str, self.flags(self.servers[1])))}
        return subprocess.run(["bash", "-c", script, SCALE], env=variables, capture_output=True, text=True,
                              timeout=autopilot_fixture.SECONDS, check=False)

    def check_requests(self):
        for method, path, body, status in [
                ("PUT", "", '{"stable_for_seconds":0}', 400), ("PUT", "", '{"down_after":5}', 400),
                ("POST", "/unmark", "{}", 200), ("POST", "/admit", '{"node":"n1"}', 409),
                ("POST", "/admit", '{"node":"x"}', 404), ("POST", "/retire", '{"nodes":[]}', 400),
                ("POST", "/retire", '{"nodes":["n3","n4"]}', 422), ("POST", "/retire", '{"nodes":["n4"]}', 200),
                ("POST", "/admit", '{"node":"n4"}', 200)]:
            self.assertEqual(self.first.ask(method, ROUTE + path, body).status, status, body)
        for setting in ("down_after=0", "stable_for=never", "down_after=soon", "down_after", "after=1s"):
            done = cluster.run_ouro("cluster", "autopilot", "on", setting, *self.flags(self.servers[1]))
            self.assertEqual(done.returncode, 2, setting)

    def test_nodes_are_replaced_retired_and_taken_in_again(self):
        self.found(4, arcs=64)
        self.assertIn("down_after=600s", self.admin("cluster", "autopilot", "on", "down_after=10m", "stable_for=1s"))
        self.check_requests()
        self.settles()

        self.wipe(3)
        self.start(3)
        members = self.servers[3].node.ask("GET", "/v1/cluster").json()["members"]
        self.assertEqual([each["status"] for each in members if each["name"] == "n3"], ["active"], "ready too early")
        self.acts("rename", "replace", "remove")
        self.settles()

        too_few = self.scale(5, 3)
        self.assertEqual((too_few.returncode > 0, too_few.stdout), (True, ""))
        scaled = self.scale(6, 4)
        self.assertIn("--current-replicas 6 --replicas 4", scaled.stdout, scaled.stderr)
        self.assertEqual(self.document()["out"], [{"node": "n4", "reason": "retired", "drained": True}])
        self.assertTrue(self.servers[4].is_ready())
        self.kill(4)
        self.settles()

        (self.root / "full-4").touch()
        self.start(4)
        self.refuses("no_space")
        (self.root / "full-4").unlink()
        self.settles()
        self.assertFalse((self.servers[4].directory / "removed").exists())
        self.verify()

    def test_a_member_returns_with_a_key_that_was_renewed_while_its_volume_was_missing(self):
        self.found(3, arcs=64)
        self.until(lambda: b"n3 (node 3) uses the TLS key" in self.first.ask("GET", "/v1/cluster").body)
        self.settles()
        self.assertEqual(self.first.put("one", "copy", query="?w=1").status, 201)
        self.clients.keys["/v1/kv/test/one"] = b"copy"
        self.acts("mark")
        self.kill(3)
        volume = self.servers[3].directory.rename(self.root / "unmounted")
        self.issue("n3")
        self.start(3)
        self.refuses("marked")
        self.wipe(3)
        volume.rename(self.servers[3].directory)
        self.start(3)
        self.acts("take_back", "restore")
        self.refuses("marked")
        (successor,) = self.document()["out"]
        self.admin("cluster", "lost", successor["node"], "--yes")  # that bans the key, unless it has passed on
        self.kill(3)
        self.start(3)
        self.settles()
        self.verify()


class Demo(unittest.TestCase):
    def test_the_demo_has_short_timers(self):
        with tempfile.TemporaryDirectory() as directory:
            demo = cluster.Cluster(pathlib.Path(directory) / "demo")
            demo.options.append("--autopilot")
            try:
                demo.start()
                document = demo.nodes[0].ask("GET", ROUTE).json()
            finally:
                demo.stop()
        self.assertEqual([document[name] for name in ("enabled", "down_after_seconds", "marked")], [True, 20, False])


if __name__ == "__main__":
    unittest.main()
