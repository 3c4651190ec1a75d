#!/usr/bin/env python3
"""Documents, counters and sets over HTTP, on three real nodes."""
import base64
import gzip
import hashlib
import json
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote

from access_test import Users, audit_records, send
from audit_test import Audited, hashed
from cluster import ClusterTest, main, wait_until

MIB = 1 << 20
INT64_MAX = 2**63 - 1
TYPES = ("document", "counter", "set")
LONG_TTL = {"Ouro-TTL": "3600"}


def digest(body):
    return f"sha-256=:{base64.b64encode(hashlib.sha256(body).digest()).decode()}:"


def nested(depth):
    return '{"a":' * depth + "1" + "}" * depth


def operation(op, bucket, key, **more):
    return {"op": op, "bucket": bucket, "key": key, **more}


class Types(Users, ClusterTest):
    """Each type has a bucket of its name, and each test uses keys that begin with its own name."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        buckets = {name: {"type": name, "watch": True} for name in TYPES}
        for name, properties in {**buckets, "strong": {"conflict": "strong"}}.items():
            made = send(cls.cluster.nodes[0], "PUT", f"/v1/buckets/{name}", properties)
            assert made.status == 201, made
        for node in cls.cluster.nodes:
            for name in TYPES:
                wait_until(lambda: node.get("absent", name).headers.get("ouro-type") == name, 20, "the type is known")
            wait_until(lambda: node.get("absent", "strong").status == 404, 60, "the bucket has a leader")

    def setUp(self):
        self.key = self._testMethodName

    def ask(self, method, bucket, rest="", body=None, headers=None, node=0):
        """`rest` follows the test's key: more of the key, or a query."""
        body = json.dumps(body) if isinstance(body, dict) else body
        return self.cluster.nodes[node].ask(method, f"/v1/kv/{bucket}/{self.key}{rest}", body, headers)

    def patch(self, bucket, body, rest="", **more):
        return self.expect(204, self.ask("PATCH", bucket, rest, body, **more))

    def add(self, amount, rest="", **more):
        return int(self.expect(200, self.ask("POST", "counter", f"{rest}?add={amount}", **more)).body)

    def read(self, bucket, rest=""):
        return self.expect(200, self.ask("GET", bucket, rest, node=2))

    def members(self, rest="", limit=1000):
        listed, page = [], {"more": True, "cursor": ""}
        while page["more"]:
            page = self.read("set", f"{rest}?limit={limit}&cursor={quote(page['cursor'])}").json()
            self.assertLessEqual(len(page["members"]), limit)
            listed += page["members"]
        return listed

    def batch(self, *operations, headers=None, node=0):
        answer = self.cluster.nodes[node].ask("POST", "/v1/batch", json.dumps({"ops": operations}), headers)
        return self.expect(200, answer).json()["results"]

    def write_all(self, **more):
        self.patch("document", {"a": 1}, **more)
        self.add(5, **more)
        self.patch("set", {"add": ["a", "b"]}, **more)

    def test_a_document_is_put_patched_and_replaced(self):
        self.expect(201, self.ask("PUT", "document", body='{ "z": null, "b": {"x": 1, "y": [1]}, "a": "é" }'.encode(),
                                  headers={"Content-Type": "image/png", "Ouro-Meta-Owner": "ann"}))
        self.patch("document", {"a": None, "b": {"y": [None], "w": {}}}, node=1)
        answer = self.read("document")
        self.assertEqual(answer.body, b'{"b":{"w":{},"x":1,"y":[null]},"z":null}')
        self.assertEqual((answer.headers["content-type"], answer.headers["ouro-meta-owner"]),
                         ("application/json", "ann"))
        self.expect(204, self.ask("PUT", "document", body={"only": True}, node=1))
        self.assertEqual(self.read("document").body, b'{"only":true}')

    def test_numbers_keep_their_text(self):
        text = b'{"a":1.10,"b":123456789012345678901234567890,"c":[1E+400,-0,0.1000000000000000055511]}'
        self.patch("document", text)
        self.assertEqual(self.read("document").body, text)
        self.assertEqual(self.batch(operation("get", "document", self.key))[0]["value"], text.decode())

    def test_every_type_is_read_without_a_context_and_deleted(self):
        self.write_all()
        bodies = (b'{"a":1}', b"5", b'{"members":["a","b"],"more":false,"cursor":""}')
        for bucket, body in zip(TYPES, bodies):
            with self.subTest(bucket):
                found, head = self.read(bucket), self.expect(200, self.ask("HEAD", bucket))
                self.assertEqual((found.body, head.headers["content-length"]), (body, str(len(body))))
                self.assertEqual(found.headers["content-type"],
                                 "text/plain" if bucket == "counter" else "application/json")
                self.expect(304, self.ask("GET", bucket, headers={"If-None-Match": found.headers["etag"]}))
                self.expect(412, self.ask("GET", bucket, headers={"If-Match": '"00"'}))
                self.assertEqual(self.expect(206, self.ask("GET", bucket, headers={"Range": "bytes=0-0"})).body,
                                 body[:1])
                deleted = self.expect(204, self.ask("DELETE", bucket, node=1))
                absent = self.expect(404, self.ask("GET", bucket))
                for answer in (found, deleted, absent, self.expect(404, self.ask("DELETE", bucket, node=1))):
                    self.assertEqual(answer.headers["ouro-type"], bucket)
                    self.assertFalse({"ouro-context", "ouro-siblings"} & answer.headers.keys(), answer)
        self.assertEqual(self.add(1, node=1), 1)

    def test_digests_and_compression_describe_the_rendered_document(self):
        sent = b'{ "text": "' + b"x" * 5000 + b'" }'
        written = self.ask("PUT", "document", body=sent,
                           headers={"Repr-Digest": digest(sent), "Prefer": "return=representation"})
        self.assertEqual((written.status, written.body), (201, sent.replace(b" ", b"")))
        self.assertNotIn("repr-digest", written.headers)
        wire = self.cluster.nodes[0].connect()  # not recorded: the contract check reads bodies as JSON
        self.addCleanup(wire.close)
        wire.request("PATCH", f"/v1/kv/document/{self.key}", gzip.compress(b'{"more":1}'), {"Content-Encoding": "gzip"})
        self.assertEqual(wire.getresponse().status, 204)
        plain = self.read("document")
        self.assertEqual(plain.json(), {"more": 1, "text": "x" * 5000})
        self.assertNotIn("repr-digest", plain.headers)
        wanted = self.ask("GET", "document", headers={"Want-Repr-Digest": "sha-256=1"})
        self.assertEqual(wanted.headers["repr-digest"], digest(plain.body))
        packed = self.ask("GET", "document", headers={"Accept-Encoding": "gzip"})
        self.assertEqual(gzip.decompress(packed.body), plain.body)

    def test_only_a_document_gets_a_generated_key(self):
        node = self.cluster.nodes[0]
        created = self.expect(201, node.ask("POST", "/v1/kv/document", '{"b":1,"a":2}'))
        self.assertEqual(node.ask("GET", created.headers["location"]).body, b'{"a":2,"b":1}')
        for bucket in ("counter", "set"):
            self.assert_problem(node.ask("POST", f"/v1/kv/{bucket}", "1"), 409, "wrong_type")

    def test_a_counter_adds_until_it_would_overflow(self):
        self.assertEqual(self.expect(200, self.ask("POST", "counter", "?add=-3&w=3")).body, b"-3")
        self.assertEqual(self.add(f"{INT64_MAX}&consistency=all", node=1), INT64_MAX - 3)
        self.assert_problem(self.ask("POST", "counter", "?add=4"), 409, "overflow")
        for query in ("?add=", "?add=1.5", f"?add={INT64_MAX + 1}", "?add=1&w=4"):
            self.assert_problem(self.ask("POST", "counter", query), 400, "bad_parameter")
        self.assertEqual(int(self.read("counter").body), INT64_MAX - 3)

    def test_a_set_is_changed_tested_and_paged_in_byte_order(self):
        members = ["a", "a\0", "B", "é", 'q"\n', "a b&c=d", "gone"]
        self.patch("set", {"add": members})
        self.patch("set", {"add": ["other"]}, "2")
        self.patch("set", {"add": ["a"], "remove": ["gone", "never"]}, node=1)
        expected = sorted(members[:-1], key=str.encode)
        self.assertEqual(self.members(limit=2), expected)
        for member in expected:
            self.assertEqual(self.read("set", f"?member={quote(member)}").json(), {"member": member})
        self.assert_problem(self.ask("GET", "set", "?member=gone"), 404, "not_found")
        for query in ("?limit=0", "?limit=10001", "?member=a&limit=1", "?member=%ff"):
            self.assert_problem(self.ask("GET", "set", query), 400, "bad_parameter")
        self.expect(400, self.ask("GET", "set", "?cursor=nonsense"))
        self.patch("set", {"remove": expected})
        self.assert_problem(self.ask("GET", "set"), 404, "not_found")
        self.assertEqual(self.members("2"), ["other"])

    def test_what_a_type_lacks_is_rejected(self):
        requests = [("PATCH", "", "{}", ("plain", "counter")), ("PUT", "", "1", ("counter", "set")),
                    ("POST", "?add=1", None, ("document", "set")), ("GET", "?limit=1", None, ("document", "counter")),
                    ("GET", "?member=a", None, ("plain", "strong", "document", "counter"))]
        for method, query, body, buckets in requests:
            for bucket in buckets:
                self.assert_problem(self.ask(method, bucket, query, body), 409, "wrong_type")
        self.assert_problem(self.ask("PATCH", "document", "", {"add": ["a"]}, {"Ouro-Type": "set"}), 409, "wrong_type")
        for bucket in ("plain", "strong"):
            self.assert_problem(self.ask("PUT", bucket, "", "{}", {"Ouro-Type": "document"}), 409, "wrong_type")
            self.assert_problem(self.ask("DELETE", bucket, "", None, {"Ouro-Type": "counter"}), 409, "wrong_type")
        self.assert_problem(self.ask("POST", "plain", "?add=1"), 400, "cas_needs_strong")
        self.assert_problem(self.ask("POST", "strong", "?add=1&w=2"), 400, "bad_parameter")
        self.assert_problem(self.ask("GET", "strong", "?limit=1"), 400, "bad_parameter")
        for header, code in (("Ouro-Context", "unsupported_field"), ("Ouro-Meta-A", "unsupported_field"),
                             ("If-Match", "cas_needs_strong"), ("Ouro-TTL", "bad_ttl")):
            self.assert_problem(self.ask("PATCH", "document", "", {}, {header: "x"}), 400, code)
            self.assert_problem(self.ask("PATCH", "set", "", {"add": ["a"]}, {header: "x"}), 400, code)
            self.assert_problem(self.ask("POST", "counter", "?add=1", None, {header: "x"}), 400, code)
        for bucket in (*TYPES, "plain", "strong"):
            self.expect(404, self.ask("GET", bucket))

    def test_a_bad_or_oversized_document_changes_nothing(self):
        self.patch("document", {"a": 1})
        large = (nested(17), {str(i): i for i in range(1025)}, {"text": "x" * MIB})
        for method in ("PUT", "PATCH"):
            for body in (b"", b"[]", b"1", b"{", b'{"a":1,"a":2}', b'{"a":"\xff"}', b"{} x"):
                self.assert_problem(self.ask(method, "document", body=body), 400, "bad_body")
            for body in large:
                self.assert_problem(self.ask(method, "document", body=body), 413, "value_too_large")
        self.assertEqual(self.read("document").body, b'{"a":1}')
        self.patch("document", nested(16), "/deep")
        for rest, first, second in (("/wide", {str(i): i for i in range(1000)}, {f"x{i}": i for i in range(30)}),
                                    ("/long", {"a": "x" * (MIB // 2)}, {"b": "x" * (MIB // 2)})):
            self.patch("document", first, rest)
            self.assert_problem(self.ask("PATCH", "document", rest, second), 413, "value_too_large")
            self.assertEqual(self.read("document", rest).json(), first)

    def test_a_bad_or_oversized_patch_of_a_set_changes_nothing(self):
        for body in (b"", b"[]", {"add": "a"}, {"add": ["a", 1]}, {"put": ["a"]}, {"add": ["a"], "remove": ["a"]},
                     b'{"add":["a","\xff"]}', b'{"add":["a"],"add":["b"]}'):
            self.assert_problem(self.ask("PATCH", "set", body=body), 400, "bad_body")
        most, longest = [f"{i:04}" for i in range(1000)], "x" * (4096 - len(self.key))
        for body in ({"add": most, "remove": ["x"]}, {"add": ["a", longest + "x"]}):
            self.assert_problem(self.ask("PATCH", "set", body=body), 413, "value_too_large")
        self.expect(404, self.ask("GET", "set"))
        self.patch("set", {"add": most})
        self.patch("set", {"add": [longest]})
        self.assertEqual(self.members(), [*most, longest])
        self.expect(204, self.ask("DELETE", "set"))
        self.expect(404, self.ask("GET", "set"))

    def test_updates_keep_an_expiry_and_an_add_renews_that_of_a_member(self):
        def expiries():
            reads = (self.read("document"), self.read("counter"), self.read("set", "?member=a"))
            return [answer.headers.get("ouro-expires") for answer in reads]
        self.write_all(headers=LONG_TTL)
        first = expiries()
        self.assertNotIn(None, first)
        self.write_all(headers={"Ouro-TTL": "keep"})
        self.expect(204, self.ask("PUT", "document", body={}, headers={"Ouro-TTL": "keep"}))
        self.assertEqual(expiries(), first)
        self.write_all(headers={"Ouro-TTL": "7200"})
        self.assertEqual(expiries()[:2], first[:2])
        self.assertGreater(expiries()[2], first[2])
        self.expect(204, self.ask("PUT", "document", body={}))
        self.assertIsNone(expiries()[0])

    def test_every_type_expires(self):
        self.write_all(headers={"Ouro-TTL": "1"})
        self.patch("set", {"add": ["stays"]})
        for bucket, query in (("document", ""), ("counter", ""), ("set", "?member=a"), ("set", "?member=b")):
            wait_until(lambda: self.ask("GET", bucket, query).status == 404, 10, "the key expires")
        self.assertEqual(self.members(), ["stays"])
        self.assertEqual(self.add(1), 1)

    def test_a_batch_with_a_session_key_counts_once_after_its_records_are_evicted(self):
        def session_key(number):
            return {"Idempotency-Key": f"o1.{number:016x}.{time.time_ns() // 1000}"}

        def add(amount, times, headers):
            results = self.batch(*[operation("add", "counter", self.key, by=amount)] * times, headers=headers)
            return {each["status"] for each in results}

        first = session_key(1)
        retry = {**first, "Ouro-Retry": "1"}
        self.assertEqual((add(1000, 2, first), add(1000, 2, retry)), ({200}, {200}))
        for number in range(2, 12):
            self.assertEqual(add(1, 30, session_key(number)), {200})
        self.assertLessEqual(add(1000, 2, retry), {200, 409})
        self.assertEqual(self.batch(operation("get", "counter", self.key))[0]["value"], "2300")

    def test_a_batch_applies_every_operation_in_order_and_once(self):
        key = self.key
        writes = [operation("put", "document", key, value='{"a":1}'),
                  operation("patch", "document", key, value='{"b":2}'),
                  operation("patch", "document", key, value='{"a":null}'),
                  operation("add", "counter", key, by=10, ttl=3600), operation("add", "counter", key, by=-3, w=3),
                  operation("patch", "set", key, value='{"add":["a","b"]}'),
                  operation("patch", "set", key, value='{"remove":["a"]}'), operation("add", "strong", key, by=2)]
        results = self.batch(*writes, headers={"Idempotency-Key": key})
        self.assertEqual([(each["status"], each.get("value")) for each in results],
                         [(201, None), (204, None), (204, None), (200, "10"), (200, "7"), (204, None), (204, None),
                          (200, "2")])
        self.batch(*writes[3:5], headers={"Idempotency-Key": key + "2"})
        self.batch(*writes[3:5], headers={"Idempotency-Key": key + "2"}, node=1)
        reads = self.batch(*(operation("get", bucket, key) for bucket in TYPES),
                           operation("get", "set", key, member="b"))
        self.assertEqual([each["value"] for each in reads],
                         ['{"b":2}', "14", '{"members":["b"],"more":false,"cursor":""}', '{"member":"b"}'])
        self.assertIn("expires", reads[1])
        wrong = self.batch(operation("put", "counter", key, value="1"), operation("put", "set", key, value="1"),
                           operation("patch", "plain", key, value="{}"), operation("add", "plain", key, by=1),
                           operation("put", "document", key, value="1"), operation("add", "counter", key + "2"))
        self.assertEqual([each["code"] for each in wrong],
                         ["wrong_type"] * 3 + ["cas_needs_strong", "bad_body", "bad_operation"])
        deletes = [operation("delete", bucket, key) for bucket in TYPES]
        for status in (204, 404):
            self.assertEqual([each["status"] for each in self.batch(*deletes)], [status] * 3)

    def test_a_scan_has_rendered_values_and_each_set_once(self):
        for rest in ("/1", "/2", "/3"):
            self.write_all(rest=rest)
        for bucket, value in zip(TYPES, ('{"a":1}', "5", None)):
            self.expect(204, self.ask("DELETE", bucket, "/2"))
            page = self.expect(200, self.cluster.nodes[1].ask("GET", f"/v1/kv/{bucket}?prefix={self.key}&values=1"))
            self.assertEqual(page.headers["ouro-type"], bucket)
            self.assertEqual([(item["key"], item.get("value")) for item in page.json()["items"]],
                             [(self.key + "/1", value), (self.key + "/3", value)])

    def test_a_watch_names_keys_and_members(self):
        def poll(bucket, since, timeout):
            target = f"/v1/watch/{bucket}?prefix={self.key}&feed=longpoll&values=1&timeout={timeout}&since={since}"
            return self.expect(200, self.cluster.nodes[1].ask("GET", target)).json()

        def expect_events(bucket, *expected):
            missing = set(expected)

            def all_seen():
                page = poll(bucket, cursors[bucket], 1000)
                cursors[bucket] = page["cursor"]
                for event in page["events"]:
                    self.assertEqual(event["key"], self.key)
                    missing.discard((event["event"], event.get("member", event.get("value"))))
                return not missing
            wait_until(all_seen, 20, f"the events {expected}")
        cursors = {bucket: poll(bucket, "now", 200)["cursor"] for bucket in TYPES}
        self.write_all()
        expect_events("document", ("put", '{"a":1}'))
        expect_events("counter", ("put", "5"))
        expect_events("set", ("put", "a"), ("put", "b"))
        self.patch("set", {"remove": ["b"]})
        self.expect(204, self.ask("DELETE", "counter"))
        expect_events("set", ("delete", "b"))
        expect_events("counter", ("delete", None))

    def test_a_retry_through_another_node_is_applied_once(self):
        once = {"Idempotency-Key": self.key}
        self.write_all(headers=once)
        self.patch("document", {"a": 2})
        self.patch("set", {"remove": ["a"]}, headers={"Idempotency-Key": "removal"})
        for node in (1, 2):
            self.write_all(headers=once, node=node)
        self.assertEqual((self.read("document").json(), self.read("counter").body, self.members()),
                         ({"a": 2}, b"5", ["b"]))
        self.assert_problem(self.ask("POST", "counter", "?add=6", headers=once), 422, "idempotency_key_reused")
        self.assert_problem(self.ask("PATCH", "document", "", {"b": 1}, once), 422, "idempotency_key_reused")

    def test_concurrent_updates_all_survive(self):
        def work(number):
            node = self.alone(self.cluster.nodes[number % 3])
            for name in (f"{number}-{i}" for i in range(10)):
                self.expect(204, send(node, "PATCH", f"/v1/kv/document/{self.key}", {"in": {name: number}}))
                self.expect(200, node.ask("POST", f"/v1/kv/counter/{self.key}?add={number}"))
                self.expect(204, send(node, "PATCH", f"/v1/kv/set/{self.key}", {"add": [name, "shared"]}))
        with ThreadPoolExecutor(6) as pool:
            list(pool.map(work, range(6)))
        fields = {f"{number}-{i}": number for number in range(6) for i in range(10)}
        self.assertEqual(self.read("document").json(), {"in": fields})
        self.assertEqual(int(self.read("counter").body), sum(fields.values()))
        self.assertEqual(self.members(), sorted([*fields, "shared"]))

    # It sorts last, so no other test meets nodes that are still starting.
    def test_writes_survive_kill_and_restart(self):
        def update(name, node):
            """Retries with an idempotency key, as a client does while the nodes find each other."""
            writes = (("PATCH", "document", "", {name: 1}), ("POST", "counter", "?add=1", None),
                      ("PATCH", "set", "", {"add": [name]}))
            for method, bucket, query, body in writes:
                wait_until(lambda: self.ask(method, bucket, query, body, {"Idempotency-Key": name}, node).status < 300,
                           30, "the write is acknowledged")
        update("a", 1)
        self.cluster.kill("n2")
        try:
            update("b", 0)
        finally:
            self.cluster.start_node("n2")
        update("c", 1)
        self.cluster.kill_all()
        self.cluster.start()
        update("d", 1)
        for node in self.cluster.nodes:
            wait_until(lambda: node.get(self.key, "counter", "?r=3").status == 200, 30, "all replicas respond")
        self.assertEqual((self.read("document").json(), self.read("counter").body, self.members()),
                         (dict.fromkeys("abcd", 1), b"4", list("abcd")))


class Roles(Audited):
    def test_grants_and_audit_records_name_the_key_and_never_a_member(self):
        self.start(buckets=TYPES)
        for name in TYPES:
            self.expect(201, send(self.admin, "PUT", f"/v1/buckets/{name}", {"type": name}))

        def user(name, *verbs):
            grants = [{"bucket": bucket, "prefix": "t/", "verbs": verbs} for bucket in TYPES]
            return self.as_user(self.add_user(name, grants)["token"])
        writer, editor = user("writer", "write"), user("editor", "read", "write", "delete")
        removal = {"add": ["new-secret"], "remove": ["old-secret"]}
        self.expect(204, send(writer, "PATCH", "/v1/kv/document/t/k", {"a": None}))
        self.expect(204, send(writer, "PATCH", "/v1/kv/set/t/k", {"add": ["old-secret"]}))
        self.expect(403, send(editor, "PATCH", "/v1/kv/set/t", {"add": ["/k"]}))
        self.expect(403, send(writer, "PATCH", "/v1/kv/set/t/k", removal))
        for method, target in (("DELETE", "set/t/k"), ("GET", "set/t/k?member=a"), ("POST", "counter/t/k?add=1")):
            self.expect(403, writer.ask(method, "/v1/kv/" + target))
        batch = {"ops": [operation("patch", "set", "t/k", value=json.dumps(removal)),
                         operation("add", "counter", "t/k", by=1)]}
        for client, statuses, members in ((writer, [403, 403], ["old-secret"]), (editor, [204, 200], ["new-secret"])):
            answer = client.ask("POST", "/v1/batch", json.dumps(batch), {"X-Request-Id": f"batch-{statuses[0]}"})
            self.assertEqual([result["status"] for result in answer.json()["results"]], statuses)
            self.assertEqual(editor.get("t/k", "set").json()["members"], members)
        self.assertEqual(editor.get("t/k", "counter").body, b"1")

        records = self.final_records()
        self.assertEqual(sorted((each["bucket"], each["verb"]) for each in records["batch-204"]),
                         [("counter", "read"), ("counter", "write"), ("set", "delete"), ("set", "write")])
        self.assertEqual({(each["user"], each["method"], each["key_sha256"]) for each in records["batch-204"]},
                         {("editor", "POST", hashed("t/k"))})
        self.assertEqual(sorted(each["verb"] for each in records["batch-403"] if each["event"] == "denial"),
                         ["delete", "read"])
        self.assertNotIn("-secret", json.dumps(audit_records(self.audit)))

    def test_a_watch_of_sets_needs_read(self):
        self.start()
        for name in ("set", "counter"):
            self.expect(201, send(self.admin, "PUT", f"/v1/buckets/{name}", {"type": name, "watch": True}))
        for name, verbs, status in (("watcher", ["watch"], 403), ("reader", ["watch", "read"], 200)):
            client = self.as_user(self.add_user(name, [{"bucket": "*", "verbs": verbs}])["token"])
            self.expect(status, client.ask("GET", "/v1/watch/set?feed=longpoll&timeout=100"))
            self.expect(200, client.ask("GET", "/v1/watch/counter?feed=longpoll&timeout=100"))

    def test_each_member_of_a_patch_counts_against_the_rate_limit(self):
        self.start()
        self.expect(201, send(self.admin, "PUT", "/v1/buckets/set", {"type": "set"}))
        client = self.as_user(self.add_tenant("slow", "set", rate_limit=10)["token"])
        self.expect(204, send(client, "PATCH", "/v1/kv/set/slow/k", {"add": [str(i) for i in range(500)]}))
        self.assertEqual(client.get("slow/k", "set").status, 429)


if __name__ == "__main__":
    main()
