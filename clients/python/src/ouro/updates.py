"""Patching or deleting the keys of a strong bucket that a query finds."""
import json
from dataclasses import dataclass

from ._transport import Request, Transport
from ._types import patch_body
from ._wire import index_path
from .errors import NotApplied
from .queries import Match, Where, copy_conditions, encode_exactly, parse_page
from .values import Data, Patch, to_bytes

DELETION = b'"delete":true'


@dataclass(frozen=True)
class Updated:
    items: tuple[Match, ...]  # the documents after the patch, or before the delete
    unknown: tuple[str, ...]  # keys that may have been changed; "base64:..." for one that is not UTF-8
    more: bool  # further keys may match
    stopped: NotApplied | None = None  # the error that ended the update after it had changed `items`


def patch_member(patch: Patch) -> bytes:
    text = patch_body(patch)
    json.loads(text, parse_int=str)  # it is spliced into the body, where more than one value would add members
    return b'"patch":' + text


def update_body(change: bytes, where: Where, prefix: Data, reverse: bool, limit: int) -> bytes:
    """`change` is DELETION or a patch_member()."""
    query = {"where": copy_conditions(where), "prefix": to_bytes(prefix).decode(), "reverse": reverse, "limit": limit}
    return encode_exactly(query)[:-1] + b"," + change + b"}"


async def send_update(transport: Transport, bucket: str, index: str, body: bytes, timeout: float | None) -> Updated:
    request = Request("POST", index_path("update", bucket, index), headers={"Content-Type": "application/json"},
                      body=body, writes=True, at_most_once=True, timeout=timeout)
    response = await transport.send(request)
    with request.decoding():
        result = parse_page(response)
        stopped = result.get("stopped")
        return Updated(tuple(map(Match.from_json, result["items"])), tuple(result["unknown"]), result["more"],
                       NotApplied(stopped["code"], stopped["detail"], stopped["status"]) if stopped else None)
