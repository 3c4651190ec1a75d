"""The parts of batches and transactions."""
from dataclasses import dataclass
from typing import Literal

from ._wire import Json, encode, value_of
from .values import Data, Entry, WriteOptions, to_bytes

Equality = Literal["==", "!="]
Ordering = Literal["==", "!=", "<", "<=", ">", ">="]


@dataclass(frozen=True)
class Op:
    """One operation; make it with the static methods. The server rejects an option that does not apply."""

    verb: str
    key: bytes
    fields: Json

    @staticmethod
    def get(key: Data) -> "Op":
        return Op("get", to_bytes(key), {})

    @staticmethod
    def put(key: Data, value: Data, options: WriteOptions = WriteOptions()) -> "Op":
        return Op("put", to_bytes(key), {"value_base64": encode(value), **_fields_of(options)})

    @staticmethod
    def delete(key: Data, options: WriteOptions = WriteOptions()) -> "Op":
        return Op("delete", to_bytes(key), _fields_of(options))

    @staticmethod
    def add(key: Data, amount: int) -> "Op":
        """Transactions only."""
        return Op("add", to_bytes(key), {"by": amount})

    @staticmethod
    def append(key: Data, value: Data) -> "Op":
        """Transactions only."""
        return Op("append", to_bytes(key), {"value_base64": encode(value)})

    def to_json(self) -> Json:
        return {"op": self.verb, "key_base64": encode(self.key), **self.fields}


def _fields_of(options: WriteOptions) -> Json:
    fields = {**vars(options), "meta": dict(options.meta)}
    return {name: value for name, value in fields.items() if value or (name == "ttl" and value is not None)}


@dataclass(frozen=True)
class Result(Entry):
    """The result of one operation: the values of a get or the sum of an add, and the status of the single request."""

    status: int = 0
    etag: str = ""

    @staticmethod
    def from_json(document: Json) -> "Result":
        status = document["status"]
        values = document["values"] if status == 300 else [document] if status == 200 else []
        return Result(tuple(map(value_of, values)), document.get("context", ""), status, document.get("etag", ""))


@dataclass(frozen=True)
class Compare:
    """A condition of a transaction; make it with the static methods."""

    key: Data
    op: str
    operand: Json

    @staticmethod
    def exists(key: Data, wanted: bool = True) -> "Compare":
        return Compare(key, "==", {"exists": wanted})

    @staticmethod
    def etag(key: Data, op: Equality, etag: str) -> "Compare":
        return Compare(key, op, {"etag": etag})

    @staticmethod
    def value(key: Data, op: Equality, value: Data) -> "Compare":
        return Compare(key, op, {"value_base64": encode(value)})

    @staticmethod
    def number(key: Data, op: Ordering, number: int) -> "Compare":
        """An absent key counts as 0."""
        return Compare(key, op, {"number": number})

    def to_json(self) -> Json:
        return {"key_base64": encode(self.key), "op": self.op, **self.operand}


@dataclass(frozen=True)
class TransactionResult:
    succeeded: bool  # `then` ran
    compared: tuple[bool, ...]
    results: tuple[Result, ...]  # of the branch that ran
