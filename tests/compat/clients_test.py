#!/usr/bin/env python3
"""Programs written against a release's libraries work with the current libraries and server.

OURO_PUBLIC_API_X_Y_Z is public_api_X_Y_Z.cpp, built against the current libraries.
"""
import os
import pathlib
import sys
import types
import unittest

import python_signatures
import servers
from releases import GOLDEN, RELEASES
from servers import CURRENT, output_of

VERSIONS = [release.version for release in RELEASES[1:]]  # 0.1.0 has neither client
SUFFIXES = [version.replace(".", "_") for version in VERSIONS]


class Programs(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        [cls.node] = servers.start_cluster(cls.addClassCleanup, ["n1"], CURRENT, is_secure=True)
        cls.security = cls.node.root / "security"
        output_of(servers.run(CURRENT, "security", "client", "admin", "--dir", cls.security))
        for language in ("cpp", "python"):
            cls.node.call("PUT", f"/v1/buckets/{language}", {"watch": True})
            cls.node.call("PUT", f"/v1/buckets/{language}-strong", {"watch": True, "conflict": "strong", "shards": 2})
        for language in ("cpp", "python"):
            servers.wait_until_available([cls.node], f"{language}-strong")

    def assert_passes(self, process):
        self.assertEqual(process.returncode, 0, process.stderr.decode())

    def test_the_cpp_program_of_each_release_passes(self):
        for suffix in SUFFIXES:
            with self.subTest(suffix):
                self.assert_passes(servers.run(os.environ[f"OURO_PUBLIC_API_{suffix}"], self.node.address,
                                               self.security, servers.temporary_directory(self.addCleanup)))

    def test_the_python_program_of_each_release_passes(self):
        for suffix in SUFFIXES:
            with self.subTest(suffix):
                program = pathlib.Path(__file__).with_name(f"python_client_{suffix}.py")
                self.assert_passes(servers.run(sys.executable, "-B", program, self.node.address, self.security,
                                               PYTHONPATH=str(servers.ROOT / "clients/python/src"), PYTHONOPTIMIZE=""))


class PythonSignatures(unittest.TestCase):
    def test_no_name_or_parameter_of_a_release_was_removed(self):
        module = python_signatures.load(servers.ROOT)
        for version in VERSIONS:
            released = (GOLDEN / f"python-client-{version}.txt").read_text().splitlines()
            self.assertEqual([line for line in released if not python_signatures.holds(module, line)], [], version)

    def test_the_comparison_accepts_additions_and_nothing_else(self):
        def holds(function):
            module = types.SimpleNamespace(__all__=["f"], f=function)
            return python_signatures.holds(module, "call f(a, b=1, *, c=...)")

        self.assertTrue(holds(lambda a, b=1, new=0, *, other=0, c=2: None))
        self.assertTrue(holds(lambda a=0, b=1, c=2: None))
        for change, function in {"removed": lambda a, b=1: None,
                                 "renamed": lambda x, b=1, *, c=2: None,
                                 "moved": lambda a, new=0, b=1, *, c=2: None,
                                 "keyword only": lambda a, *, b=1, c=2: None,
                                 "required": lambda a, b=1, *, c: None,
                                 "new and required": lambda a, b=1, *, c=2, new: None,
                                 "other default": lambda a, b=5, *, c=2: None}.items():
            self.assertFalse(holds(function), change)
        self.assertFalse(python_signatures.holds(types.SimpleNamespace(__all__=[]), "name f"))


if __name__ == "__main__":
    servers.main()
