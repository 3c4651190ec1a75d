"""The parts of batches and transactions."""
from dataclasses import dataclass
from decimal import Decimal
from typing import Literal

from ._types import as_json, decimal_text, encode_json, field_path, patch_body
from ._wire import Json, encode, ttl_of, value_of
from .queries import Where, copy_conditions
from .streams import Item
from .values import Data, Entry, Patch, WriteOptions, to_bytes, value_bytes

Equality = Literal["==", "!="]
Ordering = Literal["==", "!=", "<", "<=", ">", ">="]
Scalar = str | int | float | bool | None


@dataclass(frozen=True)
class KeyRange:
    """The keys that have `prefix`, from `start` (inclusive) to `end` (exclusive). KeyRange() is the entire bucket."""

    prefix: Data = b""
    start: Data = b""
    end: Data = b""


def _subject_of(key: Data, keys: KeyRange | None) -> Json:
    """The fields that name the range, if there is one, or else the key."""
    named = {"key": key} if keys is None else vars(keys)
    return {f"{name}_base64": encode(data) for name, data in named.items()}


@dataclass(frozen=True)
class Op:
    """One operation; make it with the static methods. The server rejects an option that does not apply."""

    verb: str
    key: bytes
    fields: Json
    range: KeyRange | None = None  # in place of the key

    @staticmethod
    def get(key: Data) -> "Op":
        return Op("get", to_bytes(key), {})

    @staticmethod
    def put(key: Data, value: Data, options: WriteOptions = WriteOptions()) -> "Op":
        data = value_bytes(value, "use Op.put_json() to store it as JSON")
        return Op("put", to_bytes(key), {"value_base64": encode(data), **_fields_of(options)})

    @staticmethod
    def put_json(key: Data, value: object, options: WriteOptions = WriteOptions()) -> "Op":
        return Op.put(key, encode_json(value), as_json(options))

    @staticmethod
    def delete(key: Data, options: WriteOptions = WriteOptions()) -> "Op":
        return Op("delete", to_bytes(key), _fields_of(options))

    @staticmethod
    def patch(key: Data, patch: Patch, options: WriteOptions = WriteOptions()) -> "Op":
        """A merge patch of a document or a strong bucket's value, or {"add": [...], "remove": [...]} for a set."""
        return Op("patch", to_bytes(key), {"value": patch_body(patch).decode(), **_fields_of(options)})

    @staticmethod
    def add(key: Data, amount: int, options: WriteOptions = WriteOptions(), *, field: str | None = None) -> "Op":
        """For a transaction or a batch. `field` is as in Bucket.add(). A TTL applies to a new key."""
        path = {} if field is None else {"field": field_path(field)}
        return Op("add", to_bytes(key), {"by": amount, **path, **_fields_of(options)})

    @staticmethod
    def add_decimal(key: Data, amount: Decimal | int | str, options: WriteOptions = WriteOptions(), *,
                    field: str | None = None) -> "Op":
        """As Bucket.add_decimal(), for a transaction or a batch."""
        add = Op.add(key, 0, options, field=field)
        return Op(add.verb, add.key, {**add.fields, "by": decimal_text(amount), "decimal": True})

    @staticmethod
    def append(key: Data, value: Data, options: WriteOptions = WriteOptions()) -> "Op":
        """Transactions only. A TTL applies to a new key."""
        data = value_bytes(value, "pass json.dumps(value) to append JSON text")
        return Op("append", to_bytes(key), {"value_base64": encode(data), **_fields_of(options)})

    @staticmethod
    def get_range(keys: KeyRange, *, keys_only: bool = False) -> "Op":
        """Transactions only. The Result has `items`, their `count`, and an `etag` for Compare.range_etag()."""
        return Op("get", b"", {"keys_only": keys_only}, keys)

    @staticmethod
    def delete_range(keys: KeyRange) -> "Op":
        """Transactions only. The Result has the `count` of deleted keys. A range without bounds is rejected."""
        return Op("delete", b"", {}, keys)

    @staticmethod
    def delete_all() -> "Op":
        """Like delete_range(), for every key of the bucket."""
        return Op("delete", b"", {"all": True}, KeyRange())

    def to_json(self) -> Json:
        return {"op": self.verb, **_subject_of(self.key, self.range), **self.fields}


def _fields_of(options: WriteOptions) -> Json:
    fields = {**vars(options), "meta": dict(options.meta), "ttl": ttl_of(options), "keep_ttl": None}
    return {name: value for name, value in fields.items() if value or (name == "ttl" and value is not None)}


@dataclass(frozen=True)
class Result(Entry):
    """The result of one operation: the values of a get or the sum of an add, and the status of the single request."""

    status: int = 0
    etag: str = ""
    count: int = 0  # of the keys in a range that were read or deleted
    items: tuple[Item, ...] = ()  # of a range that was read, in key order; with keys_only, without data and size
    may_return: bool = False  # of a delete, or a write that removes fields or members, as in Deleted

    @staticmethod
    def from_json(document: Json) -> "Result":
        status = document["status"]
        if "count" in document:
            return Result(status=status, etag=document.get("etag", ""), count=document["count"],
                          items=tuple(map(Item.from_json, document.get("items", []))))
        values = document["values"] if status == 300 else [document] if status == 200 else []
        return Result(tuple(map(value_of, values)), document.get("context", ""), status, document.get("etag", ""),
                      may_return=document.get("may_return") == "true")


@dataclass(frozen=True)
class Compare:
    """A condition of a transaction; make it with the static methods."""

    key: Data
    op: str
    operand: Json
    range: KeyRange | None = None  # in place of the key

    @staticmethod
    def exists(key: Data, wanted: bool = True) -> "Compare":
        return Compare(key, "==", {"exists": wanted})

    @staticmethod
    def etag(key: Data, op: Equality, etag: str) -> "Compare":
        return Compare(key, op, {"etag": etag})

    @staticmethod
    def value(key: Data, op: Equality, value: Data) -> "Compare":
        data = value_bytes(value, "use Compare.number(), Compare.field_value() or Compare.where()")
        return Compare(key, op, {"value_base64": encode(data)})

    @staticmethod
    def number(key: Data, op: Ordering, number: int) -> "Compare":
        """An absent key counts as 0."""
        return Compare(key, op, {"number": number})

    @staticmethod
    def field_exists(key: Data, field: str, wanted: bool = True) -> "Compare":
        """`field` is a dotted path in a JSON object. A field that is null exists; an absent key has no fields."""
        return Compare(key, "==", {"field": field_path(field), "exists": wanted})

    @staticmethod
    def field_value(key: Data, field: str, op: Equality, value: Scalar) -> "Compare":
        """An absent field equals nothing, not even None."""
        return Compare(key, op, {"field": field_path(field), "value": value})

    @staticmethod
    def field_number(key: Data, field: str, op: Ordering, number: int) -> "Compare":
        """A field that is absent or null counts as 0."""
        return Compare(key, op, {"field": field_path(field), "number": number})

    @staticmethod
    def decimal(key: Data, op: Ordering, number: Decimal | int | str, *, field: str | None = None) -> "Compare":
        """Compares the value, or its field, exactly. What is absent or null counts as 0."""
        path = {} if field is None else {"field": field_path(field)}
        return Compare(key, op, {"decimal": decimal_text(number), **path})

    @staticmethod
    def where(key: Data, where: Where) -> "Compare":
        """Whether the key holds a JSON object that satisfies the conditions of a query."""
        return Compare(key, "==", {"where": copy_conditions(where)})

    @staticmethod
    def range_exists(keys: KeyRange, wanted: bool = True) -> "Compare":
        """Whether the range has any key."""
        return Compare(b"", "==", {"exists": wanted}, keys)

    @staticmethod
    def range_etag(keys: KeyRange, op: Equality, etag: str) -> "Compare":
        """`etag` is from Op.get_range(). It changes when a key in the range is created, changed or deleted."""
        return Compare(b"", op, {"etag": etag}, keys)

    @staticmethod
    def range_count(keys: KeyRange, op: Ordering, count: int) -> "Compare":
        return Compare(b"", op, {"count": count}, keys)

    def to_json(self) -> Json:
        return {**_subject_of(self.key, self.range), "op": self.op, **self.operand}


@dataclass(frozen=True)
class TransactionResult:
    succeeded: bool  # `then` ran
    compared: tuple[bool, ...]
    results: tuple[Result, ...]  # of the branch that ran
