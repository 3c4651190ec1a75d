"""Nodes with credentials from `ouro security`, and a proxy that records their peer traffic."""
import json
import os
import pathlib
import select
import shutil
import socket
import subprocess
import tempfile
import threading
import unittest

import cluster


def tool(*arguments, **options):
    return subprocess.run(list(map(str, arguments)), capture_output=True, check=True, timeout=60, **options).stdout


class SecureNodesTest(unittest.TestCase):
    """Each test has a CA of its own, and starts single processes."""

    def setUp(self):
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="ouro-tls-"))
        self.addCleanup(shutil.rmtree, self.root, ignore_errors=True)
        self.security = self.root / "security"
        self.ouro("security", "init", "--dir", self.security)
        self.token = (self.security / "admin.token").read_text().strip()

    def ouro(self, *arguments):
        done = cluster.run_ouro(*arguments)
        self.assertEqual(done.returncode, 0, (arguments, done.stdout, done.stderr))
        return done.stdout.decode()

    def issue(self, name, security=None):
        """Issues or renews a node's certificate, and returns its security_dir."""
        security = security or self.security
        self.ouro("security", "node", name, "--host", "127.0.0.2", "--dir", security)
        return security / "nodes" / name

    def client(self, process, ca_file=None):
        """The process over TLS, as the admin."""
        node = cluster.Node(process.name, process.node.host, process.node.port,
                            cluster.tls_context(ca_file or self.security / "ca.crt"), self.token)
        self.addCleanup(node.disconnect)
        return node

    def process(self, name, data=None, secure=True):
        process = cluster.Process(name, self.root / (data or name))
        self.addCleanup(process.stop)
        if secure:
            process.node = self.client(process)
        return process

    def flags(self, process):
        return ["--node", f"https://127.0.0.1:{process.node.port}", "--ca-file", self.security / "ca.crt",
                "--token-file", self.security / "admin.token"]

    def sign(self, name, issuer, *extensions):
        """An RSA certificate from the openssl command."""
        signer = ["-CA", self.root / f"{issuer}.crt", "-CAkey", self.root / f"{issuer}.key"] if issuer else []
        tool("openssl", "req", "-x509", "-config", os.devnull, "-newkey", "rsa:2048", "-noenc", "-subj", f"/CN={name}",
             "-keyout", self.root / f"{name}.key", "-out", self.root / f"{name}.crt", *signer,
             *(word for extension in extensions for word in ("-addext", extension)))
        return (self.root / f"{name}.crt").read_text()

    def commit(self, process):
        """Commits what is staged, and waits for its end."""
        plan = json.loads(self.ouro("cluster", "plan", "--json", *self.flags(process)))
        self.ouro("cluster", "commit", "--yes", "--plan", plan["hash"], *self.flags(process))
        cluster.wait_until(lambda: process.node.ask("GET", "/v1/cluster").json()["change"] is None, 120,
                           "the change ends")

    def fails(self, process, *more):
        """What a node prints that exits with an error."""
        done = cluster.run_ouro(*process.arguments, *more)
        self.assertEqual(done.returncode, 1, done.stderr)
        return done.stderr.decode()


class Recorder:
    """Forwards 127.0.0.2:PORT to 127.0.0.1:PORT, and keeps the bytes of each direction of each connection."""

    def __init__(self, ports, handshake_delay=0):
        """`handshake_delay`: seconds for which the second flight of each dialing side is held back."""
        self.handshake_delay = handshake_delay
        self.listeners = [socket.create_server(("127.0.0.2", port)) for port in ports]
        self.streams, self.threads, self.ending = [], [], threading.Event()
        self.acceptor = threading.Thread(target=self._accept)
        self.acceptor.start()

    def close(self):
        self.ending.set()
        self.acceptor.join()
        for thread in self.threads:
            thread.join()
        for listener in self.listeners:
            listener.close()

    def saw(self, text):
        return any(text in stream for stream in list(self.streams))

    def size(self):
        return sum(map(len, list(self.streams)))

    def _accept(self):
        while not self.ending.is_set():
            for listener in select.select(self.listeners, [], [], 0.1)[0]:
                self.threads.append(threading.Thread(target=self._forward, args=(listener.accept()[0],)))
                self.threads[-1].start()

    def _forward(self, near):
        try:
            with near, socket.create_connection(("127.0.0.1", near.getsockname()[1]), timeout=20) as far:
                routes = {near: (far, bytearray()), far: (near, bytearray())}
                for wire, (_, stream) in routes.items():
                    wire.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    self.streams.append(stream)
                delay = self.handshake_delay
                while not self.ending.is_set():
                    for wire in select.select(list(routes), [], [], 0.1)[0]:
                        if not (part := wire.recv(65536)):
                            return
                        if delay and wire is near and routes[far][1]:
                            self.ending.wait(delay)
                            delay = 0
                        routes[wire][1].extend(part)
                        routes[wire][0].sendall(part)
        except OSError:
            pass  # the node is restarting
