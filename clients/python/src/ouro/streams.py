"""Scans and watches. Both continue from a cursor, so they resume on any node. One thread at a time."""
import math
import time
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Literal

from ._transport import Request, Transport
from ._wire import Json, bytes_of, value_of
from .errors import NotApplied
from .values import Data, Entry, Value

POLL_SECONDS_MIN = 0.1  # a shorter poll may end before the node has heard from the replicas
POLL_SECONDS_MAX = 10  # bounds the time that it takes to notice a node that hangs


@dataclass(frozen=True)
class Item:
    key: bytes
    value: Value  # the newest; its data is empty unless the scan asked for values
    size: int
    siblings: int  # the number of values; Bucket.get() returns them all

    @staticmethod
    def from_json(document: Json) -> "Item":
        value = value_of(document)
        return Item(bytes_of(document, "key"), value, document.get("size", len(value.data)),
                    document.get("siblings", 1))


class Scan(Iterator[Item]):
    """Fetches a page at a time. After an Error, iterating again continues the scan.

    For a snapshot of a watched bucket, once iteration has begun, a watch from `since` delivers exactly the later
    changes.
    """

    def __init__(self, transport: Transport, path: str, query: dict[str, Data]) -> None:
        self.since = ""
        self._transport, self._request, self._more = transport, Request("GET", path, query), True
        self._page: deque[Item] = deque()

    def __next__(self) -> Item:
        while not self._page and self._more:
            response = self._transport.send(self._request)
            with self._request.decoding():
                page = response.json()
                items = list(map(Item.from_json, page["items"]))
                self._request.query["cursor"] = page["cursor"] if page["more"] else ""
            self._page, self._more, self.since = deque(items), page["more"], self.since or page.get("since", "")
        if not self._page:
            raise StopIteration
        return self._page.popleft()


@dataclass(frozen=True)
class Event:
    """A change. "resync" means that some changes are no longer known: scan the bucket. Later changes follow."""

    kind: Literal["put", "delete", "resync"]
    key: bytes = b""
    etag: str = ""
    context: str = ""
    values: tuple[Value, ...] = ()  # of a put, if the watch asked for them; several are siblings

    @property
    def value(self) -> bytes | None:
        """The only value, or None if the event has none. Raises ValueError if it has siblings."""
        return Entry(self.values).value

    @staticmethod
    def from_json(document: Json) -> "Event":
        values = [document] if "value" in document or "value_base64" in document else document.get("values", [])
        return Event(document["event"], bytes_of(document, "key"), document.get("etag", ""),
                     document.get("context", ""), tuple(map(value_of, values)))


class Watch(Iterator[Event]):
    """Iterating blocks until the next event. Leaves a node that fails, is cut off or has too many watches.

    Raises NotApplied with watch_ended if the bucket is dropped, and with cursor_too_old. After any other Error,
    iterating again resumes.
    """

    def __init__(self, transport: Transport, path: str, prefix: Data, since: str, values: bool = False) -> None:
        self._transport, self._path, self._prefix, self._values = transport, path, prefix, values
        self._events: deque[Event] = deque()
        self._before_events = self._after_events = since
        self._ended = ""
        self._poll(0.001)  # turns "now" into a cursor before the caller goes on

    @property
    def cursor(self) -> str:
        """A watch from here delivers every event not yet returned. It may repeat some of the same response."""
        return self._before_events if self._events else self._after_events

    def next(self, wait: float) -> Event | None:
        """The next event, or None if none comes within about `wait` seconds."""
        end = time.monotonic() + wait
        while not self._events and not self._ended:
            try:
                self._poll(min(max(end - time.monotonic(), POLL_SECONDS_MIN), POLL_SECONDS_MAX))
            except NotApplied as error:
                if error.code == "invalid_argument":  # the first poll was valid, so the bucket has changed since
                    raise NotApplied("watch_ended", error.detail, error.status) from error
                raise
            if time.monotonic() >= end:
                break
        if self._ended and not self._events:
            raise NotApplied("watch_ended", self._ended)
        return self._events.popleft() if self._events else None

    def __next__(self) -> Event:
        event = self.next(math.inf)
        assert event is not None
        return event

    def _poll(self, wait: float) -> None:
        query = {"feed": "longpoll", "prefix": self._prefix, "since": self._after_events,
                 "values": "1" if self._values else "", "timeout": str(round(wait * 1000))}
        request = Request("GET", self._path, query, hold=wait, long_poll=True, sends_timeout=False)
        response = self._transport.send(request)
        with request.decoding():
            page = response.json()
            events = list(map(Event.from_json, page["events"]))
            self._before_events, self._after_events = self._after_events, page["cursor"]
        self._events = deque(events + [Event("resync")] if page.get("resync") else events)
        self._ended = page.get("ended", "")
