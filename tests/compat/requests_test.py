#!/usr/bin/env python3
"""Requests that release 0.1.0 handled correctly are still accepted.

The tests also pass with OURO_BINARY set to that release.
"""
import base64
import hashlib
import json
import unittest

import servers
from releases import GOLDEN
from servers import CURRENT, output_of

ROUTES = [line.split()[1:] for line in (GOLDEN / "interface-0.1.0.txt").read_text().splitlines()
          if line.startswith("route ") and len(line.split()) == 3]
STREAMS = {"/v1/events"}
VALUE_HEADERS = {"Ouro-TTL": "60", "Ouro-Meta-App": "shop", "Ouro-Context": "AAAA"}
BODY = b'{"ops":[{"op":"put","bucket":"b","key":"k","value":"v"}]}'


class Requests(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        [cls.node] = servers.start_cluster(cls.addClassCleanup, ["n1"], CURRENT)

    def outcome(self, method, path, bucket, headers):
        """The status and error code of a request to a bucket that has one key."""
        self.node.put("k", b"v", bucket=bucket)
        body = None
        if method in ("PUT", "POST") and path != "/v1/config/reload":
            body = {"/v1/batch": BODY, "/v1/cluster/double": b'{"dry_run":true}'}.get(path, b"{}")
        answer = self.node.ask(method, path.format(bucket=bucket, key="k"), body, headers)
        return answer.status, answer.json()["code"] if 400 <= answer.status else None

    def assert_headers_are_accepted(self, name, routes, headers_for):
        self.assertTrue(routes)
        for number, (method, path) in enumerate(routes):
            if path not in STREAMS:
                with self.subTest(method=method, path=path):
                    self.assertEqual(self.outcome(method, path, f"{name}-{number}", headers_for(method)),
                                     self.outcome(method, path, f"{name}-{number}-plain", {}))

    def test_every_route_accepts_an_idempotency_key(self):
        self.assert_headers_are_accepted("once", ROUTES, lambda method: {"Idempotency-Key": "setup-1"})

    def test_every_route_accepts_its_own_method_as_an_override(self):
        self.assert_headers_are_accepted("same", ROUTES, lambda method: {"X-HTTP-Method-Override": method})

    def test_every_read_accepts_a_condition_that_any_version_meets(self):
        reads = [route for route in ROUTES if route[0] == "GET"]
        self.assert_headers_are_accepted("any", reads, lambda method: {"If-Match": "*"})

    def test_requests_that_write_no_value_accept_the_headers_of_one(self):
        others = [route for route in ROUTES if not route[1].startswith(("/v1/kv/", "/v1/batch"))]
        self.assert_headers_are_accepted("value", others, lambda method: VALUE_HEADERS)
        for op, headers in (("get", VALUE_HEADERS), ("delete", {"Ouro-TTL": "60", "Ouro-Meta-App": "shop"})):
            body = json.dumps({"ops": [{"op": op, "bucket": "b", "key": "absent"}]})
            self.assertEqual(self.node.ask("POST", "/v1/batch", body, headers).status, 200, op)

    def test_digests_in_hexadecimal_or_of_unknown_algorithms_are_accepted(self):
        legacy = [{"Content-MD5": hashlib.md5(BODY).hexdigest()}, {"Digest": "UNIXsum=30637"},
                  {"Digest": "sha-256=" + hashlib.sha256(BODY).hexdigest().upper()}]
        for headers in legacy:
            self.assertLess(self.node.ask("PUT", "/v1/kv/b/digest", BODY, headers).status, 300, headers)
        md5 = base64.b64encode(hashlib.md5(BODY).digest()).decode()
        for headers in (*legacy, {"Content-Digest": f"md5=:{md5}:"}):
            self.assertEqual(self.node.ask("POST", "/v1/batch", BODY, headers).status, 200, headers)

    def test_a_coding_that_describes_no_compression_is_accepted_with_json(self):
        self.assertEqual(self.node.ask("POST", "/v1/batch", BODY, {"Content-Encoding": "UTF-8"}).status, 200)
        self.assertLess(self.node.ask("POST", "/v1/hints/resume", None, {"Content-Encoding": "gzip"}).status, 300)

    def test_a_batch_and_an_import_store_metadata_of_any_name(self):
        meta = {"größe": "x", "first name": "Ana", "a:b": ""}
        self.node.batch([{"op": "put", "bucket": "b", "key": "batch", "value": "v", "meta": meta}])
        line = {"bucket": "b", "key": "import", "value": "v", "content_type": "text/plain", "meta": meta}
        output_of(self.node.command("import", "-", stdin=json.dumps(line, ensure_ascii=False).encode()))
        found = self.node.batch([{"op": "get", "bucket": "b", "key": key} for key in ("batch", "import")])
        self.assertEqual([result.get("meta") for result in found], [meta, meta])


if __name__ == "__main__":
    servers.main()
