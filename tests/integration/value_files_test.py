#!/usr/bin/env python3
"""Requests that need no value, or only a part of one, do not read value files or send values between nodes."""
import base64
import contextlib
import json
import os
import pathlib
import urllib.parse

import cluster
from cluster import run_ouro, wait_until

SIZE = 1 << 20
KEYS = ("read", "put", "delete", "sibling", "retry")
LITTLE = SIZE // 4


class ValueFilesTest(cluster.ClusterTest):
    def ouro(self, *arguments: str) -> None:
        done = run_ouro(*arguments, "--node", f"127.0.0.1:{self.cluster.nodes[0].port}", timeout=120)
        self.assertEqual(done.returncode, 0, done.stderr)

    def bytes_read(self) -> int:
        """From files, by the threads that serve requests."""
        total = 0
        for node in self.cluster.nodes:
            pid = str(self.cluster.pid(node.name))
            for thread in pathlib.Path("/proc", pid, "task").iterdir():
                if thread.name == pid or any(kind in (thread / "comm").read_text() for kind in ("loop", "read")):
                    total += int((thread / "io").read_text().split()[1])
        return total

    def gets_counted(self) -> int:
        lines = self.cluster.nodes[0].ask("GET", "/metrics").body.splitlines()
        return sum(int(line.split()[-1]) for line in lines if line.startswith(b'ouro_operations_total{op="get"'))

    def cheaply(self, node: cluster.Node, method: str, path: str, status: int, **headers: str) -> cluster.Answer:
        before = self.bytes_read()
        answer = node.ask(method, path, b"x" if method == "PUT" else None,
                          {name.replace("_", "-"): value for name, value in headers.items()})
        self.assertEqual(answer.status, status, answer)
        self.assertLess(self.bytes_read() - before, LITTLE, (node.name, method, path, headers))
        return answer

    def fill(self, bucket: str, *properties: str) -> dict[str, bytes]:
        self.ouro("bucket", "set", bucket, *properties)
        values = {key: os.urandom(SIZE) for key in KEYS}
        for key, value in values.items():
            headers = {"Idempotency-Key": f"first-{key}", "Ouro-Meta-Owner": "ana"}
            wait_until(lambda: self.cluster.nodes[0].ask("PUT", f"/v1/kv/{bucket}/{key}", value, headers).status < 300,
                       60, f"{key} is written")
        self.ouro("node", "compact")
        return values

    def check_reads(self, bucket: str, value: bytes) -> None:
        path = f"/v1/kv/{bucket}/read"
        for node in self.cluster.nodes:
            head = self.cheaply(node, "HEAD", path, 200).headers
            self.assertEqual((head["content-length"], head["ouro-meta-owner"]), (str(SIZE), "ana"))
            self.cheaply(node, "GET", path, 304, If_None_Match=head["etag"])
            self.cheaply(node, "GET", path, 416, Range=f"bytes={SIZE}-")
            for text, wanted in ("65530-65540", value[65530:65541]), ("-7", value[-7:]), (f"{SIZE - 9}-", value[-9:]):
                part = self.cheaply(node, "GET", path, 206, Range=f"bytes={text}")
                self.assertEqual(part.body, wanted)
                self.assertTrue(part.headers["content-range"].endswith(f"/{SIZE}"))
            for query in "", "?reverse=1":
                items = self.cheaply(node, "GET", f"/v1/kv/{bucket}{query}", 200).json()["items"]
                self.assertEqual({item["key"]: item["size"] for item in items}, dict.fromkeys(KEYS, SIZE))
        before = self.bytes_read()
        for node in self.cluster.nodes:
            for headers in {"If-None-Match": '"1"'}, {"Range": "bytes=5-9", "If-Range": '"1"'}, {}:
                self.assertTrue(node.ask("GET", path, headers=headers).body == value, headers)
        self.assertGreater(self.bytes_read() - before, SIZE)

    def check_writes(self, bucket: str, values: dict[str, bytes]) -> None:
        node, path = self.cluster.nodes[0], f"/v1/kv/{bucket}"
        self.cheaply(node, "PUT", f"{path}/put", 204, Idempotency_Key="second")
        self.cheaply(node, "DELETE", f"{path}/delete", 204)
        # A retry is recognized both while its value is in a value file, and after that was replaced unread.
        for key, expected in ("retry", values["retry"]), ("put", b"x"):
            headers = {"Idempotency-Key": f"first-{key}", "Ouro-Meta-Owner": "ana"}
            self.assertLess(node.ask("PUT", f"{path}/{key}", values[key], headers).status, 300)
            self.assertTrue(node.get(key, bucket).body == expected, key)
        listed, cursor = [], ""
        while cursor is not None:
            page = node.ask("GET", f"{path}?values=1" + (cursor and f"&cursor={urllib.parse.quote(cursor)}")).json()
            listed += [item["key"] for item in page["items"]]
            cursor = page.get("cursor")
        self.assertEqual(listed, ["put", "read", "retry", "sibling"])

    def test_an_eventual_bucket_of_which_one_node_has_no_replica(self) -> None:
        node = self.cluster.nodes[0]
        self.ouro("bucket", "set", "files", "n=2")
        absent = node.get("sibling", "files").headers["ouro-context"]
        values = self.fill("files", "n=2")
        self.check_reads("files", values["read"])
        self.check_writes("files", values)
        self.assertEqual(node.ask("PUT", "/v1/kv/files/sibling", b"other", {"Ouro-Context": absent}).status, 204)
        self.ouro("node", "compact")
        for reader in self.cluster.nodes:
            both = reader.ask("GET", "/v1/kv/files/sibling", None, {"Accept": "multipart/mixed", "Range": "bytes=0-1"})
            self.assertEqual(both.status, 300)
            self.assertTrue(values["sibling"] in both.body)

    def test_a_strong_bucket(self) -> None:
        values = self.fill("ledger", "conflict=strong", "shards=2")
        self.check_reads("ledger", values["read"])
        before = self.gets_counted()
        changed = self.cluster.nodes[0].ask("GET", "/v1/kv/ledger/read", headers={"If-None-Match": '"1"'})
        self.assertEqual((changed.status, self.gets_counted()), (200, before + 1))
        self.check_writes("ledger", values)

    def test_a_reverse_scan_of_a_strong_bucket_reads_each_value_once(self) -> None:
        values = self.fill("reversed", "conflict=strong", "shards=1")
        before = self.bytes_read()
        items = self.cluster.nodes[0].ask("GET", "/v1/kv/reversed?reverse=1&values=1").json()["items"]
        self.assertLess(self.bytes_read() - before, (len(items) + 2) * SIZE)
        self.assertGreater(len(items), 2)
        for item, key in zip(items, sorted(KEYS, reverse=True)):
            self.assertTrue(base64.b64decode(item["value_base64"]) == values[key], key)

    def has_dictionary(self, database: str) -> bool:
        """The end marker of a value file has a payload of four bytes: the size of its dictionary."""
        for path in self.cluster.directory.glob(f"n*/data/{database}/*.val"):
            with contextlib.suppress(FileNotFoundError):  # collected meanwhile
                marker = path.read_bytes()[-16:-8]
                if marker[:4] == b"\x08\0\0\0" and any(marker[4:]):
                    return True
        return False

    def test_similar_values_share_a_dictionary_in_both_databases(self) -> None:
        node, common = self.cluster.nodes[0], os.urandom(3000)
        self.ouro("bucket", "set", "alike", "conflict=lww")
        self.ouro("bucket", "set", "alike-strong", "conflict=strong", "shards=1")
        values = {f"/v1/kv/{bucket}/{key}": common + os.urandom(100)
                  for bucket in ("alike", "alike-strong") for key in range(60)}
        for path, value in values.items():
            wait_until(lambda: node.ask("PUT", path, value).status < 300, 60, f"{path} is written")
        self.ouro("node", "compact")
        for database in "data", "strong":
            self.assertTrue(self.has_dictionary(database), database)
        for path, value in values.items():
            self.assertTrue(node.ask("GET", path).body == value, path)

    def test_the_storage_tools_report_value_files(self) -> None:
        self.fill("tools", "w=3")
        self.cluster.kill("n3")
        self.addCleanup(self.cluster.start_node, "n3")
        directory = self.cluster.directory / "n3" / "data" / "data"
        tables = json.loads(run_ouro("engine", "stats", str(directory), "--json").stdout)["tables"]
        self.assertGreater(sum(table["values"]["bytes"] for table in tables), len(KEYS) * SIZE)
        self.assertRegex(run_ouro("engine", "verify", str(directory)).stdout, rb"\.val +whole")


if __name__ == "__main__":
    cluster.main()
