"""The Runtime of the blocking client: its coroutines block the thread and never suspend."""
import contextlib
import functools
import os
import queue
import selectors
import socket
import ssl
import threading
import time
from collections.abc import Callable, Coroutine
from typing import Any

from ._runtime import NEVER, Destination, Limit, Runtime, Stop, Stream, StreamError, is_from_handler

RECEIVE_BYTES = 64 << 10
STOP_CHECK_SECONDS = 0.1  # a thread that waits for a socket cannot be woken without a second descriptor
Selector: Callable[[], selectors.BaseSelector] = getattr(selectors, "PollSelector", selectors.SelectSelector)


def run[T](work: Coroutine[Any, Any, T]) -> T:
    """The result of a coroutine that uses a BlockingRuntime."""
    try:
        work.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    except RuntimeError as error:  # from the caller's function or iterable
        if isinstance(error.__cause__, StopIteration) and str(error) == "coroutine raised StopIteration":
            raise error.__cause__ from None
        raise
    work.close()
    raise TypeError("the blocking client cannot await: use AsyncClient")


class SocketStream(Stream):
    _socket: socket.socket

    def __init__(self) -> None:
        self._process = os.getpid()

    def connect(self, destination: Destination, limit: Limit) -> None:
        family, kind, _, _, address = socket.getaddrinfo(destination.address, destination.port,
                                                         type=socket.SOCK_STREAM)[0]
        self._socket = socket.socket(family, kind)
        try:
            self._socket.setblocking(False)
            self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with contextlib.suppress(BlockingIOError):
                self._socket.connect(address)
            self._wait(selectors.EVENT_WRITE, limit)
            if number := self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
                raise OSError(number, os.strerror(number))
            if destination.tls:
                self._socket = secured = destination.tls.wrap_socket(self._socket, server_hostname=destination.name,
                                                                     do_handshake_on_connect=False)
                self._complete(secured.do_handshake, selectors.EVENT_READ, limit)
        except BaseException:
            self.close()
            raise

    async def send(self, data: memoryview, limit: Limit) -> int:
        rest = data
        while rest:
            rest = rest[self._complete(functools.partial(self._socket.send, rest), selectors.EVENT_WRITE, limit):]
        return len(data)

    async def receive(self, limit: Limit) -> bytes:
        return self._complete(lambda: self._socket.recv(RECEIVE_BYTES), selectors.EVENT_READ, limit)

    def is_idle(self) -> bool:
        if self._process != os.getpid():
            return False
        try:
            self._socket.recv(1)
        except OSError as error:
            if is_from_handler(error):
                raise
            return isinstance(error, (BlockingIOError, ssl.SSLWantReadError))
        return False

    def close(self) -> None:
        self._socket.close()  # sends nothing, so a child process leaves its parent's connection intact

    def _complete[T](self, operation: Callable[[], T], event: int, limit: Limit) -> T:
        """Repeats `operation` until it would not block."""
        while True:
            try:
                return operation()
            except ssl.SSLWantReadError:
                awaited = selectors.EVENT_READ
            except ssl.SSLWantWriteError:
                awaited = selectors.EVENT_WRITE
            except BlockingIOError:
                awaited = event
            except OSError as error:
                if is_from_handler(error):
                    raise
                raise StreamError.of(error) from error
            self._wait(awaited, limit)

    def _wait(self, event: int, limit: Limit) -> None:
        end = time.monotonic() + limit.seconds
        step = limit.seconds if limit.stop is NEVER else STOP_CHECK_SECONDS
        with Selector() as selector:
            selector.register(self._socket.fileno(), event)
            while not selector.select(min(step, end - time.monotonic())):
                limit.stop.check()
                if time.monotonic() >= end:
                    raise StreamError.timeout(limit)


class BlockingRuntime(Runtime):
    async def resolve(self, host: str, limit: Limit) -> list[str]:
        try:
            return [str(each[4][0]) for each in socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)]
        except (OSError, UnicodeError) as error:
            if is_from_handler(error):
                raise
            raise StreamError.of(error) from error

    async def connect(self, destination: Destination, limit: Limit) -> Stream:
        stream = SocketStream()
        try:
            stream.connect(destination, limit)
        except OSError as error:
            if is_from_handler(error):
                raise
            raise StreamError.of(error) from error
        return stream

    async def sleep(self, seconds: float, stop: Stop) -> None:
        woken: queue.SimpleQueue[None] = queue.SimpleQueue()  # its put() is safe in a signal handler
        wake = functools.partial(woken.put, None)
        try:
            stop.subscribe(wake)
            stop.check()
            with contextlib.suppress(queue.Empty):
                woken.get(timeout=seconds)
        finally:
            stop.unsubscribe(wake)
        stop.check()

    def spawn(self, work: Coroutine[Any, Any, None], name: str) -> None:
        threading.Thread(target=run, args=[work], name=name, daemon=True).start()

    async def shield(self, work: Coroutine[Any, Any, None], wait: float | None) -> None:
        await work
