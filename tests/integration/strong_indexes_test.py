#!/usr/bin/env python3
"""Indexes, unique values and updates by query in strong buckets, on real nodes."""
import concurrent.futures
import json
from decimal import Decimal

from audit_test import Audited, hashed
from backup_fixture import BackupTest
from cluster import ClusterTest, main, run_ouro, wait_until
from indexes_test import count, create, keys, latest, ok, orders, pages, query, store
from python_client import ouro

EMAIL = {"fields": ["email"], "unique": True, "prefix": "user/", "ignore_case": ["email"]}
QUEUE = {"fields": ["state", "at"]}


def create_bucket(node, bucket, documents, shards=2):
    ok(node, "PUT", f"/v1/buckets/{bucket}", {"conflict": "strong", "shards": shards})
    store(node, bucket, documents)


def jobs(number):
    return {f"job/{at:03}": {"state": "new", "at": at} for at in range(number)}


def users(number):
    return {f"user/{at}": {"email": f"u{at}@example.com", "phone": at, "badge": at} for at in range(number)}


def put(node, path, document):
    return node.ask("PUT", f"/v1/kv/{path}", json.dumps(document))


def update(node, path, **body):
    return node.ask("POST", f"/v1/update/{path}", json.dumps(body))


def changed(response):
    assert response.status == 200 and not response.json()["unknown"], response
    return [item["key"] for item in response.json()["items"]]


def in_parallel(nodes, work):
    """The results of work(node, number), twice on each node."""
    def run(node, number):
        try:
            return work(node, number)
        finally:
            node.disconnect()
    with concurrent.futures.ThreadPoolExecutor(2 * len(nodes)) as pool:
        return list(pool.map(run, [node.clone() for node in nodes * 2], range(2 * len(nodes))))


def claim_all(nodes, path):
    """The keys that concurrent workers were given, in order and with any repetitions."""
    def work(node, worker):
        claimed, more = [], True
        while more:
            response = update(node, f"{path}?timeout=20000", where={"state": "new"}, patch={"state": f"w{worker}"})
            claimed, more = claimed + changed(response), response.json()["more"]
        return claimed
    return sorted(sum(in_parallel(nodes, work), []))


class ThreeNodes(ClusterTest):
    def setUp(self):
        self.node = self.cluster.nodes[0]

    def command(self, code, *arguments):
        done = run_ouro(*arguments, *self.cluster.cli_flags())
        self.assertEqual(done.returncode, code, (arguments, done.stdout, done.stderr))
        return (done.stdout + done.stderr).decode()

    def test_a_query_merges_the_shards_and_follows_each_write(self):
        stored = orders(range(60))
        create_bucket(self.node, "orders", stored, shards=4)
        create(self.node, "orders/recent")
        self.node.delete("o00002", "orders")
        del stored["o00002"]
        stored["o00000"] = {"customer": "c2", "at": 30.5}
        put(self.node, "orders/o00000", stored["o00000"])
        for node in self.cluster.nodes:
            self.assertEqual(keys(node, "orders/recent", where={"customer": "c2"}, limit=5), latest(stored, "c2"))
        self.assertEqual(keys(self.node, "orders/recent", where={"customer": {"in": ["c1", "c3"]}}, limit=7,
                              reverse=True), (latest(stored, "c1") + latest(stored, "c3"))[::-1])
        self.assertEqual(sum(page["sum"] for page in pages(self.node, "orders/recent", sum="at")),
                         sum(order["at"] for order in stored.values()))

    def test_the_pages_of_a_snapshot_ignore_later_writes_with_and_without_an_index(self):
        create_bucket(self.node, "cut", {})
        create(self.node, "cut/queue", QUEUE)
        where = {"state": "new", "at": {"ne": 3}}
        for path, reverse in (("cut/queue", False), ("cut/queue", True), ("cut", False), ("cut", True)):
            store(self.node, "cut", jobs(20))
            rest = pages(self.node, path, "?snapshot=1", where=where, limit=3, reverse=reverse)
            first = next(rest)
            store(self.node, "cut", dict.fromkeys(jobs(20), {"state": "done"}))
            self.assertEqual([item["key"] for page in (first, *rest) for item in page["items"]],
                             sorted(jobs(20).keys() - {"job/003"}, reverse=reverse), path)

    def test_one_key_at_a_time_has_a_unique_value(self):
        create_bucket(self.node, "accounts", users(2), shards=4)
        create(self.node, "accounts/email", EMAIL)
        rivals = in_parallel(self.cluster.nodes, lambda node, at: put(node, f"accounts/user/r{at}", {"email": "x"}))
        self.assertEqual(sorted(each.status for each in rivals), [201] + [409] * 5, rivals)
        taken = put(self.node, "accounts/user/new", {"email": "U0@example.com"})
        self.assert_problem(taken, 409, "unique_violation")
        self.assertIn("email", taken.json()["detail"])
        self.assertNotIn("user/0", taken.json()["detail"])
        store(self.node, "accounts", {"guest/0": {"email": "x"}, "user/a": {}, "user/b": {"email": None}})
        ok(self.node, "POST", "/v1/txn/accounts", {"then": [
            {"op": "put", "key": f"user/{at}", "value": json.dumps(users(2)[f"user/{1 - at}"])} for at in (0, 1)]})
        self.assertEqual(changed(update(self.node, "accounts/email", where={"email": "U0@EXAMPLE.com"}, delete=True)),
                         ["user/1"])
        self.assertEqual(put(self.node, "accounts/user/new", {"email": "U0@example.com"}).status, 201)

    def test_duplicates_fail_an_index_and_the_commands_name_them(self):
        create_bucket(self.node, "twins", {**users(3), "user/twin": {"email": "u1@example.com"}})
        creation = "index", "create", "twins", "email", "email", "--unique", "--prefix", "user/"
        self.assertIn('"user/twin"', self.command(4, *creation))
        status = ok(self.node, "GET", "/v1/indexes/twins/email")
        self.assertEqual((status["state"], sorted(status["duplicates"])), ("failed", ["user/1", "user/twin"]))
        self.assert_problem(query(self.node, "twins/email"), 409, "index_failed")
        self.assertIn(b"email of twins has failed", run_ouro("doctor", *self.cluster.cli_flags()).stdout)
        self.node.delete("user/twin", "twins")
        self.command(0, "index", "drop", "twins", "email")
        self.command(0, *creation)
        self.assertIn('(unique) (keys under "user/")', self.command(0, "index", "list", "twins"))
        self.assertRegex(self.command(1, "update", "twins", "email", '{"patch":{"email":"a"},"limit":2}'),
                         "^user/0\t.*\n.*stopped")
        for code in (0, 3):
            self.command(code, "update", "twins", "email", '{"where":{"email":"a"},"delete":true}')
        self.assertEqual(self.command(0, "query", "twins", "email", '{"count":true}', "--snapshot"), "2\n")

    def test_an_update_returns_its_keys_in_index_order_and_workers_never_share_one(self):
        create_bucket(self.node, "jobs", jobs(30))
        create(self.node, "jobs/queue", QUEUE)
        result = update(self.node, "jobs/queue", where={"at": {"gt": 4}}, patch={"state": "held"}).json()
        etag = self.node.get("job/005", "jobs").headers["etag"].strip('"')
        self.assertEqual(result, {"items": [{"key": "job/005", "etag": etag, "document": {"state": "held", "at": 5}}],
                                  "unknown": [], "more": True})
        self.assertEqual(changed(update(self.node, "jobs/queue", delete=True, reverse=True, limit=2)),
                         ["job/029", "job/028"])
        self.assertEqual(claim_all(self.cluster.nodes, "jobs/queue"), sorted(jobs(28).keys() - {"job/005"}))

    def test_the_python_client_keeps_numbers_exact(self):
        exact = Decimal("0.10000000000000000001")
        with ouro.Client(f"127.0.0.1:{self.node.port}") as client:
            bucket = client.create_bucket("exact", conflict="strong")
            for key, value in {"a": f'{{"n":{exact},"m":1}}', "b": '{"n":0.1,"m":1}', "c": "text"}.items():
                bucket.put(key, value)
            self.assertEqual(bucket.transact([ouro.Compare.where(key, {"n": {"in": [exact]}}) for key in "abcd"])
                             .compared, (True, False, False, False))
            self.assertRaisesRegex(ouro.NotApplied, "index_failed", bucket.create_index, "m", ["m"], unique=True)
            self.assertTrue(bucket.create_index("n", ["n"], unique=True).unique)
            partial = bucket.update_where("n", {}, {"n": 7}, limit=2)
            self.assertEqual((len(partial.items), partial.more, partial.stopped.code), (1, True, "unique_violation"))
            self.assertEqual([item.key for item in bucket.delete_where("n", {"n": exact}).items], [b"a"])
            self.assertEqual(bucket.count("n", snapshot=True), 1)

    def test_bad_requests_change_nothing(self):
        node = self.node
        create_bucket(node, "strict", jobs(2), shards=1)
        create(node, "strict/queue", QUEUE)
        for body in ({}, {"delete": False}, {"delete": 1}, {"patch": None}, {"patch": "{}"}, {"patch": []},
                     *({"delete": True, **more} for more in (
                         {"patch": {}}, {"limit": 0}, {"limit": 129}, {"limit": "1"}, {"were": {}}, {"where": None},
                         {"where": {"at": {"near": 1}}}, {"cursor": ""}, {"prefix": "other/"}, {"reverse": 1}))):
            with self.subTest(body):
                self.assert_problem(update(node, "strict/queue", **body), 400, "bad_body")
        for text in ("", "[]", "{", '{"delete":true,"where":{"at":9},"where":{}}'):
            self.assert_problem(node.ask("POST", "/v1/update/strict/queue", text), 400, "bad_body")
        self.assert_problem(node.ask("POST", "/v1/update/strict/queue", '{"delete":true}', {"Idempotency-Key": "k"}),
                            400, "unsupported_field")
        self.assert_problem(update(node, "strict/absent", delete=True), 404, "unknown_index")
        self.assert_problem(query(node, "strict/queue", "?r=1"), 400, "bad_parameter")
        for more in ({"where": 1}, {"op": "<"}, {"field": "at"}, {"exists": True}, {"where": {"at": [1]}}):
            body = json.dumps({"compare": [{"key": "k", "where": {}, **more}]})
            self.assert_problem(node.ask("POST", "/v1/txn/strict", body), 400, "bad_body")
        self.assertEqual(count(node, "strict/queue"), 2)

    def test_an_eventual_bucket_rejects_what_needs_a_strong_one(self):
        self.assert_problem(self.node.ask("PUT", "/v1/indexes/loose/email", json.dumps(EMAIL)), 409, "wrong_type")
        self.assert_problem(update(self.node, "loose/email", delete=True), 409, "wrong_type")
        self.assert_problem(query(self.node, "loose", "?snapshot=1"), 400, "cas_needs_strong")

    def test_indexes_and_unique_values_survive_a_doubling(self):
        create_bucket(self.node, "grown", users(20), shards=1)
        create(self.node, "grown/email", EMAIL)
        ok(self.node, "PUT", "/v1/buckets/grown", {"conflict": "strong", "shards": 2})
        wait_until(lambda: [shard["state"] for shard in ok(self.node, "GET", "/v1/shards/grown")["shards"]] ==
                   ["ok"] * 2, 60, "the bucket has grown")
        self.assertCountEqual(keys(self.node, "grown/email", limit=7), users(20))
        for user in users(20).values():
            self.assert_problem(put(self.node, "grown/user/new", user), 409, "unique_violation")


class DeadMember(ClusterTest):
    def test_everything_works_with_a_majority_and_nothing_is_reported_without_one(self):
        node = self.cluster.nodes[0]
        create_bucket(node, "app", {**users(10), **jobs(12)}, shards=4)
        self.cluster.kill("n3")
        wait_until(lambda: node.ask("PUT", "/v1/indexes/app/email", json.dumps(EMAIL)).status < 300, 60,
                   "the metadata has a leader")
        create(node, "app/email", EMAIL)
        create(node, "app/queue", {**QUEUE, "prefix": "job/"})
        for user in users(10).values():
            self.assert_problem(put(node, "app/user/new", user), 409, "unique_violation")
        self.assertEqual(claim_all(self.cluster.others("n3"), "app/queue"), sorted(jobs(12)))

        self.cluster.kill("n2")
        refused = update(node, "app/queue?timeout=500", delete=True)
        self.assertEqual((refused.status // 100, refused.json()["indeterminate"]), (5, False), refused)
        self.cluster.start_node("n3")
        self.assertEqual(count(self.cluster.node("n3"), "app/queue", where={"state": {"prefix": "w"}}), 12)


class Access(Audited):
    def test_an_update_needs_the_grants_of_its_query_and_its_write_and_is_audited_by_key(self):
        self.start()
        create_bucket(self.admin, "strong", {**jobs(3), **users(1)})
        create(self.admin, "strong/queue", {**QUEUE, "prefix": "job/"})
        create(self.admin, "strong/all", QUEUE)

        def user(*verbs):
            grants = [{"bucket": "strong", "prefix": "job/", "verbs": verbs}]
            return self.as_user(self.add_user("-".join(verbs), grants)["token"])
        worker, blind = user("list", "read", "write"), user("list", "write")
        for lacking in (blind, user("list", "read", "delete"), user("read", "write")):
            self.expect(403, update(lacking, "strong/queue", patch={}))
        self.expect(403, blind.ask("POST", "/v1/txn/strong", '{"compare":[{"key":"job/000","where":{}}]}'))
        self.expect(403, update(worker, "strong/queue", delete=True))
        self.expect(403, update(worker, "strong/all", patch={}))
        self.expect(400, query(worker, "strong/all", prefix="job/"))
        self.assertEqual(keys(worker, "strong/queue"), sorted(jobs(3)))
        self.assertEqual(changed(update(worker, "strong/queue", patch={"at": -1})), ["job/000"])

        ok(self.admin, "PUT", "/v1/indexes/strong/state", {"fields": ["state"], "unique": True})
        wait_until(lambda: ok(worker, "GET", "/v1/indexes/strong/state")["state"] == "failed", 60, "it has failed")
        self.assertEqual(ok(worker, "GET", "/v1/indexes/strong/state")["duplicates"], [])
        request = self.succeed("POST", "/v1/update/strong/queue", {"delete": True, "limit": 2})
        self.assertEqual([(each["verb"], each["key_sha256"]) for each in self.final_records()[request]
                          if "key_sha256" in each], [("delete", hashed(key)) for key in jobs(2)])


class Backups(BackupTest):
    def test_unique_indexes_hold_as_soon_as_a_restore_ends(self):
        (node, flags), destination = self.single_node("only"), self.root / "backups"
        create_bucket(node, "app", users(100), shards=1)
        for field in ("email", "phone", "badge"):  # more unique values than one transaction may write
            create(node, f"app/{field}", {"fields": [field], "unique": True, "prefix": "user/"})
        before = ok(node, "GET", "/v1/indexes/app")
        self.backup("create", destination, *flags)
        for bucket, options in (("copy", ["--as", "copy"]), ("app", []), ("app", ["--prefix", "user/"])):
            node.delete("user/7", "app")
            self.backup("restore", destination, "--bucket", "app", "--yes", *options, *flags)
            self.assertEqual(ok(node, "GET", f"/v1/indexes/{bucket}"), before)
            self.assertEqual(put(node, f"{bucket}/user/new", {"phone": 7}).status, 409)
            self.assertEqual(count(node, f"{bucket}/email"), 100)

    def test_keys_that_a_unique_index_cannot_check_are_restored_and_named(self):
        (node, flags), destination = self.single_node("only"), self.root / "backups"
        values = {"user/mark": '\ufeff{"email":"a"}'.encode(), "user/object": b'{"email":{"at":"a"}}'}
        create_bucket(node, "app", {})
        for key, value in values.items():
            node.ask("PUT", f"/v1/kv/app/{key}", value)
        create(node, "app/email", EMAIL)
        self.backup("create", destination, *flags)
        for options in ([], ["--prefix", "user/"]):
            for key, value in values.items():
                node.delete(key, "app")
                self.assertEqual(node.ask("PUT", f"/v1/kv/app/{key}", value).json()["code"], "not_a_document")
            self.assertNotIn("unchecked", ok(node, "GET", "/v1/indexes/app/email"))
            self.backup("restore", destination, "--bucket", "app", "--yes", *options, *flags)
            self.assertEqual(ok(node, "GET", "/v1/indexes/app/email")["unchecked"], list(values))
        self.assertIn(b'"user/mark", "user/object"', run_ouro("doctor", *flags).stdout)


if __name__ == "__main__":
    main()
