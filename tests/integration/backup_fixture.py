"""What the tests of `ouro backup` share."""
import base64
import datetime
import json
import pathlib
import shutil
import tempfile
import unittest

import cluster


def backup_records(*keys):
    """Each key with one permanent value; see docs/formats/backups.md."""
    return b"".join(bytes([len(key)]) + key.encode() + b"\x01\x03a/b\x00\x00\x01v" for key in keys)


def text_of(time_us):
    epoch = datetime.datetime.fromtimestamp(0, datetime.timezone.utc)
    return (epoch + datetime.timedelta(microseconds=time_us)).isoformat()


def fill(node, bucket, count, value="value"):
    for first in range(0, count, 500):
        ops = [{"op": "put", "bucket": bucket, "key": f"key{i}", "value": f"{value} {i}"}
               for i in range(first, min(first + 500, count))]
        results = node.ask("POST", "/v1/batch", json.dumps({"ops": ops})).json()["results"]
        failed = [result for result in results if result["status"] >= 300]
        assert not failed, failed[:3]


def contents(node, bucket):
    """Every key's values, with all that a restore must keep."""
    keys, query = {}, ""
    while True:
        page = node.ask("GET", f"/v1/kv/{bucket}?limit=500{query}").json()
        names = [item.get("key_base64") or base64.b64encode(item["key"].encode()).decode() for item in page["items"]]
        ops = [{"op": "get", "bucket": bucket, "key_base64": name} for name in names]
        for name, result in zip(names, node.ask("POST", "/v1/batch", json.dumps({"ops": ops})).json()["results"]):
            kept = ("value", "value_base64", "content_type", "content_type_base64", "meta", "meta_base64", "expires")
            keys[name] = [{field: value.get(field) for field in kept} for value in result.get("values", [result])]
        if not page["more"]:
            return keys
        query = f"&cursor={page['cursor']}"


class BackupTest(unittest.TestCase):
    environment = {}

    def setUp(self):
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="ouro-backup-"))
        self.addCleanup(shutil.rmtree, self.root, ignore_errors=True)

    def single_node(self, name):
        """A running cluster of one node, and the flags that reach it."""
        process = cluster.Process(name, self.root / name)
        self.addCleanup(process.stop)
        process.start()
        return process.node, ["--node", f"127.0.0.1:{process.node.port}"]

    def run_backup(self, code, *arguments, **environment):
        done = cluster.run_ouro("backup", *arguments, timeout=180, **{**self.environment, **environment})
        self.assertEqual(done.returncode, code, (arguments, done.stdout, done.stderr))
        return done

    def backup(self, *arguments):
        """The JSON result of a command that succeeds."""
        return json.loads(self.run_backup(0, *arguments, "--json").stdout)

    def failure(self, code, *arguments, **environment):
        done = self.run_backup(code, *arguments, **environment)
        return (done.stdout + done.stderr).decode()
