#!/usr/bin/env python3
"""Founding a cluster with real processes, and what their logs say while they wait."""
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest

import cluster
from cluster import START_SECONDS, Process, wait_until
from secure_nodes import Recorder, SecureNodesTest


class Founding(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="ouro-test-"))
        self.addCleanup(shutil.rmtree, self.directory, ignore_errors=True)
        self.nodes = [Process(f"n{i}", self.directory / f"n{i}") for i in (1, 2, 3)]
        for node in self.nodes:
            self.addCleanup(node.stop, signal.SIGKILL)
        self.join = [word for node in self.nodes for word in ("--join", node.peer)]

    @staticmethod
    def launch(node, *flags):
        """Starts the node without waiting until it serves."""
        with open(node.log, "wb") as log:
            node.process = subprocess.Popen([cluster.OURO, *node.arguments, *flags],
                                            stdout=log, stderr=log)

    @staticmethod
    def expect_log(node, words):
        wait_until(lambda: words in node.log.read_text(), START_SECONDS,
                   f"{node.name} logs {words!r}")

    @staticmethod
    def founding_of(node):
        wait_until(node.is_ready, START_SECONDS, f"{node.name} serves")
        return node.node.ask("GET", "/v1/cluster").json()["founding"]

    def use_file(self, settings=""):
        text = '[cluster]\nid = "a1"\narcs = 16\n'
        for number, node in enumerate(self.nodes, 1):
            text += (f'[[node]]\nid = {number}\nname = "{node.name}"\nhost = "127.0.0.1"\n'
                     f'http_port = {node.node.port}\npeer_port = {node.node.port + 1}\n')
        for node in self.nodes:
            path = self.directory / f"{node.name}.toml"
            path.write_text(f'self = "{node.name}"\n{settings}{text}')
            node.arguments = ["serve", "--config", str(path), "--data-dir", str(node.directory),
                              "--loops", "2"]

    def test_bootstrap_expect_waits_for_all_nodes_and_refuses_a_wiped_one(self):
        flags = ["--bootstrap-expect", "3", *self.join]
        first, second, third = self.nodes
        self.launch(third, *flags)
        self.launch(first, *flags)
        self.expect_log(first, "2 of 3 initial members respond")
        self.assertEqual(third.stop(), 0)
        self.launch(second, *flags)
        self.launch(third, *flags)
        self.assertEqual(len({self.founding_of(node) for node in self.nodes}), 1)
        status = first.node.ask("GET", "/v1/cluster").json()
        self.assertEqual([member["status"] for member in status["members"]], ["active"] * 3)
        self.assertEqual(status["feature_level"], status["members"][0]["feature_level_max"])

        third.stop(signal.SIGKILL)
        shutil.rmtree(third.directory)
        self.launch(third, *flags)
        self.assertEqual(third.process.wait(START_SECONDS), 1)
        self.assertIn("ouro cluster replace", third.text())

    def test_a_join_list_without_a_cluster_says_how_to_found_one(self):
        self.launch(self.nodes[0], *self.join)
        self.expect_log(self.nodes[0], "--bootstrap-expect N")

    def test_a_node_that_waits_names_each_address_and_its_error(self):
        first, second, third = self.nodes
        self.launch(first, "--bootstrap-expect", "3", *self.join)
        self.launch(second, "--join", third.peer, "--join", f"127.0.0.1:{third.node.port}")
        self.expect_log(first, "1 of 3 initial members respond")
        self.expect_log(second, "no member has admitted this node")
        for node, absent in ((first, second.peer), (first, third.peer), (second, third.peer),
                             (second, f"127.0.0.1:{third.node.port}")):
            self.assertRegex(node.log.read_text(), f"why=.*{absent}: [^;]*Connection refused")
        self.assertIn(f"listens={first.peer} ", first.log.read_text())

    def test_a_bind_that_resolves_to_a_loopback_address_is_reported(self):
        self.launch(self.nodes[0], "--insecure", "--bind", "0x7f000001")  # resolved without DNS
        self.expect_log(self.nodes[0], 'other machines cannot reach" bind=0x7f000001 address=127.0.0.1 ')

    def test_bootstrap_expect_without_a_join_list_is_refused(self):
        done = cluster.run_ouro(*self.nodes[0].arguments, "--bootstrap-expect", "3")
        self.assertEqual(done.returncode, 1)
        self.assertIn(b"--join", done.stderr)

    def test_listed_members_wait_for_all_of_them(self):
        self.use_file()
        for node in self.nodes[:2]:
            self.launch(node)
        self.expect_log(self.nodes[0], "2 of 3 initial members respond, and 3 are required")

    def test_nodes_of_two_foundings_report_each_other(self):
        self.use_file("require_all_founders = false\n")
        survivor, *wiped = self.nodes
        for node in self.nodes:
            self.launch(node)
        (old,) = {self.founding_of(node) for node in self.nodes}
        for node in self.nodes:
            node.stop(signal.SIGKILL)
        for node in wiped:
            shutil.rmtree(node.directory)
            self.launch(node)
        self.assertNotIn(old, {self.founding_of(node) for node in wiped})
        self.launch(survivor)
        for node in self.nodes:
            self.expect_log(node, "belongs to a separately bootstrapped cluster")


class SlowFounders(SecureNodesTest):
    def test_founders_bootstrap_although_each_tls_handshake_takes_over_two_seconds(self):
        founders = [self.process(name) for name in ("n1", "n2")]
        ports = [founder.node.port + 1 for founder in founders]
        self.addCleanup(Recorder(ports, handshake_delay=2.5).close)
        for founder in founders:
            founder.launch("--security-dir", str(self.issue(founder.name)), "--advertise", "127.0.0.2",
                           "--bootstrap-expect", "2", "--join", *(f"127.0.0.2:{port}" for port in ports))
        wait_until(lambda: all(founder.is_ready() for founder in founders), 2 * START_SECONDS, "both founders serve")


if __name__ == "__main__":
    cluster.main()
