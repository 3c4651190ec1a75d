#!/usr/bin/env python3
"""A node reads its configuration again while it serves."""
import json
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest

import cluster
from cluster import run_ouro


class Reload(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="ouro-test-"))
        self.addCleanup(shutil.rmtree, self.directory, ignore_errors=True)
        port = cluster.free_ports(2)
        self.ports = {"http_port": port, "peer_port": port + 1}
        self.node = cluster.Node("n1", "127.0.0.1", port)
        self.addCleanup(self.node.disconnect)
        self.write()
        self.start()

    def start(self):
        with open(self.directory / "log", "wb") as log:
            self.process = subprocess.Popen([cluster.OURO, "serve", "--config", self.directory / "ouro.toml"],
                                            stdout=subprocess.DEVNULL, stderr=log)
        self.addCleanup(self.process.wait)
        self.addCleanup(self.process.kill)
        cluster.wait_until(self.is_ready, 30, "the node serves")

    def write(self, **settings):
        everything = {"data_dir": str(self.directory / "data"), "loops": 2, **self.ports, **settings}
        (self.directory / "ouro.toml").write_text(
            "".join(f"{name} = {json.dumps(value)}\n" for name, value in everything.items()))

    def is_ready(self):
        try:
            return self.node.ask("GET", "/readyz").status == 200
        except OSError:
            return False

    def setting(self, name):
        settings = self.node.ask("GET", "/v1/config").json()["nodes"][0]["settings"]
        return next(each["value"] for each in settings if each["name"] == name)

    def log(self):
        return (self.directory / "log").read_text()

    def test_a_signal_applies_what_can_change_and_the_log_names_the_rest(self):
        self.write(read_only=True, http_names=["db.example"], drain_seconds=1, loops=1)
        self.process.send_signal(signal.SIGHUP)
        cluster.wait_until(lambda: "configuration reloaded" in self.log(), 10, "the log tells it")
        self.assertIn("restart=loops", self.log())
        self.assertEqual(self.node.put("k", b"v").status, 403)
        self.assertEqual(self.node.ask("GET", "/", headers={"Host": "db.example"}).status, 200)
        self.assertEqual((self.setting("drain_seconds"), self.setting("loops")), ("1", "2"))
        self.write()
        self.process.send_signal(signal.SIGHUP)
        # Settings take effect one after another; the log line follows the last.
        cluster.wait_until(lambda: self.log().count("configuration reloaded") == 2, 10, "the log tells it")
        self.assertEqual(self.node.put("k", b"v").status, 201)
        self.assertEqual(self.node.ask("GET", "/", headers={"Host": "db.example"}).status, 421)

    def test_the_command_says_what_changed(self):
        self.write(log_level="debug", memory_mib=99)
        told = run_ouro("config", "reload", "--node", f"127.0.0.1:{self.node.port}")
        self.assertEqual(told.returncode, 0, told.stderr)
        self.assertRegex(told.stdout, rb"log_level +info +debug")
        self.assertRegex(told.stdout, rb"memory_mib +changed; takes effect after a restart")
        self.assertEqual(self.setting("log_level"), "debug")

    def test_what_only_the_cluster_can_change_is_not_ignored_in_silence(self):
        self.assertNotIn("setting_ignored", self.log())
        self.process.kill()
        self.process.wait()
        self.write(weight=3, zone="b")
        self.start()
        cluster.wait_until(lambda: self.log().count("code=setting_ignored") >= 2, 10, "the log is written")
        self.assertIn("weight = 3, because the cluster has 1", self.log())
        self.assertIn("zone = b", self.log())

    def test_a_file_that_is_wrong_changes_nothing(self):
        (self.directory / "ouro.toml").write_text('log_level = "loud"\n')
        answer = self.node.ask("POST", "/v1/config/reload")
        self.assertIn("log_level must be", answer.json()["nodes"][0]["error"])
        self.assertEqual(self.setting("log_level"), "info")
        self.assertEqual(self.node.ask("POST", "/v1/config/reload?node=n9").status, 404)


if __name__ == "__main__":
    cluster.main()
