#!/usr/bin/env python3
"""The Python client's token file, while it is replaced in the ways that platforms and editors do."""
import concurrent.futures
import os
import pathlib
import tempfile

from client_fixture import ClientCluster
from cluster import main, wait_until
from python_client import ouro


class TokenFile(ClientCluster):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=self.temporary))
        self.file = self.folder / "token"

    def bucket(self, file):
        client = ouro.Client(self.seed, token_file=file, ca_file=self.ca_file)
        self.addCleanup(client.close)
        return client.bucket("eventual")

    def try_write(self, bucket):
        """ "ok" with the token of the user app, and forbidden with that of the user reader."""
        try:
            bucket.put("token", "v")
        except ouro.NotApplied as error:
            return error.code
        return "ok"

    def test_absolute_paths_need_no_working_directory(self):
        self.file.write_text(self.token)
        self.addCleanup(os.chdir, os.getcwd())
        with tempfile.TemporaryDirectory() as gone:
            os.chdir(gone)
        self.assertEqual(self.try_write(self.bucket(self.file)), "ok")

    def test_it_is_followed_when_a_link_to_its_folder_is_swapped(self):
        for name, token in (("old", self.reader_token), ("new", self.token + "\n")):
            (self.folder / name).mkdir()
            (self.folder / name / "token").write_text(token)
        (self.folder / "..data").symlink_to("old")
        self.file.symlink_to("..data/token")
        before = os.getcwd()
        os.chdir(self.folder)
        try:
            bucket = self.bucket("token")
        finally:
            os.chdir(before)
        self.assertEqual(self.try_write(bucket), "forbidden")
        (self.folder / "..next").symlink_to("new")
        (self.folder / "..next").rename(self.folder / "..data")
        self.assertEqual(self.try_write(bucket), "ok")

    def test_the_previous_token_serves_while_it_is_missing_empty_or_half_written(self):
        self.file.write_text("unknown")
        bucket = self.bucket(self.file)
        self.assertEqual(self.try_write(bucket), "unauthenticated")
        for content, expected in [(self.token, "ok"), ("", "ok"), (self.reader_token[:20], "ok"),
                                  (self.reader_token, "forbidden")]:
            self.file.write_text(content)
            self.assertEqual(self.try_write(bucket), expected, content)
        self.file.unlink()
        self.assertEqual(self.try_write(bucket), "forbidden")

    def test_a_blocked_watch_continues_when_the_replaced_token_is_revoked(self):
        old = self.admin("POST", "/v1/auth/tokens", {"user": "app"}).json()
        self.file.write_text(old["token"])
        probe = self.alone(self.cluster.node("n1").with_token(old["token"]))
        wait_until(lambda: probe.get("absent", "eventual").status == 404, 60, "n1 knows the token")
        bucket = self.bucket(self.file)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            event = pool.submit(bucket.watch("renewed").next, 60)
            self.assertRaises(concurrent.futures.TimeoutError, event.result, 0.3)
            self.file.write_text(self.token)
            self.admin("DELETE", f"/v1/auth/tokens/{old['id']}")
            wait_until(lambda: probe.get("absent", "eventual").status == 401, 60, "n1 rejects the token")
            bucket.put("renewed", "v")
            self.assertEqual(event.result().key, b"renewed")

    def test_it_must_hold_one_token_at_first_excludes_a_token_and_implies_tls(self):
        self.assertRaises(FileNotFoundError, ouro.Client, token_file=self.file)
        os.mkfifo(self.folder / "fifo")
        self.assertRaisesRegex(ValueError, "regular file", ouro.Client, token_file=self.folder / "fifo")
        for content in (" \n", "secret\nsecret"):
            self.file.write_text(content)
            self.assertRaisesRegex(ValueError, "/token must contain one token and nothing else$", ouro.Client,
                                   token_file=self.file)
        self.file.write_text("t")
        self.assertRaises(ValueError, ouro.Client, token="t", token_file=self.file)
        self.assertEqual(ouro.Client("db1", token_file=self.file).nodes, ["https://db1:7070"])

    def test_a_token_of_none_is_no_token(self):
        self.assertEqual(ouro.Client("db1", token=None).nodes, ["http://db1:7070"])
        with ouro.Client(self.seed, token=None, ca_file=self.ca_file) as client, self.assertRaises(ouro.Error) as got:
            client.bucket("eventual").get("absent")
        self.assertEqual(got.exception.status, 401)


if __name__ == "__main__":
    main()
