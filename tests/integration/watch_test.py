#!/usr/bin/env python3
"""Watches on three nodes, followed as curl and browsers do."""
import http.client
import json
import subprocess
import threading
import time
import zlib

import cluster
from cluster import ClusterTest


class Events:
    """A stream of server-sent events, read in a thread of its own."""

    def __init__(self, node, path, headers=None):
        self.connection = http.client.HTTPConnection(node.host, node.port, timeout=60)
        self.connection.request("GET", path, headers=headers or {})
        self.response = self.connection.getresponse()
        self.events, self.changed = [], threading.Condition()
        self.ended = False
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        name = None
        try:
            while line := self.response.readline():
                if line.startswith(b"event: "):
                    name = line[7:].strip().decode()
                if line.startswith(b"data: "):
                    with self.changed:
                        self.events.append((name, json.loads(line[6:])))
                        self.changed.notify_all()
        except (OSError, http.client.HTTPException, AttributeError, ValueError):
            pass
        with self.changed:
            self.ended = True
            self.changed.notify_all()

    def wait(self, holds, what):
        with self.changed:
            assert self.changed.wait_for(lambda: holds(self.events), 30), (what, self.events[-5:])

    def keys(self, name="put"):
        return [data["key"] for event, data in self.events if event == name]

    def cursor(self):
        return [data["cursor"] for event, data in self.events if event == "cursor"][-1]

    def close(self):
        self.connection.close()


class Packed(ClusterTest):
    size = 1

    def test_a_packed_stream_tells_each_event_at_once(self):
        node = self.cluster.nodes[0]
        node.put("k", b"v", bucket="packed")
        for path, accept, word in (("/v1/events", "text/event-stream", b"event: snapshot"),
                                   ("/v1/kv/packed", "application/x-ndjson", b'"key":"k"')):
            wire = http.client.HTTPConnection(node.host, node.port, timeout=10)
            wire.request("GET", path, headers={"Accept-Encoding": "gzip", "Accept": accept})
            response = wire.getresponse()
            self.assertEqual(response.getheader("Content-Encoding"), "gzip")
            unpacked, text = zlib.decompressobj(31), b""
            while word not in text:  # or the connection's time is over
                text += unpacked.decompress(response.read1(65536))
            wire.close()


class Watch(ClusterTest):
    def make(self, bucket, **properties):
        node = self.cluster.nodes[0]
        made = node.ask("PUT", f"/v1/buckets/{bucket}", json.dumps({"watch": True, **properties}),
                        {"Content-Type": "application/json"})
        self.assertIn(made.status, (200, 201, 204), made)
        for each in self.cluster.nodes:
            cluster.wait_until(lambda: each.ask("GET", f"/v1/buckets/{bucket}").json().get("watch"),
                               10, f"{each.name} knows the bucket")

    def follow(self, node, path, **headers):
        events = Events(node, path, headers)
        self.addCleanup(events.close)
        self.assertEqual(events.response.status, 200)
        events.wait(lambda all: any(name == "cursor" for name, _ in all), "the first cursor")
        return events

    def test_changes_are_told_by_every_node(self):
        self.make("told")
        first, second, third = self.cluster.nodes
        second.put("before", b"0", bucket="told")
        events = self.follow(third, "/v1/watch/told")
        created = first.put("ann", b"1", bucket="told")
        events.wait(lambda all: any(name == "put" for name, _ in all), "a put")
        name, data = next(event for event in events.events if event[0] == "put")
        self.assertEqual(data["key"], "ann")
        self.assertEqual('"' + data["etag"] + '"', created.headers["etag"])
        self.assertEqual(first.put("ann", b"2", bucket="told", Ouro_Context=data["context"]).status,
                         204)
        first.delete("ann", bucket="told")
        events.wait(lambda all: any(name == "delete" for name, _ in all), "a delete")
        self.assertNotIn("before", events.keys())

    def test_a_client_goes_on_at_another_node_after_a_kill(self):
        self.make("moved")
        first, second, third = self.cluster.nodes
        events = self.follow(second, "/v1/watch/moved?since=0")
        first.put("one", b"1", bucket="moved")
        events.wait(lambda all: "one" in events.keys(), "one")
        time.sleep(1.1)  # the next cursor comes a second after the last
        first.put("two", b"2", bucket="moved")
        events.wait(lambda all: all[-1][0] == "cursor", "a cursor after two")
        cursor = events.cursor()
        self.cluster.kill("n2")
        self.addCleanup(self.cluster.start_node, "n2")
        first.put("three", b"3", bucket="moved")
        again = self.follow(third, "/v1/watch/moved", **{"Last-Event-ID": cursor})
        again.wait(lambda all: "three" in again.keys(), "three")
        self.assertNotIn("one", again.keys())

    def test_a_long_poll_goes_on_with_its_cursor(self):
        self.make("polled")
        first, second, _ = self.cluster.nodes
        first.put("old", b"0", bucket="polled")
        begun = first.ask("GET", "/v1/watch/polled?feed=longpoll&timeout=10").json()
        self.assertEqual(begun["events"], [])
        first.put("new", b"1", bucket="polled")
        told = second.ask("GET", "/v1/watch/polled?feed=longpoll&since=" + begun["cursor"]).json()
        self.assertEqual([(event["event"], event["key"]) for event in told["events"]],
                         [("put", "new")])

    def test_a_dropped_bucket_ends_its_watches_and_lists(self):
        self.make("gone")
        first, second, _ = self.cluster.nodes
        for key in range(5):
            first.put(f"k{key}", b"1", bucket="gone")
        page = second.ask("GET", "/v1/kv/gone?limit=2").json()
        events = self.follow(second, "/v1/watch/gone")
        self.assertIn(first.ask("DELETE", "/v1/buckets/gone").status, (200, 204))
        events.wait(lambda all: any(name == "end" for name, _ in all), "the end")
        self.assert_problem(second.ask("GET", "/v1/kv/gone?limit=2&cursor=" + page["cursor"]), 410,
                            "cursor_too_old")

    def test_an_unwatched_bucket_cannot_be_followed(self):
        self.assert_problem(self.cluster.nodes[0].ask("GET", "/v1/watch/plain"), 400,
                            "invalid_argument")


class LargeRing(ClusterTest):
    size = 1

    def test_the_command_prints_existing_keys_once(self):
        node = self.cluster.nodes[0]
        node.ask("PUT", "/v1/buckets/few", '{"watch":true}')
        keys = [f"k{i}" for i in range(20)]
        for key in keys:
            node.put(key, b"v", bucket="few")
        with subprocess.Popen([cluster.OURO, "watch", "few", "--since", "0", "--node", f"{node.host}:{node.port}"],
                              stdout=subprocess.PIPE, text=True) as watch:
            try:
                self.assertCountEqual([watch.stdout.readline().split()[1] for _ in keys], keys)
                node.put("later", b"v", bucket="few")
                self.assertEqual(watch.stdout.readline().split(), ["put", "later"])
            finally:
                watch.kill()

    def test_the_cursors_of_4096_arcs_stay_short(self):
        node = self.cluster.nodes[0]
        for arcs in (512, 1024, 2048, 4096):
            cluster.wait_until(lambda: node.ask("POST", "/v1/cluster/double", json.dumps({"arcs": arcs})).status == 200,
                               60, f"the ring has {arcs} arcs")
        node.ask("PUT", "/v1/buckets/wide", '{"watch":true}')

        def write(keys):
            ops = [{"op": "put", "bucket": "wide", "key": key, "value": "v"} for key in keys]

            def all_written():
                results = node.ask("POST", "/v1/batch", json.dumps({"ops": ops})).json().get("results", [{}])
                return all(result.get("status") in (201, 204) for result in results)
            cluster.wait_until(all_written, 60, "the batch is written")

        def poll(since, timeout):
            answer = node.ask("GET", f"/v1/watch/wide?feed=longpoll&timeout={timeout}&since={since}")
            self.assertEqual(answer.status, 200, answer)
            self.assertLessEqual(len(answer.json()["cursor"]), 4000)
            return answer.json()["cursor"], [event["key"] for event in answer.json()["events"]]

        for part in range(12):
            write(f"{part}-{i}" for i in range(500))
        cursor, _ = poll("now", 1)
        for key in ("a", "b"):
            write([key])
            cursor, keys = poll(cursor, 10000)
            self.assertEqual(keys, [key])
        # The second and third cursor refer to the position that was stored for the first.
        self.assertEqual(len(node.ask("GET", "/v1/kv/.ouro-cursors").json()["items"]), 1)


if __name__ == "__main__":
    cluster.main()
