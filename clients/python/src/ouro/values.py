"""Stored values and the options of a write. Text is encoded as UTF-8; keys and values are returned as bytes."""
import enum
import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

Data = bytes | str
Patch = Mapping[str, Any] | Data  # a JSON object, or its text


def to_bytes(data: Data, what: str = "a key, prefix or member", advice: str = "") -> bytes:
    """`what` names the argument in the TypeError for any other type, and `advice` ends that message."""
    if isinstance(data, str):
        return data.encode()
    try:
        return bytes(memoryview(data))  # bytes(5) would be five zeros
    except TypeError:
        raise TypeError(f"{what} must be bytes or str, not {type(data).__name__}{advice}") from None


def value_bytes(value: Data, remedy: str) -> bytes:
    return to_bytes(value, "a value", f": {remedy}")


@dataclass(frozen=True)
class Value:
    data: bytes
    content_type: str = ""
    etag: str = ""
    meta: Mapping[str, str] = field(default_factory=dict)
    # In UTC; None if it never expires. Only gets, batches and scans return it. Two reads of one version in a strong
    # bucket can differ by milliseconds, so it is not compared.
    expires: datetime | None = field(default=None, compare=False)

    def json(self) -> Any:
        """The parsed data, whatever its content type. Raises ValueError if it is not JSON."""
        return json.loads(self.data)


@dataclass(frozen=True)
class Entry:
    """The state of a key: its values, newest first, and the context for the next write.

    Strong buckets, documents, counters and sets have no context.
    """

    values: tuple[Value, ...] = ()
    context: str = ""

    @property
    def value(self) -> bytes | None:
        """The only value, or None if the key does not exist. Raises ValueError if it has siblings."""
        if len(self.values) > 1:
            raise ValueError(f"the key has {len(self.values)} siblings: merge Entry.values")
        return self.values[0].data if self.values else None

    def json(self, default: Any = None) -> Any:
        """The only value, parsed, or `default` if the key does not exist. Raises ValueError as `value` and json do."""
        return default if (data := self.value) is None else json.loads(data)


@dataclass(frozen=True)
class Written:
    etag: str
    context: str


@dataclass(frozen=True)
class Deleted:
    may_return: bool  # it had no context and did not hear from enough nodes, so an earlier value can come back


@dataclass(frozen=True, kw_only=True)
class WriteOptions:
    """A field that is empty or None is not sent."""

    content_type: str = ""
    meta: Mapping[str, str] = field(default_factory=dict)
    ttl: int | None = None  # seconds; 0 means never. For a patch, an add or an append, only if it creates the key
    keep_ttl: bool = False  # a key that exists keeps its expiry and lease, and a new one gets the bucket's TTL
    renew: bool = False  # a patch or an update() applies its TTL, or the bucket's, also if the key exists

    # Eventually consistent buckets only.
    context: str = ""  # replace exactly the values of the Entry that had this context; not in typed buckets
    consistency: str = ""  # one, quorum, all or strict
    durability: str = ""  # disk, os or memory

    # Strong buckets only.
    if_match: str = ""  # an ETag, or "*"
    if_absent: bool = False
    lease: str = ""  # delete the key when this lease ends

    # Generated if empty. A supplied key may have been sent before, so every failure is then an OutcomeUnknown.
    idempotency_key: str | None = None

    def __post_init__(self) -> None:
        if self.keep_ttl and self.ttl is not None:
            raise ValueError("ttl and keep_ttl exclude each other")


def path(*names: str) -> str:
    """The path of a nested field whose names may contain any character, such as names that users chose."""
    dotted = ".".join(name.replace("\\", "\\\\").replace(".", "\\.") for name in names)
    return "\\" + dotted if dotted.startswith("-") else dotted  # in an index, "-" means descending


class Change(enum.Enum):
    """What the function of Bucket.update() may return instead of a new value."""

    DELETE = enum.auto()
    KEEP = enum.auto()


DELETE = Change.DELETE
KEEP = Change.KEEP
