"""How many of a bucket's changes are retained."""
from dataclasses import dataclass
from datetime import datetime

from ._transport import Request, Transport
from ._wire import Json, bucket_path, time_of


@dataclass(frozen=True)
class ShardHistory:
    shard: int
    parent: int | None  # the shard that it split from
    first: int  # positions in its log
    last: int
    oldest: datetime | None
    bytes: int
    cut_short: bool


@dataclass(frozen=True)
class History:
    """An eventual bucket has no shards, and its figures are those of the node that responded."""

    oldest: datetime | None
    bytes: int
    cut_short: bool  # changes were removed early, for lack of space
    shards: tuple[ShardHistory, ...]


def _extent_of(document: Json) -> tuple[datetime | None, int, bool]:
    return time_of(document.get("oldest")), document["bytes"], document["short"]


async def read_history(transport: Transport, bucket: str, timeout: float | None) -> History:
    request = Request("GET", bucket_path("history", bucket), sends_timeout=False, timeout=timeout)
    response = await transport.send(request)
    with request.decoding():
        document = response.json()
        shards = [ShardHistory(each["shard"], each.get("parent"), each["first"], each["last"], *_extent_of(each))
                  for each in document.get("shards", [])]
        return History(*_extent_of(document), tuple(shards))
