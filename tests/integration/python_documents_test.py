#!/usr/bin/env python3
"""JSON values, paged scans, renewals and operations on fields in both Python clients, on real nodes."""
import asyncio
import decimal
import json
import urllib.request

from cluster import ClusterTest, main
from python_client import ouro

from ouro import Compare, Op, WriteOptions


class Documents(ClusterTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.address = f"127.0.0.1:{cls.cluster.nodes[0].port}"
        cls.client = ouro.Client(cls.address)
        cls.addClassCleanup(cls.client.close)
        cls.values = cls.client.create_bucket("values", conflict="siblings")
        cls.documents = cls.client.create_bucket("documents", type="document")
        cls.strong = cls.client.create_bucket("strong", conflict="strong", shards=2)

    def assert_not_applied(self, code, call, *arguments, **options):
        with self.assertRaises(ouro.NotApplied) as raised:
            call(*arguments, **options)
        self.assertEqual(raised.exception.code, code)

    def test_json_is_written_and_read_in_every_kind_of_bucket(self):
        value = {"name": "Zoë", "id": 10**30, "tags": ["a", None], "address": {"zip": 1.5}}
        for bucket in (self.values, self.documents, self.strong):
            bucket.put_json("json/a", value)
            stored, = bucket.get("json/a").values
            self.assertEqual((bucket.get_json("json/a"), stored.content_type), (value, "application/json"))
            self.assertEqual([item.value.json() for item in bucket.scan("json/", values=True)], [value])
            written, read = bucket.batch([Op.put_json("json/b", {"n": 1}), Op.get("json/b")])
            self.assertEqual((written.status < 300, read.json()), (True, {"n": 1}))

    def test_an_absent_key_gives_the_default_and_a_stored_null_does_not(self):
        self.values.put_json("null", None, WriteOptions(content_type="application/geo+json"))
        self.assertEqual([self.values.get_json("absent"), self.values.get_json("absent", {}),
                          self.values.get_json("null", {})], [None, {}, None])
        self.assertEqual(self.values.get("null").values[0].content_type, "application/geo+json")

    def test_what_is_not_one_json_value_raises(self):
        self.values.put("text", "hello")
        context = self.values.put_json("siblings", 0).context
        for number in (1, 2):
            self.values.put_json("siblings", number, WriteOptions(context=context))
        self.assertRaises(ValueError, self.values.get_json, "text")
        self.assertRaisesRegex(ValueError, "2 siblings", self.values.get_json, "siblings")
        self.assertRaises(ValueError, self.values.put_json, "unsent", float("nan"))
        self.assertRaises(TypeError, self.values.put_json, "unsent", {"price": decimal.Decimal(1)})
        self.assertEqual(self.values.get("unsent").values, ())

    def test_a_scan_stops_at_its_limit_and_its_cursor_continues_exactly(self):
        keys = [b"page/%02d" % number for number in range(11)]
        for bucket in (self.values, self.strong):
            bucket.batch(Op.put(key, "") for key in keys)
            for reverse in (False, True):
                with self.subTest(bucket=bucket.name, reverse=reverse):
                    pages, cursor = [], ""
                    for _ in range(3):
                        scan = bucket.scan("page/", reverse=reverse, limit=5, page_size=2, cursor=cursor)
                        pages.append(([item.key for item in scan], scan.more))
                        cursor = scan.cursor
                    ordered = sorted(keys, reverse=reverse)
                    self.assertEqual(pages, [(ordered[:5], True), (ordered[5:10], True), (ordered[10:], False)])
                    self.assertEqual(cursor, "")

    def test_a_cursor_from_within_a_page_skips_nothing(self):
        self.values.batch(Op.put(f"within/{number}", "") for number in range(5))
        scan = self.values.scan("within/", page_size=2)
        self.assertEqual([next(scan).key for _ in range(3)][-1], b"within/2")
        self.assertEqual([item.key for item in self.values.scan("within/", cursor=scan.cursor)],
                         [b"within/2", b"within/3", b"within/4"])
        self.assertEqual(list(self.values.scan("within/", limit=0)), [])
        self.assertRaises(ValueError, self.values.scan, limit=-1)

    def test_a_patch_changes_the_expiry_only_with_renew(self):
        for bucket in (self.documents, self.strong):
            def hours_added():
                return round((bucket.get("cart").values[0].expires - first).total_seconds() / 3600)
            bucket.put_json("cart", {"figs": 1}, WriteOptions(ttl=3600))
            first = bucket.get("cart").values[0].expires
            bucket.patch("cart", {"pears": 2}, WriteOptions(ttl=5 * 3600))
            self.assertEqual(hours_added(), 0)
            bucket.patch("cart", {}, WriteOptions(ttl=5 * 3600, renew=True))
            self.assertEqual(hours_added(), 4)
            bucket.batch([Op.patch("cart", {"figs": 3}, WriteOptions(ttl=0, renew=True))])
            stored, = bucket.get("cart").values
            self.assertEqual((stored.json(), stored.expires), ({"figs": 3, "pears": 2}, None))

    def test_a_strong_patch_takes_conditions(self):
        self.assert_not_applied("precondition_failed", self.strong.patch, "user", {"a": 1}, WriteOptions(if_match="*"))
        first = self.strong.patch("user", {"a": 1, "b": 2}, WriteOptions(if_absent=True))
        self.strong.patch("user", {"a": None}, WriteOptions(if_match=first.etag))
        self.assert_not_applied("precondition_failed", self.strong.patch, "user", {}, WriteOptions(if_match=first.etag))
        self.assertEqual(self.strong.get_json("user"), {"b": 2})

    def test_add_changes_a_field_whatever_its_name(self):
        self.assertEqual(ouro.path("-x", "-y"), "\\-x.-y")
        field = ouro.path("stock", "a.b\\c & d")
        self.assertEqual([self.strong.add("item", amount, field=field) for amount in (5, -2)], [5, 3])
        result, = self.strong.batch([Op.add("item", 1, field=field)])
        self.assertEqual((result.json(), self.strong.get_json("item")), (4, {"stock": {"a.b\\c & d": 4}}))
        self.assert_not_applied("not_a_number", self.strong.add, "item", 1, field="stock")
        self.assertRaises(ValueError, self.strong.add, "item", 1, field="")

    def test_decimals_are_added_and_compared_exactly(self):
        self.strong.put("account", '{"balance":90071992547409.93}')
        self.assertEqual(self.strong.add_decimal("account", decimal.Decimal("0.01"), field="balance"),
                         decimal.Decimal("90071992547409.94"))
        compares = [Compare.decimal("account", op, "90071992547409.93", field="balance") for op in ("==", ">")]
        self.assertEqual(self.strong.transact(compares, [], [Op.add_decimal("fee", "0.1")]).compared, (False, True))
        self.assertEqual(self.strong.batch([Op.add_decimal("fee", "0.2")])[0].json(), 0.3)
        for number, equal in (("90071992547409.93", False), ("90071992547409.940", True), ("1" * 40, False)):
            body = '{"compare":[{"key":"account","field":"balance","value":%s}]}' % number
            with urllib.request.urlopen(f"http://{self.address}/v1/txn/strong", body.encode()) as response:
                self.assertEqual(json.load(response)["succeeded"], equal)
        self.assert_not_applied("not_a_number", self.strong.add, "fee", 1)
        self.assert_not_applied("overflow", self.strong.add_decimal, "fee", 10**37)
        self.assert_not_applied("wrong_type", self.client.create_bucket("counts", type="counter").add_decimal, "k", 1)
        self.assertRaises(ValueError, self.strong.add_decimal, "fee", 0.1)

    def test_a_transaction_compares_and_changes_fields(self):
        self.strong.put_json("order", {"status": "open", "note": None, "paid": False, "stock": 2})
        true = [Compare.field_value("order", "status", "==", "open"), Compare.field_value("order", "note", "==", None),
                Compare.field_value("order", "paid", "==", False), Compare.field_value("order", "other", "!=", None),
                Compare.field_exists("order", "note"), Compare.field_exists("order", "other", False),
                Compare.field_number("order", "stock", ">=", 2)]
        changes = [Op.add("order", -1, field="stock"), Op.patch("order", {"status": "paid", "note": None})]
        self.assertTrue(self.strong.transact(true, changes).succeeded)
        again = self.strong.transact(true, changes, [Op.get("order")])
        self.assertEqual(again.compared, (False, False, True, True, False, True, False))
        self.assertEqual(again.results[0].json(), {"status": "paid", "paid": False, "stock": 1})

    def test_asyncio_has_the_same_operations(self):
        async def check():
            async with ouro.AsyncClient(self.address) as client:
                bucket = client.bucket("strong")
                for name in "abc":
                    await bucket.put_json(f"async/{name}", {"n": 1}, WriteOptions(ttl=3600))
                await bucket.patch("async/a", {"m": 1}, WriteOptions(ttl=0, renew=True))
                self.assertEqual(await bucket.add("async/a", 2, field="n"), 3)
                self.assertEqual(await bucket.get_json("async/a"), {"n": 3, "m": 1})
                first = bucket.scan("async/", limit=2)
                self.assertEqual([item.value.expires is None async for item in first], [True, False])
                self.assertEqual([item.key async for item in bucket.scan("async/", cursor=first.cursor)], [b"async/c"])
        asyncio.run(check())


if __name__ == "__main__":
    main()
