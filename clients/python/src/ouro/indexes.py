"""Creating, reading and dropping the indexes of a bucket."""
import itertools
import time
from collections.abc import Sequence
from dataclasses import dataclass

from ._runtime import NEVER
from ._transport import Request, Response, Transport
from ._types import path_list
from ._wire import Json, bucket_path, index_path
from .errors import Error, NotApplied, OutcomeUnknown

POLL_SECONDS_MIN = 0.05
POLL_SECONDS_MAX = 2


@dataclass(frozen=True)
class Index:
    name: str
    fields: tuple[str, ...]  # a leading "-" means descending
    delimiter: str
    state: str  # building, ready or failed
    percent: float
    waiting_for: tuple[str, ...]  # the nodes that are still building it
    ignore_case: tuple[str, ...] = ()
    oversized: tuple[str, ...] | None = None  # if keys exceed its limits: the first of them, if the user may list keys
    unique: bool = False
    prefix: str = ""
    duplicates: tuple[str, ...] = ()  # if it has failed: two keys with the same value, if the user may read them

    @property
    def ready(self) -> bool:
        return self.state == "ready"

    @staticmethod
    def from_json(document: Json) -> "Index":
        return Index(document["name"], tuple(document["fields"]), document.get("delimiter") or "", document["state"],
                     document["percent"], tuple(document.get("waiting_for", ())),
                     tuple(document.get("ignore_case", ())),
                     tuple(document["oversized"]) if "oversized" in document else None, document.get("unique", False),
                     document.get("prefix", ""), tuple(document.get("duplicates", ())))


async def _change(transport: Transport, request: Request) -> Response:
    """Sends a change of the cluster's metadata, and repeats it while other changes get in its way."""
    deadline = time.monotonic() + transport.timeout(request.timeout)
    conflicts = itertools.count(1)
    while True:
        try:
            return await transport.send(request)
        except Error as error:
            request.sent_before = isinstance(error, OutcomeUnknown)
            if error.code not in ("busy", "stale") or not await transport.back_off(next(conflicts), deadline):
                raise


async def read_index(transport: Transport, bucket: str, name: str, timeout: float | None) -> Index:
    request = Request("GET", index_path("indexes", bucket, name), sends_timeout=False, timeout=timeout)
    response = await transport.send(request)
    with request.decoding():
        return Index.from_json(response.json())


async def list_indexes(transport: Transport, bucket: str, timeout: float | None) -> list[Index]:
    request = Request("GET", bucket_path("indexes", bucket), sends_timeout=False, timeout=timeout)
    response = await transport.send(request)
    with request.decoding():
        return list(map(Index.from_json, response.json()["indexes"]))


async def _wait_until_ready(transport: Transport, bucket: str, name: str, wait: float, timeout: float | None) -> Index:
    end, pause = time.monotonic() + wait, POLL_SECONDS_MIN
    while (index := await read_index(transport, bucket, name, timeout)).state == "building":
        if (left := end - time.monotonic()) <= 0:
            break
        await transport.runtime.sleep(min(pause, left), NEVER)
        pause = min(pause * 1.5, POLL_SECONDS_MAX)
    return index


def index_definition(fields: Sequence[str], ignore_case: Sequence[str], **options: str | bool) -> Json:
    given: Json = {"ignore_case": ignore_case and path_list(ignore_case), **options}
    return {"fields": path_list(fields), **{name: value for name, value in given.items() if value}}


async def create_index(transport: Transport, bucket: str, name: str, definition: Json, wait: float,
                       timeout: float | None) -> Index:
    await _change(transport, Request("PUT", index_path("indexes", bucket, name), body=definition, writes=True,
                                     sends_timeout=False, timeout=timeout))
    try:
        index = await _wait_until_ready(transport, bucket, name, wait, timeout)
    except NotApplied as error:
        detail = f"the index was created, but its state is unknown: {error.detail}"
        raise OutcomeUnknown(error.code, detail, error.status) from error
    if index.state == "failed":
        raise NotApplied("index_failed", f"keys have the same value in the unique index {name}, so it enforces "
                         "nothing: change the duplicates that get_index() names, drop it and create it again", 409)
    return index


async def drop_index(transport: Transport, bucket: str, name: str, timeout: float | None) -> None:
    await _change(transport, Request("DELETE", index_path("indexes", bucket, name), writes=True, sends_timeout=False,
                                     accepted_code="unknown_index", timeout=timeout))
