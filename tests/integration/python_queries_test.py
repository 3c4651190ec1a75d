#!/usr/bin/env python3
"""Indexes and queries in both Python clients: their requests to a mock, and their results on real nodes."""
import asyncio
import http.server
import json
import sys
import threading
import unittest
from decimal import Decimal

from cluster import ClusterTest, main
from example_programs import documented, run
from python_client import SOURCES, ouro
from python_types_test import MockNode, problem

from ouro import Op


def ok(**document):
    return 200, {}, json.dumps(document)


def page(keys, cursor=""):
    return ok(items=[{"key": key, "document": {}} for key in keys], more=bool(cursor), cursor=cursor)


def progress(state, percent):
    return ok(name="i", fields=["a"], state=state, percent=percent, waiting_for=["n2"] if percent < 100 else [])


class Requests(unittest.TestCase):
    def setUp(self):
        server = http.server.HTTPServer(("127.0.0.1", 0), MockNode)
        self.seen, self.responses = server.seen, server.responses = [], []
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.client = ouro.Client(f"127.0.0.1:{server.server_port}", discover=False, attempt_timeout=30)
        self.bucket = self.client.bucket("b")

    def bodies(self):
        return [json.loads(each.body) for each in self.seen]

    def test_short_and_empty_pages_are_continued_up_to_the_limit(self):
        self.responses += [page("a", "1"), page("", "2"), page("bc", "3")]
        where = {"n": {"gt": 1}}
        query = self.bucket.query("i", where, limit=3, fields=[])
        where["n"]["gt"] = 2
        self.assertEqual(([match.key for match in query], query.cursor, query.more), ([b"a", b"b", b"c"], "3", True))
        same = {"where": {"n": {"gt": 1}}, "fields": []}
        self.assertEqual(self.bodies(), [{**same, "limit": 3}, {**same, "limit": 2, "cursor": "1"},
                                         {**same, "limit": 2, "cursor": "2"}])

    def test_a_query_continues_after_an_error_and_waits_for_a_build(self):
        self.responses += [problem(503, "index_building", retryable=True), page("a", "1"), problem(409, "too_many"),
                           page("b")]
        query = self.bucket.query("i")
        self.assertEqual(next(query).key, b"a")
        self.assertRaisesRegex(ouro.NotApplied, "too_many", next, query)
        self.assertEqual(([match.key for match in query], self.bodies()[-1]["cursor"]), ([b"b"], "1"))

    def test_an_update_is_retried_after_a_refusal_but_not_after_an_unknown_outcome(self):
        self.responses += [problem(429, "rate_limited"), problem(504, "timeout", retryable=True)]
        self.assertRaises(ouro.OutcomeUnknown, self.bucket.update_where, "i", {}, {"a": 1})
        self.assertRaises(ValueError, self.bucket.update_where, "i", {}, '{},"limit":9')
        self.assertRaises(TypeError, self.bucket.delete_where, "i", None)
        self.assertEqual([each.headers["Idempotency-Key"] for each in self.seen], [None, None])

    def test_a_count_adds_its_pages(self):
        self.responses += [ok(count=5, more=True, cursor="1"), ok(count=2, more=False)]
        self.assertEqual(self.bucket.count("i"), 7)
        self.assertEqual(self.bodies(), [{"count": True}, {"count": True, "cursor": "1"}])

    def test_totals_of_pages_are_added_exactly(self):
        one, true = {"value": 1, "count": 1, "sum": 0.1}, {"value": True, "count": 1, "sum": 2}
        self.responses += [ok(count=1, sum=0.1, min=None, max="a", groups=[one], more=True, cursor="1"),
                           ok(count=2, sum=10**40, min=7, max=9, groups=[true, one], more=False)]
        groups = ouro.Totals(1, 2, value=True), ouro.Totals(2, Decimal("0.2"), value=1)
        self.assertEqual(self.bucket.aggregate("i", sum="n", min="a", max="a", group_by="g"),
                         ouro.Totals(3, Decimal(f"{10**40}.1"), 7, "a", groups=groups))

    def test_the_groups_of_all_pages_are_bounded(self):
        self.responses += [ok(count=1, groups=[{"value": first + n, "count": 1} for n in range(1000)], more=True,
                              cursor="1") for first in (0, 1)]
        self.assertRaisesRegex(ouro.NotApplied, "^too_many", self.bucket.aggregate, "i", group_by="g")

    def test_nodes_that_a_page_missed_are_reported(self):
        missed = {"Ouro-Missed": "n3, n6"}
        self.responses += [(200, missed, page("a", "1")[2]), page("b"), (200, missed, ok(count=1, more=False)[2])]
        query = self.bucket.query(None)
        self.assertEqual((query.missed, len(list(query)), query.missed), ("", 2, "n3, n6"))
        with self.assertLogs("ouro", "WARNING") as logs:
            self.assertEqual(self.bucket.count(None), 1)
        self.assertIn("n3, n6", logs.output[0])

    def test_a_delete_logs_that_its_value_can_return(self):
        self.responses += [(204, {}, ""), (204, {"Ouro-May-Return": "true"}, "")]
        with self.assertNoLogs("ouro", "WARNING"):
            self.bucket.delete("k")
        with self.assertLogs("ouro", "WARNING") as logs:
            self.assertIsNone(self.bucket.delete("k"))
        self.assertIn("deleted from b can return", logs.output[0])

    def test_a_write_logs_that_what_it_removed_can_return(self):
        for name, method, value in ("p", "patch", {"a": None}), ("q", "put_json", {}), ("r", "remove_members", ["a"]):
            self.responses += [(204, {}, ""), (204, {"Ouro-May-Return": "true"}, "")]
            write = getattr(self.client.bucket(name), method)
            with self.assertNoLogs("ouro", "WARNING"):
                write("k", value)
            with self.assertLogs("ouro", "WARNING") as logs:
                write("k", value)
            self.assertIn(f"removed in {name} can return", logs.output[0])

    def test_a_failure_after_an_index_was_created_does_not_claim_that_nothing_changed(self):
        self.responses += [ok(), problem(401, "unauthenticated")]
        self.assertRaisesRegex(ouro.OutcomeUnknown, "^unauthenticated.*was created",
                               self.bucket.create_index, "i", ["a"])

    def test_creating_an_index_outlasts_another_change_and_waits_unless_told_not_to(self):
        self.responses += [problem(409, "busy"), ok(), progress("building", 40), progress("ready", 100)]
        self.assertTrue(self.bucket.create_index("i", ["a"]).ready)
        self.responses += [ok(), progress("building", 40)]
        self.assertEqual(self.bucket.create_index("i", ["a"], wait=0),
                         ouro.Index("i", ("a",), "", "building", 40, ("n2",)))

    def test_a_mistaken_argument_sends_nothing(self):
        self.assertRaises(TypeError, self.bucket.create_index, "i", "email")
        self.assertRaises(TypeError, self.bucket.query, "i", fields="total")
        self.assertRaises(TypeError, self.bucket.query, "i", '{"a": 1}')
        self.assertRaises(ValueError, self.bucket.count, "i", {"a": float("inf")})
        self.assertRaises(ValueError, self.bucket.query, "i", prefix=b"\xff/")
        for name in ("", ".", ".."):
            self.assertRaises(ValueError, self.bucket.query, name)
            self.assertRaises(ValueError, self.bucket.drop_index, name)
        self.assertEqual(self.seen, [])


class Queries(ClusterTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.address = f"127.0.0.1:{cls.cluster.nodes[0].port}"
        cls.client = ouro.Client(cls.address)
        cls.addClassCleanup(cls.client.close)
        cls.sales = cls.client.create_bucket("sales", type="document")
        cls.sales.batch(Op.put_json(f"s{at:02}", {"customer": ["ann", "bob"][at % 2], "at": at, "total": at / 2})
                        for at in range(20))
        cls.index = cls.sales.create_index("recent", ["customer", "-at"])

    def test_an_index_is_created_once_listed_and_dropped(self):
        self.assertEqual(self.index, ouro.Index("recent", ("customer", "-at"), "", "ready", 100, ()))
        bucket = self.client.bucket("lifecycle")
        created = bucket.create_index("i", ["a"], delimiter="/")
        self.assertEqual((created.delimiter, bucket.create_index("i", ["a"], delimiter="/")), ("/", created))
        self.assertEqual((bucket.get_index("i"), bucket.list_indexes()), (created, [created]))
        self.assertRaisesRegex(ouro.NotApplied, "^exists", bucket.create_index, "i", ["b"])
        for _ in range(2):
            bucket.drop_index("i")
        self.assertEqual(bucket.list_indexes(), [])
        self.assertRaisesRegex(ouro.NotApplied, "^unknown_index", bucket.get_index, "i")
        self.assertRaisesRegex(ouro.NotApplied, "^unknown_index", list, bucket.query("i"))

    def test_a_query_filters_orders_and_projects(self):
        where = {"customer": "ann", "at": {"gte": 14}}
        self.assertEqual([(match.key, match.document) for match in self.sales.query("recent", where, fields=["total"])],
                         [(b"s18", {"total": 9}), (b"s16", {"total": 8}), (b"s14", {"total": 7})])
        first = next(self.sales.query("recent", where, reverse=True, consistency="all"))
        stored, = self.sales.get("s14").values
        self.assertEqual(first, ouro.Match(b"s14", stored.json(), stored.etag, 1))
        self.assertEqual((self.sales.count("recent", where), self.sales.count("recent")), (3, 20))

    def test_a_cursor_continues_after_the_limit_and_only_in_its_query(self):
        first = self.sales.query("recent", {"customer": "bob"}, limit=7, page_size=3)
        self.assertEqual([match.document["at"] for match in first], [19, 17, 15, 13, 11, 9, 7])
        rest = self.sales.query("recent", {"customer": "bob"}, cursor=first.cursor)
        self.assertEqual(([match.document["at"] for match in rest], rest.more, rest.cursor), ([5, 3, 1], False, ""))
        self.assertRaisesRegex(ouro.NotApplied, "^bad_body", list,
                               self.sales.query("recent", {"customer": "ann"}, cursor=first.cursor))

    def test_a_prefix_selects_a_tenant_and_keys_may_be_any_bytes(self):
        bucket = self.client.bucket("tenants")
        bucket.create_index("by-n", ["n"], delimiter="/")
        for key in (b"t1/\xff", b"t2/a"):
            bucket.put_json(key, {"n": 1})
        for prefix, key in (("t1/", b"t1/\xff"), (b"t2/", b"t2/a")):
            self.assertEqual([match.key for match in bucket.query("by-n", {"n": 1}, prefix=prefix)], [key])

    def test_an_integer_too_long_for_python_does_not_block_a_query(self):
        bucket, digits = self.client.bucket("long-numbers"), "9" * 5000
        bucket.put("a", f'{{"n":{digits}}}')
        bucket.put_json("b", {"n": 1})
        long, short = (match.document["n"] for match in bucket.query(None))
        self.assertEqual((long, short, type(short)), (Decimal(digits), 1, int))

    def test_an_aggregation_takes_and_returns_exact_numbers(self):
        prices = self.client.bucket("prices")
        self.assertEqual(prices.create_index("name", ["name"], ignore_case=["name"]).ignore_case, ("name",))
        for cents in (93, 94):
            prices.put(str(cents), f'{{"name":"Tea","price":90071992547409.{cents}}}')
        where = {"name": {"in": {"TEA"}}, "price": {"ne": Decimal("90071992547409.94")}}
        self.assertEqual(prices.aggregate("name", where, sum="price"), ouro.Totals(1, Decimal("90071992547409.93")))

    def test_a_strong_bucket_is_queried_without_an_index(self):
        bucket = self.client.create_bucket("exact", conflict="strong")
        bucket.batch(Op.put_json(f"{kind}/{n}", {"n": n}) for kind in "ab" for n in range(4))
        self.assertEqual([match.key for match in bucket.query(None, {"n": {"gt": 1}}, prefix="a/", page_size=1)],
                         [b"a/2", b"a/3"])
        self.assertEqual(bucket.count(None, {"n": 0}), 2)

    def test_asyncio_has_the_same_operations(self):
        async def check():
            async with ouro.AsyncClient(self.address) as client:
                sales = client.bucket("sales")
                index = await sales.create_index("by-total", ["total"])
                self.assertEqual((index.ready, await sales.get_index("by-total")), (True, index))
                first = sales.query("by-total", {"total": {"lt": 1.5}}, limit=2)
                self.assertEqual([match.key async for match in first], [b"s00", b"s01"])
                rest = sales.query("by-total", {"total": {"lt": 1.5}}, cursor=first.cursor)
                self.assertEqual([match.key async for match in rest], [b"s02"])
                self.assertEqual(await sales.count("by-total", {"total": {"lt": 1.5}}), 3)
                await sales.drop_index("by-total")
                self.assertEqual([each.name for each in await sales.list_indexes()], ["recent"])
        asyncio.run(check())

    def test_the_program_in_the_manual_does_what_it_shows(self):
        program, = [block for block in documented("python") if "create_index" in block]
        output = run(sys.executable, "-B", "-c", program, self.address, PYTHONPATH=str(SOURCES))
        self.assertIn(output, documented("output"))


if __name__ == "__main__":
    main()
