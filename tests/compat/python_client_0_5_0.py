"""A program written against what Ouro 0.5.0 adds to the Python client.

It must keep passing without edits: a change that breaks it breaks users' programs too.

usage: python_client_0_5_0.py NODE SECURITY_DIR
"""
import asyncio
import pathlib
import sys
from decimal import Decimal
from typing import Any

import ouro
from ouro import Compare, Op
from python_client_0_2_0 import WAIT, error_of


def use_totals(orders: ouro.Bucket) -> None:
    for total, name in enumerate(("ann", "bob", "bob"), 1):
        orders.put_json(str(total), {"by": name, "total": total})
    totals = orders.aggregate(None, {"by": {"in": ["ann", "bob"]}}, sum="total", min="total", max="total",
                              group_by="by")
    assert isinstance(totals, ouro.Totals) and (totals.count, totals.sum, totals.min, totals.max) == (3, 6, 1, 3)
    assert [(group.value, group.sum) for group in totals.groups] == [("ann", 1), ("bob", 5)]
    assert orders.remove(key="1") == ouro.Deleted(may_return=False)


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


async def use_asyncio(options: dict[str, Any]) -> None:
    async with ouro.AsyncClient(**options, routing=False) as client:
        strong = client.bucket("python5-strong")
        assert await strong.add_decimal("price", Decimal("0.1")) == Decimal("0.1")
        assert not (await strong.remove("price")).may_return
        assert len((await strong.update_where("names", {}, {"age": 7})).items) == 1
        assert (await strong.aggregate("names", sum="age")).sum == 7
        assert len((await strong.delete_where("names", {})).items) == 1


def main(node: str, security: pathlib.Path) -> None:
    options = {"nodes": node, "token_file": security / "admin.token", "ca_file": security / "ca.crt",
               "timeout": WAIT, "attempt_timeout": 30}
    with ouro.Client(**options, routing=True) as client:
        use_totals(client.create_bucket("python5", quota=1 << 30))
        strong = client.create_bucket("python5-strong", conflict="strong", shards=2, shard_mib=64)
        use_decimals(strong)
        use_strong_indexes(strong)
    asyncio.run(use_asyncio(options))


if __name__ == "__main__":
    main(sys.argv[1], pathlib.Path(sys.argv[2]))
