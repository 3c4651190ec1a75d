"""A program written against what Ouro 0.3.0 adds to the Python client.

It must keep passing without edits: a change that breaks it breaks users' programs too.

usage: python_client_0_3_0.py NODE SECURITY_DIR
"""
import asyncio
import datetime
import pathlib
import sys

import ouro
from ouro import Compare, KeyRange, Op, WriteOptions
from python_client_0_2_0 import WAIT, error_of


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


async def use_asyncio(options):
    async def doubled(entry):
        return entry.value * 2

    async with ouro.AsyncClient(**options) as client:
        strong = await client.create_bucket("python3-strong", conflict="strong")
        assert isinstance(strong, ouro.AsyncBucket)
        async with await strong.watch("async/", values=True) as watch:
            await strong.put("async/k", "v")
            assert isinstance(watch, ouro.AsyncWatch) and (await anext(watch)).value == b"v"
        assert (await strong.update("async/k", doubled)).value == b"vv"
        assert [item.key async for item in strong.scan("async/")] == [b"async/k"]
        assert [member async for member in client.bucket("python3-set").members("k")] == ["a", "c"]
        async with ouro.AsyncLease(strong, ttl=600) as lease, ouro.AsyncLock(strong, "a/b:c", ttl=600) as lock:
            await lock.fenced.put("async/leased", lock.token, WriteOptions(lease=lease.id))
            assert lease.held and lock.held
        assert (await strong.get("async/leased")).value is None


def main(node, security):
    options = {"nodes": node, "token_file": security / "admin.token", "ca_file": security / "ca.crt",
               "region": "default", "timeout": WAIT, "attempt_timeout": 30}
    with ouro.Client(**options) as client:
        use_types(*(client.create_bucket(f"python3-{name}", type=name, watch=True)
                    for name in ("document", "counter", "set")))
        assert error_of(client.create_bucket, "python3-set", type="counter").code == "bucket_exists"
        use_expiry_and_watched_values(client.create_bucket(name="python3", timeout=WAIT, watch=True))
        strong = client.create_bucket("python3-strong", conflict="strong", shards=2, watch=True)
        use_ranges(strong)
        use_leases(strong)
    asyncio.run(use_asyncio(options))


if __name__ == "__main__":
    main(sys.argv[1], pathlib.Path(sys.argv[2]))
