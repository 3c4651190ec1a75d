#!/usr/bin/env python3
"""Ranges, TTLs, watched values, lock names and the end of a lease, through REST and the commands on real nodes."""
import concurrent.futures
import datetime
import itertools
import json
import threading
import time
import urllib.parse

import cluster
from cluster import run_ouro, wait_until
from strong_api_test import COMMIT, StrongTest, post
from watch_command import WatchCommand

HOUR = 3600
LOCK_NAMES = ("jobs/nightly", "db:main", "..", "a/../b", "a//b", "/a", "a/", "a", "a:0000100000000001")


def puts(keys, value="v", **more):
    return [{"op": "put", "key": key, "value": value, **more} for key in keys]


class Features(StrongTest):
    def create_eventual(self, **properties):
        self.bucket = self._testMethodName + properties.get("conflict", "")
        self.assertEqual(self.node.ask("PUT", f"/v1/buckets/{self.bucket}", json.dumps(properties)).status, 201)

    def results(self, *operations):
        answer = self.txn({"then": operations})
        self.assertEqual(answer.status, 200, answer)
        return answer.json()["results"]

    def fill(self, keys, **more):
        for at in range(0, len(keys), 128):
            self.results(*puts(keys[at:at + 128], **more))

    def keys(self, **bounds):
        [result] = self.results({"op": "get", "keys_only": True, **bounds})
        return [item["key"] for item in result["items"]]

    def hours_left(self, key):
        """Rounded; None if the key never expires."""
        found = self.node.get(key, self.bucket)
        self.assertEqual(found.status, 200, found)
        if "ouro-expires" not in found.headers:
            return None
        expires = datetime.datetime.fromisoformat(found.headers["ouro-expires"].replace("Z", "+00:00"))
        return round((expires.timestamp() - time.time()) / HOUR)

    def poll(self, query, milliseconds=2000):
        answer = self.node.ask("GET", f"/v1/watch/{self.bucket}?feed=longpoll&timeout={milliseconds}&{query}")
        self.assertEqual(answer.status, 200, answer)
        return answer.json()

    def events(self, cursor, enough, query="values=1"):
        """The events after `cursor`, once `enough` accepts them."""
        events, end = [], time.monotonic() + 60
        while not enough(events):
            self.assertLess(time.monotonic(), end, events)
            page = self.poll(f"{query}&since={cursor}")
            events, cursor = events + page["events"], page["cursor"]
        return events

    def ouro(self, *words, stdin=b"", code=0):
        done = run_ouro(words[0], *self.cluster.cli_flags(), *words[1:], stdin=stdin)
        self.assertEqual(done.returncode, code, done)
        return done.stdout.decode().strip()


class Ranges(Features):
    def test_a_range_is_read_in_order_and_deleted_across_shards(self):
        self.create(shards=4)
        self.fill(["a", "b/1", "b/2", "b/3", "c"])
        self.assertEqual(self.keys(prefix=""), ["a", "b/1", "b/2", "b/3", "c"])
        self.assertEqual(self.keys(start="b/2", end="c"), ["b/2", "b/3"])
        self.assertEqual(self.keys(prefix="b/", end="b/2"), ["b/1"])
        self.assertEqual(self.keys(start="c", end="a"), [])
        _, found, deleted, empty = self.results(
            {"op": "put", "key_base64": "Yi//", "value_base64": "/w==", "content_type": "a/b"},
            {"op": "get", "prefix_base64": "Yi8=", "start": "b/3"}, {"op": "delete", "prefix": "b/"},
            {"op": "get", "prefix": "b/"})
        self.assertEqual([{**item, "etag": ""} for item in found["items"]], [
            {"key": "b/3", "etag": "", "value": "v", "content_type": "application/octet-stream"},
            {"key_base64": "Yi//", "etag": "", "value_base64": "/w==", "content_type": "a/b"}])
        self.assertEqual((found["count"], deleted), (2, {"status": 200, "count": 4}))
        self.assertEqual((empty["status"], empty["count"], empty["items"]), (200, 0, []))
        self.assertEqual((self.keys(prefix=""), self.get("b/1").status), (["a", "c"], 404))

    def test_a_compare_sees_the_count_and_every_change_of_a_range(self):
        self.create(shards=4)
        self.fill(["r/1", "r/2"])
        compares = [{"prefix": "r/", "op": op, "count": 2} for op in ("==", "!=", "<", "<=", ">", ">=")]
        compares += [{"prefix": "r/", "exists": True}, {"prefix": "s/", "exists": True}]
        self.assertEqual(self.txn({"compare": compares}).json()["compared"],
                         [True, False, False, True, False, True, True, False])
        for change, unchanged in ((*puts(["s"]), True), (*puts(["r/3"]), False), (*puts(["r/1"]), False),
                                  ({"op": "delete", "key": "r/2"}, False)):
            [before] = self.results({"op": "get", "prefix": "r/", "keys_only": True})
            self.results(change)
            compared = self.txn({"compare": [{"prefix": "r/", "etag": before["etag"]}]})
            self.assertEqual(compared.json()["succeeded"], unchanged, change)

    def test_concurrent_clients_cannot_exceed_a_count(self):
        self.create(shards=4)

        def claim(number):
            node = self.alone(self.cluster.nodes[number % 3])
            document = {"compare": [{"prefix": "seat/", "op": "<", "count": 3}], "then": puts([f"seat/{number}"])}
            answers = (post(node, f"/v1/txn/{self.bucket}", document, {"Idempotency-Key": str(number)})
                       for _ in range(10))
            return next(answer for answer in answers if answer.status < 500).json()["succeeded"]
        with concurrent.futures.ThreadPoolExecutor(9) as pool:
            self.assertEqual(sum(pool.map(claim, range(9))), 3)
        self.assertEqual(len(self.keys(prefix="seat/")), 3)

    def test_a_retried_range_delete_spares_later_keys(self):
        self.create(shards=4)
        for key in ("r/old", "r/new"):
            self.put(key)
            deleted = self.txn({"then": [{"op": "delete", "prefix": "r/"}]}, {"Idempotency-Key": "once"})
            self.assertEqual(deleted.json()["results"], [{"status": 200, "count": 1}])
        self.assertEqual(self.keys(prefix=""), ["r/new"])

    def test_a_malformed_range_deletes_nothing(self):
        self.create()
        self.put("k")
        delete = {"op": "delete", "prefix": "k"}
        for operation in ({"op": "delete"}, {**delete, "prefix": ""}, {**delete, "all": True},
                          {"op": "delete", "start": "", "end": "", "all": False},
                          {"op": "delete", "key": "k", "all": True}, {**delete, "key": "k"}, {**delete, "prefix": None},
                          {"op": "delete", "prefx": "a"}, {"op": "delete", "end_base64": "!"},
                          {**delete, "keys_only": True}, {"op": "put", "prefix": "", "value": "v"}):
            self.assert_problem(self.txn({"then": [delete, operation]}), 400, "bad_body")
        for compare in ({"key": "k", "count": 1}, {"prefix": "", "value": "v"}, {"prefix": "", "number": 1},
                        {"prefix": "x" * 4097, "count": 0}):
            self.assert_problem(self.txn({"compare": [compare], "else": [delete]}), 400, "invalid_argument")
        self.assertEqual(self.keys(prefix=""), ["k"])

    def test_a_delete_of_every_key_says_so(self):
        self.create()
        self.fill(["a", "b", "c"])
        self.assertEqual(self.results({"op": "delete", "prefix": "", "start": "c"})[0]["count"], 1)
        self.assertEqual(self.results({"op": "delete", "all": True})[0]["count"], 2)

    def test_a_range_beyond_a_limit_changes_nothing(self):
        self.create(shards=2)

        def assert_too_large(*operations):
            self.assert_problem(self.txn({"then": [*puts(["written"]), *operations]}), 413, "txn_too_large")
        self.assertEqual(len(self.results(*[{"op": "get", "prefix": "none"}] * 16)), 16)
        assert_too_large(*[{"op": "get", "prefix": "none"}] * 17)
        self.fill([f"long/{number:04000}" for number in range(132)])
        assert_too_large({"op": "delete", "prefix": "long/"})
        for number in range(3):
            self.put(f"large/{number}", b"x" * 800_000)
        assert_too_large({"op": "get", "prefix": "large/"})
        self.assertEqual(len(self.keys(prefix="large/")), 3)
        self.fill([f"many/{number:04}" for number in range(4097)])
        assert_too_large({"op": "delete", "prefix": "many/"})
        self.assertEqual(self.get("written").status, 404)
        self.assertEqual(self.results({"op": "delete", "prefix": "many/", "end": "many/4096"})[0]["count"], 4096)
        self.assertEqual(self.keys(prefix="many/"), ["many/4096"])

    def test_the_next_holder_of_a_lock_sees_no_key_of_the_expired_lease(self):
        self.create(shards=4)
        old, new = self.grant(ttl=5), self.grant()
        self.assertEqual(self.acquire(old).status, 200)
        for hundred in range(4):
            self.fill([f"{hundred}/{number:02}" for number in range(100)], lease=old)
            self.assertEqual(self.node.ask("PUT", f"/v1/leases/{self.bucket}/{old}").status, 200)
        wait_until(lambda: self.acquire(new, wait=5).status == 200, 40, "the lock passes on")
        self.assertEqual(self.put("3/99", If_None_Match="*").status, 201)
        self.assertEqual(self.keys(prefix=""), ["3/99"])
        for query in ("", "?snapshot=1"):
            items = self.node.ask("GET", f"/v1/kv/{self.bucket}{query}").json()["items"]
            self.assertEqual([item["key"] for item in items], ["3/99"])


class OneNode(Features):
    size = 1

    def add(self, key, ttl):
        return self.node.ask("POST", f"/v1/kv/{self.bucket}/{key}?add=1", headers={"Ouro-TTL": ttl})

    def test_the_ttl_of_an_add_applies_only_if_it_creates_the_key(self):
        self.create(ttl=5 * HOUR)
        self.assertEqual([self.add("n", ttl).body for ttl in (HOUR, 3 * HOUR, 0, "keep")], [b"1", b"2", b"3", b"4"])
        self.add("never", 0)
        self.add("default", "keep")
        for hours in (2, 3):
            self.results({"op": "add", "key": "added", "by": 1, "ttl": hours * HOUR},
                         {"op": "append", "key": "appended", "value": "x", "ttl": hours * HOUR})
            self.ouro("add", self.bucket, "command", "-1", "--ttl", f"{hours}h")
        self.assertEqual(list(map(self.hours_left, ("n", "never", "default", "added", "appended", "command"))),
                         [1, None, 5, 2, 2, 2])
        self.assert_problem(self.add("n", "soon"), 400, "bad_ttl")
        self.ouro("add", self.bucket, "n", "1", "--ttl", "keep", code=2)

    def test_a_counter_starts_again_after_its_ttl_however_often_it_is_changed(self):
        self.create()
        self.add("window", 1)
        wait_until(lambda: self.add("window", HOUR).body == b"1", 30, "the counter expires")
        self.assertEqual(self.hours_left("window"), 1)

    def check_keep(self, *more_ways):
        def in_batch(key):
            return post(self.node, "/v1/batch", {"ops": puts([key], "new", bucket=self.bucket, ttl="keep")})
        ways = [lambda key: self.put(key, b"new", Ouro_TTL="keep"), in_batch,
                lambda key: self.ouro("put", self.bucket, key, "new", "--ttl", "keep"), *more_ways]
        for number, keep in enumerate(ways):
            keys = [f"{name}{number}" for name in ("expiring", "permanent", "absent")]
            self.put(keys[0], Ouro_TTL=HOUR)
            self.put(keys[1], Ouro_TTL=0)
            for key in keys:
                keep(key)
                self.assertEqual(self.get(key).body, b"new")
            self.assertEqual(list(map(self.hours_left, keys)), [1, None, 5], keys)

    def test_keep_leaves_the_expiry_in_a_strong_bucket(self):
        self.create(ttl=5 * HOUR)
        self.check_keep(lambda key: self.results(*puts([key], "new", ttl="keep")))

    def test_keep_leaves_the_expiry_in_an_eventual_bucket(self):
        for conflict in ("siblings", "lww"):
            self.create_eventual(conflict=conflict, ttl=5 * HOUR)
            self.check_keep()

    def test_each_event_of_a_strong_bucket_has_the_value_that_it_wrote(self):
        self.create(watch=True)
        cursor = self.poll("since=now", 1)["cursor"]
        etags = [self.put("k", value).headers["etag"].strip('"') for value in (b"first", b"", b"\xff")]
        self.results({"op": "delete", "prefix": "k"})
        put = {"event": "put", "key": "k", "content_type": "text/plain", **COMMIT}
        self.assertEqual(self.events(cursor, lambda events: len(events) == 4), [
            {**put, "etag": etags[0], "value": "first"}, {**put, "etag": etags[1], "value": ""},
            {**put, "etag": etags[2], "value_base64": "/w=="}, {"event": "delete", "key": "k", **COMMIT}])
        self.assertEqual(self.events(cursor, bool, "values=0")[0],
                         {"event": "put", "key": "k", "etag": etags[0], **COMMIT})
        stream = self.node.listen(f"/v1/watch/{self.bucket}?values=1&since={cursor}", b"event: delete")
        self.assertIn(b'"value":"first"', stream.body)
        self.assert_problem(self.node.ask("GET", f"/v1/watch/{self.bucket}?values=2"), 400, "bad_parameter")

    def test_an_event_of_an_eventual_bucket_has_the_value_or_the_siblings(self):
        self.create_eventual(watch=True)
        context = self.get("k").headers["ouro-context"]
        cursor = self.poll("since=now", 1)["cursor"]
        self.put("k", b"first", Ouro_Context=context)
        event = self.events(cursor, bool)[0]
        self.assertEqual((event["value"], event["content_type"]), ("first", "text/plain"))
        self.put("k", b"second", Ouro_Context=context)
        event = self.events(cursor, lambda events: events and "values" in events[-1])[-1]
        self.assertCountEqual([each["value"] for each in event["values"]], ["first", "second"])
        watch = WatchCommand(self, self.bucket, "--values", "--since", "0", *self.cluster.cli_flags())
        watch.expect("k")
        self.assertCountEqual(watch.lines[0].split()[2:], ["first", "second"])

    def test_the_watch_command_prints_values(self):
        self.create(watch=True)
        self.put("binary", b"\xff")
        self.put("text", b"two words")
        watch = WatchCommand(self, self.bucket, "--values", "--since", "0", *self.cluster.cli_flags())
        watch.expect("text")
        self.node.delete("text", self.bucket)
        self.put("empty", b"")
        watch.expect("empty")
        self.assertEqual(watch.lines, ["put     binary\tbase64:/w==\n", "put     text\ttwo words\n",
                                       "delete  text\n", "put     empty\t\n"])

    def test_the_txn_command_prints_the_results_of_ranges(self):
        self.create()
        self.fill(["a", "b"])
        txn = json.dumps({"compare": [{"prefix": "", "count": 2}],
                          "then": [{"op": "get", "prefix": ""}, {"op": "delete", "start": "b"}]}).encode()
        found, deleted = json.loads(self.ouro("txn", self.bucket, stdin=txn))["results"]
        self.assertEqual(([item["key"] for item in found["items"]], deleted["count"]), (["a", "b"], 1))
        self.ouro("txn", self.bucket, stdin=txn, code=4)

    def test_lock_names_with_slashes_and_colons_are_distinct_and_fence_writes(self):
        self.create()
        locks, tokens = f"/v1/locks/{self.bucket}", {}
        for name in LOCK_NAMES:
            token = tokens[name] = self.acquire(self.grant(), name).json()["token"]
            for fence in (f"{name}:{token}", f"lock={name};token={token}", f"token={token};lock={name}"):
                self.assertLess(self.put("k", If_Fence=fence).status, 300, fence)
            self.assertEqual(self.txn({"fence": {"lock": name, "token": token}, "then": puts("k")}).status, 200)
        self.assertEqual([lock["name"] for lock in self.node.ask("GET", locks).json()["locks"]], sorted(LOCK_NAMES))
        for name, token in tokens.items():
            query = urllib.parse.urlencode({"key": name, "token": token})
            self.assertEqual(self.node.ask("DELETE", f"{locks}/?{query}").status, 204)
            self.assert_problem(self.put("k", If_Fence=f"{name}:{token}"), 412, "fenced")
        for name in ("a%20b", "a;b", "a=b", "x" * 256):
            self.assert_problem(self.acquire(self.grant(), name), 400, "invalid_argument")

    def test_a_paused_snapshot_scan_outlasts_more_finished_scans_than_a_shard_pins(self):
        self.create()
        self.fill(["a", "b"])
        scan = f"/v1/kv/{self.bucket}?snapshot=1"
        cursor = self.node.ask("GET", scan + "&limit=1").json()["cursor"]
        self.put("c")
        self.assertEqual({self.node.ask("GET", scan).status for _ in range(1100)}, {200})
        rest = self.node.ask("GET", f"{scan}&cursor={cursor}")
        self.assertEqual(rest.status, 200, rest)
        self.assertEqual([item["key"] for item in rest.json()["items"]], ["b"])


class TurningWatchOn(Features):
    def test_a_watch_of_a_bucket_in_use_has_every_key_once(self):
        self.create(shards=4)
        self.assertEqual(self.node.ask("GET", f"/v1/watch/{self.bucket}").status, 400)
        written, stop = [], threading.Event()

        def write(node):
            for key in map(str, itertools.count()):
                wait_until(lambda: node.put(key, key, bucket=self.bucket, Idempotency_Key=key).status < 300, 60, key)
                written.append(key)
                if stop.wait(0.005):
                    return

        def let_writes_pass():
            count = len(written) + 20
            wait_until(lambda: len(written) >= count, 60, "writes go on")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(write, self.alone(self.cluster.nodes[1]))
            try:
                let_writes_pass()
                done = run_ouro("bucket", "set", self.bucket, "watch=true", *self.cluster.cli_flags())
                self.assertEqual(done.returncode, 0, done)
                first = self.poll("values=1&since=0")
                let_writes_pass()
            finally:
                stop.set()
            writer.result()
        missing = len(written) - len(first["events"])
        events = first["events"] + self.events(first["cursor"], lambda events: len(events) >= missing)
        self.assertCountEqual([(event["key"], event["value"]) for event in events], [(key, key) for key in written])
        off = self.node.ask("PUT", f"/v1/buckets/{self.bucket}", json.dumps({"conflict": "strong", "shards": 4}))
        self.assert_problem(off, 422, "refused")


if __name__ == "__main__":
    cluster.main()
