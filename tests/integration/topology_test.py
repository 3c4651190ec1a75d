"""A node joins and another one leaves while clients write and read, from the outside."""
import json
import pathlib
import signal
import subprocess
import time

import cluster
from load import Load

CHANGE_SECONDS = 120


class TopologyTest(cluster.ClusterTest):
    def setUp(self):
        self.first = self.cluster.nodes[0]
        self.url = f"{self.first.host}:{self.first.port}"

    def ouro(self, *arguments):
        done = cluster.run_ouro("cluster", *arguments, "--node", self.url)
        self.assertEqual(done.returncode, 0, (arguments, done.stdout, done.stderr))
        return done.stdout.decode()

    def status(self):
        return json.loads(self.ouro("status", "--json"))

    def members(self):
        return {member["name"]: member["status"] for member in self.status()["members"]}

    def commit_what_is_staged(self):
        plan = json.loads(self.ouro("plan", "--json"))
        self.assertGreater(plan["replicas"], 0, plan)
        self.assertIn("was committed", self.ouro("commit", "--yes", "--plan", plan["hash"]))
        end = time.monotonic() + CHANGE_SECONDS
        while (status := self.status())["change"] is not None:
            if time.monotonic() > end:
                transfers = [node.ask("GET", "/v1/transfers").body for node in self.cluster.nodes]
                self.fail(f"the change does not end: {status['change']}\n{transfers}\n"
                          f"{self.cluster.logs()}")
            time.sleep(0.1)
        return plan

    def assert_nothing_lost(self, load, nodes):
        load.check_all(nodes)
        self.assertEqual(load.wrong, [], f"{len(load.wrong)} wrong answers")
        self.assertEqual(load.refused, [], f"{len(load.refused)} requests were not answered")
        self.assertGreater(load.writes, 50)
        self.assertGreater(load.reads, 50)

    def test_a_node_joins_and_another_leaves_while_clients_write(self):
        joiner = cluster.Process("n4", pathlib.Path(self.temporary) / "n4")
        self.addCleanup(joiner.stop)
        with Load(self.cluster.nodes) as load:
            joiner.start("--join", self.cluster.state()["members"][1]["peer"])
            self.assertEqual(self.members()["n4"], "staged")
            self.assertIn("n4", self.ouro("join"))
            plan = self.commit_what_is_staged()
            self.assertEqual([(each["action"], each["node"]) for each in plan["actions"]],
                             [("join", "n4")])
        self.assertEqual(self.members(), dict.fromkeys(["n1", "n2", "n3", "n4"], "active"))
        nodes = [*self.cluster.nodes, joiner.node]
        self.assert_nothing_lost(load, nodes)
        ring = joiner.node.ask("GET", "/v1/ring").json()
        self.assertGreater(ring["owners"].count("n4"), ring["arcs"] // 5, ring["nodes"])

        self.assertIn("n2", self.ouro("leave", "n2"))
        stayers = [node for node in nodes if node.name != "n2"]
        with Load(stayers) as load:
            self.commit_what_is_staged()
        self.assert_nothing_lost(load, stayers)
        self.assertEqual(self.members(), dict.fromkeys(["n1", "n3", "n4"], "active"))
        cluster.wait_until(lambda: self.cluster.pid("n2") == 0, 30, "n2 ends once it was removed")
        self.assertIn("was removed", self.cluster.logs())

        self.assertEqual(joiner.stop(), 0, joiner.text())
        joiner.start()  # as what its directory says
        self.assertEqual(joiner.node.ask("GET", "/v1/cluster").json()["self"], "n4")
        load.check_all([joiner.node])
        self.assertEqual(load.wrong, [])


class RefusalTest(cluster.ClusterTest):
    def post(self, path, body):
        return self.cluster.nodes[0].ask("POST", "/v1/cluster/" + path, json.dumps(body).encode(),
                                         {"Content-Type": "application/json"})

    def test_what_makes_no_sense_is_refused_and_says_why(self):
        self.assert_problem(self.post("stage", {"action": "leave", "node": "n9"}), 404,
                            "unknown_node")
        self.assert_problem(self.post("stage", {"action": "go", "node": "n1"}), 400, "bad_body")
        self.assert_problem(self.post("plan", {}), 422, "refused")
        self.assert_problem(self.post("abort", {}), 409, "no_change")
        self.assertEqual(self.post("stage", {"action": "weight", "node": "n1", "weight": 3}).status,
                         200)
        self.assert_problem(self.post("commit", {"plan": "0" * 16}), 409, "stale")
        self.assertEqual(self.post("stage", {"action": "unstage", "node": "n1"}).status, 200)
        self.assert_problem(self.post("plan", {}), 422, "refused")

    def test_an_empty_directory_without_a_reachable_member_waits_and_ends_when_asked(self):
        nobody = f"127.0.0.1:{cluster.free_ports(1)}"
        directory = pathlib.Path(self.temporary) / "lonely"
        process = subprocess.Popen(
            [cluster.OURO, "serve", "--join", nobody, "--data-dir", str(directory), "--http-port",
             str(cluster.free_ports(1)), "--peer-port", str(cluster.free_ports(1))],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.addCleanup(process.stdout.close)
        text = b""
        while b"no member has admitted this node" not in text:
            text += process.stdout.readline()
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(30), 0, process.stdout.read())


if __name__ == "__main__":
    cluster.main()
