#!/usr/bin/env python3
"""Writes a golden cluster: three data directories, and what a client got from them.

usage: tests/compat/make_golden.py BINARY DIRECTORY

BINARY is a release that releases.py lists. The cluster uses the features that this release has.
From 0.3.0 on, the folders regions/ and transfer/ hold two more clusters. 0.6.0 adds history/, 0.7.0 lineage/,
0.8.0 continuity/, level-7/ and lost-member/, and 0.9.0 strict/ and kept-sloppy/.
The cluster stores the path of its backups, so record in a temporary DIRECTORY and move it afterwards.

A node may flush its log by itself. golden_test.py then fails for want of an unflushed log: record again.
Run no test of a golden cluster meanwhile: its nodes dial the ports of the recording.

The nodes run with their clocks set to 2025-01-01, which needs a C compiler. Short TTLs, hints and
cursors are then already old wherever golden_test.py runs, so the date does not affect its result.
"""
import base64
import functools
import json
import os
import pathlib
import shutil
import sys
import tempfile

import golden_composite_keys
import golden_continuity
import golden_documents
import golden_history
import golden_indexes
import golden_large_values
import golden_lineage
import golden_raised
import golden_regions
import golden_sessions
import golden_strict
import golden_strong_indexes
import golden_tables
import golden_transfer
import golden_types
import make_golden_additions as additions
import servers
from golden_cluster import FIRST_PORT, LONGEST_TTL, NAMES, WRITTEN_AT, clock_set_to, without_settings
from releases import REMOVED_SETTINGS, V0_8_0, V0_9_0, Release, release_of
from servers import Server, output_of
from stored_values import bytes_of, escape, read_values

CERTIFICATE_DAYS = 36_500

BUCKETS = {
    "carts": {"placement": "/", "require_context": True, "siblings_max": 8, "value_max": 4096},
    "events": {"watch": True},
    "latest": {"conflict": "lww", "durability": "os"},
    "pair": {"n": 2, "r": 1, "w": 2, "pr": 1, "pw": 1, "sloppy": False},
    "sessions": {"ttl": LONGEST_TTL},
    "single": {"n": 1},
    "emptied": {"w": 3},
}

# Every setting of 0.1.0, with a value other than its default where that is safe.
JOINER_CONFIG = """\
data_dir = "/var/lib/ouro"
http_port = 8080
peer_port = 8180
bind = "127.0.0.2"
insecure = true
join = ["127.0.0.1:61771", "127.0.0.1:61773"]
http_names = ["db.example"]
read_only = true
name = "n4"
zone = "rack-b"
weight = 3
advertise = "127.0.0.3"
loops = 2
memory_mib = 256
memtable_mib = 16
scrub_mib_per_second = 0
transfer_mib_per_second = 64
drain_seconds = 9
log_level = "warn"
log_format = "json"
slow_request_ms = 250
trace_endpoint = "http://127.0.0.1:61779"
trace_one_in = 10
"""


def encode(data):
    return base64.b64encode(data).decode()


class Writer:
    """Writes through one node and remembers which values each key must have."""

    def __init__(self, server):
        self.server, self.values = server, {}

    def send(self, operation, bucket, key, **fields):
        key = key if isinstance(key, bytes) else key.encode()
        name = {"bucket": bucket, "key_base64": encode(key)}
        [result] = self.server.batch([{"op": operation, **name, **fields}])
        assert result["status"] < 300, (bucket, key, result)
        return self.values.setdefault((bucket, key), []), result

    def put(self, bucket, key, value, sibling=False, **fields):
        value = value if isinstance(value, bytes) else value.encode()
        values, result = self.send("put", bucket, key, value_base64=encode(value), **fields)
        values[:] = (values if sibling else []) + [value]
        return result["context"]

    def delete(self, bucket, key, **fields):
        self.send("delete", bucket, key, **fields)[0].clear()

    def put_concurrently(self, bucket, key, values, siblings=True):
        context = self.put(bucket, key, "common ancestor")
        for i, value in enumerate(values):
            self.put(bucket, key, value, sibling=siblings and i > 0, context=context)

    def drop(self, bucket, query=""):
        self.server.call("DELETE", f"/v1/buckets/{bucket}{query}")
        for (name, _), values in self.values.items():
            if name == bucket:
                values.clear()

    def record(self):
        """What the node returns for every key, after checking it against what was written."""
        records = []
        for (bucket, key), written in self.values.items():
            values = read_values(self.server, bucket, escape(key))
            assert sorted(map(bytes_of, values)) == sorted(written), (bucket, key, values, written)
            records.append({"bucket": bucket, "key": escape(key), "values": values})
        return records


def write_every_kind(writer, place):
    """One key of each kind; `place` keeps the rounds apart."""
    writer.put("plain", f"{place}/text", "olá", content_type="text/plain; charset=utf-8")
    writer.put("plain", f"{place}/empty", "")
    writer.put("plain", place.encode() + b"/\x00\xff key", bytes(range(256)))
    writer.put("plain", f"{place}/meta", "{}", content_type="application/json",
               meta={"author": "Ana", "revision": "7"})
    writer.put("plain", f"{place}/idempotent", "once", idempotency_key=f"{place}-1")
    writer.put("plain", f"{place}/long-ttl", "stays", ttl=LONGEST_TTL)
    writer.put("plain", f"{place}/short-ttl", "expires", ttl=3600)
    writer.put_concurrently("plain", f"{place}/siblings", ["left", "middle", "right"])
    writer.put("plain", f"{place}/deleted", "goes")
    writer.delete("plain", f"{place}/deleted", idempotency_key=f"{place}-2")
    writer.put_concurrently("latest", place, ["loses", "wins"], siblings=False)
    writer.put("sessions", place, "has the bucket's TTL")
    for user in ("ann", "bob"):
        writer.put("carts", f"{user}/{place}", "milk")
    writer.put("pair", place, "two replicas")
    for number in range(4):
        writer.put("single", f"{place}{number}", "one replica")
        writer.put("events", f"{place}{number}", "watched")


def has_tables(node):
    return any((node.root / node.name / "data").glob("*.sst"))


def log_segments(nodes: list[Server]) -> set[pathlib.Path]:
    return {path for node in nodes for path in (node.root / node.name / "data").glob("*.wal")}


def flush(writer, nodes):
    """Fills the memtables with a compressible value until every node has written SSTables."""
    def flushed():
        writer.put("filler", "filler", bytes(16 << 10), w=len(nodes))
        return all(map(has_tables, nodes))

    servers.wait_until(flushed, "every node has flushed")
    writer.delete("filler", "filler")


def write_made_strict(writer: Writer, nodes: list[Server]) -> None:
    """A bucket that has sloppy writes from before its conversion, and a strict one from after it."""
    bucket = "made-strict"
    servers.set_bucket(nodes, bucket, {"sloppy": True})
    for key in ("kept", "replaced"):
        writer.put(bucket, key, "sloppy")
    servers.set_bucket(nodes, bucket, {"sloppy": False})
    servers.wait_until_strict(nodes, bucket)
    writer.put(bucket, "replaced", "strict")


def write_with_all_nodes_up(release, writer, nodes):
    """Returns the tokens that a client holds across the upgrade."""
    server = writer.server
    for bucket, properties in BUCKETS.items():
        # Only a sloppy bucket acknowledges a write whose only copy is a hint.
        sloppy = {"sloppy": True} if release.has_strict_buckets and bucket == "single" else {}
        server.call("PUT", f"/v1/buckets/{bucket}", properties | sloppy)
    server.call("PUT", "/v1/buckets", {"defaults": {"siblings_max": 32}})
    servers.wait_until_connected(nodes)
    write_every_kind(writer, "table")
    if release.has_strict_buckets:
        write_made_strict(writer, nodes)
        writer.put("plain", "table/backfill", "was missing", only_missing=True)
    for bucket, key in (("plain", "replaced"), ("plain", "removed"), ("plain", "hinted-delete"),
                        ("dropped", "old"), ("emptied", "old")):
        writer.put(bucket, key, "in an SSTable")
    for number in range(10):
        writer.put("paged", f"key{number}", str(number))
    # Sweeping a bucket flushes the memtables, so this must precede what is to stay in the log.
    unflushed = log_segments(nodes)
    writer.drop("dropped")
    writer.drop("emptied", "?keep=properties")
    if release.has_security:
        servers.wait_until(lambda: unflushed.isdisjoint(log_segments(nodes)), "every node has swept and flushed")
        additions.rotate_master_key(nodes)
    else:
        flush(writer, nodes)

    watch = server.call("GET", "/v1/watch/events?feed=longpoll&since=now&timeout=1000")
    write_every_kind(writer, "log")
    if release.has_strict_buckets:
        writer.put("plain", "log/backfill", "was missing", only_missing=True)
    writer.put("plain", "replaced", "in the log")
    writer.delete("plain", "removed")
    writer.delete("events", "table0")
    writer.put("emptied", "new", "written after the bucket was emptied")
    if release.version == "0.1.0":  # only its batches store a name that is not valid in a header
        server.batch([{"op": "put", "bucket": "odd", "key": "meta", "value": "readable",
                       "meta": {"first name": "Ana"}}])
    unseen = server.get("cart", "contexts").headers["ouro-context"]
    context = writer.put("contexts", "cart", "covered by the context", context=unseen)
    writer.put("contexts", "cart", "not covered", sibling=True, context=unseen)
    pages = {order: server.call("GET", f"/v1/kv/paged?order={order}&limit=4")
             for order in ("key", "token")}
    return {"context": context, "watch_cursor": watch["cursor"],
            "list_pages": {order: {"keys": [item["key"] for item in page["items"]],
                                   "cursor": page["cursor"]} for order, page in pages.items()}}


def keys_only_on(node: Server, writer: Writer, prefix: str, candidates: int) -> list[str]:
    """Keys of the bucket `single` whose replica is `node`."""
    return [key for key in (f"{prefix}{number}" for number in range(candidates))
            if writer.server.call("GET", f"/v1/ring/locate/single/{key}")["primary"] == node.name]


def write_merged_hints(writer: Writer, down: Server) -> None:
    """Several writes of each key. The hints of `single` have values, and that of `plain` is a reference."""
    replaced, siblings, deleted, *_ = keys_only_on(down, writer, "merged", 40)
    for bucket, key in (("single", replaced), ("single", deleted), ("plain", "merged")):
        for number in range(3):
            context = writer.put(bucket, key, f"write {number}", idempotency_key=f"{key}-{number}")
        if key == deleted:
            writer.delete(bucket, key, context=context)
    writer.put_concurrently("single", siblings, ["left", "right"])


def write_hints(writer, down):
    """Returns the keys whose only copy is a hint."""
    writer.put("plain", "hinted", "two replicas and a hint")
    writer.delete("plain", "hinted-delete")
    keys = keys_only_on(down, writer, "hinted", 12)
    assert keys
    for key in keys:
        writer.put("single", key, "only in a hint")
    return keys


def write_typed_tables(release: Release, nodes: list[Server]) -> dict:
    """The typed and indexed keys that are to be in SSTables. Returns what their clients hold."""
    if release.has_types:
        golden_types.create_buckets(nodes)
        golden_types.write_every_type(nodes, "table")
    if not release.has_indexes:
        return {}
    golden_documents.create_buckets(nodes)
    golden_sessions.create_buckets(nodes)
    golden_indexes.write_tables(nodes)
    return golden_documents.write_documents(nodes[0], "table") | golden_sessions.write_sessions(nodes[0], "table")


def write_typed_log(release: Release, nodes: list[Server]) -> dict:
    """As write_typed_tables(), for the keys that are to be in the log."""
    if release.has_types:
        golden_types.write_every_type(nodes, "log")
    if not release.has_indexes:
        return {}
    golden_indexes.write_orders(nodes[0], "log")
    return golden_documents.write_documents(nodes[0], "log") | golden_sessions.write_sessions(nodes[0], "log")


def write_typed_hints(release: Release, nodes: list[Server], output: pathlib.Path, clock: dict[str, str]) -> dict:
    """As write_typed_tables(), while a node is down. Also writes the export files."""
    expected = golden_types.write_hints(nodes, output, clock) if release.has_types else {}
    if release.has_indexes:
        expected |= golden_documents.write_hints(nodes[0], output, clock)
        expected |= golden_sessions.write_sessions(nodes[0], "hint")
        expected |= golden_indexes.write_hints(nodes[0], output, clock)
    return expected


def write_level_5_keys(release: Release, nodes: list[Server], place: str) -> None:
    """Also those of later levels."""
    modules = [golden_tables, golden_strong_indexes, golden_large_values] if release.has_dynamodb else []
    for module in modules + [golden_composite_keys] * release.has_merged_hints:
        if place == "table":
            module.create(nodes)
        module.write(nodes[0], place)


def write_cluster(release, binary, nodes, output, clock):
    """Runs the cluster, ends it, and returns what golden_test.py must find."""
    if release.has_security:
        servers.secure(nodes, binary, "--days", CERTIFICATE_DAYS, **clock)
    servers.write_founder_configs(nodes, "" if release.has_security else "memory_mib = 64\nmemtable_mib = 1\n")
    servers.start(nodes, binary, **clock)
    first = nodes[0]
    writer = Writer(first)
    expected = {}
    if release.has_security:
        expected.update(additions.write_access(first, CERTIFICATE_DAYS, clock))
        additions.write_older_backup(first, output, clock)
    if release.has_strong_buckets:
        expected.update(additions.write_strong_tables(nodes, LONGEST_TTL, expected["tokens"]["worker"]))
    if release.has_revocations:
        additions.write_revocation(first, CERTIFICATE_DAYS, clock)
    if release.has_restore_locks:
        additions.write_finished_restore(first, output, clock)
    if release.has_dynamodb:
        additions.write_tenant(first, expected)
        additions.write_operator_state(first)
    if release.has_strict_buckets:
        additions.write_guarded_access(first, expected)
    expected.update(write_typed_tables(release, nodes))
    write_level_5_keys(release, nodes, "table")
    expected.update(write_with_all_nodes_up(release, writer, nodes))
    expected.update(write_typed_log(release, nodes))
    write_level_5_keys(release, nodes, "log")
    if release.has_strong_buckets:
        expected.update(additions.write_strong_log(first, LONGEST_TTL))
    buckets = first.call("GET", "/v1/buckets")
    expected.update(defaults=buckets["defaults"], buckets=buckets["buckets"],
                    owners=first.call("GET", "/v1/ring")["owners"])
    for node in nodes:
        servers.synchronize(node)
    before = writer.record()
    if release.has_security:
        additions.write_backups(first, output, clock)
        expected["backup_keys"] = before + additions.record_strong_keys(first)
        expected["last_backup"] = first.call("GET", "/v1/backup").get("last_backup")

    return expected | write_with_a_node_down(release, nodes, before, output, clock)


def write_with_a_node_down(release: Release, nodes: list[Server], before: list[dict], output: pathlib.Path,
                           clock: dict[str, str]) -> dict:
    """The last writes. `before` has the records of the earlier ones. Ends the cluster."""
    first, second, down = nodes
    writer, expected = Writer(first), {}
    down.stop()
    servers.wait_until_unreachable(down, first)
    expected["only_in_hints"] = write_hints(writer, down)
    if release.has_merged_hints:
        write_merged_hints(writer, down)
    keys = {(record["bucket"], record["key"]): record for record in before + writer.record()}
    expected["keys"] = list(keys.values())
    if release.has_strong_buckets:
        expected.update(additions.write_without_a_replica(nodes[:2]))
    expected.update(write_typed_hints(release, nodes[:2], output, clock))
    write_level_5_keys(release, nodes, "hint")
    if release.has_dynamodb:
        expected.update(golden_tables.held_by_clients(first) | golden_strong_indexes.held_by_clients(first))
    if release.has_restore_locks:
        expected.update(additions.write_unfinished_restore(first))
    (output / "export.ndjson").write_bytes(output_of(first.command("export", "plain", **clock)))
    servers.wait_until(lambda: first.metric("ouro_hints") + second.metric("ouro_hints")
                       >= 2 + len(expected["only_in_hints"]), "the hints are stored")
    # SIGKILL, so that these two must recover from their write-ahead logs.
    first.kill()
    second.kill()
    return expected


def write_configs(release, binary, output):
    """Returns the settings that the binary reads from each file. Together they set all."""
    (output / "sample.toml").write_bytes(output_of(servers.run(binary, "config", "sample")))
    expected = {}
    added = {name: text for (name, since), text in additions.CONFIGS.items() if since.level <= release.level}
    removed = [name for name, level in REMOVED_SETTINGS.items() if level <= release.level]
    for name, text in {"joiner": JOINER_CONFIG, **added}.items():
        (output / f"{name}.toml").write_text(without_settings(text, removed))
        shown = servers.run(binary, "config", "show", "--json", "--config", f"{name}.toml", cwd=output)
        settings = json.loads(output_of(shown))["settings"]
        expected[f"{name}_settings"] = {setting["name"]: setting["value"]
                                        for setting in settings if setting["origin"] == "file"}
    unset = {setting["name"] for setting in settings if "." not in setting["name"]}.difference(*expected.values())
    assert not unset, f"no configuration file sets {unset}"
    return expected


def format_expected(expected):
    """JSON with one key or bucket per line."""
    def format_value(value):
        if isinstance(value, list) and isinstance(value[0], dict):
            return "[\n    " + ",\n    ".join(map(json.dumps, value)) + "\n  ]"
        return json.dumps(value)

    fields = (f'  "{name}": {format_value(value)}' for name, value in expected.items())
    return "{\n" + ",\n".join(fields) + "\n}\n"


def record(write, binary, names, output, first_port=FIRST_PORT):
    """Lets `write` run a cluster, kills it, and copies its files to `output`. Returns the result of `write`."""
    output.mkdir()
    with tempfile.TemporaryDirectory(prefix="ouro-golden-") as root:
        nodes = servers.new_servers(root, names, "127.0.0.1", first_port)
        try:
            expected = write(binary, nodes, output, clock_set_to(WRITTEN_AT, nodes[0].root))
        finally:
            for node in nodes:
                node.kill()
        for node in nodes:
            shutil.copytree(node.root / node.name, output / node.name)
            shutil.copy(node.config, output)
        if nodes[0].tls:
            shutil.copytree(nodes[0].root / "security", output / "security")
    return expected


def main(binary, output):
    release = release_of(binary)
    expected = record(functools.partial(write_cluster, release), binary, NAMES, output)
    for folder, module, applies in (("regions", golden_regions, release.has_regions),
                                    ("transfer", golden_transfer, release.has_regions),
                                    ("history", golden_history, release.has_history),
                                    ("lineage", golden_lineage, release.has_lineage),
                                    ("continuity", golden_continuity, release.has_merged_hints),
                                    ("strict", golden_strict, release.has_strict_buckets)):
        if applies:
            write = functools.partial(module.write_cluster, release)
            expected[folder] = record(write, binary, module.NAMES, output / folder)
    if release == V0_8_0:
        record(golden_raised.write_level_7, binary, NAMES, output / "level-7")
        record(golden_raised.write_lost_member, binary, NAMES[:2], output / "lost-member")
    if release == V0_9_0:
        record(golden_raised.write_kept_sloppy, binary, NAMES, output / "kept-sloppy")
    expected.update(write_configs(release, binary, output))
    (output / "expected.json").write_text(format_expected(expected))


if __name__ == "__main__":
    if len(sys.argv) != 3 or os.path.exists(sys.argv[2]):
        sys.exit(f"{__doc__}\nDIRECTORY must not exist.")
    main(os.path.abspath(sys.argv[1]), pathlib.Path(sys.argv[2]).resolve())
