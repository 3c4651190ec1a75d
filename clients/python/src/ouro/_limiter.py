"""A bound on concurrent requests."""
import contextlib
import os
import time
import weakref

from ._runtime import Runtime, Stop, Stopped


class Permit:
    """A place in a Limiter's queue. Keep it until the request ends."""

    def __init__(self) -> None:
        self.process = os.getpid()
        self.granted = False
        self.wake: Stop | None = None


class Limiter:
    """A semaphore that serves threads and tasks in order of arrival. The first `capacity` in its queue are granted.

    The queue holds weak references, so a permit is not lost if a signal handler's exception skips its release. A child
    process discards the permits of its parent.
    """

    def __init__(self, runtime: Runtime, capacity: int) -> None:
        self._runtime, self._capacity = runtime, capacity
        self._queue: list[weakref.ref[Permit]] = []

    async def acquire(self, permit: Permit, deadline: float, stop: Stop) -> bool:
        """False if `deadline` passes first. Raises Stopped. Call release() however this ends."""
        wake = permit.wake = Stop(stop)
        self._queue.append(weakref.ref(permit))
        self._grant()
        if not permit.granted:
            with contextlib.suppress(Stopped):
                await self._runtime.sleep(max(deadline - time.monotonic(), 0), wake)
            stop.check()
        return permit.granted

    def release(self, permit: Permit) -> None:
        self._remove(weakref.ref(permit))
        self._grant()

    def _remove(self, entry: "weakref.ref[Permit]") -> None:
        with contextlib.suppress(ValueError):
            self._queue.remove(entry)

    def _grant(self) -> None:
        process, again = os.getpid(), True
        while again:
            again = False
            for entry in self._queue[:self._capacity]:
                permit = entry()
                if permit is None or permit.process != process:
                    self._remove(entry)
                    again = True
                elif wake := permit.wake:
                    permit.granted = True
                    wake.set()
                    permit.wake = None
