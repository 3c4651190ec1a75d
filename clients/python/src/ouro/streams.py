"""Scans and watches. Both continue from a cursor, so they resume on any node. One thread or task at a time."""
import dataclasses
import math
import time
from collections import deque
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass
from datetime import datetime, timezone
from typing import Literal

from ._blocking_runtime import run
from ._pages import Pages, _AsyncItems, _BlockingItems, _Resumable
from ._runtime import Stop, Stopped
from ._transport import Request, Transport
from ._wire import Json, bytes_of, time_of, value_of
from .errors import NotApplied
from .values import Data, Entry, Value

POLL_SECONDS_MIN = 0.1  # a shorter poll may end before the node has heard from the replicas
POLL_SECONDS_MAX = 10  # bounds the time that it takes to notice a node that hangs
RECONNECT_PAUSE_SECONDS = 1


@dataclass(frozen=True)
class Item:
    key: bytes
    value: Value  # the newest; its data is empty unless the scan asked for values, and for a set
    size: int
    siblings: int  # the number of values; Bucket.get() returns them all

    @staticmethod
    def from_json(document: Json) -> "Item":
        value = value_of(document)
        return Item(bytes_of(document, "key"), value, document.get("size", len(value.data)),
                    document.get("siblings", 1))


def scan_query(prefix: Data, start: Data, end: Data, consistency: str, **flags: bool) -> dict[str, Data]:
    return {"prefix": prefix, "start": start, "end": end, "consistency": consistency,
            **{name: "1" for name, on in flags.items() if on}}


class _ScanState(_Resumable[Item]):
    @property
    def since(self) -> str:
        """For a snapshot of a watched bucket, once iteration has begun: a watch from here has the later changes."""
        return self._pages.since


class AsyncScan(_AsyncItems[Item], _ScanState):
    """Scan for asyncio. After a cancellation too, iterating again continues the scan."""

    def __init__(self, transport: Transport, path: str, query: dict[str, Data], *, limit: int | None, cursor: str,
                 page_size: int, timeout: float | None) -> None:
        def request_for(after: str, size: int) -> Request:
            return Request("GET", path, {**query, "limit": str(size), "cursor": after}, timeout=timeout)
        self._pages = Pages(transport, request_for, Item.from_json, page_size, limit, cursor)


class Scan(_BlockingItems[Item], _ScanState):
    """Fetches a page at a time. After an Error, iterating again continues the scan."""


@dataclass(frozen=True)
class Event:
    """A change. "resync" means that some changes are no longer known: scan the bucket. Later changes follow.

    Only a watch with marks gets "listed", which ends the first copy, and "resolved": all changes up to `time` are in.
    """

    kind: Literal["put", "delete", "resync", "listed", "resolved"]
    key: bytes = b""
    etag: str = ""
    context: str = ""
    values: tuple[Value, ...] = ()  # of a put, if the watch asked for them; several are siblings
    member: str | None = None  # in a set bucket, the member that was added (put) or removed (delete)
    expires: datetime | None = None  # of a put
    # Only in the changes of a strong bucket:
    time: datetime | None = None  # of the commit
    txn: str = ""  # the same in all events of one transaction
    cause: str = ""  # write, expiry, lease, restore or table_deleted
    old: Value | None = None  # if the watch asked for it, and the key existed

    @property
    def value(self) -> bytes | None:
        """The only value, or None if the event has none. Raises ValueError if it has siblings."""
        return Entry(self.values).value

    @staticmethod
    def from_json(document: Json) -> "Event":
        values = [document] if "value" in document or "value_base64" in document else document.get("values", [])
        return Event(document["event"], bytes_of(document, "key"), document.get("etag", ""),
                     document.get("context", ""), tuple(map(value_of, values)), document.get("member"),
                     expires=time_of(document.get("expires")), time=time_of(document.get("time")),
                     txn=document.get("txn", ""), cause=document.get("cause", ""),
                     old=value_of(document["old"]) if "old" in document else None)


def _watch_closed() -> NotApplied:
    return NotApplied("watch_closed", "the watch or its client was closed")


def _is_outage(error: NotApplied) -> bool:
    return (error.code in ("unreachable", "connection_lost", "timeout") or error.status in (408, 421, 429)
            or error.status >= 500)


def _since_text(since: str | datetime) -> str:
    if not isinstance(since, datetime):
        return since
    if since.utcoffset() is None:
        raise ValueError("`since` needs a time zone")
    return since.astimezone(timezone.utc).isoformat().replace("+00:00", "Z")


class AsyncWatch(AsyncIterator[Event]):
    """Watch for asyncio. A cancelled wait loses no event."""

    def __init__(self, transport: Transport, path: str, prefix: Data, since: str | datetime, values: bool = False,
                 timeout: float | None = None, *, old: bool = False, marks: bool = False,
                 reconnect: bool = False) -> None:
        query: dict[str, Data] = {"feed": "longpoll", "prefix": prefix, "values": "1" if values else "",
                                  "old": "1" if old else ""}
        self._request = Request("GET", path, query, long_poll=True, sends_timeout=False, timeout=timeout)
        self._transport, self._closed = transport, Stop(transport.closing)
        self._events: deque[Event] = deque()
        self._before_events = self._after_events = _since_text(since)
        self._marks, self._reconnect = marks, reconnect
        self._copying = since == "0"  # with marks, a first copy needs no snapshot
        self._ended = ""

    @property
    def cursor(self) -> str:
        return self._before_events if self._events else self._after_events

    async def next(self, wait: float) -> Event | None:
        end = time.monotonic() + wait
        if self._closed.is_set:
            raise _watch_closed()
        while not self._events and not self._ended:
            try:
                await self._poll(min(max(end - time.monotonic(), POLL_SECONDS_MIN), POLL_SECONDS_MAX))
            except NotApplied as error:
                if error.code == "invalid_argument":  # the first poll was valid, so the bucket has changed since
                    raise NotApplied("watch_ended", error.detail, error.status) from error
                if not (self._reconnect and _is_outage(error)):
                    raise
                await self._pause(min(max(end - time.monotonic(), 0), RECONNECT_PAUSE_SECONDS))
            if time.monotonic() >= end:
                break
        if self._ended and not self._events:
            raise NotApplied("watch_ended", self._ended)
        return self._events.popleft() if self._events else None

    async def __anext__(self) -> Event:
        try:
            event = await self.next(math.inf)
        except NotApplied:
            if self._closed.is_set:
                raise StopAsyncIteration from None
            raise
        assert event is not None
        return event

    async def close(self) -> None:
        self._closed.set()

    async def __aenter__(self) -> "AsyncWatch":
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    async def _start(self) -> "AsyncWatch":
        await self._poll(0.001)  # turns "now" into a cursor before the caller goes on
        return self

    async def _pause(self, seconds: float) -> None:
        try:
            await self._transport.runtime.sleep(seconds, self._closed)
        except Stopped:
            raise _watch_closed() from None

    async def _poll(self, wait: float) -> None:
        query: dict[str, Data] = {**self._request.query, "since": self._after_events,
                                  "timeout": str(round(wait * 1000)),
                                  "marks": "1" if self._marks or self._copying else ""}
        request = dataclasses.replace(self._request, query=query, hold=wait, stop=self._closed)
        try:
            response = await self._transport.send(request)
            self._closed.check()
        except Stopped:
            raise _watch_closed() from None
        with request.decoding():
            page = response.json()
            events = deque(map(Event.from_json, page["events"]))
            events += [Event("resync")] if page.get("resync") else []
            cursor, self._ended = page["cursor"], page.get("ended", "")
        if any(event.kind == "listed" for event in events):
            self._copying = False
        if not self._marks:
            events = deque(event for event in events if event.kind not in ("listed", "resolved"))
        self._events, self._before_events, self._after_events = events, self._after_events, cursor


class Watch(Iterator[Event]):
    """Iterating blocks until the next event. Leaves a node that fails, is cut off or has too many watches.

    Raises NotApplied with watch_ended if the bucket is dropped, and with cursor_too_old. After any other Error,
    iterating again resumes.
    """

    def __init__(self, transport: Transport, path: str, prefix: Data, since: str | datetime, values: bool = False,
                 timeout: float | None = None, *, old: bool = False, marks: bool = False,
                 reconnect: bool = False) -> None:
        core = AsyncWatch(transport, path, prefix, since, values, timeout, old=old, marks=marks, reconnect=reconnect)
        self._core = run(core._start())

    @property
    def cursor(self) -> str:
        """A watch from here delivers every event not yet returned. It may repeat some of the same response."""
        return self._core.cursor

    def next(self, wait: float) -> Event | None:
        """The next event, or None if none comes within about `wait` seconds."""
        return run(self._core.next(wait))

    def __next__(self) -> Event:
        try:
            return run(self._core.__anext__())
        except StopAsyncIteration:
            raise StopIteration from None

    def close(self) -> None:
        """Ends the iteration, and makes next() raise NotApplied with watch_closed, also if they are blocked.

        Any thread or signal handler may call it. `cursor` remains valid.
        """
        run(self._core.close())

    def __enter__(self) -> "Watch":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()
