"""What must outlast a restart: a private data directory, the shards in it, and the reports on encryption."""
import contextlib
import json
import os
import pathlib
import re
import secrets
import shutil
import signal
import subprocess
import unittest

import cluster
from cluster import Answer, Process, run_ouro, wait_until
from process_test import NOBODY, WAIT, ProcessTest

SOURCE = pathlib.Path(__file__).resolve().parents[2] / "src"
LISTED = set(re.findall(r'"(.+?)"', (SOURCE / "node/directory_layout.hpp").read_text()))


def apply_fs_group(top: pathlib.Path) -> None:
    subprocess.run(["chmod", "-R", "g+rwX", top], check=True)
    subprocess.run(["find", top, "-type", "d", "-exec", "chmod", "g+s", "{}", "+"], check=True)


def open_paths(top: pathlib.Path) -> set[str]:
    return {str(path.relative_to(top)) for path in (top, *top.rglob("*")) if path.lstat().st_mode & 0o077}


def readiness(server: Process) -> str:
    with contextlib.suppress(OSError):
        answer = server.node.ask("GET", "/readyz?verbose")
        return f"{answer.status} {answer.body.decode()}"
    return ""


class DataDirectory(ProcessTest):
    def fill_and_stop(self, server: Process) -> None:
        self.assertLess(server.node.ask("PUT", "/v1/buckets/s", '{"conflict":"strong","shards":1}').status, 300)
        wait_until(lambda: server.node.put("k", b"kept", bucket="s").status < 300, WAIT, "a write")
        self.assertEqual(server.stop(), 0)

    def read_and_stop(self, server: Process) -> None:
        wait_until(lambda: server.node.get("k", bucket="s").body == b"kept", WAIT, server.text)
        self.assertEqual(server.stop(), 0)

    def test_the_list_has_every_entry_that_the_source_names(self) -> None:
        text = "".join(path.read_text() for layer in ("node", "server") for path in (SOURCE / layer).rglob("*.?pp"))
        entry = r'(?:directory_?|data_dir)\s+\+\s+"/([\w.-]+)'
        temporary = {name + ".tmp" for name in re.findall(rf'replace_file\([^;]*?{entry}"', text)}
        self.assertEqual(set(re.findall(entry, text)) | temporary, LISTED)

    def test_all_that_a_node_creates_is_listed_and_made_private_again(self) -> None:
        server = self.server()
        self.launch(server, "--audit-buckets", "s")
        self.fill_and_stop(server)
        self.assertLessEqual({"audit", "strong"}, set(os.listdir(server.directory)))
        self.assertLessEqual(set(os.listdir(server.directory)), LISTED)
        for name in ("jwks/issuer", "removed/4/data/CURRENT", "rejoin.tmp"):
            (server.directory / name).parent.mkdir(parents=True, exist_ok=True)
            (server.directory / name).touch()
        apply_fs_group(server.directory)
        self.launch(server)
        self.read_and_stop(server)
        self.assertEqual(open_paths(server.directory), set())
        self.assertNotIn("not private", server.log.read_text())

    def test_only_a_link_to_the_database_of_shards_is_followed(self) -> None:
        server, outside = self.server(), self.top / "outside"
        self.launch(server)
        self.fill_and_stop(server)
        (outside / "jwks").mkdir(parents=True)
        (server.directory / "strong").rename(outside / "strong")
        for name in ("strong", "jwks"):
            (server.directory / name).symlink_to(outside / name)
        (server.directory / "removed").mkdir()
        (server.directory / "removed/link").symlink_to(outside)
        apply_fs_group(outside)
        self.launch(server)
        self.read_and_stop(server)
        self.assertEqual(open_paths(outside), {".", "jwks"})
        self.assertIn("jwks keeps mode", server.log.read_text())

    @unittest.skipUnless(os.geteuid() == 0, "needs root to run the node as another user")
    def test_an_unprivileged_node_changes_only_its_own_files(self) -> None:
        server = self.server()
        binary = shutil.copy(cluster.OURO, self.top / "ouro")
        os.chmod(binary, 0o755)
        self.top.chmod(0o711)
        user = {"binary": binary, "user": NOBODY, "group": NOBODY, "extra_groups": [], "cwd": "/"}
        for name in ("lost+found", "removed"):
            (server.directory / name).mkdir(mode=0o700, parents=True)
        os.chown(server.directory, 0, NOBODY)
        for step in (self.fill_and_stop, self.read_and_stop):
            apply_fs_group(server.directory)
            self.launch(server, **user)
            step(server)
        self.assertEqual(open_paths(server.directory), {".", "lost+found", "removed"})
        self.assertIn("removed keeps mode 2770 and owner 0", server.log.read_text())
        (server.directory / "strong/notes").touch()
        server.is_ready = lambda: re.match("503 .*strong/notes belongs to user 0", readiness(server), re.S)
        self.launch(server, **user)

    def test_a_node_stops_a_rollout_until_it_can_open_its_shards(self) -> None:
        server = self.server()
        self.launch(server)
        self.fill_and_stop(server)
        obstacle = server.directory / "strong/link"
        obstacle.symlink_to("CURRENT")
        server.launch()

        def names_the_cause() -> bool:
            self.assertFalse(server.is_ready())
            return re.match("503 .*strong/link", readiness(server), re.S) is not None

        wait_until(names_the_cause, WAIT, server.text)
        self.assertEqual(server.node.put("eventual", b"v", query="?timeout=60000").status, 201)
        sync = server.node.ask("POST", "/v1/hints/sync", '{"target":"a","timeout_ms":1000}')
        self.assertGreaterEqual(sync.status, 500, sync)
        self.assertEqual(server.node.ask("GET", "/readyz?quorum").status, 503)
        obstacle.unlink()
        wait_until(server.is_ready, WAIT, server.text)
        self.read_and_stop(server)


class EncryptionReports(ProcessTest):
    def create_table(self, server: Process) -> Answer:
        request = {"TableName": secrets.token_hex(4), "BillingMode": "PAY_PER_REQUEST",
                   "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}], "SSESpecification": {"Enabled": True},
                   "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]}
        headers = {"X-Amz-Target": "DynamoDB_20120810.CreateTable", "Content-Type": "application/x-amz-json-1.0"}

        def decided() -> Answer | None:
            answer = server.node.ask("POST", "/", json.dumps(request), headers)
            request["TableName"] = secrets.token_hex(4)
            return answer if answer.status < 500 else None

        return wait_until(decided, WAIT, "the request is decided")

    def test_a_member_that_is_down_counts_by_its_last_report(self) -> None:
        a, b, c = servers = [self.server(name) for name in "abc"]
        for server in servers:
            key = self.top / f"{server.name}.key"
            key.touch(0o600)
            key.write_text(secrets.token_hex(32))
            server.environment = {"OURO_ENCRYPTION_KEY_FILE": str(key)}
            server.start(*([] if server is a else ["--join", a.peer]))
        cluster.commit_staged(a.node)
        self.assertEqual(self.create_table(a).status, 200)
        wait_until(lambda: len(a.node.ask("GET", "/v1/cluster").json()["metadata"]["voters"]) == 3, WAIT, "3 voters")
        for server in (c, a, b):
            server.stop(signal.SIGKILL)
        a.launch()
        b.start()
        wait_until(a.is_ready, WAIT, a.text)
        wait_until(lambda: self.create_table(a).status == 200, WAIT, "the report has outlasted the restarts")

        c.start()
        key.write_text("plain\n" + key.read_text())
        done = run_ouro("encryption", "rewrite", "c", "--node", f"127.0.0.1:{c.node.port}")
        self.assertEqual(done.returncode, 0, done.stderr)
        c.stop()
        self.assertIn(b"c does not respond", self.create_table(a).body)
        c.environment = {}
        c.start()
        wait_until(lambda: b"c has unencrypted files" in self.create_table(a).body, WAIT, "c responds")
        c.stop(signal.SIGKILL)
        self.assertIn(b"c does not respond", self.create_table(b).body)


if __name__ == "__main__":
    cluster.main()
