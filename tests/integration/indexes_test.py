#!/usr/bin/env python3
"""Indexes and queries on real nodes: failures during a build, roles, expiry, truncation, backups, the commands and
bad input."""
import json

from backup_fixture import BackupTest
from cluster import ClusterTest, main, run_ouro, wait_until

RECENT = {"fields": ["customer", "-at"]}


def orders(numbers):
    return {f"o{at:05}": {"customer": f"c{at % 5}", "at": at} for at in numbers}


def latest(stored, customer):
    """What the index RECENT must list for a customer."""
    return sorted((key for key, order in stored.items() if order["customer"] == customer),
                  key=lambda key: -stored[key]["at"])


def ok(node, method, path, body=None):
    response = node.ask(method, path, None if body is None else json.dumps(body))
    assert response.status < 300, (method, path, response)
    return response.json() if response.body else None


def store(node, bucket, documents, **options):
    operations = [{"op": "put", "bucket": bucket, "key": key, "value": json.dumps(document), **options}
                  for key, document in documents.items()]
    for first in range(0, len(operations), 1000):
        results = ok(node, "POST", "/v1/batch", {"ops": operations[first:first + 1000]})["results"]
        assert all(result["status"] < 300 for result in results), [each for each in results if "code" in each][:3]


def wait_until_ready(node, path):
    wait_until(lambda: node.ask("GET", f"/v1/indexes/{path}").json().get("state") == "ready", 90, f"{path} is ready")


def create(node, path, definition=RECENT):
    ok(node, "PUT", f"/v1/indexes/{path}", definition)
    wait_until_ready(node, path)


def query(node, path, parameters="", **body):
    """One response. A retryable error, as just after a node's start, is retried."""
    responses = []

    def is_final():
        responses.append(node.ask("POST", f"/v1/query/{path}{parameters}", json.dumps(body)))
        return responses[-1].status not in (503, 504)
    wait_until(is_final, 60, f"{path} can be queried")
    return responses[-1]


def pages(node, path, parameters="", **body):
    while True:
        response = query(node, path, parameters, **body)
        assert response.status == 200, response
        yield (page := response.json())
        if not page["more"]:
            return
        body["cursor"] = page["cursor"]


def keys(node, path, parameters="", **body):
    return [item["key"] for page in pages(node, path, parameters, **body) for item in page["items"]]


def count(node, path, **body):
    return sum(page["count"] for page in pages(node, path, count=True, **body))


class DeadNode(ClusterTest):
    def test_a_build_does_not_wait_for_a_dead_node_which_builds_when_it_returns(self):
        n1, _, n3 = self.cluster.nodes
        stored = orders(range(500))
        store(n1, "orders", stored, consistency="all")
        self.cluster.kill("n3")
        wait_until(lambda: n1.ask("PUT", "/v1/indexes/orders/recent", json.dumps(RECENT)).status < 300, 60,
                   "the other two nodes accept the index")
        wait_until_ready(n1, "orders/recent")
        changes = {"o00000": {"customer": "c1", "at": 9999}, **orders(range(500, 550))}
        store(n1, "orders", changes)
        self.assertEqual(n1.delete("o00001", "orders").status, 204)
        stored.update(changes)
        del stored["o00001"]
        self.assertEqual(keys(n1, "orders/recent", where={"customer": "c1"}), latest(stored, "c1"))

        self.cluster.start_node("n3")
        wait_until(lambda: n3.ask("POST", "/v1/query/orders/recent?consistency=all", "{}").status == 200, 90,
                   "n3 has built the index")
        self.cluster.kill("n1")  # so that n3 is in every quorum
        for customer in ("c0", "c1"):
            self.assertEqual(keys(n3, "orders/recent", where={"customer": customer}), latest(stored, customer))


class CrashDuringBuild(ClusterTest):
    size = 1

    def test_a_build_resumes_after_kill_9_and_includes_the_writes_made_meanwhile(self):
        node, stored = self.cluster.nodes[0], orders(range(40_000))
        store(node, "orders", stored)
        for attempt in range(8):  # the build may end before it is seen in progress
            path = f"orders/recent{attempt}"
            ok(node, "PUT", f"/v1/indexes/{path}", RECENT)
            wait_until(lambda: ok(node, "GET", f"/v1/indexes/{path}")["percent"] > 0, 60, "the build begins")
            changes = {f"o{at:05}": {"customer": "c0", "at": -at - attempt} for at in range(1, 40_000, 4001)}
            store(node, "orders", changes)
            stored.update(changes)
            if (index := ok(node, "GET", f"/v1/indexes/{path}"))["state"] == "building":
                break
        self.cluster.kill_all()
        self.assertEqual((index["state"], index["waiting_for"]), ("building", ["n1"]))
        node, = self.cluster.start().nodes
        wait_until_ready(node, path)
        self.assertEqual(count(node, path), len(stored))
        self.assertEqual(keys(node, path, where={"customer": "c0"}, limit=5000, fields=[]), latest(stored, "c0"))


class Roles(ClusterTest):
    size, secure = 1, True

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.admin = cls.cluster.nodes[0]
        store(cls.admin, "shared", {f"{tenant}/{n}": {"secret": f"{tenant}-{n}"} for tenant in ("t1", "t2")
                                    for n in range(3)})
        create(cls.admin, "shared/by-tenant", {"fields": ["secret"], "delimiter": "/"})
        create(cls.admin, "shared/whole", {"fields": ["secret"]})

    def user(self, name, verbs, **limits):
        ok(self.admin, "PUT", f"/v1/auth/roles/{name}", {"grants": [{"bucket": "shared", "verbs": verbs, **limits}]})
        return self.user_with_role(name)

    def user_with_role(self, name):
        ok(self.admin, "PUT", f"/v1/auth/users/{name}", {"roles": [name]})
        node = self.admin.with_token(ok(self.admin, "POST", "/v1/auth/tokens", {"user": name})["token"])
        self.addCleanup(node.disconnect)
        wait_until(lambda: node.ask("GET", "/v1/auth/whoami").status == 200, 30, "the token is known")
        return node

    def test_a_tenant_queries_only_its_prefix(self):
        tenant = self.user("tenant", ["list", "read"], prefix="t1/")
        for path in ("shared/by-tenant", "shared"):
            self.assertEqual(keys(tenant, path, prefix="t1/", limit=2), ["t1/0", "t1/1", "t1/2"])
            self.assertEqual(count(tenant, path, prefix="t1/"), 3)
            self.assert_problem(query(tenant, path, prefix="t2/"), 403, "forbidden")
        for path in ("shared/whole", "shared"):
            for body in ({}, {"count": True}):
                self.assert_problem(query(tenant, path, **body), 403, "forbidden")
        self.assert_problem(query(tenant, "shared/whole", prefix="t1/"), 400, "bad_body")

    def test_another_tenants_cursor_shows_nothing(self):
        tenant = self.user("borrower", ["list", "read"], prefix="t1/")
        cursor = query(self.admin, "shared/by-tenant", prefix="t2/", limit=1).json()["cursor"]
        self.assert_problem(query(tenant, "shared/by-tenant", prefix="t2/", cursor=cursor), 403, "forbidden")
        self.assert_problem(query(tenant, "shared/by-tenant", prefix="t1/", cursor=cursor), 400, "bad_body")

    def test_only_a_user_who_may_list_the_bucket_sees_oversized_keys(self):
        store(self.admin, "shared", {"t3/big": {"tags": list(range(1001))}})
        self.addCleanup(self.admin.delete, "t3/big", "shared")
        create(self.admin, "shared/tags", {"fields": ["tags"], "delimiter": "/"})
        for node, names in ((self.admin, ["t3/big"]), (self.user("narrow", ["list", "read"], prefix="t1/"), [])):
            self.assertEqual(ok(node, "GET", "/v1/indexes/shared/tags")["oversized"], names)

    def test_a_query_needs_both_list_and_read(self):
        for verb in ("list", "read"):
            self.assert_problem(query(self.user(f"only-{verb}", [verb]), "shared/whole", count=True), 403, "forbidden")

    def test_creating_and_dropping_need_bucket_admin(self):
        writer = self.user("writer", ["read", "write", "delete", "list"])
        owner = self.user("owner", ["bucket_admin"])
        self.assert_problem(writer.ask("PUT", "/v1/indexes/shared/new", json.dumps(RECENT)), 403, "forbidden")
        self.assert_problem(owner.ask("PUT", "/v1/indexes/other/new", json.dumps(RECENT)), 403, "forbidden")
        create(owner, "shared/new")
        self.assertIn("new", [each["name"] for each in ok(writer, "GET", "/v1/indexes/shared")["indexes"]])
        self.assert_problem(writer.ask("DELETE", "/v1/indexes/shared/new"), 403, "forbidden")
        self.assertEqual(owner.ask("DELETE", "/v1/indexes/shared/new").status, 204)

    def test_a_backup_user_declares_and_drops_an_index_only_through_the_backup_routes(self):
        ok(self.admin, "PUT", "/v1/auth/roles/restorer", {"grants": [{"verbs": ["backup"]}]})
        restorer, writer = self.user_with_role("restorer"), self.user("other-writer", ["read", "write"])
        path = "/v1/backup/indexes/shared/restored"
        self.assert_problem(restorer.ask("PUT", "/v1/indexes/shared/restored", json.dumps(RECENT)), 403, "forbidden")
        self.assert_problem(writer.ask("PUT", path, json.dumps(RECENT)), 403, "forbidden")
        self.assertEqual([restorer.ask("PUT", path, json.dumps(RECENT)).status for _ in range(2)], [201, 200])
        wait_until_ready(self.admin, "shared/restored")
        self.assert_problem(writer.ask("DELETE", path), 403, "forbidden")
        self.assertEqual(restorer.ask("DELETE", path).status, 204)
        self.assertEqual(self.admin.ask("GET", "/v1/indexes/shared/restored").status, 404)


class Indexes(ClusterTest):
    def setUp(self):
        self.node = self.cluster.nodes[0]

    def put_index(self, path, definition=RECENT):
        return self.node.ask("PUT", f"/v1/indexes/{path}", json.dumps(definition))

    def ouro(self, *words, code=0):
        done = run_ouro(*words, *self.cluster.cli_flags())
        self.assertEqual(done.returncode, code, (words, done.stdout, done.stderr))
        return (done.stderr if code else done.stdout).decode()

    def test_expired_keys_leave_the_index_and_a_renewed_one_stays(self):
        for kind in ("value", "document"):
            ok(self.node, "PUT", f"/v1/buckets/ttl-{kind}", {"type": kind})
            create(self.node, f"ttl-{kind}/recent")
            store(self.node, f"ttl-{kind}", orders([1]), ttl=3600)
            store(self.node, f"ttl-{kind}", orders([2]), ttl=3)
        store(self.node, "ttl-document", orders([0]), ttl=2)
        renewal = self.node.ask("PATCH", "/v1/kv/ttl-document/o00000?renew=true", json.dumps({"customer": "c0"}),
                                {"Ouro-TTL": "3600"})
        self.assertEqual(renewal.status, 204, renewal)
        for kind, expected in (("value", ["o00001"]), ("document", ["o00000", "o00001"])):
            wait_until(lambda: self.node.get("o00002", f"ttl-{kind}").status == 404, 60, "the key expires")
            self.assertEqual(keys(self.node, f"ttl-{kind}/recent"), expected)

    def test_truncating_keeps_the_definition_and_dropping_the_bucket_removes_it(self):
        store(self.node, "cleared", orders(range(10)))
        create(self.node, "cleared/recent")
        ok(self.node, "PUT", "/v1/buckets/cleared", {"ttl": 3600})
        cursor = query(self.node, "cleared/recent", limit=1).json()["cursor"]
        self.ouro("bucket", "truncate", "cleared", "--yes")
        self.assert_problem(query(self.node, "cleared/recent", cursor=cursor), 410, "cursor_too_old")
        self.assertEqual(keys(self.node, "cleared/recent"), [])
        store(self.node, "cleared", orders([3]))
        self.assertEqual(keys(self.node, "cleared/recent"), ["o00003"])
        self.ouro("bucket", "drop", "cleared", "--yes")
        self.assert_problem(query(self.node, "cleared/recent"), 404, "unknown_index")

    def test_a_cursor_works_on_every_node_until_the_index_is_created_again(self):
        store(self.node, "paged", orders(range(0, 15, 5)))
        create(self.node, "paged/recent")
        cursor = query(self.node, "paged/recent", limit=1).json()["cursor"]
        for node in self.cluster.nodes:
            self.assertEqual(keys(node, "paged/recent", cursor=cursor), ["o00005", "o00000"])
        stream = self.node.ask("POST", "/v1/query/paged/recent", "{}", {"Accept": "application/x-ndjson"})
        self.assertEqual([json.loads(line)["key"] for line in stream.body.splitlines()], ["o00010", "o00005", "o00000"])
        ok(self.node, "DELETE", "/v1/indexes/paged/recent")
        create(self.node, "paged/recent")
        self.assert_problem(query(self.node, "paged/recent", cursor=cursor), 410, "cursor_too_old")

    def test_the_commands_create_show_query_and_drop(self):
        store(self.node, "cli", orders(range(600)))
        self.ouro("index", "create", "cli", "recent", "customer, -at")
        shown = json.loads(self.ouro("index", "show", "cli", "recent", "--json"))
        self.assertEqual((shown["fields"], shown["state"]), (RECENT["fields"], "ready"))
        self.assertRegex(self.ouro("index", "list", "cli"), r"recent .*customer, ?-at .*ready")

        def listed(*words):
            return [json.loads(line)["key"] for line in self.ouro("query", "cli", *words, "--json").splitlines()]
        self.assertEqual(listed("recent", '{"where":{"customer":"c1"}}'), latest(orders(range(600)), "c1"))
        self.assertEqual(listed("recent", '{"where":{"customer":"c1"},"limit":2}'), ["o00596", "o00591"])
        self.assertEqual(len(listed("recent", '{"limit":20000}')), 600)
        self.assertEqual(listed("--scan", '{"where":{"at":{"lt":2}}}'), ["o00000", "o00001"])
        self.assertEqual(self.ouro("query", "cli", "recent", '{"count":true}'), "600\n")
        self.assertIn("JSON", self.ouro("query", "cli", "recent", "{", code=2))
        self.assertIn("recent", self.ouro("query", "cli", "other", "{}", code=3))
        self.ouro("index", "drop", "cli", "recent")
        self.assertEqual(ok(self.node, "GET", "/v1/indexes/cli")["indexes"], [])

    def test_operators_and_totals_work_in_every_kind_of_bucket(self):
        sales = {"a": {"by": "Émile", "total": 0.1, "lines": [{"sku": "x", "n": 1}, {"sku": "y", "n": 2}]},
                 "b": {"by": "ÉMILE", "total": 0.2, "lines": [{"sku": "x", "n": 2}], "error": {"code": 1}}}
        for bucket, properties in {"s1": {}, "s2": {"type": "document"}, "s3": {"conflict": "strong"}}.items():
            ok(self.node, "PUT", f"/v1/buckets/{bucket}", properties)
            wait_until(lambda: self.node.get("a", bucket).status == 404, 30, "the bucket serves")
            store(self.node, bucket, sales)
            for where in ({"error": {"ne": None}}, {"error": {"exists": True}}, {"lines.0.n": {"in": [2, 3]}},
                          {"any": [{"by": "émile"}, {"lines": {"element": {"sku": "x", "n": 2}}}]}):
                self.assertEqual(keys(self.node, bucket, where=where), ["b"], (bucket, where))
            self.assertEqual(query(self.node, bucket, sum="lines.n", group_by="lines.sku").json()["groups"],
                             [{"value": "x", "count": 2, "sum": 3}, {"value": "y", "count": 1, "sum": 2}])
            self.assertEqual(self.ouro("query", bucket, "--scan", '{"sum":"total","max":"total"}', "--json"),
                             '{"count":2,"sum":0.3,"max":0.2}\n')
        self.ouro("index", "create", "s2", "by", "--ignore-case", "by", "by")
        self.assertEqual(self.ouro("query", "s2", "by", '{"where":{"by":"émile"},"group_by":"lines.sku"}').split(),
                         ["GROUP", "COUNT", '"x"', "2", '"y"', "1"])

    def test_a_count_of_large_values_spans_several_rounds(self):
        for n in range(20):
            store(self.node, "heavy", {f"k{n}": {"n": n, "text": "x" * 1_100_000}})
        create(self.node, "heavy/n", {"fields": ["n"]})
        self.assertEqual([count(self.node, "heavy/n"), count(self.node, "heavy", reverse=True)], [20, 20])

    def test_an_oversized_record_is_rejected_but_one_from_before_the_index_is_found(self):
        many, large = {"tags": list(range(1001))}, {"tags": [7], "text": "x" * (1 << 20)}
        store(self.node, "large", {"many": many, "small": {"tags": [7]}})
        store(self.node, "large", {"large": large})
        create(self.node, "large/tags", {"fields": ["tags"]})
        self.assertEqual(keys(self.node, "large/tags", where={"tags": 7}, fields=[]), ["large", "many", "small"])
        self.assertEqual(keys(self.node, "large/tags", where={"tags": 1000}), ["many"])
        self.assert_problem(self.node.put("new", json.dumps(many), bucket="large"), 413, "value_too_large")
        self.assertEqual(self.node.put("larger", json.dumps(large), bucket="large").status, 201)
        wait_until(lambda: ["many"] in [each.get("oversized") for each in ok(self.node, "GET", "/v1/indexes")["indexes"]
                                        if each["bucket"] == "large"], 30, "the oversized key is reported")
        warning = r'index tags of large has oversized keys.*"many"'
        self.assertRegex(self.ouro("index", "show", "large", "tags"), warning)
        self.assertRegex(run_ouro("doctor", *self.cluster.cli_flags()).stdout.decode(), warning)
        self.assertEqual(self.node.get("new", "large").status, 404)
        self.assertEqual(self.node.put("new", json.dumps({"tags": list(range(1000))}), bucket="large").status, 201)
        self.assertEqual(self.node.put("text", "x" * (2 << 20), bucket="large").status, 201)

    def test_too_many_oversized_records_fail_a_query_until_they_are_deleted(self):
        store(self.node, "crowded", {f"big{n}": dict.fromkeys(["tags", "sizes"], list(range(32))) for n in range(1001)},
              consistency="all")
        create(self.node, "crowded/tags", {"fields": ["tags", "sizes"]})
        problem = self.assert_problem(query(self.node, "crowded/tags", where={"tags": 1}), 409, "too_many")
        self.assertIn("big", problem["detail"])
        self.assertEqual(self.node.delete("big0", "crowded", "?consistency=all").status, 204)
        self.assertEqual(count(self.node, "crowded/tags", where={"tags": 1}), 1000)

    def test_bad_definitions_are_rejected(self):
        for definition in ([], {}, {"fields": []}, {"fields": "a"}, {"fields": [1]}, {"fields": [""]},
                           {"fields": ["-"]}, {"fields": ["a\\"]}, {"fields": ["a"], "unique": "yes"},
                           {"fields": ["a"], "delimiter": 1}, {"fields": ["a"], "ignore_case": ["b"]},
                           {"fields": ["a"], "ignore_case": True}):
            with self.subTest(definition):
                self.assert_problem(self.put_index("defined/i", definition), 400, "bad_body")
        self.assert_problem(self.put_index("defined/i", {"fields": list("abcde")}), 422, "refused")
        self.assertEqual([self.put_index(f"defined/i{n}").status for n in (*range(8), 0)], [201] * 8 + [200])
        self.assert_problem(self.put_index("defined/i8"), 422, "refused")
        self.assert_problem(self.put_index("defined/i0", {"fields": ["customer", "at"]}), 409, "exists")
        self.assert_problem(self.node.ask("PUT", "/v1/buckets/defined", '{"type":"set"}'), 422, "refused")
        for method in ("GET", "DELETE"):
            self.assert_problem(self.node.ask(method, "/v1/indexes/defined/i8"), 404, "unknown_index")

    def test_counters_and_sets_have_no_indexes(self):
        for bucket, properties in {"counter": {"type": "counter"}, "set": {"type": "set"}}.items():
            ok(self.node, "PUT", f"/v1/buckets/{bucket}", properties)
            self.assert_problem(self.put_index(f"{bucket}/i"), 409, "wrong_type")
        for bucket in ("counter", "set"):
            self.assert_problem(query(self.node, bucket), 409, "wrong_type")

    def test_bad_queries_are_rejected(self):
        store(self.node, "asked", orders(range(3)))
        create(self.node, "asked/recent")
        cursor = query(self.node, "asked/recent", limit=1).json()["cursor"]
        for body in ({"sort": "at"}, {"where": []}, {"where": {"at": [1]}}, {"where": {"at": {"in": 1}}},
                     {"where": {"at": {"gt": {}}}}, {"where": {"at": {"prefix": 1}}}, {"prefix": "o"}, {"limit": 0},
                     {"limit": "1"}, {"fields": "at"}, {"reverse": 1}, {"count": True, "limit": 1}, {"cursor": "?"},
                     {"cursor": cursor[:-4]}, {"cursor": cursor, "reverse": True},
                     {"cursor": cursor, "where": {"customer": "c0"}}, {"where": {f"f{n}": n for n in range(33)}}):
            with self.subTest(body):
                self.assert_problem(query(self.node, "asked/recent", **body), 400, "bad_body")
        for text in ("{", "[]", b'{"where":{"a":"\xff"}}', '{"where":' * 5000):
            self.assert_problem(self.node.ask("POST", "/v1/query/asked/recent", text), 400, "bad_body")
        self.assertIn(query(self.alone(self.node), "asked/recent", where={"a": "x" * 65536}).status, (400, 413))
        self.assertIn("recent", self.assert_problem(query(self.node, "asked/resent"), 404, "unknown_index")["detail"])


class Backups(BackupTest):
    def test_a_restore_brings_back_the_indexes_also_under_another_name_and_with_an_oversized_record(self):
        (source, from_source), (target, to_target) = self.single_node("source"), self.single_node("target")
        stored, destination = orders(range(200)), self.root / "backups"
        store(source, "orders", {**stored, "wide": {"customer": "wide", "at": list(range(1001))}})
        create(source, "orders/recent")
        create(source, "orders/tenants", {"fields": ["at"], "delimiter": "0", "ignore_case": ["at"]})
        self.backup("create", destination, *from_source)
        self.backup("restore", destination, *to_target)
        self.backup("restore", destination, "--bucket", "orders", "--as", "copy", *to_target)
        create(source, "orders/later", {"fields": ["total"]})
        replaced = run_ouro("backup", "restore", destination, "--yes", *from_source)
        self.assertEqual(replaced.returncode, 0, replaced.stderr)
        self.assertRegex(replaced.stderr.decode(), r'warning: dropping an index of bucket orders.*"later"')
        for node, bucket in ((target, "orders"), (target, "copy"), (source, "orders")):
            wait_until_ready(node, f"{bucket}/recent")
            self.assertEqual(keys(node, f"{bucket}/recent", where={"customer": "c2"}), latest(stored, "c2"))
            self.assertEqual(keys(node, f"{bucket}/recent", where={"customer": "wide"}), ["wide"])
            tenants = ok(node, "GET", f"/v1/indexes/{bucket}/tenants")
            self.assertEqual((tenants["delimiter"], tenants["ignore_case"]), ("0", ["at"]))


if __name__ == "__main__":
    main()
