#!/usr/bin/env python3
"""What `ouro serve` reports to a service manager through NOTIFY_SOCKET."""
import os
import pathlib
import shutil
import socket
import tempfile
import unittest
import unittest.mock

import cluster


class Notify(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="ouro-notify-"))
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        self.server = cluster.Process("n1", self.folder / "data")
        self.addCleanup(self.server.stop)

    def launch(self, *flags, address=None):
        address = address or str(self.folder / "notify")
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.addCleanup(self.socket.close)
        self.socket.bind(address.replace("@", "\0", 1))
        self.socket.settimeout(cluster.START_SECONDS)
        with unittest.mock.patch.dict(os.environ, NOTIFY_SOCKET=address):
            self.server.launch(*flags)

    def receive(self, name=None):
        """The next notification, or the next one that assigns `name`."""
        while True:
            message = dict(line.split("=", 1) for line in self.socket.recv(4096).decode().split("\n"))
            if name is None or name in message:
                return message

    def test_it_reports_that_it_serves_and_how_long_it_may_take_to_stop(self):
        self.launch("--drain-seconds", "600")
        while "n1 serves" not in self.receive("READY")["STATUS"]:
            pass
        self.assertEqual(self.server.node.ask("GET", "/livez").status, 200)
        self.assertEqual(self.server.stop(), 0)
        self.assertGreater(int(self.receive("STOPPING")["EXTEND_TIMEOUT_USEC"]), 600e6)

    def test_a_founder_is_ready_without_its_peers(self):
        self.launch("--bootstrap-expect", "3", "--join", self.server.peer, address=f"@{self.folder.name}")
        self.assertIn("Waiting for other nodes", self.receive("READY")["STATUS"])
        self.assertFalse(self.server.is_ready())

    def test_a_slow_start_extends_the_timeout_and_children_do_not_inherit_the_socket(self):
        self.assertEqual(cluster.run_ouro("encryption", "keygen", self.folder / "key").returncode, 0)
        script = self.folder / "print-key"
        script.write_text(f'cd {self.folder}; until [ -e go ]; do sleep 0.1; done; [ -z "$NOTIFY_SOCKET" ] && cat key')
        self.launch("--encryption-key-command", f"sh {script}")
        for _ in range(2):
            self.assertEqual(set(self.receive()), {"STATUS", "EXTEND_TIMEOUT_USEC"})
        (self.folder / "go").touch()
        self.receive("READY")

    def test_a_start_that_fails_is_not_reported_as_ready(self):
        self.server.directory.write_text("a file, not a directory")
        self.launch()
        self.assertEqual(self.server.process.wait(cluster.START_SECONDS), 1)
        self.socket.setblocking(False)
        self.assertRaises(BlockingIOError, self.receive, "READY")

    def test_a_socket_that_does_not_exist_does_not_stop_the_node(self):
        with unittest.mock.patch.dict(os.environ, NOTIFY_SOCKET=str(self.folder / "missing")):
            self.server.start()
        cluster.wait_until(lambda: "cannot notify the service manager" in self.server.log.read_text(), 30, "a warning")


if __name__ == "__main__":
    cluster.main()
