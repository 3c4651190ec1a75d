"""`ouro backup` of documents, counters and sets."""
import json
import urllib.parse

import cluster
from backup_fixture import BackupTest

TYPES = {"docs": "document", "views": "counter", "tags": "set"}
DOCUMENT = b'{"a":{},"big":123456789012345678901234567890.10,"none":null,"z":[1,null]}'
LONG_NAME = "\x01" * 3000  # twice as long when it is stored


def sized(data):
    size, prefix = len(data), b""
    while size >= 128:
        size, prefix = size >> 7, prefix + bytes([size & 127 | 128])
    return prefix + bytes([size]) + data


def record(key, *values):
    """A backup record whose values have no content type, metadata or expiry."""
    return sized(key) + bytes([len(values)]) + b"".join(b"\0\0\0" + sized(value) for value in values)


def path_of(bucket, key):
    return f"/v1/kv/{bucket}/{urllib.parse.quote(key, safe='')}"


def members(node, key, bucket="tags"):
    answer = node.ask("GET", path_of(bucket, key) + "?limit=2000")
    return [] if answer.status == 404 else answer.json()["members"]


class TypesBackupTest(BackupTest):
    def ok(self, answer):
        self.assertLess(answer.status, 300, answer)
        return answer

    def create_buckets(self, node):
        for bucket, kind in TYPES.items():
            body = json.dumps({"type": kind})
            cluster.wait_until(lambda: node.ask("PUT", f"/v1/buckets/{bucket}", body).status < 300, 30, bucket)

    def typed_node(self, name):
        node, flags = self.single_node(name)
        self.create_buckets(node)
        return node, flags

    def add(self, node, key, amount, headers=None):
        self.ok(node.ask("POST", f"/v1/kv/views/{key}?add={amount}", headers=headers))

    def patch(self, node, bucket, key, body, headers=None):
        self.ok(node.ask("PATCH", path_of(bucket, key), json.dumps(body), headers))

    def expiries(self, node):
        paths = ("docs/brief", "views/brief", "tags/few?member=brief")
        return [self.ok(node.ask("GET", f"/v1/kv/{path}")).headers["ouro-expires"] for path in paths]

    def test_all_types_are_restored_into_another_cluster_and_again_over_changes(self):
        demo, destination = cluster.Cluster(self.root / "demo", 3), self.root / "backups"
        self.addCleanup(demo.stop)
        source = demo.start().nodes[0]
        self.create_buckets(source)
        self.ok(source.put("ana", DOCUMENT, bucket="docs", Ouro_Meta_By="Ana"))
        for node in demo.nodes:  # one share each
            self.add(node, "home", 5)
            self.add(node, "reset", 100)
            self.add(node, "deleted", 1)
        self.ok(source.delete("reset", "views"))
        self.ok(source.delete("deleted", "views"))
        self.add(source, "reset", -1)
        self.add(source, "zero", 0)
        many = [f"m{i:04}" for i in range(1200)]
        for part in many[:1000], many[1000:]:
            self.patch(source, "tags", "many", {"add": part})
        self.patch(source, "tags", "many", {"remove": [many.pop()]})
        self.patch(source, "tags", LONG_NAME, {"add": ["é\0"]})
        brief = {"Ouro-TTL": "600"}
        self.patch(source, "docs", "brief", {"a": 1}, brief)
        self.add(source, "brief", 1, brief)
        self.patch(source, "tags", "few", {"add": ["brief"]}, brief)
        keys = 2 + 4 + len(many) + 2
        self.assertEqual(self.backup("create", destination, *demo.cli_flags())["keys"], keys)
        self.backup("verify", destination)

        target, flags = self.single_node("target")
        for more in (), ("--yes",):
            self.assertEqual(self.backup("restore", destination, *flags, *more)["keys"], keys)
            self.assertEqual({name: target.ask("GET", f"/v1/buckets/{name}").json()["type"] for name in TYPES}, TYPES)
            document = target.get("ana", "docs")
            self.assertEqual((document.body, document.headers["ouro-meta-by"]), (DOCUMENT, "Ana"))
            self.assertEqual([int(target.get(key, "views").body) for key in ("home", "reset", "zero")], [15, -1, 0])
            self.assertEqual(target.get("deleted", "views").status, 404)
            self.assertEqual((members(target, "many"), members(target, LONG_NAME)), (many, ["é\0"]))
            self.assertEqual(self.expiries(target), self.expiries(source))
            self.add(target, "home", 1)
            self.assertEqual(int(target.get("home", "views").body), 16)
            self.patch(target, "docs", "ana", {"later": 1})
            self.patch(target, "tags", "many", {"add": ["later"]})

    def test_a_prefix_selects_keys_and_names_of_sets(self):
        (node, flags), destination = self.typed_node("n1"), self.root / "backups"

        def change(word):
            for key in "a\x01b", "a":
                self.patch(node, "tags", key, {"add": [word]})
                self.patch(node, "docs", key, {word: 1})
                self.add(node, urllib.parse.quote(key), 1)

        def state(key):
            return members(node, key), node.ask("GET", path_of("docs", key)).json(), \
                int(node.ask("GET", path_of("views", key)).body)

        change("saved")
        self.backup("create", destination, *flags)
        for round_ in 1, 2:  # the second must not be taken for a retry of the first
            change("later")
            self.assertEqual(self.backup("restore", destination, *flags, "--prefix", "a\x01", "--yes")["keys"], 3)
            self.assertEqual(state("a\x01b"), (["saved"], {"saved": 1}, 1))
            self.assertEqual(state("a"), (["later", "saved"], {"later": 1, "saved": 1}, 1 + round_))
        self.backup("restore", destination, *flags, "--bucket", "tags", "--as", "copy", "--prefix", "a\x01")
        self.assertEqual((members(node, "a\x01b", "copy"), members(node, "a", "copy")), (["saved"], []))

    def test_a_bucket_of_another_type_is_not_replaced(self):
        (node, flags), destination = self.typed_node("n1"), self.root / "backups"
        self.add(node, "k", 7)
        self.ok(node.put("k", "plain", bucket="plain"))
        self.backup("create", destination, *flags)
        for bucket, name in ("views", "plain"), ("plain", "views"), ("tags", "views"):
            message = self.failure(2, "restore", destination, *flags, "--bucket", bucket, "--as", name, "--yes")
            self.assertIn("type=counter", message)
        self.assertEqual((node.get("k", "plain").body, int(node.get("k", "views").body)), (b"plain", 7))
        # A restore compares the properties as text, and existing backups omit this one.
        self.assertNotIn("type", node.ask("GET", "/v1/backup/buckets/plain").json()["properties"])
        self.assertEqual(next((destination / "manifests").iterdir()).read_bytes()[:9], b"OUROBACK\x04")

    def test_the_records_route_sets_a_counter_once_and_rejects_bad_records(self):
        node, _ = self.typed_node("n1")

        def post(bucket, body, query=""):
            return node.ask("POST", f"/v1/backup/records/{bucket}{query}", body,
                            {"Content-Type": "application/octet-stream"})

        huge = -(2 ** 100)
        for query in "", "", "?repeated=1":
            self.ok(post("views", record(b"huge", str(huge).encode()), query))
            self.assertEqual(int(node.get("huge", "views").body), huge)
        for query, expected in ("?restore=1", 10), ("?restore=1&repeated=1", 11), ("?restore=2", 10):
            self.ok(post("views", record(b"k", b"10"), query))
            self.assertEqual(int(node.get("k", "views").body), expected)
            self.add(node, "k", 1)

        for bucket, body in (("views", record(b"bad", b"1", b"2")), ("views", record(b"bad", b"one")),
                             ("docs", record(b"bad", b"[]")), ("tags", record(b"bad", b"")),
                             ("tags", record(b"bad\0m", b"value")), ("tags", record(b"bad\0\xff", b"")),
                             ("tags", record(b"bad\0" + b"m" * 4094, b""))):
            answer = post(bucket, body)
            self.assertEqual((answer.status, answer.json()["code"]), (400, "bad_body"), body[:20])
            self.assertEqual(node.get("bad", bucket).status, 404)
        self.assertEqual(post("views", record(b"bad", b"1"), "?append=1").json()["code"], "wrong_type")


if __name__ == "__main__":
    cluster.main()
