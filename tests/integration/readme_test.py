#!/usr/bin/env python3
"""Runs the examples of the README and of docs/using/. Each ```sh block is typed into one shell, and its output must
match the ```text block that follows it, where "..." stands for any text and HASH for the hash of a plan. A block
without expected output must succeed."""
import json
import os
import pathlib
import re
import select
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

import cluster

ROOT = pathlib.Path(__file__).resolve().parents[2]
README = ROOT / "README.md"
USING = ROOT / "docs" / "using"
TUTORIAL = USING / "tutorial.md"
RECIPES = USING / "bucket-types.md"
BLOCK = re.compile(r"^```sh\n(.*?)^```\n(?:```text\n(.*?)^```\n)?", re.M | re.S)
SECONDS = 30


def without_log(text):
    """A node in the background writes its log asynchronously, so its lines can appear anywhere."""
    return re.sub(r"time=\S+ level=\w+ msg=.*\n", "", text)


def shape(text):
    """The pattern of an expected output."""
    lines = []
    for line in text.splitlines():
        if line == "...":
            lines.append(r"(?:.*\n)*?")
        else:
            lines.append(re.escape(line).replace(r"\.\.\.", ".*").replace("HASH", r"\w+") + r"\n")
    return re.compile("".join(lines))


class Shell:
    """A shell that is typed into. Each command's output ends with a line's end, as a prompt would show it."""

    def __init__(self, folder, **environment):
        self.process = subprocess.Popen(
            ["bash", "--norc"], cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            env={**os.environ, **environment}, start_new_session=True)
        self.rest = b""

    def read(self, holds):
        """What comes until it holds, or until there is no time left."""
        end = time.monotonic() + SECONDS
        while not holds(self.rest) and (left := end - time.monotonic()) > 0:
            readable, _, _ = select.select([self.process.stdout], [], [], left)
            if readable:
                self.rest += os.read(self.process.stdout.fileno(), 65536)
        text, self.rest = self.rest, b""
        return text

    def type(self, line):
        """The output of a line and its exit status."""
        self.process.stdin.write(f"{line}\nprintf '\\n<%s>' $?\n".encode())
        self.process.stdin.flush()
        text = self.read(lambda text: re.search(rb"\n<\d+>", text))
        before, status, after = re.split(rb"\n<(\d+)>", text, maxsplit=1)
        self.rest = after
        output = before.decode().replace("\r\n", "\n")
        return output if output.endswith("\n") or not output else output + "\n", int(status)

    def close(self):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.communicate()


class Readme(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="ouro-readme-"))
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        (self.folder / "build").mkdir()
        (self.folder / "build" / "ouro").symlink_to(pathlib.Path(cluster.OURO).resolve())
        (self.folder / ".curlrc").write_text("silent\nshow-error\n")  # its meter is for terminals
        self.cluster = cluster.Cluster(self.folder / "ouro-demo")
        self.addCleanup(self.cluster.stop)
        self.cluster.start()
        http, peer = int(self.cluster.ports[1]), int(self.cluster.ports[3])
        fourth = cluster.free_ports(2)
        self.ports = {"7070": http, "7071": http + 1, "7072": http + 2, "7170": peer, "7080": fourth, "7180": fourth + 1}
        self.shell = Shell(self.folder, CURL_HOME=str(self.folder), OURO_NODE=f"127.0.0.1:{http}")
        self.addCleanup(self.shell.close)

    def here(self, text):
        return re.sub(r"\b7[01][78][0-2]\b", lambda port: str(self.ports[port[0]]), text)

    def run_examples(self, page):
        """Runs the examples of a page and returns their number."""
        blocks = BLOCK.findall(page.read_text())
        plan = ""
        for commands, expected in blocks:
            output = ""
            for command in self.here(commands).splitlines():
                text, status = self.shell.type(command.replace("HASH", plan))
                output += text
                if not expected:
                    self.assertEqual(status, 0, f"{command}\n{text}")
            if commands.rstrip().endswith("&"):  # it goes on telling
                pattern = shape(self.here(expected))
                output += self.shell.read(lambda text: pattern.fullmatch(without_log(output + text.decode()))).decode()
            if expected:
                holds = shape(self.here(expected)).fullmatch(without_log(output))
                self.assertTrue(holds, f"{page.name}: after\n{commands}comes\n{output}and not\n{expected}")
            plan = (re.findall(r"--plan (\w+)", output) or [plan])[-1]
        return len(blocks)

    def test_the_readme_and_the_tutorial_do_what_they_show(self):
        self.assertGreater(self.run_examples(README), 0)
        self.assertGreater(self.run_examples(TUTORIAL), 5)

    def test_the_guides_do_what_they_show(self):
        guides = sorted(set(USING.glob("*.md")) - {TUTORIAL, RECIPES})
        self.assertGreater(sum(self.run_examples(page) for page in guides), 15)

    def test_the_recipes_do_what_they_show(self):
        self.assertGreater(self.run_examples(RECIPES), 4)

    def test_the_reference_has_every_bucket_property_with_its_default(self):
        rows = re.findall(r"^\| `(\w+)` \| `([^`]+)` \|", (USING / "buckets.md").read_text(), re.M)
        defaults = self.cluster.nodes[0].ask("GET", "/v1/buckets").json()["defaults"]
        self.assertEqual({name: json.loads(value) for name, value in rows}, defaults)

    def test_its_first_command_starts_what_it_says(self):
        quickstart = (README.parent / "scripts" / "quickstart").read_text()
        self.assertIn("ouro demo --nodes 3", quickstart)


if __name__ == "__main__":
    cluster.main()
