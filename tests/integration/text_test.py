#!/usr/bin/env python3
"""Awkward text stays text: in the output of every command, in logs, and in commands to paste.

The commands come from the help, so a new one is tested without a change here."""
import http.server
import json
import os
import pathlib
import pty
import re
import shlex
import subprocess
import tempfile
import threading
import tty
import unittest
import urllib.parse

import cluster
from cluster import run_ouro, wait_until

OURO = str(pathlib.Path(cluster.OURO).resolve())
SHELL_TEXT = "-x;$(touch${IFS}marker)'\"`\\!"
NODE = SHELL_TEXT + "\x9b\u202e"  # a name has no spaces or C0 controls
JOINER = '"[n2]'
ZONE = "z \x9b2J\u2028"
BUCKET = "-b"
FORGED = "\x1b[2J\r\nFORGED\" forged=\"1\n"
KEY = f"{SHELL_TEXT} {{a,b}}[1-2]/../#?{FORGED}\x7f\x9b."
CONTROL = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")
LOGFMT_PAIR = re.compile(r'(\w+)=("(?:[^"\\]|\\.)*"|[^ "]*)(?: |$)')

# By the placeholder in a command's usage. Any other gets KEY.
OPERANDS = {"BUCKET": BUCKET, "NODE": NODE, "ZONE": ZONE, "USER": "-u@x", "ROLE": "-r", "WEIGHT": "2", "LEVEL": "2",
            "NUMBER": "1", "METHOD": "GET", "SHELL": "bash", "PROGRAM": "true", "PROPERTY": f"placement={FORGED}",
            "PATH": f"/v1/kv/{BUCKET}?values=1", "VALUE": "\x1b[2J\x9b", "DIR": FORGED, "FILE": FORGED + "file",
            "DEST": FORGED + "backup", "ACTION": "read", "GRANT": f"read:{BUCKET}/x\x9b", "SHARD": "0", "TTL": "5",
            "CERTIFICATE": "a" * 64, "COUNT": "n"}
OPTIONS = {("top",): ["--count", "1"], ("bucket", "recover"): ["--accept-data-loss"],
           ("cluster", "double"): ["--dry-run"],
           ("security", "init"): ["--dir", FORGED + "ca"],
           ("security", "node"): ["--dir", FORGED + "ca"], ("debug", "bundle"): ["--file", FORGED + "tar"]}
# They run until they are stopped or for a fixed time.
NOT_RUN = {("backup", "follow"), ("serve",), ("bench",)}


class Command:
    """A command without subcommands, and arguments for it."""

    def __init__(self, path, usage, options):
        self.path, self.options = path, options
        self.flags, self.operands = list(OPTIONS.get(path, [])), []
        words = iter(usage)
        for word in words:
            if word.startswith("--"):
                next(words)
                self.flags.append(f"{word}={NODE}")
            elif not word.startswith("["):
                self.operands.append(OPERANDS.get(re.match("[A-Z]+", word)[0], KEY))
        if path == ("bucket", "set"):
            self.operands = [BUCKET, OPERANDS["PROPERTY"]]
        if path in (("cluster", "lost"), ("hints", "sync")):  # optional, because --region can replace it
            self.operands = [OPERANDS["NODE"]]
        if path in (("del",), ("query",), ("members", "add"), ("members", "remove")):  # an option can replace it
            self.operands.append(KEY)

    def words(self, *flags):
        return [*self.path, *self.flags, *flags, *(["--", *self.operands] if self.operands else [])]


def commands(*path):
    before, options = run_ouro("help", *path).stdout.decode().split("\nOptions:")
    usage, rest = before.split("\nUsage: ")[1].split("\n", maxsplit=1)
    words = usage.split()[1 + len(path):-1]
    if words[-1:] in (["COMMAND"], ["[COMMAND]"]):
        for word in re.findall(r"^  ([a-z][\w-]*) ", rest, re.M):
            yield from commands(*path, word)
    elif path not in NOT_RUN:
        yield Command(path, words, set(re.findall(r"^  (?:-\w, )?(--[\w-]+)", options, re.M)))


class Recorder(http.server.BaseHTTPRequestHandler):
    """Records requests. It passes reads of buckets and users on to the node, and rejects the rest."""

    protocol_version = "HTTP/1.1"

    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        target = self.requestline.split(" ")[1]
        fields = {name.lower(): value for name, value in self.headers.items()
                  if name.lower() not in ("user-agent", "expect") and (name, value) != ("Accept", "*/*")}
        self.server.requests.append((self.command, target, fields, body))
        passes = self.command == "GET" and target.startswith(("/v1/buckets/", "/v1/used-buckets", "/v1/auth/users"))
        passed = self.server.node.ask("GET", target) if passes else None
        answer = passed.body if passed else b"{}"
        self.send_response(passed.status if passed else 400)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    do_GET = do_PUT = do_POST = do_PATCH = do_DELETE = serve

    def log_message(self, *_):
        pass


class AwkwardCluster(unittest.TestCase):
    """A node that logs logfmt, and one that waits to join and logs JSON."""

    @classmethod
    def setUpClass(cls):
        temporary = tempfile.TemporaryDirectory(prefix="ouro-test-")
        cls.addClassCleanup(temporary.cleanup)
        cls.root = pathlib.Path(temporary.name)
        cls.first = cls.serve("first", NODE, "--zone", ZONE)
        cls.second = cls.serve("second", JOINER, "--join", cls.first.peer, "--log-format", "json")
        cls.node = cls.first.node
        cls.address = f"127.0.0.1:{cls.node.port}"
        cls.environment = {"PATH": cluster.path_with_ouro(cls.root), "OURO_NODE": cls.address,
                           "NO_COLOR": "1", "EDITOR": "true", "HOME": str(cls.root), "TMPDIR": str(cls.root)}
        cls.commands = list(commands())
        assert len(cls.commands) > 80
        wait_until(lambda: len(cls.node.ask("GET", "/v1/cluster").json()["members"]) == 2, 60, "the node is staged")
        for words in (["bucket", "set", "--", BUCKET, OPERANDS["PROPERTY"]],
                      ["role", "set", "--", "-r", OPERANDS["GRANT"]], ["user", "set", "--", "-u@x", "-r"]):
            done = cls.run_in_root([OURO, *words])
            assert done.returncode == 0, done.stderr

        cls.recorder = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Recorder)
        cls.recorder.requests, cls.recorder.node = [], cls.node
        cls.recorder_address = f"127.0.0.1:{cls.recorder.server_port}"
        threading.Thread(target=cls.recorder.serve_forever, daemon=True).start()
        cls.addClassCleanup(cls.recorder.server_close)
        cls.addClassCleanup(cls.recorder.shutdown)

    @classmethod
    def serve(cls, directory, name, *flags):
        process = cluster.Process(directory, cls.root / (directory + FORGED))
        process.arguments[1:3] = [f"--name={name}"]
        cls.addClassCleanup(process.stop)
        process.launch(*flags)
        wait_until(lambda: b"node started" in process.log.read_bytes(), 60, f"{directory} starts")
        return process

    @classmethod
    def run_in_root(cls, words, stdin=b"", stdout=subprocess.PIPE, **environment):
        return subprocess.run(words, input=stdin, stdout=stdout, stderr=subprocess.PIPE, cwd=cls.root, timeout=120,
                              env={**cls.environment, **environment}, check=False)

    def ouro(self, *words, **more):
        return self.run_in_root([OURO, *words], **more)

    def on_terminal(self, *words):
        """What the command writes to standard output if that is a terminal, and to standard error."""
        reader, writer = pty.openpty()
        tty.setraw(writer)
        shown = []

        def read():
            try:
                while part := os.read(reader, 65536):
                    shown.append(part)
            except OSError:  # the other end is closed
                pass

        thread = threading.Thread(target=read)
        thread.start()
        try:
            done = self.ouro(*words, stdout=writer)
        finally:
            os.close(writer)
            thread.join()
            os.close(reader)
        self.assertGreaterEqual(done.returncode, 0, done.stderr)
        return b"".join(shown) + b"\n" + done.stderr

    def assert_inert(self, output):
        text = output.decode()
        self.assertNotRegex(text, CONTROL)
        self.assertNotRegex(text, "(?m)^FORGED")

    def put_awkward_key(self, value=b"\x1b[2J\xc2\x9b", key=KEY, **fields):
        answer = self.node.put(urllib.parse.quote(key, safe=""), value, "a/b\x9b\xff", BUCKET, **fields)
        self.assertLess(answer.status, 300, answer)
        return answer

    def paste(self, line, shell="sh", **more):
        (self.root / "marker").unlink(missing_ok=True)
        done = self.run_in_root([shell, "-c", line], **more)
        self.assertFalse((self.root / "marker").exists(), line)
        return done

    def test_no_command_lets_text_control_the_terminal(self):
        for command in self.commands:
            for flags in [[], *([flag] for flag in ("--json", "--verbose", "--values") if flag in command.options)]:
                with self.subTest(command=command.path, flags=flags):
                    self.put_awkward_key()
                    output = self.on_terminal(*command.words(*flags))
                    self.assert_inert(output.removeprefix(b"\x1b[H\x1b[2J") if command.path == ("top",) else output)

    def test_usage_errors_are_escaped(self):
        for words in ([FORGED], ["get", "b", "k", FORGED], ["get", "b", "k", "-r", FORGED], ["--node", FORGED, "top"],
                      ["cluster", "leave", b"\xff"], ["bucket", "set", "b", b"placement=\xff"],
                      ["certificate", "revoke", FORGED]):
            with self.subTest(words=words):
                done = self.ouro(*words)
                self.assertEqual(done.returncode, 2, done.stderr)
                self.assert_inert(done.stderr)

    def test_data_in_a_pipe_is_exact(self):
        value = bytes(range(256))
        self.put_awkward_key(value, "exact")
        self.put_awkward_key(FORGED.encode(), "text" + KEY)
        self.assertEqual(self.ouro("get", "--", BUCKET, "exact").stdout, value)
        self.assertEqual(self.ouro("api", "GET", f"/v1/kv/{BUCKET}/exact").stdout, value)
        self.assertEqual(self.ouro("scan", "--values", "--prefix", "text", "--", BUCKET).stdout,
                         f"text{KEY}\t{FORGED}\n".encode())
        self.assertEqual(json.loads(self.ouro("get", "--json", "--", BUCKET, "text" + KEY).stdout)["value"], FORGED)
        members = json.loads(self.ouro("cluster", "status", "--json").stdout)["members"]
        self.assertEqual([member["name"] for member in members], [NODE, JOINER])

    def test_output_that_cannot_be_written_is_an_error(self):
        with open("/dev/full", "wb") as full:
            self.assertEqual(self.ouro("bucket", "list", stdout=full).returncode, 1)

    def test_text_starts_no_line_and_no_field_in_a_log(self):
        self.assertEqual(self.ouro("bucket", "set", "logged", OPERANDS["PROPERTY"]).returncode, 0)
        logs = {}
        for process in (self.first, self.second):
            wait_until(lambda: b"logged" in process.log.read_bytes(), 60, "the change is logged")
            log = process.log.read_bytes().rpartition(b"\n")[0]
            self.assert_inert(log)
            logs[process] = [line for line in log.decode().split("\n") if not line.startswith("ouro ")]
        for line in logs[self.first]:
            self.assertEqual(LOGFMT_PAIR.sub("", line), "")
            self.assertNotIn("forged", dict(LOGFMT_PAIR.findall(line)))
        events = [json.loads(line) for line in logs[self.second]]
        self.assertFalse(any("forged" in event for event in events))
        started = next(event for event in events if event["msg"] == "node started")
        self.assertEqual((started["node"], started["data"]), (JOINER, str(self.second.directory)))

    def test_audit_records_on_standard_output_are_inert(self):
        process = self.serve("audited", NODE, "--audit-output", "stdout")
        self.assertLess(process.node.ask("PUT", "/v1/auth/roles/r", '{"grants":[]}').status, 300)
        wait_until(lambda: b'"event":"change"' in process.log.read_bytes(), 60, "the change is recorded")
        process.stop()
        self.assert_inert(process.log.read_bytes())
        records = [json.loads(line) for line in process.log.read_bytes().split(b"\n") if line.startswith(b"{")]
        self.assertEqual({record["node"] for record in records}, {NODE})

    def requests_of(self, run):
        self.recorder.requests.clear()
        run()
        return list(self.recorder.requests)

    def assert_curl_sends_the_same(self, words, stdin=b"{}", **environment):
        environment["OURO_NODE"] = self.recorder_address
        direct = self.requests_of(lambda: self.ouro(*words(), stdin=stdin, **environment))
        printed = self.ouro(*words("--curl"), stdin=stdin, **environment)
        if not direct:
            self.assertEqual((printed.returncode, printed.stdout), (2, b""))
            return
        self.assertEqual(printed.returncode, 0, printed.stderr)
        self.assert_inert(printed.stdout)
        self.assertEqual(printed.stdout.count(b"\n"), 1)
        (self.root / "line").write_bytes(printed.stdout)
        for shell in ("sh", "bash"):
            pasted = self.requests_of(lambda: self.paste(". ./line", shell, stdin=stdin, **environment))
            self.assertEqual(len(pasted), 1, printed.stdout)
            self.assertIn(pasted[0], direct)

    def test_the_curl_line_of_every_command_sends_its_request(self):
        for command in self.commands:
            if "--curl" not in command.options:
                continue
            more = ["--yes"] if "--yes" in command.options else []
            more += ["--json"] if command.path == ("transfers",) else []  # its table needs two requests
            with self.subTest(command=command.path):
                self.assert_curl_sends_the_same(lambda *flags: command.words(*more, *flags))

    def test_curl_takes_no_target_field_or_body_for_an_instruction(self):
        files = {"at": b"@-", "binary": bytes(range(256)) + b"\n\n", "large": b"-%s" * 50_000, "-": b"dash"}
        for name, content in files.items():
            (self.root / name).write_bytes(content)
        bodies = ["", "-", "-x", KEY, *(f"@{name}" for name in files)]
        cases = [("api", "--", "put", target, "v") for target in (
            "/{a,b}", "/[1-2]", "/a/../b/.", "/%2e%2E/a", "/a#b", "/a?", "/ü\x9b", "//a", "-x", "/a b", "/a\n")]
        cases += [("api", "--", method, "/a", body) for method in ("GET", "PUT") for body in bodies]
        cases += [("put", "--", "b", "..", body) for body in bodies]
        cases += [("api", "-H" + field, "--timeout=9s", "--", "POST", "/a", "v") for field in (
            "Empty:", "A: 'ü\x9b\t!", "Accept: a/b", "authorization: own", "@at: x", "A: x\r\nB: y")]
        cases += [("put", "--ttl=1h", "--context=c", "--if-match=e", "--content-type=a/b", "-w1", "b", "k", "v"),
                  ("del", "--context=c", "--fence=a:1", "--timeout=9s", "b", "k")]
        token = self.root / (SHELL_TEXT + " token")
        token.touch(0o600)
        token.write_text("secret\n")
        for case in cases:
            with self.subTest(case=case):
                self.assert_curl_sends_the_same(lambda *flags: [case[0], *flags, *case[1:]], b"\0in\n",
                                                OURO_TOKEN_FILE=token.name)

    def test_connection_flags_mean_the_same_before_the_command(self):
        (self.root / "get").touch(0o600)
        (self.root / "get").write_text("secret")
        flags = [f"--node={self.recorder_address}", "--token-file", "get"]
        for command in self.commands:
            if "--curl" not in command.options:
                continue
            with self.subTest(command=command.path):
                words = command.words("--curl")
                after = self.ouro(*command.words("--curl", *flags), stdin=b"{}")
                self.assertIn(self.recorder_address.encode(), after.stdout)
                for at in range(len(command.path)):
                    self.assertEqual(self.ouro(*words[:at], *flags, *words[at:], stdin=b"{}").stdout, after.stdout)

    def test_a_name_in_brackets_is_one_name(self):
        line = self.ouro("cluster", "lost", "[a,b]", "[c]", "--curl").stdout.decode()
        self.assertEqual(json.loads(shlex.split(line)[-2])["nodes"], ["[a,b]", "[c]"])

    def test_a_suggested_command_gets_the_words_that_were_meant(self):
        self.assertEqual(self.ouro("bucket", "set", "--", "-siblings", "conflict=siblings").returncode, 0)
        for value in "12":
            context = json.loads(self.ouro("put", "--json", "--", "-siblings", KEY, value).stdout)["context"]
        for value in "34":
            self.ouro("put", "--context", context, "--", "-siblings", KEY, value)
        directory = KEY.replace("/", "")
        for words, start, meant in (
                (["edit", "--", "-siblings", KEY], "ouro resolve", ["--", "-siblings", KEY]),
                (["security", "init", f"--dir={directory}"], "ouro security node", ["--dir", directory]),
                (["demo", "status", f"--dir={directory}"], "ouro demo", ["--dir", f"{self.root}/{directory}"])):
            with self.subTest(words=words):
                done = self.ouro(*words)
                line = re.search(f"{start} .*".encode(), done.stdout + done.stderr)[0]
                got = self.paste(b"ouro() { printf '%s\\0' \"$@\"; }; " + line).stdout.decode().split("\0")[:-1]
                self.assertEqual(got[-len(meant):], meant)

    def test_completion_runs_no_part_of_a_name(self):
        offered = self.paste('source <(ouro completion bash); COMP_WORDS=(ouro cluster leave ""); COMP_CWORD=3; '
                             '_ouro; eval "set -- ${COMPREPLY[*]}"; printf "%s\\n" "$@"', "bash").stdout.decode()
        self.assertIn(JOINER + "\n", offered)
        self.assertIn(SHELL_TEXT, offered)


if __name__ == "__main__":
    cluster.main()
