"""Checks of the parts of a golden cluster that make_golden_additions.py writes.

The classes are mixed into the Cluster of golden_test.py, which provides `nodes` and `expected`.
"""
import datetime
import json
import urllib.parse

import servers
from golden_cluster import WRITTEN_AT, follow_watch
from stored_values import bytes_of, read_values

STRONG_CHANGES = {**{f"missed{number}": "put" for number in range(4)}, "table/empty": "delete"}


def with_relative_expiry(values, today):
    """A TTL in a strong bucket can stand still while the cluster is stopped, so its end moves."""
    return [{**value, "expires": "expires" in value and int(value["expires"][:4]) > today.year + 30}
            for value in values]


def access_of(node, expected):
    """The roles and users that `expected` names, with the fields that it has."""
    def reread(kind, recorded):
        found = node.call("GET", f"/v1/auth/{kind}/{recorded['name']}")
        return {field: found.get(field) for field in recorded}

    return {kind: [reread(kind, recorded) for recorded in expected[kind]] for kind in ("roles", "users")}


class AccessChecks:
    def client(self, node, token_name):
        client = node.with_token(self.expected["tokens"].get(token_name))
        self.addCleanup(client.disconnect)
        return client

    def test_roles_and_users_are_unchanged(self):
        for node in self.nodes:
            self.assertEqual(access_of(node, self.expected),
                             {kind: self.expected[kind] for kind in ("roles", "users")})

    def test_tokens_and_a_client_certificate_have_exactly_their_grants(self):
        for node in self.nodes:
            files = node.root / "security" / "clients"
            certified = node.with_certificate(files / "shop.crt", files / "shop.key")
            self.addCleanup(certified.disconnect)
            for client in (self.client(node, "permanent"), self.client(node, "long"), certified):
                self.assertEqual(client.get("log/text", "plain").status, 200)
                self.assertEqual(client.get("table/%00%FF%20key", "plain").status, 200)
                self.assertEqual(client.get("table/text", "plain").status, 403)
                self.assertEqual(client.put("log/denied", b"v", bucket="plain").status, 403)

    def test_revoked_and_expired_tokens_stay_invalid(self):
        for node in self.nodes:
            for name in ("revoked", "expired", "of_deleted_user", None):
                with self.subTest(node=node.name, token=name):
                    self.assertEqual(self.client(node, name).get("log/text", "plain").status, 401)

    def test_a_new_token_is_accepted(self):
        token = self.nodes[0].call("POST", "/v1/auth/tokens", {"user": "shop"})["token"]
        client = self.nodes[2].with_token(token)
        self.addCleanup(client.disconnect)
        servers.wait_until_accepted(client)

    def test_every_file_is_under_the_master_key(self):
        for node in self.nodes:
            [status] = node.call("GET", f"/v1/encryption?node={node.name}")["nodes"]
            self.assertEqual((status["enabled"], status["outdated_files"]), (True, 0), status)


class StrongChecks:
    """Only the bucket `jobs` is written to, and each of its keys by one test."""

    def setUp(self):
        for bucket in ("bank", "jobs"):
            servers.wait_until_available(self.nodes, bucket)

    def strong_keys(self, bucket):
        return {record["key"]: record["values"]
                for record in self.expected["strong_keys"] if record["bucket"] == bucket}

    def assert_stored(self, node, bucket, key):
        written = datetime.date.fromtimestamp(WRITTEN_AT)
        start = written if self.release.counts_downtime else datetime.date.today()
        self.assertEqual(with_relative_expiry(read_values(node, bucket, key), start),
                         with_relative_expiry(self.strong_keys(bucket)[key], written))

    def test_every_node_returns_every_strong_value_with_its_etag_type_and_metadata(self):
        for node in self.nodes:
            for key in self.strong_keys("bank"):
                with self.subTest(node=node.name, key=key):
                    self.assert_stored(node, "bank", key)

    def test_a_strong_scan_and_its_cursor_list_the_live_keys_in_order(self):
        live = sorted(urllib.parse.unquote_to_bytes(key) for key, values in self.strong_keys("bank").items() if values)
        page = self.expected["strong_page"]
        for query, keys in (("snapshot=1", live), (f"cursor={page['cursor']}", live[page["items"]:])):
            items = self.nodes[2].call("GET", f"/v1/kv/bank?{query}")["items"]
            self.assertEqual([bytes_of(item, "key") for item in items], keys)

    def test_a_strong_watch_cursor_yields_the_changes_made_after_it(self):
        self.assertEqual(follow_watch(self.nodes[2], "bank", self.expected["strong_watch_cursor"],
                                      len(STRONG_CHANGES)), STRONG_CHANGES)

    def test_a_retried_transaction_returns_its_first_outcome(self):
        for transaction in (self.expected["table_transaction"], self.expected["log_transaction"]):
            retried = self.nodes[2].ask("POST", "/v1/txn/bank", **transaction["request"])
            self.assertEqual(retried.status, 200, retried)
            self.assertEqual(*([(result["etag"], result["value"]) for result in response["results"]]
                               for response in (retried.json(), transaction["response"])))

    def test_a_counter_continues(self):
        self.assert_stored(self.nodes[2], "jobs", "counter")
        self.assertEqual(self.nodes[2].call("POST", "/v1/kv/jobs/counter?add=1"), 43)

    def test_an_etag_matches_once_and_the_next_one_is_higher(self):
        node = self.nodes[2]
        self.assert_stored(node, "jobs", "revised")
        [stored] = self.strong_keys("jobs")["revised"]
        written = node.put("revised", b"new", bucket="jobs", If_Match=stored["etag"])
        self.assertEqual(written.status, 204, written)
        self.assertGreater(written.headers["etag"], stored["etag"])
        self.assertEqual(node.put("revised", b"again", bucket="jobs", If_Match=stored["etag"]).status, 412)

    def test_a_lock_passes_from_its_holder_to_its_waiter_and_then_gets_a_higher_token(self):
        node, worker = self.nodes[2], self.client(self.nodes[2], "worker")
        queue = self.expected["lock"]

        def fenced_write(role):
            fence = f"lock=nightly;token={queue[role]['token']}"
            return worker.put("report", b"v", bucket="jobs", If_Fence=fence).status

        for role, other, waiters in (("holder", "waiter", 1), ("waiter", "holder", 0)):
            lock, lease = node.call("GET", "/v1/locks/jobs/nightly"), f"/v1/leases/jobs/{queue[role]['lease']}"
            self.assertEqual({name: lock[name] for name in ("lease", "token", "waiters")},
                             {**queue[role], "waiters": waiters})
            self.assertIn(fenced_write(role), (201, 204))
            self.assertEqual(fenced_write(other), 412)
            self.assert_stored(node, "jobs", role)
            self.assertEqual(worker.ask("PUT", lease).status, 200)  # allowed because this user created it
            self.assertEqual(worker.ask("DELETE", lease).status, 204)
            self.assertEqual(node.get(role, "jobs").status, 404)

        lease = node.call("POST", "/v1/leases/jobs", {"ttl": 600})["lease"]
        granted = node.ask("POST", "/v1/locks/jobs/nightly", json.dumps({"lease": lease}))
        self.assertEqual(granted.status, 200, granted)
        self.assertNotIn(lease, [each["lease"] for each in queue.values()])
        self.assertGreater(granted.json()["token"], queue["waiter"]["token"])
