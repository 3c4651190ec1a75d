"""A golden cluster with each kind of strict write in tables, logs and hints: how it is written, and its checks.

n3 was killed with failed writes that no other node has, and the others then stored floors and a backfill of the same
keys. They were killed while a bucket's conversion to strict waited for n3, which their metadata snapshots record.

It has two regions, because the hint of a strict write is only a reference while its region has another replica up.
"""
import pathlib
import resource

import servers
from golden_cluster import golden_servers, start_golden
from golden_model import OWN_COPY, write_metadata_snapshot
from golden_regions import synchronize
from golden_types import update
from releases import Release
from servers import Server, output_of
from stored_values import bytes_of, read_values, scan_values

REGIONS = {"n1": "eu", "n2": "us", "n3": "eu"}
NAMES = list(REGIONS)
SPREAD = {"regions": "eu:2,us:1", "scope": "global"}
VALUES, SETS, DOCUMENTS, CONVERTING = "values", "sets", "documents", "converting"
BUCKETS = {VALUES: {}, SETS: {"type": "set"}, DOCUMENTS: {"type": "document"}, CONVERTING: {"sloppy": True}}
PLACES = ("table", "log")  # the writes of the second also leave hints
VALUE_KINDS = ("put", "siblings", "deleted", "backfill")
FAILED = "a failed write"


def write_every_kind(nodes: list[Server], place: str) -> None:
    first, second = nodes
    for kind in ("put", "deleted"):
        assert first.put(f"{place}/{kind}", b"replaced", bucket=VALUES).status == 201
    assert second.put(f"{place}/put", b"floor", bucket=VALUES).status == 204
    assert second.delete(f"{place}/deleted", VALUES).status == 204
    context = first.get(f"{place}/siblings", VALUES).headers["ouro-context"]
    for node in (first, second):
        assert node.put(f"{place}/siblings", node.name, bucket=VALUES, Ouro_Context=context).status < 300
    assert first.put(f"{place}/backfill", b"was missing", bucket=VALUES, query="?only_missing=true").status == 201

    update(first, SETS, place, {"add": ["added", "removed"]})
    update(second, SETS, place, {"remove": ["removed"]})
    update(first, SETS, f"{place}?only_missing=true", {"add": ["added", "backfill"]})

    for kind in ("patched", "deleted"):
        assert first.put(f"{place}/{kind}", b'{"a":1,"b":{"c":2}}', bucket=DOCUMENTS).status == 201
    update(second, DOCUMENTS, f"{place}/patched", {"a": None, "d": 3})
    assert second.delete(f"{place}/deleted", DOCUMENTS).status == 204
    assert first.put(place, place, bucket=CONVERTING).status == 201


def write_failures(nodes: list[Server]) -> list[str]:
    """Kills all nodes when n3 alone has the strict writes of three keys. Returns the keys."""
    *others, last = nodes
    keys = [key for key in (f"failed{number}" for number in range(40))
            if last.call("GET", f"/v1/ring/locate/{VALUES}/{key}")["regions"][0]["replicas"][0] == last.name][:3]
    for key in keys[:2]:
        assert last.put(key, b"acknowledged", bucket=VALUES, query="?w=3").status == 201
    # The others still respond to the lookup of a write, but cannot store it.
    for node in others:
        for limit in (resource.RLIMIT_CORE, resource.RLIMIT_FSIZE):
            resource.prlimit(node.process.pid, limit, (0, 0))
    results = last.batch([{"op": "put", "bucket": VALUES, "key": key, "value": FAILED} for key in keys])
    assert all(result.get("indeterminate") for result in results), f"record again: {results}"
    for node in reversed(nodes):
        node.kill()
    return keys


def write_cluster(release: Release, binary: str, nodes: list[Server], output: pathlib.Path,
                  clock: dict[str, str]) -> dict:
    """Runs the cluster, and returns what the checks must find."""
    running, first = nodes[:2], nodes[0]
    servers.write_founder_configs(nodes, arcs=8, n=2, regions=REGIONS)
    servers.start(nodes, binary, **clock)
    servers.wait_until_connected(nodes)
    for bucket, properties in BUCKETS.items():
        servers.set_bucket(nodes, bucket, SPREAD | properties)
    write_every_kind(running, "table")
    synchronize(nodes, REGIONS)
    for node in nodes:
        output_of(node.command("node", "compact", node.name))
    replaced, deleted, backfilled = write_failures(nodes)
    servers.start(running, binary, **clock)
    servers.wait_until_connected(running)
    assert first.put(replaced, b"floor", bucket=VALUES).status == 204
    assert first.delete(deleted, VALUES).status == 204
    assert first.put(backfilled, b"loses", bucket=VALUES, query="?only_missing=true").status == 201
    write_every_kind(running, "log")
    servers.set_bucket(running, CONVERTING, SPREAD | {"sloppy": False})
    write_metadata_snapshot(running)
    assert servers.is_becoming_strict(first, CONVERTING)
    keys = [replaced, deleted, *(f"{place}/{kind}" for place in PLACES for kind in VALUE_KINDS)]
    return {"values": {key: read_values(first, VALUES, key) for key in keys}, "backfilled": backfilled}


class Strict:
    """Checks of the cluster of `release`."""

    def assert_written(self, node: Server) -> None:
        expected = self.release.expected["strict"]
        for key, values in expected["values"].items():
            self.assertEqual(read_values(node, VALUES, key, OWN_COPY), values, (node.name, key))
        # A backfill loses even to an earlier write that failed.
        self.assertEqual(node.get(expected["backfilled"], VALUES, OWN_COPY).body, FAILED.encode())
        for place in PLACES:
            self.assertEqual([len(read_values(node, VALUES, f"{place}/{kind}")) for kind in VALUE_KINDS], [1, 2, 0, 1])
            self.assertNotIn("last-modified", node.get(f"{place}/backfill", VALUES).headers)
            self.assertEqual(node.call("GET", f"/v1/kv/{SETS}/{place}{OWN_COPY}")["members"], ["added", "backfill"])
            self.assertEqual(node.call("GET", f"/v1/kv/{DOCUMENTS}/{place}/patched{OWN_COPY}"),
                             {"b": {"c": 2}, "d": 3})
            self.assertEqual(node.get(f"{place}/deleted", DOCUMENTS, OWN_COPY).status, 404)
        self.assertEqual(scan_values(node, CONVERTING), {place: place for place in PLACES})

    def test_floors_and_backfills_keep_their_meaning_and_the_conversion_ends_when_its_holder_returns(self) -> None:
        nodes = *running, down = golden_servers(self.release, self.addCleanup, "strict")
        start_golden(running)
        self.assertTrue(servers.is_becoming_strict(running[0], CONVERTING))
        down.launch(servers.CURRENT)
        down.wait_until_ready()
        servers.wait_until_connected(nodes)
        servers.wait_until_strict(nodes, CONVERTING)
        synchronize(nodes, REGIONS)
        servers.wait_until(lambda: not any(node.metric("ouro_hints") for node in nodes), "no hints are pending")
        for node in nodes:
            self.assert_written(node)

        for key in (f"{place}/{kind}" for place in PLACES for kind in VALUE_KINDS):
            backfill = down.put(key, b"old", bucket=VALUES, query="?only_missing=true")
            self.assertEqual(backfill.status, 201 if key.endswith("deleted") else 412, key)
            self.assertEqual(down.put(key, b"new", bucket=VALUES).status, 204, key)
            self.assertEqual(list(map(bytes_of, read_values(running[0], VALUES, key))), [b"new"], key)
