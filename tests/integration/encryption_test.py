"""Encryption at rest on real processes: nothing readable on disk, key errors, rotation and the tools."""
import json
import os
import pathlib
import signal
import tempfile
import unittest

import cluster
from cluster import Process, run_ouro, wait_until

KEY, VALUE = "planted-name-7c1e", b"planted-value-93af"


def contents(directory):
    return {path: path.read_bytes() for path in directory.rglob("*") if path.is_file()}


def leaks(directory):
    return [path.name for path, data in contents(directory).items() if b"planted-" in data]


class EncryptionTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = pathlib.Path(directory.name)
        self.key_file = self.root / "master.key"
        self.key_id = self.ouro("encryption", "keygen", self.key_file).strip()
        self.with_key = ("--encryption-key-file", str(self.key_file))
        self.server = self.process("n1")
        self.node = self.server.node

    def process(self, name):
        server = Process(name, self.root / name)
        self.addCleanup(server.stop)
        return server

    def ouro(self, *arguments, code=0, **environment):
        """Standard output if the command is to succeed, else standard error."""
        done = run_ouro(*arguments, **environment)
        self.assertEqual(done.returncode, code, (arguments, done.stdout, done.stderr))
        return (done.stderr if code else done.stdout).decode()

    def ask(self, *arguments, code=0):
        return self.ouro(*arguments, "--node", f"127.0.0.1:{self.node.port}", code=code)

    def bytes_by_key(self):
        status, = self.node.ask("GET", "/v1/encryption?node=n1").json()["nodes"]
        return {key["id"]: key["bytes"] for key in status["keys"] if key["files"]}

    def plant(self, count=30):
        """Fills table files and the log. The random part keeps compression from hiding the text."""
        for number in range(count):
            answer = self.node.put(f"{KEY}-{number}", VALUE + os.urandom(50_000), query="?durability=os")
            self.assertEqual(answer.status, 201, answer)

    def test_no_file_holds_a_planted_key_or_value(self):
        self.server.start(*self.with_key, "--memtable-mib", "1")
        self.assertEqual(self.node.ask("PUT", "/v1/buckets/planted-bucket", '{"n":1}',
                                       {"Content-Type": "application/json"}).status // 100, 2)
        self.plant()
        self.server.stop(signal.SIGKILL)
        self.assertTrue(list(self.server.directory.glob("data/*.sst")))
        self.assertEqual(leaks(self.server.directory), [])

        data = self.server.directory / "data"
        self.assertIn(f"{KEY}-29", self.ouro("engine", "dump", data, "--keys-only", *self.with_key))
        self.ouro("engine", "verify", data, OURO_ENCRYPTION_KEY_FILE=str(self.key_file))
        self.ouro("engine", "stats", data, "--encryption-key-command", f"cat '{self.key_file}'")
        self.ouro("cluster", "recover", self.server.directory, *self.with_key)
        self.server.start(*self.with_key)
        for number in range(30):
            self.assertTrue(self.node.get(f"{KEY}-{number}").body.startswith(VALUE))
        self.server.stop()
        self.assertEqual(leaks(self.server.directory), [])

    def test_the_command_for_the_other_survivors_has_the_key_file(self):
        self.server.start(*self.with_key)
        self.server.stop()
        printed = self.ouro("cluster", "recover", self.server.directory, "--lead", "--from-backup", "--yes",
                            *self.with_key)
        self.assertIn(" ".join(self.with_key), printed)

    def test_hints_and_strong_buckets_are_encrypted(self):
        demo = cluster.Cluster(self.root / "demo", 3, {"OURO_ENCRYPTION_KEY_FILE": str(self.key_file)})
        self.addCleanup(demo.stop)
        node = demo.start().nodes[0]
        created = node.ask("PUT", "/v1/buckets/accounts", '{"conflict":"strong"}', {"Content-Type": "application/json"})
        self.assertEqual(created.status // 100, 2, created)
        wait_until(lambda: node.put(KEY, VALUE, bucket="accounts").status // 100 == 2, 60, "a strong write")
        demo.kill("n3")
        wait_until(lambda: node.put(KEY, VALUE).status // 100 == 2, 60, "a write with a replica down")
        wait_until(lambda: node.ask("GET", "/v1/hints").json().get("hints", 0) > 0, 60, "a hint is stored")
        self.ouro("encryption", "keygen", self.key_file, "--rotate")
        self.ouro("encryption", "rewrite", "n1", "--node", f"127.0.0.1:{node.port}")
        directories = [pathlib.Path(member["data_dir"]) for member in demo.state()["members"]]
        demo.stop()
        self.assertTrue((directories[0] / "strong").is_dir())
        self.assertEqual([leaks(directory) for directory in directories], [[], [], []])

    def test_a_wrong_or_missing_key_changes_nothing(self):
        self.server.start(*self.with_key)
        self.plant(2)
        self.server.stop(signal.SIGKILL)
        before = contents(self.server.directory)
        other = self.root / "other.key"
        self.ouro("encryption", "keygen", other)
        data = self.server.directory / "data"
        for command in (self.server.arguments, ("engine", "verify", data), ("engine", "repair", data, "--yes"),
                        ("cluster", "recover", self.server.directory)):
            for key in ((), ("--encryption-key-file", other)):
                error = self.ouro(*command, *key, code=1)
                self.assertIn(f"encrypted with master key {self.key_id}", error)
                self.assertNotIn("corrupt", error)
        self.assertEqual(contents(self.server.directory), before)

    def test_bad_key_sources_are_rejected_before_anything_is_created(self):
        def start(*flags):
            return self.ouro(*self.server.arguments, *flags, code=1)

        self.assertIn("--rotate", self.ouro("encryption", "keygen", self.key_file, code=1))
        self.assertIn("only one", start(*self.with_key, "--encryption-key-command", "true"))
        self.assertIn("no key", start("--encryption-key-command", "true"))
        self.assertIn("exited with code 1", start("--encryption-key-command", "false"))
        self.assertIn("absent.key", start("--encryption-key-file", self.root / "absent.key"))
        self.key_file.chmod(0o644)
        self.assertIn("chmod", start(*self.with_key))
        self.key_file.chmod(0o600)
        self.key_file.write_text("hunter2\n")
        error = start(*self.with_key)
        self.assertIn("line 1", error)
        self.assertNotIn("hunter2", error)
        self.assertFalse(self.server.directory.exists())

    def test_neither_the_key_nor_the_arguments_of_its_command_are_shown(self):
        secret = self.key_file.read_text().split()[-1]
        command = ("--encryption-key-command", f"sh -c 'cat {self.key_file}' vault-token")
        self.server.start(*command)
        self.ask("config", "reload")
        self.ask("debug", "bundle", "--file", self.root / "bundle.tar")
        shown = [self.ouro("config", "show", *command), self.ouro("config", "show", "--json", *command),
                 self.ask("node", "config"), self.ask("encryption", "status"), self.server.log.read_text(),
                 (self.root / "bundle.tar").read_bytes().decode(errors="replace")]
        self.assertIn("arguments hidden", shown[0])
        for text in shown:
            self.assertNotIn(secret, text)
            self.assertNotIn("vault-token", text)

    def test_a_plain_node_is_encrypted_rotated_and_decrypted_again(self):
        self.server.start("--memtable-mib", "1")
        self.plant()
        self.assertIn("no master key", self.ask("encryption", "rewrite", code=1))
        self.server.stop()
        self.assertNotEqual(leaks(self.server.directory), [])
        self.server.start(*self.with_key)
        self.assertEqual(set(self.bytes_by_key()), {"plain", self.key_id})
        self.assertIn("ouro encryption rewrite n1", self.ask("doctor"))
        self.ask("encryption", "rewrite")
        self.assertGreater(self.bytes_by_key()[self.key_id], 30 * 50_000)
        self.assertEqual(set(self.bytes_by_key()), {self.key_id})

        new_id = json.loads(self.ouro("encryption", "keygen", self.key_file, "--rotate", "--json"))["active_key"]
        both = self.key_file.read_text()
        only_new = "".join(both.splitlines(keepends=True)[:2])
        self.key_file.write_text(only_new)
        self.assertIn(self.key_id, self.ask("config", "reload", code=1))
        self.key_file.write_text(both)
        self.server.process.send_signal(signal.SIGHUP)
        sample = f'ouro_encryption_bytes{{key="{new_id}",active="true"}}'.encode()
        wait_until(lambda: sample in self.node.ask("GET", "/metrics").body, 30, "the new key is active")
        self.assertEqual(self.node.ask("POST", "/v1/encryption/rewrite").status, 200)
        self.ask("encryption", "rewrite")
        self.assertEqual(set(self.bytes_by_key()), {new_id})
        self.key_file.write_text(only_new)
        self.server.stop()
        self.assertEqual(leaks(self.server.directory), [])

        self.server.start(*self.with_key)
        self.key_file.write_text("plain\n" + only_new)
        self.ask("encryption", "rewrite")
        self.server.stop()
        self.server.start()
        self.assertTrue(self.node.get(f"{KEY}-0").body.startswith(VALUE))


if __name__ == "__main__":
    cluster.main()
