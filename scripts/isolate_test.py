#!/usr/bin/env python3
"""Checks what isolate.py hides from tests, and what it cleans up after them."""
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import unittest

ISOLATE = [sys.executable, str(pathlib.Path(__file__).with_name("isolate.py"))]


def output(script: str, setup: str = "true", **variables: str) -> str:
    """The last line that `script` prints when it is isolated from a shell that has run `setup`."""
    return subprocess.check_output(["sh", "-c", f'{setup} && exec "$@"', "sh", *ISOLATE, "sh", "-c", script],
                                   env={**os.environ, **variables}, text=True, timeout=60).splitlines()[-1]


class Isolate(unittest.TestCase):
    def test_only_the_variables_of_tests_pass(self) -> None:
        self.assertEqual(output("echo $http_proxy $ALL_PROXY $OURO_TOKEN $OURO_SIM_SEED",
                                http_proxy="a", ALL_PROXY="b", OURO_TOKEN="c", OURO_SIM_SEED="7"), "7")

    def test_curl_reads_no_settings(self) -> None:
        with tempfile.TemporaryDirectory() as home:
            pathlib.Path(home, ".curlrc").write_text("write-out noise\n")
            self.assertEqual(output("curl -s file:///dev/null && echo quiet", HOME=home), "quiet")

    def test_a_directory_with_a_space_is_avoided(self) -> None:
        with tempfile.TemporaryDirectory(" b") as directory:
            self.assertNotIn(" ", output("mktemp", TMPDIR=directory))

    def test_the_limit_of_open_files_is_raised(self) -> None:
        self.assertEqual(output("ulimit -n", "ulimit -n 512 && ulimit -Sn 64"), "512")

    def test_an_interrupted_run_leaves_nothing(self) -> None:
        script = "setsid sleep 600 & kill -STOP $!; echo $! $(mktemp) >&2; sleep 1; kill $PPID; wait"
        done = subprocess.run([*ISOLATE, "sh", "-c", script], capture_output=True, text=True, timeout=60, check=False)
        pid, file = done.stderr.split()
        self.assertEqual(done.returncode, 128 + signal.SIGTERM)
        self.assertFalse(os.path.exists(f"/proc/{pid}"))
        self.assertFalse(os.path.exists(file))


if __name__ == "__main__":
    unittest.main()
