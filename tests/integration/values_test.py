#!/usr/bin/env python3
"""Watch events with values, and Ouro-TTL: keep, through the REST API."""
import base64
import concurrent.futures
from datetime import datetime
from email.utils import parsedate_to_datetime

import cluster
from access_test import Users, send
from cluster import ClusterTest, wait_until
from watch_test import Events

MIB = 1 << 20


class BucketTest(ClusterTest):
    def create(self, bucket, **properties):
        made = send(self.cluster.nodes[0], "PUT", f"/v1/buckets/{bucket}", {"watch": True, **properties})
        self.assertLess(made.status, 300, made)
        for node in self.cluster.nodes:
            wait_until(lambda: node.ask("GET", f"/v1/buckets/{bucket}").json().get("watch"), 20, "the bucket is known")

    def poll(self, bucket, since, timeout=20000, node=-1):
        path = f"/v1/watch/{bucket}?values=1&feed=longpoll&timeout={timeout}&since={since}"
        answer = self.cluster.nodes[node].ask("GET", path)
        self.assertEqual(answer.status, 200, answer)
        return answer.json()


class Values(BucketTest):
    def test_keep_leaves_the_expiry_through_every_node_and_in_a_batch(self):
        for conflict in ("siblings", "lww", "strong"):
            with self.subTest(conflict):
                bucket, first = "keep-" + conflict, self.cluster.nodes[0]
                self.create(bucket, conflict=conflict, ttl=60)
                first.put("timed", b"0", bucket=bucket, Ouro_TTL="86400")
                first.put("forever", b"0", bucket=bucket, Ouro_TTL="0")
                for node in self.cluster.nodes:
                    self.assertEqual(node.put("timed", b"1", bucket=bucket, Ouro_TTL="keep").status, 204)
                puts = [{"op": "put", "bucket": bucket, "key": key, "value": "2", "ttl": "keep"}
                        for key in ("timed", "forever", "new")]
                results = send(first, "POST", "/v1/batch", {"ops": puts}).json()["results"]
                self.assertEqual([result["status"] for result in results], [204, 204, 201])
                self.assertNotIn("ouro-expires", first.get("forever", bucket).headers)
                self.assertAlmostEqual(self.lifetime(first.get("timed", bucket)), 86400, delta=600)
                self.assertAlmostEqual(self.lifetime(first.get("new", bucket)), 60, delta=30)
                self.assert_problem(first.put("timed", b"3", bucket=bucket, Ouro_TTL="kept"), 400, "bad_ttl")

    def lifetime(self, answer):
        self.assertEqual(answer.body, b"2")
        expires = datetime.fromisoformat(answer.headers["ouro-expires"].replace("Z", "+00:00"))
        return (expires - parsedate_to_datetime(answer.headers["last-modified"])).total_seconds()

    def test_a_stream_has_the_values_and_siblings_of_existing_and_changed_keys(self):
        self.create("stream")
        first, _, third = self.cluster.nodes
        created = first.put("key", b"\xff\x00", "image/png", bucket="stream")
        events = Events(third, "/v1/watch/stream?values=1&since=0")
        self.addCleanup(events.close)

        def event(name, holds=lambda data: True):
            events.wait(lambda all: any(each == name and holds(data) for each, data in all), name)
            return next(data for each, data in events.events if each == name and holds(data))

        listed = event("put")
        self.assertEqual((base64.b64decode(listed["value_base64"]), listed["content_type"], f'"{listed["etag"]}"'),
                         (b"\xff\x00", "image/png", created.headers["etag"]))
        etags = {text: first.put("key", text.encode(), bucket="stream", Ouro_Context=listed["context"]).headers["etag"]
                 for text in ("left", "right")}
        both = event("put", lambda data: data.get("siblings") == 2)
        self.assertNotIn("value", both)
        self.assertEqual({each["value"]: f'"{each["etag"]}"' for each in both["values"]}, etags)
        first.put("key", b"", bucket="stream", Ouro_Context=both["context"])
        self.assertNotIn("siblings", event("put", lambda data: data.get("value") == ""))
        first.delete("key", bucket="stream")
        self.assertEqual(set(event("delete")), {"key", "context"})

    def test_long_polls_deliver_large_values_in_bounded_responses(self):
        for bucket, properties in (("large-lww", {"conflict": "lww"}),
                                   ("large-strong", {"conflict": "strong", "shards": 16})):
            self.create(bucket, **properties)
            before = self.poll(bucket, "now", timeout=1)["cursor"]
            values = {f"k{index}": f"{index:8}" * (MIB // 8) for index in range(14)}
            for key, value in values.items():
                written = self.cluster.nodes[0].put(key, value.encode(), bucket=bucket)
                self.assertEqual(written.status, 201, written)
            for name, cursor in (("resumed", before), ("listed", "0")):
                with self.subTest(bucket=bucket, since=name):
                    delivered = {}
                    for turn in range(4 * len(values)):
                        changes = self.poll(bucket, cursor, node=turn % 3)
                        self.assertLessEqual(len(changes["events"]), 7)
                        delivered.update({event["key"]: event["value"] for event in changes["events"]})
                        cursor = changes["cursor"]
                        if len(delivered) == len(values):
                            break
                    self.assertTrue(delivered == values, sorted(delivered))


class Access(Users, BucketTest):
    size = 1
    secure = True

    def test_values_need_read_for_as_long_as_the_watch_runs(self):
        self.admin = self.cluster.nodes[0]
        self.create("secrets")
        watch_only = [{"bucket": "secrets", "verbs": ["watch"]}]
        client = self.as_user(self.add_user("ann", [{"bucket": "secrets", "verbs": ["watch", "read"]}])["token"])
        target = "/v1/watch/secrets?values=1"
        wire = client.connect()
        self.addCleanup(wire.close)
        wire.request("GET", target, headers=client.headers())
        stream = wire.getresponse()
        self.expect(201, self.admin.put("key", b"allowed", bucket="secrets"))
        while b'"value":"allowed"' not in (line := stream.readline()):
            self.assertTrue(line)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            poll = pool.submit(client.ask, "GET", target + "&feed=longpoll&prefix=idle")
            self.expect(200, send(self.admin, "PUT", "/v1/auth/roles/ann", {"grants": watch_only}))
            self.assert_problem(poll.result(), 403, "forbidden")
        self.expect(204, self.admin.put("key", b"withheld", bucket="secrets"))
        rest = stream.read()
        self.assertIn(b'event: end\ndata: {"code":"forbidden"', rest)
        self.assertNotIn(b"withheld", rest)
        self.assert_problem(client.ask("GET", target), 403, "forbidden")
        plain = self.expect(200, client.ask("GET", "/v1/watch/secrets?since=0&feed=longpoll")).json()
        self.assertEqual([set(event) for event in plain["events"]], [{"event", "key", "etag", "context"}])


if __name__ == "__main__":
    cluster.main()
