"""The paging that scans, queries and the members of sets share."""
from collections import deque
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any

from ._blocking_runtime import run
from ._transport import Request, Response, Transport
from ._wire import Json


class Pages[T]:
    """Returns the items of a paged response one by one. A failed or cancelled request leaves it unchanged.

    `request_for` makes the request for a cursor and a page size. The last page is only as large as `limit` allows, so
    its cursor continues exactly after the last item. `parse` returns a response's "items", "more" and "cursor", and
    `decode` converts one item.
    """

    def __init__(self, transport: Transport, request_for: Callable[[str, int], Request], decode: Callable[[Any], T],
                 page_size: int, limit: int | None = None, cursor: str = "",
                 parse: Callable[[Response], Json] = Response.json) -> None:
        if limit is not None and limit < 0:
            raise ValueError("limit must not be negative")
        self.since = self.missed = ""
        self._transport, self._request_for, self._decode, self._parse = transport, request_for, decode, parse
        self._page_size, self._unfetched = page_size, limit
        self._page: deque[T] = deque()
        self._before_page = self._after_page = cursor
        self._more = True

    @property
    def cursor(self) -> str:
        return self._before_page if self._page else self._after_page

    @property
    def more(self) -> bool:
        return self._more or bool(self._page)

    async def next(self) -> T:
        """Raises StopAsyncIteration at the end."""
        while not self._page and self._more and self._unfetched != 0:
            await self._fetch()
        if not self._page:
            raise StopAsyncIteration
        return self._page.popleft()

    async def _fetch(self) -> None:
        size = self._page_size if self._unfetched is None else min(self._page_size, self._unfetched)
        request = self._request_for(self._after_page, size)
        response = await self._transport.send(request)
        with request.decoding():
            page = self._parse(response)
            items, more = deque(map(self._decode, page["items"])), page["more"]
            cursor = page["cursor"] if more else ""
        self.since = self.since or page.get("since", "")
        self.missed = self.missed or response.headers.get("ouro-missed", "")
        self._page, self._more, self._before_page, self._after_page = items, more, self._after_page, cursor
        if self._unfetched is not None:
            self._unfetched = max(self._unfetched - len(items), 0)


class _Paged[T]:
    _pages: Pages[T]

    @property
    def missed(self) -> str:
        """If not empty, a page so far was read without these nodes, which may hold the only copies of some keys."""
        return self._pages.missed


class _Resumable[T](_Paged[T]):
    @property
    def cursor(self) -> str:
        """The same call with this cursor lists every item not yet returned. Empty once `more` is false.

        After iteration has ended at `limit`, it repeats no item. Earlier, it repeats those of the current page.
        """
        return self._pages.cursor

    @property
    def more(self) -> bool:
        """False once the last item is known to have been returned."""
        return self._pages.more


class _AsyncItems[T](_Paged[T], AsyncIterator[T]):
    async def __anext__(self) -> T:
        return await self._pages.next()


class _BlockingItems[T](_Paged[T], Iterator[T]):
    def __init__(self, core: _AsyncItems[T]) -> None:
        self._pages = core._pages

    def __next__(self) -> T:
        try:
            return run(self._pages.next())
        except StopAsyncIteration:
            raise StopIteration from None
