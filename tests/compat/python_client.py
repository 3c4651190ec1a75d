"""A program written against the Python client of Ouro 0.8.0. A change that breaks it breaks users' programs too.

usage: python_client.py NODE SECURITY_DIR

The node has the watched buckets `python` and `python-strong`, and clients/admin.crt is in SECURITY_DIR.
"""
import asyncio
import datetime
import logging
import logging.handlers
import pathlib
import sys
import time
from decimal import Decimal
from typing import Any

import ouro
from ouro import Compare, KeyRange, Op, WriteOptions

WAIT = 120


def error_of(call, *arguments, **keywords):
    try:
        call(*arguments, **keywords)
    except (ouro.Error, ValueError) as error:
        return error
    raise AssertionError(f"{call} did not fail")


def use_keys(bucket):
    assert isinstance(bucket, ouro.Bucket) and bucket.name == "python"
    absent = bucket.get(key="k", consistency="all")
    assert isinstance(absent, ouro.Entry) and absent.values == () and absent.value is None
    written = bucket.put(key=b"k", value="first", options=WriteOptions(
        content_type="text/plain", meta={"by": "Ana"}, ttl=3600, context=absent.context, consistency="all",
        durability="disk", idempotency_key="first"))
    assert written == ouro.Written(etag=written.etag, context=written.context) and written.context
    assert bucket.get("k").values == (
        ouro.Value(data=b"first", content_type="text/plain", etag=written.etag, meta={"by": "Ana"}),)

    bucket.put("k", b"second", WriteOptions(context=absent.context))
    assert isinstance(error_of(lambda: bucket.get("k").value), ValueError)
    assert [item.key for item in bucket.scan(siblings=True)] == [b"k"]
    merged = bucket.update(key="k", function=lambda entry: b"+".join(sorted(each.data for each in entry.values)),
                           options=WriteOptions(content_type="a/b"))
    assert merged.value == bucket.get("k").value == b"first+second" and merged.values[0].content_type == "a/b"
    assert ouro.KEEP is ouro.Change.KEEP and bucket.update("k", lambda entry: ouro.KEEP).value == b"first+second"
    assert ouro.DELETE is ouro.Change.DELETE and bucket.update("k", lambda entry: ouro.DELETE).value is None
    assert bucket.delete(key="k", options=WriteOptions()) is None


def use_batches_and_scans(bucket):
    results = bucket.batch(operations=[
        *(Op.put(key=f"scan/{name}", value=name, options=WriteOptions(ttl=0)) for name in "abcde"),
        Op.delete(key="scan/e", options=WriteOptions()), Op.get(key="scan/a"), Op.put("", "no key")])
    assert [result.status for result in results[:7]] == [201] * 5 + [204, 200]
    assert isinstance(results[6], ouro.Result) and results[6].value == b"a" and results[6].context
    assert results[6].etag == results[0].etag and isinstance(results[7], ouro.NotApplied)

    scan = bucket.scan(prefix="scan/", start="scan/b", end="scan/d", values=True, reverse=True, snapshot=False,
                       page_size=1, consistency="all")
    assert isinstance(scan, ouro.Scan) and isinstance(item := next(scan), ouro.Item)
    assert (item.key, item.value.data, item.size, item.siblings) == (b"scan/c", b"c", 1, 1)
    assert [item.key for item in scan] == [b"scan/b"]


def use_watches(bucket, strong):
    watch = bucket.watch(prefix="watched/", since="now")
    assert isinstance(watch, ouro.Watch) and watch.next(wait=0) is None
    cursor, written = watch.cursor, bucket.put("watched/k", "v")
    event = watch.next(WAIT)
    assert event == ouro.Event(kind="put", key=b"watched/k", etag=written.etag, context=event.context)
    assert next(iter(bucket.watch("watched/", since=cursor))).key == b"watched/k"

    strong.put("watched/k", "v")
    snapshot = strong.scan("watched/", snapshot=True)
    assert len(list(snapshot)) == 1
    strong.delete("watched/k")
    assert strong.watch("watched/", since=snapshot.since).next(WAIT).kind == "delete"


def use_types(documents, counters, sets):
    documents.put("k", '{"a":1,"b":2}', timeout=WAIT)
    written = documents.patch(key="k", patch={"a": None}, options=WriteOptions(), timeout=WAIT)
    assert documents.get("k", timeout=WAIT).values[0].etag == written.etag
    assert documents.batch([Op.patch(key="k", patch='{"c":3}'), Op.get("k")])[1].value == b'{"b":2,"c":3}'
    assert counters.add("k", 5) == 5 and int(counters.batch([Op.add("k", -7, WriteOptions(ttl=0))])[0].value) == -2
    assert error_of(counters.put, "k", "1").code == "wrong_type"

    with sets.watch() as watch:
        sets.add_members(key="k", members=["a"], options=WriteOptions(ttl=3600))
        assert watch.next(WAIT).member == "a"
    sets.add_members("k", ["b", b"c"])
    sets.remove_members(key="k", members=["b"])
    assert sets.has_member(key="k", member="a", consistency="all") and not sets.has_member("k", "b")
    members = sets.members(key="k", page_size=1, consistency="all")
    assert isinstance(members, ouro.Members) and list(members) == ["a", "c"]


def use_expiry_and_watched_values(bucket):
    watch = bucket.watch(values=True, timeout=WAIT)
    bucket.put("k", "v", WriteOptions(ttl=3600))
    event = watch.next(WAIT)
    assert event.value == event.values[0].data == b"v" and event.member is None
    watch.close()
    expires = bucket.get("k").values[0].expires
    bucket.put("k", "w", WriteOptions(keep_ttl=True))
    assert bucket.get("k").values[0].expires == expires > datetime.datetime.now(datetime.timezone.utc)


def use_renewal(bucket: ouro.Bucket) -> None:
    bucket.patch("cart", {"a": 1})
    bucket.patch("cart", {"b": 2}, WriteOptions(ttl=3600, renew=True))
    assert bucket.get_json("cart") == {"a": 1, "b": 2} and bucket.get("cart").values[0].expires


def use_json(orders: ouro.Bucket) -> None:
    assert orders.get_json(key="t/1", default=7, consistency="all") == orders.get("t/1").json(default=7) == 7
    orders.put_json(key="t/1", value={"by": "ann", "total": 1}, options=WriteOptions(), timeout=WAIT)
    orders.batch([Op.put_json(key=f"t/{total}", value={"by": "ann", "total": total}) for total in (2, 3)])
    [value] = orders.get("t/2").values
    assert value.json() == orders.get_json("t/2") == {"by": "ann", "total": 2}
    assert value.content_type == "application/json"


def use_indexes(orders: ouro.Bucket) -> None:
    index = orders.create_index(name="top", fields=["by", "-total"], delimiter="/", wait=WAIT, timeout=WAIT)
    assert isinstance(index, ouro.Index)
    assert (index.name, index.fields, index.delimiter) == ("top", ("by", "-total"), "/")
    assert index.ready and (index.state, index.percent, index.waiting_for) == ("ready", 100, ())
    assert orders.get_index(name="top").ready and [each.name for each in orders.list_indexes()] == ["top"]

    query = orders.query(index="top", where={"by": "ann"}, prefix="t/", fields=["total"], limit=1, page_size=1)
    [match] = query
    assert isinstance(query, ouro.Query) and isinstance(match, ouro.Match) and query.more and not query.missed
    assert (match.key, match.document, match.siblings) == (b"t/3", {"total": 3}, 1)
    assert match.etag == orders.get("t/3").values[0].etag
    rest = orders.query("top", {"by": "ann"}, prefix="t/", cursor=query.cursor, consistency="all")
    assert [each.key for each in rest] == [b"t/2", b"t/1"] and not rest.more
    assert next(orders.query("top", prefix="t/", reverse=True)).key == b"t/1"
    assert orders.count(index="top", prefix="t/") == 3 and orders.count(None, where={"total": {"gt": 1}}) == 2
    orders.drop_index(name="top")
    assert error_of(orders.get_index, "top").code == "unknown_index"


def use_scan_cursors(orders: ouro.Bucket) -> None:
    scan = orders.scan(limit=2)
    assert [item.key for item in scan] == [b"t/1", b"t/2"] and scan.more and not scan.missed
    assert [item.key for item in orders.scan(cursor=scan.cursor)] == [b"t/3"]


def use_totals(orders: ouro.Bucket) -> None:
    for total, name in enumerate(("ann", "bob", "bob"), 1):
        orders.put_json(str(total), {"by": name, "total": total})
    totals = orders.aggregate(None, {"by": {"in": ["ann", "bob"]}}, sum="total", min="total", max="total",
                              group_by="by")
    assert isinstance(totals, ouro.Totals) and (totals.count, totals.sum, totals.min, totals.max) == (3, 6, 1, 3)
    assert [(group.value, group.sum) for group in totals.groups] == [("ann", 1), ("bob", 5)]
    assert orders.remove(key="1") == ouro.Deleted(may_return=False)


def use_transactions(strong):
    created = strong.put("k", "v", WriteOptions(if_absent=True))
    etag = strong.put("k", "w", WriteOptions(if_match=created.etag)).etag
    assert strong.add(key="n", amount=7, options=WriteOptions()) == 7
    result = strong.transact(
        compare=[Compare.exists(key="absent", wanted=False), Compare.etag(key="k", op="==", etag=etag),
                 Compare.value(key="k", op="!=", value="v"), Compare.number(key="n", op=">=", number=7)],
        then=[Op.add(key="n", amount=-2), Op.append(key="k", value="x"), Op.get("k")],
        otherwise=[], idempotency_key="transfer")
    assert isinstance(result, ouro.TransactionResult) and result.succeeded and result.compared == (True,) * 4
    assert [each.value for each in result.results] == [b"5", None, b"wx"]
    result = strong.transact([Compare.exists("absent")], [], [Op.get("absent")])
    assert not result.succeeded and result.results[0].status == 404

    operation, compare = Op.add("n", 1), Compare.number("n", "<", 2)
    assert Op(verb=operation.verb, key=operation.key, fields=operation.fields).to_json()["op"] == "add"
    assert Compare(key=compare.key, op=compare.op, operand=compare.operand).to_json()["number"] == 2
    assert ouro.Result.from_json(document={"status": 404}).status == 404


def use_locks(strong):
    with ouro.Lock(bucket=strong, name="job", ttl=600, wait=WAIT) as lock:
        assert lock.held and not lock.wait_until_lost(wait=0)
        lock.fenced.put("leased", "v", WriteOptions(lease=lock.lease))
        assert error_of(ouro.Lock, strong, "job", wait=0).code == "lock_held"
    assert not lock.held and strong.get("leased").value is None
    successor = ouro.Lock(strong, "job", ttl=600)
    assert successor.token > lock.token and error_of(lock.fenced.put, "k", "late").code == "fenced"
    successor.release()


def use_errors(strong):
    error = error_of(strong.put, "k", "v", WriteOptions(if_absent=True))
    assert isinstance(error, ouro.NotApplied) and (error.code, error.status) == ("precondition_failed", 412)
    assert error.detail and error.code in str(error)
    error = error_of(strong.put, "k", "v", WriteOptions(if_absent=True, idempotency_key="sent before"))
    assert isinstance(error, ouro.OutcomeUnknown) and error.idempotency_key == "sent before"
    assert isinstance(ouro.Error(code="c", detail="d", status=0, idempotency_key=None), Exception)


def use_ranges(strong):
    keys = KeyRange(prefix="r/", start="r/a", end="r/c")
    strong.transact(then=[Op.append(f"r/{name}", name, WriteOptions(ttl=3600)) for name in "abc"])
    read, listed = strong.transact(then=[Op.get_range(keys=keys), Op.get_range(keys, keys_only=True)]).results
    assert read.count == 2 and [item.value.data for item in read.items] == [b"a", b"b"]
    assert [item.key for item in listed.items] == [b"r/a", b"r/b"]
    result = strong.transact([Compare.range_exists(keys), Compare.range_etag(keys, "==", read.etag),
                              Compare.range_count(keys, "<", 3)], [Op.delete_range(keys)])
    assert result.succeeded and result.results[0].count == 2


def use_leases(strong):
    with ouro.Lease(bucket=strong, ttl=600, keep_alive=False, timeout=WAIT) as lease:
        strong.put("leased", "v", WriteOptions(lease=lease.id))
        lease.renew()
        assert lease.held and not lease.wait_until_lost(wait=0)
    assert not lease.held and strong.get("leased").value is None


def use_fields(strong: ouro.Bucket) -> None:
    stock = ouro.path("stock", "st. louis")
    strong.patch("fig", {"state": "listed"})
    assert strong.add("fig", 3, field=stock) == 3
    result = strong.transact([Compare.field_exists(key="fig", field="sold", wanted=False),
                              Compare.field_value(key="fig", field="state", op="==", value="listed"),
                              Compare.field_number(key="fig", field=stock, op=">=", number=1)],
                             [Op.add("fig", -1, field=stock), Op.patch("fig", {"state": None})])
    assert result.succeeded and strong.get_json("fig") == {"stock": {"st. louis": 2}}
    assert [item.key for item in strong.scan(reverse=True)] == [b"fig", b"cart"]


def use_decimals(strong: ouro.Bucket) -> None:
    assert strong.add_decimal(key="account", amount=Decimal("10.5"), field="balance") == Decimal("10.5")
    result = strong.transact([Compare.decimal(key="account", op=">=", number=Decimal("0.1"), field="balance"),
                              Compare.where(key="account", where={"balance": {"lt": 11}})],
                             [Op.add_decimal(key="account", amount=Decimal("-0.1"), field="balance")])
    assert result.succeeded and strong.get_json("account") == {"balance": 10.4}


def use_strong_indexes(strong: ouro.Bucket) -> None:
    for name in ("Ann", "Bob"):
        strong.put_json(f"u/{name}", {"name": name, "state": "new"})
    index = strong.create_index("names", ["name"], ignore_case=["name"], unique=True, prefix="u/")
    assert (index.ignore_case, index.unique, index.prefix, index.oversized) == (("name",), True, "u/", None)
    assert error_of(strong.put_json, "u/new", {"name": "ANN"}).code == "unique_violation"
    assert error_of(lambda: strong.create_index("states", ["state"], unique=True)).code == "index_failed"
    assert len(strong.get_index("states").duplicates) == 2
    assert strong.count("names", snapshot=True) == len(list(strong.query("names", snapshot=True))) == 2

    updated = strong.update_where(index="names", where={"state": "new"}, patch={"state": "done"}, limit=1, reverse=True)
    assert isinstance(updated, ouro.Updated) and updated.more and not updated.unknown and updated.stopped is None
    assert [match.document for match in updated.items] == [{"name": "Bob", "state": "done"}]
    assert [match.key for match in strong.delete_where("names", {"state": "new"}).items] == [b"u/Ann"]


def use_changes(strong: ouro.Bucket) -> datetime.datetime:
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


def use_history(strong: ouro.Bucket, changed: datetime.datetime) -> None:
    history = strong.history(timeout=WAIT)
    assert isinstance(history, ouro.History) and history.oldest <= changed and not history.cut_short
    [shard] = history.shards
    assert isinstance(shard, ouro.ShardHistory) and (shard.shard, shard.parent, shard.cut_short) == (0, None, False)
    assert shard.first <= shard.last and shard.oldest == history.oldest and shard.bytes == history.bytes > 0


async def use_async_keys(options):
    async def doubled(entry):
        return entry.value * 2

    async with ouro.AsyncClient(**options) as client:
        strong = await client.create_bucket("python-strong", conflict="strong")
        assert isinstance(strong, ouro.AsyncBucket)
        async with await strong.watch("async/", values=True) as watch:
            await strong.put("async/k", "v")
            assert isinstance(watch, ouro.AsyncWatch) and (await anext(watch)).value == b"v"
        assert (await strong.update("async/k", doubled)).value == b"vv"
        assert [item.key async for item in strong.scan("async/")] == [b"async/k"]
        assert [member async for member in client.bucket("python-set").members("k")] == ["a", "c"]
        async with ouro.AsyncLease(strong, ttl=600) as lease, ouro.AsyncLock(strong, "a/b:c", ttl=600) as lock:
            await lock.fenced.put("async/leased", lock.token, WriteOptions(lease=lease.id))
            assert lease.held and lock.held
        assert (await strong.get("async/leased")).value is None


async def use_async_queries(options: dict[str, Any]) -> None:
    async with ouro.AsyncClient(**options) as client:
        bucket = client.bucket("python-async")
        await asyncio.gather(*(bucket.put_json(f"k{n}", {"n": n}) for n in range(5)))
        assert await bucket.get_json("k1") == {"n": 1} and len(client.nodes) == 1
        assert (await bucket.create_index("n", ["-n"])).ready and (await bucket.get_index("n")).fields == ("-n",)
        query = bucket.query("n", {"n": {"lt": 2}})
        assert isinstance(query, ouro.AsyncQuery) and [match.key async for match in query] == [b"k1", b"k0"]
        assert await bucket.count("n") == 5
        await bucket.drop_index("n")
        assert await bucket.list_indexes() == []


async def use_async_updates(options: dict[str, Any]) -> None:
    async with ouro.AsyncClient(**options, routing=False) as client:
        strong = client.bucket("python-users")
        assert await strong.add_decimal("price", Decimal("0.1")) == Decimal("0.1")
        assert not (await strong.remove("price")).may_return
        assert len((await strong.update_where("names", {}, {"age": 7})).items) == 1
        assert (await strong.aggregate("names", sum="age")).sum == 7
        assert len((await strong.delete_where("names", {})).items) == 1


async def use_async_history(options: dict[str, Any], changed: datetime.datetime) -> None:
    async with ouro.AsyncClient(**options) as client:
        strong = client.bucket("python-ledger")
        assert (await strong.history()).oldest <= changed
        watch = await strong.watch(since=changed, old=True, marks=False, reconnect=True)
        assert (await watch.next(WAIT)).old.data == b"first"


def scan_twice(options: dict[str, Any], bucket: str) -> None:
    with ouro.Client(**options) as client:
        for _ in range(2):
            assert list(client.bucket(bucket).scan()) == []


async def scan_with_asyncio(options: dict[str, Any], bucket: str) -> None:
    async with ouro.AsyncClient(**options) as client:
        assert [item async for item in client.bucket(bucket).scan()] == []


def use_warnings(options: dict[str, Any]) -> None:
    handler = logging.handlers.BufferingHandler(capacity=1000)
    logging.getLogger("ouro").addHandler(handler)
    scans = {"python-unused-sync": scan_twice,
             "python-unused-async": lambda *arguments: asyncio.run(scan_with_asyncio(*arguments))}
    for bucket, scan in scans.items():
        deadline = time.monotonic() + WAIT
        # A node does not warn of every scan.
        while not (levels := [record.levelno for record in handler.buffer if bucket in record.getMessage()]):
            assert time.monotonic() < deadline
            scan(options, bucket)
        assert levels == [logging.WARNING]


def use_eventual_buckets(client: ouro.Client) -> None:
    bucket = client.bucket(name="python")
    use_keys(bucket)
    use_batches_and_scans(bucket)
    use_watches(bucket, client.bucket("python-strong"))
    use_types(*(client.create_bucket(f"python-{name}", type=name, watch=True)
                for name in ("document", "counter", "set")))
    use_renewal(client.bucket("python-document"))
    assert error_of(client.create_bucket, "python-set", type="counter").code == "bucket_exists"
    use_expiry_and_watched_values(client.create_bucket(name="python-value", timeout=WAIT, watch=True))
    orders = client.bucket("python-orders")
    use_json(orders)
    use_indexes(orders)
    use_scan_cursors(orders)
    use_totals(client.create_bucket("python-totals", quota=1 << 30))


def use_strong_buckets(client: ouro.Client) -> datetime.datetime:
    """Returns the time of the last change in `python-ledger`."""
    for use in (use_transactions, use_locks, use_errors, use_ranges, use_leases):
        use(client.bucket("python-strong"))
    fields = client.create_bucket("python-fields", conflict="strong", shards=2)
    for use in (use_renewal, use_fields, use_decimals):
        use(fields)
    use_strong_indexes(client.create_bucket("python-users", conflict="strong", shards=2, shard_mib=64))
    ledger = client.create_bucket("python-ledger", conflict="strong", shards=1, history=3600, old_values=True)
    changed = use_changes(ledger)
    use_history(ledger, changed)
    return changed


def main(node: str, security: pathlib.Path) -> None:
    with ouro.Client(nodes=[node], token=(security / "admin.token").read_text(), ca_file=security / "ca.crt",
                     discover=True, timeout=WAIT, attempt_timeout=30, routing=True) as client:
        use_eventual_buckets(client)
        changed = use_strong_buckets(client)
        assert f"https://{node}" in client.nodes
    client = ouro.Client(node, ca_file=security / "ca.crt", cert_file=security / "clients" / "admin.crt",
                         key_file=security / "clients" / "admin.key", discover=False)
    assert client.bucket("python").get("scan/a").value == b"a"
    client.close()

    options = {"nodes": node, "token": None, "token_file": security / "admin.token", "ca_file": security / "ca.crt",
               "region": "default", "timeout": WAIT, "attempt_timeout": 30}
    asyncio.run(use_async_keys(options))
    asyncio.run(use_async_queries({**options, "max_connections": 2}))
    asyncio.run(use_async_updates(options))
    asyncio.run(use_async_history(options, changed))
    use_warnings(options)


if __name__ == "__main__":
    main(sys.argv[1], pathlib.Path(sys.argv[2]))
