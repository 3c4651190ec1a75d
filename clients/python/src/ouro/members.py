"""Iteration over the members of a set. It continues from a cursor, so it resumes on any node."""
from collections import deque
from collections.abc import AsyncIterator, Iterator

from ._blocking_runtime import run
from ._transport import Request, Transport
from ._types import require_set
from ._wire import Json


class AsyncMembers(AsyncIterator[str]):
    """Members for asyncio. After a cancellation too, iterating again continues."""

    def __init__(self, transport: Transport, request: Request) -> None:
        self._transport, self._request, self._more = transport, request, True
        self._page: deque[str] = deque()
        self.missed = ""

    async def __anext__(self) -> str:
        while not self._page and self._more:
            response = await self._transport.send(self._request)
            require_set(response.headers)
            self.missed = self.missed or response.headers.get("ouro-missed", "")
            with self._request.decoding():
                page: Json = {"members": [], "more": False} if response.status == 404 else response.json()
                members, more, cursor = deque(page["members"]), page["more"], page["cursor"] if page["more"] else ""
            self._page, self._more, self._request.query["cursor"] = members, more, cursor
        if not self._page:
            raise StopAsyncIteration
        return self._page.popleft()


class Members(Iterator[str]):
    """Fetches a page at a time. After an Error, iterating again continues. One thread at a time."""

    def __init__(self, core: AsyncMembers) -> None:
        self._core = core

    @property
    def missed(self) -> str:
        """As Scan.missed."""
        return self._core.missed

    def __next__(self) -> str:
        try:
            return run(self._core.__anext__())
        except StopAsyncIteration:
            raise StopIteration from None
