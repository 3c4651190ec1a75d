"""A program written against what Ouro 0.4.0 adds to the Python client.

It must keep passing without edits: a change that breaks it breaks users' programs too.

usage: python_client_0_4_0.py NODE SECURITY_DIR
"""
import asyncio
import pathlib
import sys
from typing import Any

import ouro
from ouro import Compare, Op, WriteOptions
from python_client_0_2_0 import WAIT, error_of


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


def use_renewal(bucket: ouro.Bucket) -> None:
    bucket.patch("cart", {"a": 1})
    bucket.patch("cart", {"b": 2}, WriteOptions(ttl=3600, renew=True))
    assert bucket.get_json("cart") == {"a": 1, "b": 2} and bucket.get("cart").values[0].expires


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


async def use_asyncio(options: dict[str, Any]) -> None:
    async with ouro.AsyncClient(**options) as client:
        bucket = client.bucket("python4-async")
        await asyncio.gather(*(bucket.put_json(f"k{n}", {"n": n}) for n in range(5)))
        assert await bucket.get_json("k1") == {"n": 1} and len(client.nodes) == 1
        assert (await bucket.create_index("n", ["-n"])).ready and (await bucket.get_index("n")).fields == ("-n",)
        query = bucket.query("n", {"n": {"lt": 2}})
        assert isinstance(query, ouro.AsyncQuery) and [match.key async for match in query] == [b"k1", b"k0"]
        assert await bucket.count("n") == 5
        await bucket.drop_index("n")
        assert await bucket.list_indexes() == []


def main(node: str, security: pathlib.Path) -> None:
    options = {"nodes": node, "token_file": security / "admin.token", "ca_file": security / "ca.crt",
               "timeout": WAIT, "attempt_timeout": 30, "max_connections": 2}
    with ouro.Client(**options) as client:
        orders = client.bucket("python4")
        use_json(orders)
        use_indexes(orders)
        use_scan_cursors(orders)
        use_renewal(client.create_bucket("python4-document", type="document"))
        strong = client.create_bucket("python4-strong", conflict="strong", shards=2)
        use_renewal(strong)
        use_fields(strong)
        assert len(client.nodes) == 1
    asyncio.run(use_asyncio(options))


if __name__ == "__main__":
    main(sys.argv[1], pathlib.Path(sys.argv[2]))
