#!/usr/bin/env python3
"""A cluster under load turns on TLS, authentication and encryption as docs/security.md describes."""
import threading

import cluster
from cluster import wait_until
from load import Load
from secure_nodes import Recorder, SecureNodesTest

TRANSITION = ["--http-tls", "optional", "--peer-tls", "optional", "--auth", "permissive"]


class Balancer:
    """Acts as one node for Load, and sends requests to the nodes in service in turn. It never retries."""

    def __init__(self, nodes):
        self.nodes, self.clients = nodes, []

    def clone(self):
        self.clients.append(BalancedClient(self))
        return self.clients[-1]

    def route_to(self, nodes):
        self.nodes = nodes
        for client in list(self.clients):
            with client.busy:
                client.disconnect()


class BalancedClient:
    name = "balancer"

    def __init__(self, balancer):
        self.balancer, self.busy, self.connections, self.turn = balancer, threading.RLock(), {}, 0

    def _next(self):
        nodes = self.balancer.nodes
        self.turn += 1
        node = nodes[self.turn % len(nodes)]
        return self.connections.setdefault(node, node.clone())

    def put(self, *arguments, **headers):
        with self.busy:
            return self._next().put(*arguments, **headers)

    def get(self, key):
        with self.busy:
            return self._next().get(key)

    def disconnect(self):
        with self.busy:
            for connection in self.connections.values():
                connection.disconnect()


class Rollout(SecureNodesTest):
    def setUp(self):
        super().setUp()
        self.processes = [self.process(name, secure=False) for name in ("n1", "n2", "n3")]
        ports = [process.node.port + 1 for process in self.processes]
        self.recorder = Recorder(ports)
        self.addCleanup(self.recorder.close)
        for process in self.processes:
            process.arguments += ["--advertise", "127.0.0.2", "--bootstrap-expect", "3",
                                  "--join", *(f"127.0.0.2:{port}" for port in ports)]
            process.launch()
        wait_until(lambda: all(process.is_ready() for process in self.processes), 60, "the cluster is founded")
        self.balancer = Balancer([process.node for process in self.processes])

    def roll(self, load, *flags):
        for process in self.processes:
            self.balancer.route_to([other.node for other in self.processes if other is not process])
            self.assertEqual(process.stop(), 0)
            process.start("--security-dir", str(self.security / "nodes" / process.name), *flags)
            self.balancer.route_to([each.node for each in self.processes])
            enough = load.writes + 30
            wait_until(lambda: load.writes >= enough or load.refused, 60, "writes continue")

    def plant(self, marker):
        answer = self.processes[0].node.put(f"{marker}-key", f"{marker}-value".encode(), query="?w=3")
        self.assertLess(answer.status, 300, answer)

    def files_with(self, text):
        def has(path):
            try:
                return path.is_file() and text in path.read_bytes()
            except FileNotFoundError:  # compacted meanwhile
                return False
        return [path for process in self.processes for path in process.directory.rglob("*") if has(path)]

    def test_no_request_fails_and_nothing_stays_readable(self):
        self.plant("before7f3a")
        self.assertTrue(self.recorder.saw(b"before7f3a-key") and self.recorder.saw(b"before7f3a-value"))
        self.assertNotEqual(self.files_with(b"before7f3a"), [])
        for process in self.processes:
            self.issue(process.name)
        plain = self.processes[0].node.clone()

        with Load([self.balancer]) as load:
            self.roll(load, *TRANSITION)
            for process in self.processes:
                process.node.disconnect()
                process.node = self.client(process)
            self.balancer.route_to([process.node for process in self.processes])
            self.roll(load)
        load.check_all([process.node for process in self.processes])
        self.assertEqual((load.refused, load.wrong), ([], []))

        first = self.processes[0].node
        self.assertEqual(plain.get("before7f3a-key").status, 400)
        anonymous = first.with_token(None)
        self.addCleanup(anonymous.disconnect)
        self.assertEqual(anonymous.get("before7f3a-key").status, 401)
        self.assertEqual(first.get("before7f3a-key").body, b"before7f3a-value")

        recorded = self.recorder.size()
        self.plant("after9c1e")
        self.assertGreater(self.recorder.size(), recorded)
        self.assertFalse(self.recorder.saw(b"after9c1e"))
        self.ouro("encryption", "rewrite", *self.flags(self.processes[0]))
        wait_until(lambda: not self.files_with(b"before7f3a"), 60, "the plain files are rewritten")
        self.assertEqual(self.files_with(b"after9c1e"), [])


if __name__ == "__main__":
    cluster.main()
