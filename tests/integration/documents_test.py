"""Renewals, the expiry of fields in backups, JSON values in strong buckets, and arrays imported into sets."""
import base64
import hashlib
import json
import time
import urllib.parse

import cluster
from backup_fixture import BackupTest
from types_backup_test import sized

BUCKETS = {"docs": {"type": "document"}, "tags": {"type": "set"}, "views": {"type": "counter"},
           "strong": {"conflict": "strong", "shards": 4}}


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def document_record(key, *parts):
    """A backup record. Each part is a Unix time or 0, and the text of the fields that expire then."""
    values = (b"\0\0" + varint(int(expires * 1e6)) + sized(text) for expires, text in parts)
    return sized(key) + bytes([len(parts)]) + b"".join(values)


class DocumentsTest(BackupTest):
    def setUp(self):
        super().setUp()
        self.node, self.flags = self.single_node("node")
        for bucket, properties in BUCKETS.items():
            body = json.dumps(properties)
            cluster.wait_until(lambda: self.node.ask("PUT", f"/v1/buckets/{bucket}", body).status < 300, 30, bucket)

    def ask(self, status, method, path, body=None, **headers):
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        answer = self.node.ask(method, "/v1/" + path, body, headers)
        self.assertEqual(answer.status, status, answer)
        return answer

    def code(self, status, *request, **headers):
        return self.ask(status, *request, **headers).json()["code"]

    def command(self, code, *arguments):
        done = cluster.run_ouro(*arguments, *self.flags)
        self.assertEqual(done.returncode, code, done.stderr)
        return done

    def test_only_a_renewal_changes_the_expiry(self):
        for bucket in "docs", "strong":
            path = f"kv/{bucket}/cart"

            def expiry(path=path):
                return self.ask(200, "GET", path).headers.get("ouro-expires")
            self.ask(201, "PUT", path, '{"figs":1}')
            self.ask(204, "PATCH", path + "?renew=false", "{}", Ouro_TTL="60")
            self.assertIsNone(expiry())
            self.ask(204, "PATCH", path + "?renew=true", '{"pears":2}', Ouro_TTL="60")
            first = expiry()
            self.command(0, "patch", bucket, "cart", "{}", "--renew", "--ttl", "1h")
            self.assertGreater(expiry(), first)
            operation = {"op": "patch", "bucket": bucket, "key": "cart", "value": "{}", "renew": True, "ttl": 0}
            batch = self.ask(200, "POST", "batch", json.dumps({"ops": [operation]}))
            self.assertEqual(batch.json()["results"][0]["status"], 204)
            self.assertIsNone(expiry())
            self.assertEqual(self.code(400, "PATCH", path + "?renew=true", '{"x":1}', Ouro_TTL="keep"), "bad_ttl")
            self.assertEqual(self.code(400, "PATCH", path + "?renew=yes", '{"x":1}'), "bad_parameter")
            self.assertEqual(self.ask(200, "GET", path).body, b'{"figs":1,"pears":2}')
        self.assertEqual(self.code(409, "PATCH", "kv/tags/k?renew=true", '{"add":["a"]}'), "wrong_type")

    def test_a_backup_keeps_the_expiry_of_each_field(self):
        soon, hour = time.time() + 6, time.time() + 3600
        records = (document_record(b"ann", (0, b'{"a":{"x":1}}'), (hour, b'{"h":1}'), (soon, b'{"a":{"y":2},"e":{}}')) +
                   document_record(b"bob", (soon, b'{"brief":1}'), (0, b'{"stays":1}')))
        self.ask(200, "POST", "backup/records/docs", records)
        destination = self.root / "backups"
        self.backup("create", destination, *self.flags)
        self.backup("restore", destination, "--bucket", "docs", "--as", "early", *self.flags)
        self.assertEqual(self.ask(200, "GET", "kv/early/ann").json(), {"a": {"x": 1, "y": 2}, "e": {}, "h": 1})
        cluster.wait_until(lambda: "brief" not in self.ask(200, "GET", "kv/docs/bob").json(), 20, "the field expires")
        self.backup("restore", destination, "--bucket", "docs", "--as", "late", *self.flags)
        for bucket in "docs", "early", "late":
            ann = self.ask(200, "GET", f"kv/{bucket}/ann")
            self.assertEqual((ann.json(), ann.headers.get("ouro-expires")), ({"a": {"x": 1}, "h": 1}, None))
            self.assertEqual(self.ask(200, "GET", f"kv/{bucket}/bob").json(), {"stays": 1})
        twice = document_record(b"bad", (0, b'{"a":1}'), (hour, b'{"a":2}'))
        self.assertEqual(self.code(400, "POST", "backup/records/docs", twice), "bad_body")

    def test_a_strong_patch_takes_conditions_and_keeps_metadata_but_no_digest(self):
        path, value = "kv/strong/ann", b'{"name":"Ann"}'
        self.assertEqual(self.code(412, "PATCH", path, '{"seen":1}', If_Match="*"), "precondition_failed")
        digest = f"sha-256=:{base64.b64encode(hashlib.sha256(value).digest()).decode()}:"
        old = self.ask(201, "PUT", path, value, Ouro_Meta_By="test", Repr_Digest=digest).headers["etag"]
        self.assertIn("repr-digest", self.ask(200, "GET", path).headers)
        for _ in range(2):
            new = self.ask(204, "PATCH", path, '{"seen":1}', If_Match=old, Idempotency_Key="once").headers["etag"]
        self.command(4, "patch", "strong", "ann", '{"seen":2}', "--if-match", old)
        self.assertEqual(self.command(0, "add", "strong", "ann", "5", "--field", "seen").stdout, b"6\n")
        found = self.ask(200, "GET", path)
        self.assertEqual((found.body, found.headers["ouro-meta-by"]), (b'{"name":"Ann","seen":6}', "test"))
        self.assertGreater(found.headers["etag"], new)
        self.assertNotIn("repr-digest", found.headers)

    def test_bad_requests_for_fields_change_nothing(self):
        self.ask(201, "PUT", "kv/strong/text", "plain")
        self.assertEqual(self.code(409, "PATCH", "kv/strong/text", "{}"), "not_a_document")
        self.assertEqual(self.code(400, "PATCH", "kv/strong/k", "[]"), "bad_body")
        self.assertEqual(self.code(400, "PATCH", "kv/strong/k", "{}", Ouro_Meta_By="x"), "unsupported_field")
        self.assertEqual(self.code(409, "PATCH", "kv/strong/k", '{"add":["a"]}', Ouro_Type="set"), "wrong_type")
        self.assertEqual(self.code(400, "POST", "kv/strong/k?add=1&field="), "bad_parameter")
        self.assertEqual(self.code(400, "POST", "kv/strong/k?add=1&field=a..b"), "invalid_argument")
        self.assertEqual(self.code(409, "POST", "kv/views/k?add=1&field=a"), "wrong_type")
        for body in ({"then": [{"op": "patch", "key": "k", "value": True}]},
                     {"else": [{"op": "patch", "key": "k", "value": "{"}]},
                     {"then": [{"op": "put", "key": "k", "value": "v", "field": "a"}]},
                     {"then": [{"op": "put", "key": "k", "value": "v", "renew": True}]},
                     {"compare": [{"key": "k", "field": "", "exists": True}]},
                     {"compare": [{"key": "k", "field": "a", "etag": "1"}]},
                     {"compare": [{"key": "k", "field": "a", "value": [1]}]},
                     {"compare": [{"prefix": "k", "field": "a", "exists": True}]}):
            self.assertEqual(self.code(400, "POST", "txn/strong", json.dumps(body)), "bad_body", body)
        self.assertEqual([item["key"] for item in self.ask(200, "GET", "kv/strong").json()["items"]], ["text"])

    def test_a_reverse_scan_pages_through_all_shards(self):
        keys = [f"order/{number:04}" for number in range(600)]
        operations = [{"op": "put", "bucket": "strong", "key": key} for key in ["a", *keys, "z"]]
        self.ask(200, "POST", "batch", json.dumps({"ops": operations}))
        for more in "", "&snapshot=1":
            first = f"kv/strong?prefix=order/&limit=70{more}"
            page = self.ask(200, "GET", first + "&reverse=1").json()
            listed = [item["key"] for item in page["items"]]
            while page["more"]:
                following = f"{first}&cursor={urllib.parse.quote(page['cursor'])}"
                self.assertEqual(self.code(400, "GET", following), "invalid_argument")
                page = self.ask(200, "GET", following + "&reverse=1").json()
                listed += [item["key"] for item in page["items"]]
            self.assertEqual(listed, keys[::-1])

    def test_an_imported_array_gives_the_members_of_a_set(self):
        many = [f"m{number:04}" for number in range(2500)]
        values = {"ann": ["figs", 7, "figs"], "many": many, "none": [], "nested": ["a", ["b"]], "text": '["a"]'}
        file = self.root / "sets.jsonl"
        file.write_text("".join(json.dumps({"key": key, "value": value}) + "\n" for key, value in values.items()))
        self.assertIn(b"element 2 of the array", self.command(1, "import", file, "--bucket", "tags").stderr)
        for key, members in {"ann": ["7", "figs"], "many": many, "text": ['["a"]']}.items():
            self.assertEqual(self.ask(200, "GET", f"kv/tags/{key}?limit=5000").json()["members"], members)
        for key in "none", "nested":
            self.ask(404, "GET", f"kv/tags/{key}")


if __name__ == "__main__":
    cluster.main()
