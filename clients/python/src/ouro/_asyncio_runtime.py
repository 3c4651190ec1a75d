"""The Runtime of the asyncio client. It uses whichever event loop is running."""
import asyncio
import contextlib
import socket
from collections.abc import Callable, Coroutine
from typing import Any, cast

from ._runtime import Destination, Limit, Runtime, Stop, Stream, StreamError

SEND_BYTES = 256 << 10
UNREAD_BYTES_MAX = 1 << 20

_tasks: set["asyncio.Task[Any]"] = set()  # an event loop holds only weak references to them


def _start[T](work: Coroutine[Any, Any, T], name: str | None = None) -> asyncio.Task[T]:
    task = asyncio.create_task(work, name=name)
    _tasks.add(task)
    task.add_done_callback(_tasks.discard)
    return task


def _ignore_failure(task: "asyncio.Task[Any]") -> None:
    if not task.cancelled():
        task.exception()


def _post(loop: asyncio.AbstractEventLoop, callback: Callable[[], object]) -> None:
    with contextlib.suppress(RuntimeError):  # the loop is closed
        loop.call_soon_threadsafe(callback)


async def _wait(future: "asyncio.Future[Any]", limit: Limit) -> bool:
    """Whether `future` is done in time."""
    loop = asyncio.get_running_loop()
    stopped = loop.create_future()

    def wake() -> None:
        _post(loop, stopped.cancel)

    limit.stop.subscribe(wake)
    try:
        limit.stop.check()
        await asyncio.wait([future, stopped], timeout=limit.seconds, return_when=asyncio.FIRST_COMPLETED)
    finally:
        limit.stop.unsubscribe(wake)
    limit.stop.check()
    return future.done()


async def _within[T](work: Coroutine[Any, Any, T], limit: Limit) -> T:
    """The result of a network operation, which is cancelled if the wait for it ends."""
    task = _start(work)
    task.add_done_callback(_ignore_failure)
    try:
        if not await _wait(task, limit):
            raise StreamError.timeout(limit)
        return task.result()
    except (OSError, UnicodeError) as error:
        raise StreamError.of(error) from error
    finally:
        task.cancel()


class TransportStream(Stream, asyncio.Protocol):
    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._transport: asyncio.Transport | None = None
        self._changed: asyncio.Future[None] = self._loop.create_future()
        self._unread = bytearray()
        self._full = self._closed = self._lost = False
        self._failure: Exception | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        if self._closed:
            self._transport.abort()

    def data_received(self, data: bytes) -> None:
        self._unread += data
        if self._transport and len(self._unread) >= UNREAD_BYTES_MAX:
            self._transport.pause_reading()
        self._notify()

    def eof_received(self) -> None:
        self._closed = True
        self._notify()

    def connection_lost(self, error: Exception | None) -> None:
        self._closed = self._lost = True
        self._failure = error
        self._notify()

    def pause_writing(self) -> None:
        self._full = True

    def resume_writing(self) -> None:
        self._full = False
        self._notify()

    async def send(self, data: memoryview, limit: Limit) -> int:
        assert self._transport
        for start in range(0, len(data), SEND_BYTES):
            await self._until(lambda: not self._full, limit)
            if self._closed or self._transport.is_closing():
                raise StreamError("the server stopped reading the request")
            if self._unread:
                return start
            self._transport.write(data[start:start + SEND_BYTES])
        return len(data)

    async def receive(self, limit: Limit) -> bytes:
        assert self._transport
        await self._until(lambda: False, limit)
        data, self._unread = bytes(self._unread), bytearray()
        if len(data) >= UNREAD_BYTES_MAX and not self._closed:
            self._transport.resume_reading()
        if not data and self._failure:
            raise StreamError.of(self._failure)
        return data

    def is_idle(self) -> bool:
        return not self._closed and not self._unread and self._loop is asyncio.get_running_loop()

    def close(self) -> None:
        self._closed = True
        if self._transport:
            _post(self._loop, self._abort)

    def _abort(self) -> None:
        # Some versions of asyncio raise AttributeError if the transport has closed after sending its buffer.
        if self._transport and not self._lost:
            self._transport.abort()

    def _notify(self) -> None:
        if not self._changed.done():
            self._changed.set_result(None)

    async def _until(self, ready: Callable[[], bool], limit: Limit) -> None:
        """Also returns when there is something to read, or the connection is closed."""
        while not (ready() or self._unread or self._closed):
            self._changed = self._loop.create_future()
            if not await _wait(self._changed, limit):
                raise StreamError.timeout(limit)


class AsyncioRuntime(Runtime):
    async def resolve(self, host: str, limit: Limit) -> list[str]:
        found = await _within(asyncio.get_running_loop().getaddrinfo(host, None, type=socket.SOCK_STREAM), limit)
        return [str(each[4][0]) for each in found]

    async def connect(self, destination: Destination, limit: Limit) -> Stream:
        stream = TransportStream()
        try:
            await _within(asyncio.get_running_loop().create_connection(
                lambda: stream, destination.address, destination.port, ssl=destination.tls,
                server_hostname=destination.name if destination.tls else None), limit)
        except BaseException:
            stream.close()
            raise
        return stream

    async def sleep(self, seconds: float, stop: Stop) -> None:
        await _wait(asyncio.get_running_loop().create_future(), Limit(seconds, stop))

    def spawn(self, work: Coroutine[Any, Any, None], name: str) -> None:
        _start(work, name)

    async def shield(self, work: Coroutine[Any, Any, None], wait: float | None) -> None:
        task = _start(work)
        task.add_done_callback(_ignore_failure)
        await asyncio.wait([task], timeout=wait)
        if task.done():
            task.result()
