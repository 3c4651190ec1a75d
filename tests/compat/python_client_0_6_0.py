"""A program written against what Ouro 0.6.0 adds to the Python client.

It must keep passing without edits: a change that breaks it breaks users' programs too.

usage: python_client_0_6_0.py NODE SECURITY_DIR
"""
import asyncio
import pathlib
import sys
from datetime import datetime
from typing import Any

import ouro
from python_client_0_2_0 import WAIT


def use_watches(strong: ouro.Bucket) -> datetime:
    """Returns the time of the last change."""
    strong.put("k", "first")
    watch = strong.watch(since="0", values=True, old=True, marks=True, reconnect=True)
    assert [watch.next(WAIT).kind for _ in range(2)] == ["put", "listed"]
    strong.put("k", "second", ouro.WriteOptions(ttl=3600, meta={"by": "ann"}))
    change = next(event for event in watch if event.kind != "resolved")
    assert (change.value, change.old.data, change.cause) == (b"second", b"first", "write")
    assert change.txn and change.expires > change.time and change.values[0].meta == {"by": "ann"}
    assert next(event for event in watch if event.time >= change.time).kind == "resolved"
    assert strong.watch(since=change.time).next(WAIT).txn == change.txn
    return change.time


def use_history(strong: ouro.Bucket, changed: datetime) -> None:
    history = strong.history(timeout=WAIT)
    assert isinstance(history, ouro.History) and history.oldest <= changed and not history.cut_short
    [shard] = history.shards
    assert isinstance(shard, ouro.ShardHistory) and (shard.shard, shard.parent, shard.cut_short) == (0, None, False)
    assert shard.first <= shard.last and shard.oldest == history.oldest and shard.bytes == history.bytes > 0


async def use_asyncio(options: dict[str, Any], changed: datetime) -> None:
    async with ouro.AsyncClient(**options) as client:
        strong = client.bucket("python6-strong")
        assert (await strong.history()).oldest <= changed
        watch = await strong.watch(since=changed, old=True, marks=False, reconnect=True)
        assert (await watch.next(WAIT)).old.data == b"first"


def main(node: str, security: pathlib.Path) -> None:
    options = {"nodes": node, "token": None, "token_file": security / "admin.token", "ca_file": security / "ca.crt",
               "timeout": WAIT, "attempt_timeout": 30}
    with ouro.Client(**options) as client:
        strong = client.create_bucket("python6-strong", conflict="strong", shards=1, history=3600, old_values=True)
        changed = use_watches(strong)
        use_history(strong, changed)
    asyncio.run(use_asyncio(options, changed))


if __name__ == "__main__":
    main(sys.argv[1], pathlib.Path(sys.argv[2]))
