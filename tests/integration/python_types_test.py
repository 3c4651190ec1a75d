#!/usr/bin/env python3
"""Documents, counters and sets in both Python clients: their requests to a mock, and their effects on real nodes."""
import asyncio
import collections
import decimal
import http.server
import itertools
import json
import logging
import threading
import types
import unittest
import urllib.parse

from client_fixture import ClientCluster
from cluster import main
from python_client import ouro

from ouro import Op, WriteOptions

Seen = collections.namedtuple("Seen", "method query headers body")
OF_SET = {"Ouro-Type": "set"}


def problem(status, code, headers=None, retryable=False):
    return status, headers or {}, json.dumps({"code": code, "retryable": retryable, "indeterminate": retryable})


def page(members, cursor=""):
    return 200, OF_SET, json.dumps({"members": members, "more": bool(cursor), "cursor": cursor})


def verdict(call, *arguments):
    try:
        call(*arguments)
    except ouro.Error as error:
        return f"{type(error).__name__}: {error.code}"
    return "ok"


class MockNode(http.server.BaseHTTPRequestHandler):
    """Records each request, and sends the server's next response, or else 204."""

    def log_message(self, *arguments):
        pass

    def serve(self):
        query = dict(urllib.parse.parse_qsl(self.path.partition("?")[2], keep_blank_values=True))
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.seen.append(Seen(self.command, query, self.headers, body))
        status, headers, text = self.server.responses.pop(0) if self.server.responses else (204, {}, "")
        self.send_response_only(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(text.encode())

    do_GET = do_PUT = do_POST = do_PATCH = do_DELETE = serve


class Requests(unittest.TestCase):
    def setUp(self):
        server = http.server.HTTPServer(("127.0.0.1", 0), MockNode)
        self.seen, self.responses = server.seen, server.responses = [], []
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.address = f"127.0.0.1:{server.server_port}"
        self.bucket = ouro.Client(self.address, discover=False, attempt_timeout=30).bucket("b")

    def idempotency_keys(self):
        return {each.headers["Idempotency-Key"] for each in self.seen}

    def test_a_patch_is_any_mapping_or_json_text_that_is_sent_unchanged(self):
        text = '{"price": 0.10000000000000000000010}'
        for patch in (types.MappingProxyType({"é": types.MappingProxyType({"a": None, "b": 10**30})}), text,
                      text.encode()):
            self.bucket.patch("k", patch)
        self.assertEqual([each.body.decode() for each in self.seen],
                         ['{"é":{"a":null,"b":1' + "0" * 30 + "}}", text, text])
        self.assertEqual(Op.patch("k", text).to_json(), {"op": "patch", "key_base64": "aw==", "value": text})

    def test_a_mistaken_argument_sends_nothing(self):
        for error, call, argument in [
                (TypeError, self.bucket.add_members, "abc"), (TypeError, self.bucket.remove_members, b"abc"),
                (TypeError, self.bucket.add_members, [5]), (TypeError, self.bucket.patch, [1]),
                (ValueError, self.bucket.add_members, [*map(str, range(2000)), b"\xff"]),
                (TypeError, self.bucket.patch, {"a": decimal.Decimal(1)}),
                (ValueError, self.bucket.patch, {"a": float("nan")})]:
            self.assertRaises(error, call, "k", argument)
        self.bucket.add_members("k", [])
        self.assertEqual(self.seen, [])

    def test_members_are_sent_once_in_requests_of_1000_that_share_a_key_and_name_the_type(self):
        members = [str(number) for number in range(2001)]
        self.bucket.remove_members("k", itertools.chain(members, [b"7"]))
        sent = [json.loads(each.body)["remove"] for each in self.seen]
        self.assertEqual(list(map(len, sent)), [1000, 1000, 1])
        self.assertCountEqual(itertools.chain(*sent), members)
        self.assertEqual({each.headers["Ouro-Type"] for each in self.seen}, {"set"})
        key, = self.idempotency_keys()
        self.bucket.remove_members("k", reversed(members), WriteOptions(idempotency_key=key))
        self.assertEqual([each.body for each in self.seen[3:]], [each.body for each in self.seen[:3]])

    def test_long_members_come_first_in_requests_of_at_most_one_mebibyte(self):
        self.bucket.add_members("k", ["a", *(f"{number:03}" + "\1" * 4000 for number in range(50))])
        self.assertEqual([len(each.body) <= 1 << 20 for each in self.seen], [True, True])
        self.assertEqual(json.loads(self.seen[1].body)["add"][-1], "a")

    def test_a_failure_after_the_first_request_is_an_unknown_outcome(self):
        members = list(map(str, range(2001)))
        self.responses += [(204, {}, ""), problem(403, "forbidden")]
        with self.assertRaises(ouro.OutcomeUnknown) as caught:
            self.bucket.add_members("k", members)
        self.assertEqual((len(self.seen), self.idempotency_keys()), (2, {caught.exception.idempotency_key}))
        self.responses.append(problem(403, "forbidden"))
        self.assertEqual(verdict(self.bucket.add_members, "k", members), "NotApplied: forbidden")

    def test_every_typed_write_is_retried_under_one_key_and_without_a_context(self):
        for call, argument in [(self.bucket.add, 1), (self.bucket.patch, {}), (self.bucket.add_members, ["a"]),
                               (self.bucket.remove_members, ["a"])]:
            self.seen.clear()
            self.responses += [problem(504, "timeout", retryable=True), (200, {}, "1")]
            call("k", argument)
            self.assertEqual([each.headers["Ouro-Context"] for each in self.seen], [None, None])
            self.assertEqual(list(map(bool, self.idempotency_keys())), [True])

    def test_a_sum_can_exceed_64_bits(self):
        self.responses.append((200, {}, f"{-2**70}\n"))
        self.assertEqual(self.bucket.add("k", -1), -2**70)

    def test_members_continue_after_an_empty_page_and_an_error_and_end_if_the_set_is_deleted(self):
        self.responses += [page(["a"], "1"), page([], "2"), problem(403, "forbidden"), page(["b"], "3"),
                           problem(404, "not_found", OF_SET)]
        members = self.bucket.members("k", page_size=1)
        self.assertEqual((next(members), verdict(next, members), list(members)), ("a", "NotApplied: forbidden", ["b"]))
        self.assertEqual([each.query.get("cursor") for each in self.seen], [None, "1", "2", "2", "3"])

    def test_the_empty_member_is_sent(self):
        self.responses.append(problem(404, "not_found", OF_SET))
        self.assertFalse(self.bucket.has_member("k", ""))
        self.assertEqual(self.seen[0].query["member"], "")

    def test_a_response_of_another_type_is_not_read_as_a_set(self):
        self.responses += [(200, {"Ouro-Type": "document"}, page(["a"])[2]), problem(404, "not_found"), (200, {}, "v")]
        self.assertEqual([verdict(list, self.bucket.members("k")), verdict(list, self.bucket.members("k")),
                          verdict(self.bucket.has_member, "k", "a")], ["NotApplied: wrong_type"] * 3)

    def test_update_of_a_typed_key_neither_calls_the_function_nor_writes(self):
        self.responses += [(200, {"Ouro-Type": "document"}, "{}"), problem(404, "not_found", {"Ouro-Type": "counter"})]
        for _ in range(2):
            self.assertEqual(verdict(self.bucket.update, "k", self.fail), "NotApplied: wrong_type")
        self.assertEqual([each.method for each in self.seen], ["GET", "GET"])

    def test_only_the_event_of_a_set_has_a_member(self):
        events = [{"event": "put", "key": "k"}, {"event": "delete", "key": "k", "member": ""}]
        self.responses.append((200, {}, json.dumps({"events": events, "cursor": "1"})))
        self.assertEqual([event.member for event in itertools.islice(self.bucket.watch(), 2)], [None, ""])


class OnFailure(logging.Handler):
    """Runs an action between the client's first failed attempt and its retry."""

    def __init__(self, action):
        super().__init__(logging.WARNING)
        self.actions = [action]

    def emit(self, record):
        if self.actions:
            self.actions.pop()()


class TypedBuckets(ClientCluster):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        with ouro.Client(cls.seed, token=cls.cluster.node("n1").token, ca_file=cls.ca_file) as admin:
            for kind in ("document", "counter", "set") * 2:  # the second call finds the bucket as requested
                admin.create_bucket(kind, type=kind, watch=True)

    def setUp(self):
        self.proxy.script("pass*")
        self.documents, self.counters, self.sets = map(self.client().bucket, ("document", "counter", "set"))

    def client(self, nodes=None, **options):
        client = ouro.Client(nodes or self.seed, token=self.token, ca_file=self.ca_file, timeout=90, **options)
        self.addCleanup(client.close)
        return client

    def test_a_document_is_put_patched_and_deleted_without_a_context(self):
        self.assertEqual(self.documents.put("ann", '{"a":1,"b":{"c":2}}').context, "")
        self.documents.patch("ann", {"a": None, "b": {"d": "é"}})
        written = self.documents.patch("ann", '{"n": 0.10000000000000000000010}')
        entry = self.documents.get("ann")
        self.assertEqual(entry.value.decode(), '{"b":{"c":2,"d":"é"},"n":0.10000000000000000000010}')
        self.assertEqual((entry.context, entry.values[0].etag), ("", written.etag))
        self.documents.delete("ann")
        self.assertEqual(self.documents.get("ann"), ouro.Entry())

    def test_a_counter_takes_quorum_options_and_a_ttl_and_starts_again_after_a_delete(self):
        self.assertEqual(self.counters.add("hits", 5, WriteOptions(consistency="all", ttl=3600)), 5)
        self.assertEqual(self.counters.add("hits", -7), -2)
        value, = self.counters.get("hits").values
        self.assertEqual((int(value.data), value.expires is None), (-2, False))
        self.counters.delete("hits")
        self.assertEqual(self.counters.add("hits", 1), 1)

    def test_a_set_takes_more_members_than_one_request_and_is_listed_in_pages(self):
        members = sorted(["", "a&b=c +%", "é\0", *map(str, range(1100))])
        self.sets.add_members("big", members)
        self.assertEqual(list(self.sets.members("big", page_size=400)), members)
        self.assertEqual([self.sets.has_member("big", each) for each in ("", "a&b=c +%", "é\0", "a")],
                         [True, True, True, False])
        self.sets.remove_members("big", [*members[:-1], "absent"])
        self.assertEqual(list(self.sets.members("big")), ["é\0"])
        self.sets.delete("big")
        self.assertEqual(list(self.sets.members("big")), [])

    def test_a_wrong_operation_or_input_is_not_applied(self):
        self.counters.add("full", 2**63 - 1)
        plain, typed = self.client().bucket("eventual"), (self.documents, self.counters, self.sets)
        for code, call, *arguments in [
                ("overflow", self.counters.add, "full", 1), ("bad_body", self.documents.patch, "bad", "[1]"),
                ("value_too_large", self.sets.add_members, "bad", [*map(str, range(1100)), "z" * 5000]),
                ("wrong_type", self.counters.put, "bad", "1"), ("wrong_type", plain.patch, "bad", {"a": 1}),
                ("wrong_type", self.documents.add_members, "bad", ["a"]),
                ("wrong_type", self.documents.has_member, "bad", "a"),
                *[("wrong_type", each.update, "bad", self.fail) for each in typed]]:
            self.assertEqual(verdict(call, *arguments), f"NotApplied: {code}", call)
        self.assertEqual([each.get("bad").value for each in typed], [None] * 3)

    def test_batches_write_and_scans_list_each_type(self):
        for bucket, operations, read, listed in [
                (self.documents, [Op.patch("batch/k", {"a": 1}), Op.patch("batch/k", '{"b":2}')], {"a": 1, "b": 2},
                 b'{"a":1,"b":2}'),
                (self.counters, [Op.add("batch/k", 2, WriteOptions(ttl=3600)), Op.add("batch/k", 3)], 5, b"5"),
                (self.sets, [Op.patch("batch/k", {"add": ["a", "b", "c"]}), Op.patch("batch/k", {"remove": ["b"]})],
                 {"members": ["a", "c"], "more": False, "cursor": ""}, b"")]:
            self.assertEqual(json.loads(bucket.batch([*operations, Op.get("batch/k")])[-1].value), read)
            self.assertEqual([(item.key, item.value.data.strip()) for item in bucket.scan("batch/", values=True)],
                             [(b"batch/k", listed)])

    def test_a_watch_names_the_member(self):
        with self.sets.watch("watched") as watch:
            for change, kind in [(self.sets.add_members, "put"), (self.sets.remove_members, "delete")]:
                change("watched", ["a"])
                while (event := watch.next(60)).kind != kind:  # an event can repeat
                    pass
                self.assertEqual((event.key, event.member), (b"watched", "a"))

    def test_an_increment_whose_response_is_lost_counts_once_also_in_a_batch(self):
        counters = self.client(self.proxy.url, discover=False).bucket("counter")
        self.proxy.script("drop gateway pass drop item_unknown")
        self.assertEqual(counters.add("retried", 1), 1)
        self.assertEqual(int(counters.batch([Op.add("retried", 10)])[0].value), 11)
        self.assertEqual(self.proxy.seen().split()[0], "6")

    def test_an_increment_survives_the_loss_of_its_node_and_counts_once(self):
        counters = self.client(self.proxy.url, routing=False).bucket("counter")
        counters.add("survivor", 1)
        self.proxy.script("drop", "POST /v1/kv")
        handler = OnFailure(self.kill_proxied)
        logging.getLogger("ouro").addHandler(handler)
        self.addCleanup(logging.getLogger("ouro").removeHandler, handler)
        self.addCleanup(lambda: handler.actions or self.restart_proxied())
        self.assertEqual((counters.add("survivor", 10), handler.actions), (11, []))
        self.assertEqual(int(counters.get("survivor").value), 11)

    def test_asyncio_tasks_keep_each_others_changes(self):
        async def check():
            async with ouro.AsyncClient(self.seed, token=self.token, ca_file=self.ca_file) as client:
                documents, counters, sets = map(client.bucket, ("document", "counter", "set"))
                await asyncio.gather(*(write for name in "abcd" for write in (
                    documents.patch("tasks", {name: 1}), counters.add("tasks", 1), sets.add_members("tasks", [name]))))
                await sets.remove_members("tasks", ["b"])
                self.assertEqual(json.loads((await documents.get("tasks")).value), dict.fromkeys("abcd", 1))
                self.assertEqual(int((await counters.get("tasks")).value), 4)
                self.assertEqual([member async for member in sets.members("tasks", page_size=2)], ["a", "c", "d"])
                self.assertTrue(await sets.has_member("tasks", "a"))
        asyncio.run(check())


if __name__ == "__main__":
    main()
