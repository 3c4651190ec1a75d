"""Paths and JSON shapes of the REST API."""
import base64
import io
import re
from datetime import datetime
from typing import Any
from urllib.parse import quote, unquote

from .values import Data, Value, WriteOptions, to_bytes

Json = dict[str, Any]


def bucket_path(route: str, bucket: str) -> str:
    """The path of a bucket. Keys go into the query, where nothing resolves their dots or merges their slashes."""
    return f"/v1/{route}/{'~' if bucket in ('.', '..') else ''}{quote(bucket, safe='')}"


def index_path(route: str, bucket: str, index: str) -> str:
    """An empty name or a dot segment would address another route, such as the query without an index."""
    if index in ("", ".", ".."):
        raise ValueError(f"{index!r} is not the name of an index")
    return f"{bucket_path(route, bucket)}/{quote(index, safe='')}"


def encode(data: Data) -> str:
    return base64.b64encode(to_bytes(data)).decode()


def bytes_of(document: Json, name: str) -> bytes:
    """The bytes in NAME_base64 or NAME."""
    if name + "_base64" in document:
        return base64.b64decode(document[name + "_base64"], validate=True)
    return to_bytes(document.get(name, ""))


def to_text(raw: bytes) -> str:
    """Header text. Bytes that are not UTF-8 survive a round trip."""
    return raw.decode(errors="surrogateescape")


def bare_etag(etag: str) -> str:
    """Removes the quotes, and the W/ that compression adds."""
    return etag.removeprefix("W/").removeprefix('"').removesuffix('"')


def encode_meta_name(name: str) -> str:
    """A metadata name for use in a header: its non-ASCII characters are percent-encoded."""
    return re.sub(r"[^\x00-\x7f]+", lambda run: quote(run[0]), name)


def decode_meta_name(encoded: str) -> str:
    """The inverse of encode_meta_name(). A name that does not decode to UTF-8 is ordinary text."""
    try:
        return re.sub(r"(?i)(%[89a-f][0-9a-f])+", lambda run: unquote(run[0], errors="strict"), encoded)
    except UnicodeDecodeError:
        return encoded


def time_of(text: str | None) -> datetime | None:
    """Parses RFC 3339."""
    return datetime.fromisoformat(text) if text else None


def ttl_of(options: WriteOptions) -> int | str | None:
    return "keep" if options.keep_ttl else options.ttl


def _meta_of(document: Json) -> dict[str, str]:
    """Prefers meta_base64, which also has bytes that are not UTF-8: names and values, each after its varint size."""
    if "meta_base64" not in document:
        return dict(document.get("meta", {}))
    stream, texts = io.BytesIO(bytes_of(document, "meta")), []
    size = shift = 0
    while byte := stream.read(1):
        size, shift = size | (byte[0] & 127) << shift, shift + 7
        if byte[0] < 128:
            texts.append(to_text(stream.read(size)))
            size = shift = 0
    return {name: text for name, text in zip(texts[::2], texts[1::2]) if not name.startswith(":")}


def value_of(document: Json) -> Value:
    return Value(bytes_of(document, "value"), to_text(bytes_of(document, "content_type")), document.get("etag", ""),
                 _meta_of(document), time_of(document.get("expires")))
