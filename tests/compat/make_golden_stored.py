#!/usr/bin/env python3
"""Writes a golden node with unusual keys, content types and metadata, and its export, for stored_test.py.

usage: tests/compat/make_golden_stored.py BINARY

BINARY is a release that releases.py lists. The result is tests/golden/cluster-VERSION/stored, which must not exist.
"""
import base64
import gzip
import os
import pathlib
import sys

import servers
from make_golden import Writer, flush, record
from releases import V0_1_0, release_of
from servers import Server, output_of

BUCKET = "stored"
TEXTS = ["größe", "first name", " ", "a\r\nb", "\0", "\x7f", '"\\', "%41", "a:b", "Ä", "meta.x", "base64", "\ufeff",
         "\U0001f600", "a=b;c,d"]
KEYS = [*(text.encode() for text in TEXTS), b".", b"..", b"a/../b", b"/", b"//a/", b"?key=x", b"#", b"+",
        bytes(range(256)), b"\xff" * 4096]
METADATA = [*({text: "v"} for text in TEXTS), *({"name": text} for text in TEXTS), {"name": ""},
            {":own": "hidden"}, {"a": "1", "A": "2"},
            {"large": "x" * 65_000}, {"large": "\x01" * 65_000}, {"é" * 32_000: ""},
            {f"n{number}": "" for number in range(9000)}]
CONTENT_TYPES = [*TEXTS, "x" * 256]
RAW_HEADERS = [{"Content-Type": b"text/\xff"}, {"Content-Type": b"\xff" * 256}, {"Ouro-Meta-By": b"Jos\xe9"},
               {"Ouro-Meta-By": b"\xff" * 30_000}]


def encoded(key: bytes) -> str:
    return base64.b64encode(key).decode()


def put(key: bytes, **fields: object) -> dict:
    return {"op": "put", "bucket": BUCKET, "key_base64": encoded(key), "value": "v", **fields}


def fill(node: Server) -> list[str]:
    """Returns the keys that the release accepted, in base64."""
    puts = [*map(put, KEYS), *(put(b"meta-%d" % i, meta=meta) for i, meta in enumerate(METADATA)),
            *(put(b"type-%d" % i, content_type=text) for i, text in enumerate(CONTENT_TYPES))]
    [absent] = node.batch([{"op": "get", "bucket": BUCKET, "key": "siblings"}])
    puts += [put(b"siblings", context=absent["context"], value=str(i), meta=meta) for i, meta in enumerate(METADATA)]
    results = node.batch(puts)
    rejected = {result["code"] for result in results if result["status"] >= 300}
    assert rejected <= (set() if release_of(node.binary) == V0_1_0 else {"bad_meta"}), rejected
    keys = {each["key_base64"] for each, result in zip(puts, results) if result["status"] < 300}
    for number, headers in enumerate(RAW_HEADERS):
        assert node.ask("PUT", f"/v1/kv/{BUCKET}/raw-{number}", b"\xff", headers).status == 201
        keys.add(encoded(b"raw-%d" % number))
    return sorted(keys)


def write_node(binary: str, nodes: list[Server], output: pathlib.Path, clock: dict[str, str]) -> None:
    [node] = nodes
    can_compact = release_of(binary) != V0_1_0
    servers.write_founder_configs(nodes, "" if can_compact else "memory_mib = 64\nmemtable_mib = 1\n", arcs=8, n=1)
    servers.start(nodes, binary, **clock)
    (output / "keys.txt").write_text("".join(f"{key}\n" for key in fill(node)))
    exported = output_of(node.command("export", BUCKET, **clock))
    (output / "export.ndjson.gz").write_bytes(gzip.compress(exported, mtime=0))
    # Unlike the log, tables are compressed.
    if can_compact:
        output_of(node.command("node", "compact", node.name))
    else:
        flush(Writer(node), nodes)
    node.stop()


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    program = os.path.abspath(sys.argv[1])
    # A single node connects to no peer, so any port will do.
    record(write_node, program, ["n1"], release_of(program).cluster / "stored", servers.free_ports(2))
