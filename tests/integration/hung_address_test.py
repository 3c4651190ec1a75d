#!/usr/bin/env python3
"""A name has two addresses, as a headless service gives it, and the first accepts connections but never responds."""
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest

from cluster import OURO, Node, Process, main, run_ouro
from python_client import ROOT, SOURCES, ouro
from secure_nodes import tool

NAME, HUNG, SERVING = "db.ouro.test", "127.0.0.2", "127.0.0.3"
NODE_CLIENT = ROOT / "clients/typescript/dist/node/index.js"
RESOLVER = f"""
#include <dlfcn.h>
#include <netdb.h>
#include <string.h>
int getaddrinfo(const char* name, const char* service, const struct addrinfo* hints, struct addrinfo** found) {{
  __typeof__(getaddrinfo)* resolve = dlsym(RTLD_NEXT, "getaddrinfo");
  if (!name || strcmp(name, "{NAME}")) return resolve(name, service, hints, found);
  struct addrinfo numeric = {{.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST}};
  return resolve("{HUNG}", service, &numeric, found) ?: resolve("{SERVING}", service, &numeric, &(*found)->ai_next);
}}
"""


class HungAddress(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        root = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="ouro-test-")))
        tool("cc", "-shared", "-fPIC", "-x", "c", "-", "-o", root / "resolver.so", input=RESOLVER.encode())
        cls.preload = f"LD_PRELOAD={root}/resolver.so"
        process = Process("n1", root / "n1")
        port = process.node.port
        process.node = Node("n1", SERVING, port)
        cls.addClassCleanup(process.stop)
        process.start("--bind", SERVING, "--http-name", NAME)
        process.node.put("k", "v")
        cls.enterClassContext(socket.create_server((HUNG, port), backlog=100))
        cls.named, cls.hung = f"{NAME}:{port}", f"{HUNG}:{port}"

    def assert_prints_the_value(self, *command):
        done = subprocess.run(["env", self.preload, f"PYTHONPATH={SOURCES}", *command], capture_output=True, text=True,
                              timeout=120, check=False)
        self.assertEqual(done.stdout.strip(), "v", done.stderr)

    def test_the_command_uses_the_other(self):
        self.assert_prints_the_value(OURO, "get", "test", "k", "--node", self.named)

    def test_the_python_client_uses_the_other(self):
        self.assert_prints_the_value(sys.executable, "-Bc", f"""import ouro
print(ouro.Client('{self.named}', attempt_timeout=2).bucket('test').get('k').value.decode())""")

    @unittest.skipUnless(NODE_CLIENT.exists() and shutil.which("node"), "needs npm ci in clients/typescript")
    def test_the_typescript_client_uses_the_other(self):
        self.assert_prints_the_value("node", "--input-type=module", "-e", f"""import {{ Client }} from '{NODE_CLIENT}';
const client = new Client('{self.named}', {{ attemptTimeoutMs: 2000 }});
console.log((await client.bucket('test').get('k')).text());""")

    def test_calls_to_the_hung_one_fail(self):
        with ouro.Client(self.hung, timeout=1) as client, self.assertRaises(ouro.NotApplied):
            client.bucket("test").get("k")
        self.assertNotEqual(run_ouro("doctor", "--wait", 1, "--node", self.hung).returncode, 0)


if __name__ == "__main__":
    main()
