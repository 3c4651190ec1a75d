#!/usr/bin/env python3
"""Retained changes on real nodes: the properties, event fields, marks, first copies and watches from a time."""
import json

from cluster import main, run_ouro, wait_until
from strong_api_test import StrongTest
from watch_command import WatchCommand


class History(StrongTest):
    def ask_watch(self, query):
        return self.node.ask("GET", f"/v1/watch/{self.bucket}?feed=longpoll&timeout=200&{query}")

    def follow(self, since, query, is_done):
        """The events until `is_done` holds for them, and the cursor after them."""
        events = []

        def poll():
            nonlocal since
            response = self.ask_watch(f"since={since}&{query}")
            self.assertEqual(response.status, 200, response)
            since = response.json()["cursor"]
            events.extend(response.json()["events"])
            return is_done(events)
        wait_until(poll, 30, "the watch has delivered enough")
        return events, since

    def configure(self, method, **properties):
        return self.node.ask(method, f"/v1/buckets/{self.bucket}", json.dumps(properties))

    def grow(self, shards):
        def has_grown():
            status = self.node.ask("GET", f"/v1/shards/{self.bucket}").json()
            return len(status["shards"]) == shards and "growth" not in status
        self.assertEqual(self.configure("PATCH", shards=shards).status, 200)
        wait_until(has_grown, 60, "the bucket has grown")

    def write(self, keys, value):
        response = self.txn({"then": [{"op": "put", "key": key, "value": value} for key in keys]})
        self.assertEqual(response.status, 200, response)

    def test_the_properties_survive_a_put_that_omits_them(self):
        made = self.create(history=600, old_values=True, history_mib=64)
        self.assertEqual((made["watch"], made["shard_mib"]), (True, 2048))
        self.assertEqual(self.configure("PUT", conflict="strong").json(), made)
        for wrong in ({"history": 599}, {"history": 36 * 86400}, {"aws_settings": "record"}):
            self.assert_problem(self.configure("PATCH", **wrong), 422, "refused")
        self.assertEqual(run_ouro("bucket", "set", self.bucket, "history=24h", *self.cluster.cli_flags()).returncode, 0)
        self.assertEqual(self.configure("PATCH", old_values=None).json()["history"], 86400)
        for query in ("old=1", "since=2027-01-05T14:00:00", "since=2027-01-05"):
            self.assertEqual(self.ask_watch(query).status, 400)

    def test_an_eventual_bucket_has_history_but_no_old_values_or_times(self):
        self.bucket = "eventual"
        self.assert_problem(self.configure("PUT", old_values=True), 422, "refused")
        self.assertEqual(self.configure("PUT", history=3600).status, 201)
        self.assertEqual(self.node.ask("GET", "/v1/history/eventual").json()["history"], 3600)
        for query in ("old=1", "since=2027-01-05T14:00:00Z"):
            self.assert_problem(self.ask_watch(query), 400, "bad_parameter")

    def test_events_have_expiry_metadata_and_old_values(self):
        self.create(history=600, old_values=True)
        cursor = self.ask_watch("old=1").json()["cursor"]
        self.node.ask("PUT", f"/v1/kv/{self.bucket}/k", "first", {"Ouro-TTL": "600", "Ouro-Meta-color": "red"})
        self.node.ask("DELETE", f"/v1/kv/{self.bucket}/k")
        (put, delete), _ = self.follow(cursor, "values=1&old=1", lambda events: len(events) == 2)
        self.assertEqual((put["meta"], put["cause"], "old" in put), ({"color": "red"}, "write", False))
        self.assertTrue(put["time"] < delete["time"] < put["expires"])
        for field in ("etag", "value", "meta"):
            self.assertEqual(delete["old"][field], put[field])
        command = WatchCommand(self, self.bucket, "--since", delete["time"], "--old", *self.cluster.cli_flags())
        command.expect("k")
        self.assertEqual(command.lines, ["delete  k\twas first\n"])

    def test_a_watch_from_a_time_crosses_a_doubling(self):
        self.create(history=600, shards=2)
        keys, cursor = [f"k{number}" for number in range(20)], self.ask_watch("since=now").json()["cursor"]
        self.write(keys, "0")
        self.write(keys, "1")
        self.grow(4)
        self.write(keys, "2")
        events, _ = self.follow(cursor, "values=1", lambda events: len(events) == 60)
        commits = sorted({(event["time"], event["txn"], event["value"]) for event in events})
        self.assertEqual([value for _, _, value in commits], ["0", "1", "2"])
        for time, _, _ in commits:
            later, _ = self.follow(time, "values=1&marks=1", lambda events: any(
                event["event"] == "resolved" and event["time"] >= commits[-1][0] for event in events))
            self.assertCountEqual([event for event in later if "key" in event],
                                  [event for event in events if event["time"] >= time])
        self.assert_problem(self.ask_watch("since=2001-01-01T00:00:00Z"), 410, "cursor_too_old")
        history = self.node.ask("GET", f"/v1/history/{self.bucket}").json()
        self.assertEqual([shard.get("parent") for shard in history["shards"]], [None, None, 0, 1])
        self.assertLessEqual(history["oldest"], commits[0][0])
        self.assertGreater(history["bytes"], 0)

    def test_a_first_copy_survives_a_doubling_and_a_repeated_page(self):
        self.create(watch=True)
        keys = [f"k{number:04}" for number in range(2100)]
        for first in range(0, len(keys), 100):
            self.write(keys[first:first + 100], "old")
        first_page, cursor = self.follow("0", "values=1&marks=1", bool)
        unsaved_page, _ = self.follow(cursor, "values=1&marks=1", bool)
        self.grow(2)
        self.write(keys[::50], "new")
        self.node.ask("DELETE", f"/v1/kv/{self.bucket}/{keys.pop(1501)}")
        rest, _ = self.follow(cursor, "values=1&marks=1", lambda events: {"event": "listed"} in events)
        mirror = {event["key"]: event.get("value") for event in first_page + unsaved_page + rest if "key" in event}
        self.assertEqual({key: value for key, value in mirror.items() if value},
                         {key: "old" if int(key[1:]) % 50 else "new" for key in keys})


if __name__ == "__main__":
    main()
