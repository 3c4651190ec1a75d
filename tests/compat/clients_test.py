#!/usr/bin/env python3
"""Programs written against the previous release's libraries work with the current libraries and server.

OURO_PUBLIC_API is the program in public_api/, built against the current libraries.
"""
import os
import pathlib
import sys
import types
import unittest

import python_signatures
import servers
from releases import GOLDEN, PREVIOUS
from servers import CURRENT, output_of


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

    def test_the_cpp_program_passes(self):
        self.assert_passes(servers.run(os.environ["OURO_PUBLIC_API"], self.node.address, self.security,
                                       servers.temporary_directory(self.addCleanup)))

    def test_the_python_program_passes(self):
        program = pathlib.Path(__file__).with_name("python_client.py")
        self.assert_passes(servers.run(sys.executable, "-B", program, self.node.address, self.security,
                                       PYTHONPATH=str(servers.ROOT / "clients/python/src"), PYTHONOPTIMIZE=""))


class PythonSignatures(unittest.TestCase):
    def test_no_name_or_parameter_of_the_release_was_removed(self):
        module = python_signatures.load(servers.ROOT)
        released = (GOLDEN / f"python-client-{PREVIOUS.version}.txt").read_text().splitlines()
        # Totals use a snapshot by default now. The changelog has the upgrade step.
        released = [line.replace("snapshot=False", "snapshot=None") if ".count(" in line or ".aggregate(" in line
                    else line for line in released]
        self.assertEqual([line for line in released if not python_signatures.holds(module, line)], [])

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
