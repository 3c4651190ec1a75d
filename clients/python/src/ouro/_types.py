"""The request bodies of JSON values and sets, and the checks of a bucket's type."""
import dataclasses
import json
from collections.abc import Iterable, Mapping, Sequence

from .errors import NotApplied
from .values import Data, Patch, WriteOptions, to_bytes

REQUEST_MEMBERS_MAX = 1000
REQUEST_BYTES_MAX = 1 << 20


def _as_dict(value: object) -> dict[object, object]:
    if not isinstance(value, Mapping):
        raise TypeError(f"a {type(value).__name__} cannot be encoded as JSON: convert it, or put or patch JSON text")
    return dict(value)


def encode_json(document: object) -> bytes:
    return json.dumps(document, ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_as_dict).encode()


def as_json(options: WriteOptions) -> WriteOptions:
    return dataclasses.replace(options, content_type=options.content_type or "application/json")


def decimal_text(number: object) -> str:
    if isinstance(number, float) or number == "":
        raise ValueError('an exact number is a Decimal, an int or a string such as "10.5"')
    return str(number)


def field_path(field: str) -> str:
    """An empty parameter is not sent, so the operation would apply to the whole value."""
    if not field:
        raise ValueError("field must not be empty")
    return field


def path_list(paths: Sequence[str]) -> list[str]:
    if isinstance(paths, (str, bytes)):
        raise TypeError("fields must be a list of paths: write [path] for one")
    return list(paths)


def patch_body(patch: Patch) -> bytes:
    """JSON text is not parsed, so its numbers stay exact."""
    if isinstance(patch, Mapping):
        return encode_json(patch)
    if not isinstance(patch, (str, bytes, bytearray, memoryview)):
        raise TypeError(f"a patch is a mapping or JSON text, not a {type(patch).__name__}")
    return to_bytes(patch)


def member_bodies(field: str, members: Iterable[Data]) -> list[bytes]:
    """The bodies that "add" or "remove" the members. Each member is in exactly one, whatever their order.

    The longest members come first, so that one over the size limit is rejected before anything has changed.
    """
    if isinstance(members, (str, bytes, bytearray, memoryview)):
        raise TypeError("members must be a collection of strings: write [member] for one")
    room = REQUEST_BYTES_MAX - len(encode_json({field: []}))
    chunks: list[list[str]] = []
    total = 0
    for member in sorted(set(map(to_bytes, members)), key=lambda each: (-len(each), each)):
        text = member.decode()
        size = len(encode_json(text)) + 1
        if not chunks or len(chunks[-1]) == REQUEST_MEMBERS_MAX or total + size > room:
            chunks.append([])
            total = 0
        chunks[-1].append(text)
        total += size
    return [encode_json({field: chunk}) for chunk in chunks]


def require_set(headers: Mapping[str, str]) -> None:
    """Keeps a response about a value or a document from being read as one about a set."""
    if headers.get("ouro-type") != "set":
        raise NotApplied("wrong_type", "only a bucket with type=set has members")


def require_untyped(headers: Mapping[str, str]) -> None:
    """A typed bucket has neither contexts nor conditions, so nothing ties a write to an earlier read."""
    if kind := headers.get("ouro-type"):
        raise NotApplied("wrong_type", f"update could overwrite a concurrent change of a {kind}: "
                                       "use patch, add, add_members or remove_members")
