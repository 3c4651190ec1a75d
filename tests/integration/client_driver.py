"""Runs the same cases on each client library of OURO_CLIENTS, through a driver.

A driver's arguments are the nodes, a token, a CA file, and 1 or 0 for discovery. It reads lines of
"ACTION BUCKET KEY CONSISTENCY TIMEOUT_MS". For each it prints the library's log, and then "= RESULT". The result is
the code of a failure, after "unknown " if it has an unknown outcome. Otherwise it is 1 if a deleted value may return
or the lock is held, and else 0. The key of `create` is the number of shards.
"""
import collections
import os
import pathlib
import re
import subprocess
import sys

HERE = pathlib.Path(__file__).parent
DRIVERS = {
    "cpp": [os.environ.get("OURO_ROUTING_DRIVER", "build/tests/integration/routing_driver")],
    "python": [sys.executable, "-B", HERE / "routing_driver.py", "blocking"],
    "asyncio": [sys.executable, "-B", HERE / "routing_driver.py", "asyncio"],
    "typescript": ["node", HERE / "routing_driver.mjs"],
}
CLIENTS = os.environ.get("OURO_CLIENTS", "cpp,python,asyncio").split(",")


class Driver:
    def __init__(self, library, nodes, token=None, ca_file=None, discover=True):
        self.process = subprocess.Popen([*DRIVERS[library], nodes, token or "", ca_file or "", str(int(discover))],
                                        encoding="utf-8", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.log, self.may_return = "", False

    def call(self, action, bucket, key, consistency="quorum", seconds=120):
        """The call's result."""
        print(action, bucket, key, consistency, round(seconds * 1000), file=self.process.stdin, flush=True)
        while not (line := self.process.stdout.readline()).startswith("= "):
            assert line, "the driver has exited\n" + self.log[-3000:]
            self.log += line
        return line[2:-1]

    def run(self, *command, **options):
        """The ports to which the attempts of a call went. It must succeed."""
        start, result = len(self.log), self.call(*command, **options)
        assert result in ("0", "1"), f"{command}: {result}\n{self.log[-3000:]}"
        self.may_return = result == "1"
        return [int(port) for port in re.findall(r"^\w+ \S+:(\d+)/v1/(?:kv|txn|batch)", self.log[start:], re.M)]

    def failures(self, ports, start=0):
        """How many requests to `ports` got no response or a 5xx, from the offset `start` of the log."""
        failed = re.findall(r"^\w+ \S+:(\d+)/\S*: (?![234]\d\d)", self.log[start:], re.M)
        return sum(int(port) in ports for port in failed)

    def spread(self, count):
        return collections.Counter(port for i in range(count) for port in self.run("put", "plain", f"k{i}"))

    def close(self):
        self.process.kill()
        self.process.communicate()


def each_library(case):
    def run(self):
        for self.library in CLIENTS:
            with self.subTest(self.library):
                case(self)
    return run
