"""Documents with an expiry for each field, and JSON values of a strong bucket: their writer and their checks."""
import json
import pathlib
import unittest
from collections.abc import Sequence
from typing import Any

import servers
from golden_cluster import LONGEST_TTL, WRITTEN_AT
from golden_types import PLACES, update
from servers import Server, output_of

EXPIRING, IMPORTED, STRONG = "expiring", "expiring-imported", "stock"
FIELD_TTLS = {"permanent": 0, "short": 3600, "long": 100 * 365 * 86_400}


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number % 128 + 128]) + varint(number // 128)


def sized(text: str) -> bytes:
    return varint(len(text)) + text.encode()


def expiring_field(name: str) -> bytes:
    """The expiry and the content of one value in a backup record."""
    ttl = FIELD_TTLS[name]
    return varint((WRITTEN_AT + ttl) * 10**6 if ttl else 0) + sized(f'{{"{name}":1}}')


def sell(node: Server, place: str) -> list[dict[str, Any]]:
    """Runs or retries a transaction with every operation on fields, and returns its results."""
    key = f"{place}/fig"
    transaction = {
        "compare": [{"key": key, "field": "state", "value": "listed"}, {"prefix": place, "exists": True}],
        "then": [{"op": "add", "key": key, "field": "stock.faro", "by": -1},
                 {"op": "patch", "key": f"{place}/cart", "value": '{"figs":1}'}]}
    response = node.ask("POST", f"/v1/txn/{STRONG}", json.dumps(transaction), {"Idempotency-Key": place})
    assert response.status == 200 and response.json()["succeeded"], response
    return [{name: result.get(name) for name in ("status", "etag", "value")} for result in response.json()["results"]]


def create_buckets(nodes: list[Server]) -> None:
    for bucket in (EXPIRING, IMPORTED):
        servers.set_bucket(nodes, bucket, {"type": "document"})
    servers.set_bucket(nodes, STRONG, {"conflict": "strong", "shards": 2})


def write_documents(node: Server, place: str) -> dict[str, Any]:
    """Returns the results of the transaction. The checks change only the keys named `updated`."""
    # Apart from a race, only a restore gives the fields of a document different expiries.
    values = varint(len(FIELD_TTLS)) + b"".join(b"\0\0" + expiring_field(name) for name in FIELD_TTLS)
    for name in ("mixed", "updated"):
        response = node.ask("POST", f"/v1/backup/records/{EXPIRING}", sized(f"{place}/{name}") + values)
        assert response.status < 300, response
    for name, first_ttl, renewed_ttl in (("extended", 3600, 0), ("shortened", 0, 3600)):
        update(node, EXPIRING, f"{place}/{name}", {"a": 1}, Ouro_TTL=first_ttl)
        update(node, EXPIRING, f"{place}/{name}?renew=true", {"b": 2}, Ouro_TTL=renewed_ttl)

    servers.wait_until_available([node], STRONG)
    update(node, STRONG, f"{place}/fig", {"draft": True, "stock": {"faro": 3}}, Ouro_TTL=3600)
    update(node, STRONG, f"{place}/fig?renew=true", {"draft": None, "state": "listed"}, Ouro_TTL=0)
    return {f"{place}_sale": sell(node, place)}


def write_hints(node: Server, output: pathlib.Path, clock: dict[str, str]) -> dict[str, Any]:
    """The last writes, while a node is down. Returns what a client holds across the upgrade."""
    sale = write_documents(node, "hint")
    (output / "export-expiring.ndjson").write_bytes(output_of(node.command("export", EXPIRING, **clock)))
    return {**sale, "reverse_cursor": node.call("GET", f"/v1/kv/{STRONG}?reverse=1&limit=3")["cursor"]}


def assert_permanent(test: unittest.TestCase, node: Server, target: str, document: dict[str, Any]) -> None:
    response = node.ask("GET", f"/v1/kv/{target}")
    test.assertEqual((response.json(), response.headers.get("ouro-expires")), (document, None), (node.name, target))


def assert_documents(test: unittest.TestCase, node: Server, places: Sequence[str], query: str = "") -> None:
    """Checks what write_documents() wrote."""
    servers.wait_until_available([node], STRONG)
    for place in places:
        assert_permanent(test, node, f"{EXPIRING}/{place}/mixed{query}", {"permanent": 1, "long": 1})
        assert_permanent(test, node, f"{EXPIRING}/{place}/extended{query}", {"a": 1, "b": 2})
        test.assertEqual(node.get(f"{place}/shortened", EXPIRING, query).status, 404)
        assert_permanent(test, node, f"{STRONG}/{place}/fig", {"state": "listed", "stock": {"faro": 2}})
        assert_permanent(test, node, f"{STRONG}/{place}/cart", {"figs": 1})
    # Only a backup shows the expiry of a field.
    test.assertIn(expiring_field("long"), node.ask("GET", f"/v1/backup/records/{EXPIRING}").body)


class DocumentChecks:
    """Mixed into the Cluster of golden_test.py."""

    def test_every_node_returns_the_unexpired_fields_and_the_strong_documents(self) -> None:
        for node in self.nodes:
            assert_documents(self, node, PLACES, "?r=1&pr=1")

    def test_a_patch_keeps_a_document_permanent_and_a_renewal_revives_no_field(self) -> None:
        node, fields = self.nodes[2], {"permanent": 1, "long": 1, "new": 1}
        for key in (f"{place}/updated" for place in PLACES):
            update(node, EXPIRING, key, {"new": 1})
            assert_permanent(self, node, f"{EXPIRING}/{key}", fields)
            update(node, EXPIRING, f"{key}?renew=true", {}, Ouro_TTL=LONGEST_TTL)
            renewed = node.get(key, EXPIRING)
            self.assertEqual((renewed.json(), "ouro-expires" in renewed.headers), (fields, True))

    def test_a_retried_transaction_on_fields_returns_its_first_outcome(self) -> None:
        servers.wait_until_available(self.nodes, STRONG)
        for place in PLACES:
            self.assertEqual(sell(self.nodes[2], place), self.expected[f"{place}_sale"])

    def test_a_reverse_cursor_continues_where_it_stopped(self) -> None:
        servers.wait_until_available(self.nodes, STRONG)
        page = self.nodes[2].call("GET", f"/v1/kv/{STRONG}?reverse=1&cursor={self.expected['reverse_cursor']}")
        self.assertEqual([item["key"] for item in page["items"]], ["log/cart", "hint/fig", "hint/cart"])

    def test_an_exported_document_is_imported_with_one_expiry(self) -> None:
        node = self.nodes[0]
        output_of(node.command("import", self.release.cluster / "export-expiring.ndjson", "--bucket", IMPORTED))
        for place in PLACES:
            assert_permanent(self, node, f"{IMPORTED}/{place}/mixed", dict.fromkeys(FIELD_TTLS, 1))
            self.assertEqual(node.get(f"{place}/shortened", IMPORTED).status, 404)
