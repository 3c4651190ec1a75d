#!/usr/bin/env python3
"""How a crash, an error and a rejected reload reach the operator. tests/deploy has the same under systemd."""
import json
import os
import re
import resource
import signal
import subprocess

import cluster
from secure_nodes import SecureNodesTest, tool


class ProcessFailures(SecureNodesTest):
    def node(self):
        node = self.process("n1")
        node.arguments += ["--security-dir", str(self.issue("n1"))]
        return node

    def reload(self, node, pid=None):
        return cluster.run_ouro("config", "reload", "--pid", pid or node.process.pid, **node.environment)

    def crash(self, node, number):
        resource.prlimit(node.process.pid, resource.RLIMIT_CORE, (0, 0))
        self.assertEqual(node.stop(number), -number)
        return node.log.read_text().splitlines()[-1]

    def test_a_crash_prints_a_trace_that_resolves(self):
        node = self.node()
        build_id = re.search(r"Build ID: (\w+)", tool("readelf", "--notes", cluster.OURO).decode())[1]
        for number in (signal.SIGSEGV, signal.SIGABRT):
            node.start()
            fields = dict(re.findall(r'(\w+)="([^"]*)"', self.crash(node, number)))
            self.assertEqual((fields["signal"], fields["build_id"]), (number.name, build_id))
            functions = tool("addr2line", "-fC", "-e", cluster.OURO, *fields["trace"].split()).decode()
            self.assertIn("ouro::server::run_node", functions)

    def test_a_crash_is_json_in_a_json_log(self):
        node = self.node()
        node.start("--log-format", "json")
        self.assertEqual(json.loads(self.crash(node, signal.SIGILL))["signal"], "SIGILL")

    def test_a_crash_ends_the_process_although_its_log_is_not_read(self):
        node = self.node()
        reader, writer = os.pipe()
        self.addCleanup(lambda: [os.close(reader), os.close(writer)])
        os.write(writer, bytes(65536))
        node.process = subprocess.Popen([cluster.OURO, *node.arguments], stdout=subprocess.DEVNULL, stderr=writer)
        cluster.wait_until(node.is_ready, cluster.START_SECONDS, "n1 serves")
        self.assertEqual(node.stop(signal.SIGSEGV), -signal.SIGALRM)

    def test_lines_have_priorities_only_in_the_journal(self):
        node = self.node()
        node.directory.write_text("a file, not a directory")
        node.log.touch()
        journal = f"{node.log.stat().st_dev}:{node.log.stat().st_ino}"
        for stream, prefix in ((journal, "<3>"), ("1:1", "")):
            node.environment["JOURNAL_STREAM"] = stream
            node.launch()
            self.assertEqual(node.process.wait(cluster.START_SECONDS), 1)
            self.assertRegex(node.log.read_text().splitlines()[-1], f"^{prefix}error: ")

    def test_a_reload_by_signal_fails_if_the_node_rejects_a_key(self):
        node = self.node()
        node.start()
        keys = self.security / "nodes/n1"
        self.ouro("encryption", "keygen", self.security / "other.key")
        errors = {"master.key": b"master keys were not reloaded", "node.key": b"TLS credentials were not"}
        for name, error in errors.items():
            self.assertEqual(self.reload(node).returncode, 0)
            right = (keys / name).read_bytes()
            (keys / name).write_bytes((self.security / "other.key").read_bytes())
            done = self.reload(node)
            self.assertEqual(done.returncode, 1)
            self.assertIn(error, done.stderr)
            (keys / name).write_bytes(right)
        self.assertEqual(self.reload(node).returncode, 0)

    def test_a_reload_by_signal_has_its_outcome(self):
        node, config = self.node(), self.security / "ouro.toml"
        config.write_text("")
        node.start("--config", str(config))
        config.write_text("no_such_setting = 1")
        done = self.reload(node)
        self.assertEqual(done.returncode, 1)
        self.assertIn(b"no_such_setting", done.stderr)
        config.write_text("slow_request_ms = 5")
        done = self.reload(node)
        self.assertEqual((done.returncode, done.stderr), (0, b""))

    def test_a_reload_by_signal_says_when_it_cannot_know_the_outcome(self):
        node = self.node()
        with subprocess.Popen(["env", "--default-signal=HUP", "sleep", "60"]) as silent:  # also under nohup
            self.addCleanup(silent.kill)
            self.assertEqual(cluster.run_ouro("config", "reload", "--pid", silent.pid).returncode, 1)
            self.assertIn(b"does not report the outcome", self.reload(node, silent.pid).stderr)
            self.assertEqual(silent.wait(30), -signal.SIGHUP)
        self.assertEqual(self.reload(node, pid=2**31 - 1).returncode, 1)

    def node_with_slow_keys(self):
        """Returns a node whose key command takes two seconds after it has read the key, the key, and its calls."""
        node = self.process("n1", secure=False)
        key, calls, command = (self.security / name for name in ("slow.key", "calls", "print-key"))
        self.ouro("encryption", "keygen", key)
        calls.touch()
        command.write_text(f"#!/bin/sh\ncat {key}; echo >> {calls}; sleep 2\n")
        command.chmod(0o700)
        node.arguments += ["--encryption-key-command", str(command)]
        return node, key, calls.read_text

    def test_a_reload_does_not_take_the_outcome_of_an_earlier_one(self):
        node, key, calls = self.node_with_slow_keys()
        node.start()
        before = calls()
        node.process.send_signal(signal.SIGHUP)
        cluster.wait_until(lambda: calls() != before, 30, "the first reload has read the key")
        key.write_text("not a key")
        self.assertEqual(self.reload(node).returncode, 1)

    def test_a_reload_during_the_start_waits_for_it(self):
        node, _, calls = self.node_with_slow_keys()
        node.launch()
        cluster.wait_until(calls, cluster.START_SECONDS, "the start has read the key")
        self.assertEqual(self.reload(node).returncode, 0)
        cluster.wait_until(node.is_ready, cluster.START_SECONDS, "n1 serves")


if __name__ == "__main__":
    cluster.main()
