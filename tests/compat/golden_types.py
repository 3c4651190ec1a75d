"""The documents, counters and sets of a golden cluster: how they are written, and their checks."""
import json

import servers
from golden_cluster import LONGEST_TTL
from servers import output_of
from stored_values import read_values, unexpired

TYPES = ("document", "counter", "set")  # also the names of the buckets
PLACES = ("table", "log", "hint")  # where a key is when the cluster stops
DOCUMENT = '{"list":[1,null],"name":"olá","nested":{"b":2,"c":3},"number":0.10000000000000000000010}'
MEMBERS = ["", "a", "b", "é\0"]


def update(node, bucket, key, change, **headers):
    """Adds a number to a counter, or sends a patch. Returns the response's body."""
    headers = {name.replace("_", "-"): str(value) for name, value in headers.items()}
    target = f"/v1/kv/{bucket}/{key}"
    response = (node.ask("POST", f"{target}?add={change}", None, headers) if isinstance(change, int)
                else node.ask("PATCH", target, json.dumps(change), headers))
    assert response.status < 300, (bucket, key, response)
    return response.body


def create_buckets(nodes):
    for name in TYPES:
        nodes[0].call("PUT", f"/v1/buckets/{name}", {"type": name})
    servers.wait_until_connected(nodes)


def write_every_type(nodes, place):
    """Each key has parts from two coordinators. The checks change only the keys named `updated`."""
    first, second = nodes[:2]
    for key in (f"{place}/{name}" for name in ("kept", "updated", "deleted")):
        original = DOCUMENT.replace('"c":3', '"removed":1').encode()
        assert first.put(key, original, bucket="document", Ouro_Meta_Author="Ana").status == 201
        update(second, "document", key, {"nested": {"c": 3, "removed": None}})
        update(first, "counter", key, 50, Idempotency_Key=key)
        update(second, "counter", key, -8)
        update(first, "set", key, {"add": [*MEMBERS[:2], "removed"]})
        update(second, "set", key, {"add": MEMBERS[1:], "remove": ["removed"]})
    for bucket, change in zip(TYPES, ({"a": 1}, 1, {"add": ["a"]})):
        assert first.delete(f"{place}/deleted", bucket).status == 204
        update(first, bucket, f"{place}/expired", change, Ouro_TTL=3600)
        if bucket != "set":  # a read does not show the expiry of a member
            update(first, bucket, f"{place}/long-ttl", change, Ouro_TTL=LONGEST_TTL)


def write_hints(nodes, output, clock):
    """The last writes, while a node is down. Returns what a client holds across the upgrade."""
    node = nodes[0]
    write_every_type(nodes, "hint")
    for bucket in TYPES:
        (output / f"export-{bucket}.ndjson").write_bytes(output_of(node.command("export", bucket, **clock)))
    names = [(bucket, f"{place}/{name}")
             for bucket in ("document", "counter") for place in PLACES for name in ("kept", "long-ttl")]
    return {"member_cursor": node.call("GET", "/v1/kv/set/table/kept?limit=2")["cursor"],
            "typed_keys": [{"bucket": bucket, "key": key, "values": read_values(node, bucket, key)}
                           for bucket, key in names]}


def assert_every_type(test, node, places, prefix="", query=""):
    """Checks what write_every_type() wrote, in the buckets whose names have `prefix`."""
    for place in places:
        with test.subTest(node=node.name, place=place):
            document, counter, members = (node.get(f"{place}/kept", prefix + name, query) for name in TYPES)
            test.assertEqual((document.body.decode(), document.headers.get("ouro-meta-author")), (DOCUMENT, "Ana"))
            test.assertEqual(counter.json(), 42)
            test.assertEqual(members.json().get("members"), MEMBERS)
            for name in TYPES:
                for key in (f"{place}/deleted", f"{place}/expired"):
                    test.assertEqual(node.get(key, prefix + name, query).status, 404, (name, key))


class TypeChecks:
    """Mixed into the Cluster of golden_test.py."""

    def test_every_node_returns_every_document_counter_and_set(self):
        for node in self.nodes:
            assert_every_type(self, node, PLACES, query="?r=1&pr=1")
            for record in self.expected["typed_keys"]:
                self.assertEqual(read_values(node, record["bucket"], record["key"], "?r=1&pr=1"),
                                 unexpired(record["values"]), record["key"])

    def test_updates_merge_with_the_stored_parts_and_a_retried_add_counts_once(self):
        for key in (f"{place}/updated" for place in PLACES):
            update(self.nodes[2], "counter", key, 50, Idempotency_Key=key)
            for node in self.nodes:
                update(node, "counter", key, 1)
            update(node, "document", key, {"nested": {"b": None, "d": 4}})
            update(node, "set", key, {"add": ["c"], "remove": ["a"]})
            document, counter, members = (node.call("GET", f"/v1/kv/{name}/{key}?r=3") for name in TYPES)
            self.assertEqual(document, {**json.loads(DOCUMENT), "nested": {"c": 3, "d": 4}})
            self.assertEqual(counter, 45)
            self.assertEqual(members["members"], sorted({*MEMBERS, "c"} - {"a"}))

    def test_a_cursor_of_members_continues_where_it_stopped(self):
        page = self.nodes[2].call("GET", f"/v1/kv/set/table/kept?cursor={self.expected['member_cursor']}")
        self.assertEqual(page["members"], MEMBERS[2:])

    def test_typed_export_files_are_imported(self):
        node = self.nodes[0]
        for name in TYPES:
            node.call("PUT", f"/v1/buckets/imported-{name}", {"type": name})
            servers.wait_until_connected(self.nodes)
            output_of(node.command("import", self.release.cluster / f"export-{name}.ndjson",
                                   "--bucket", f"imported-{name}"))
        assert_every_type(self, node, PLACES, prefix="imported-")
