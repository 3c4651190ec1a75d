"""The idempotency keys that the library gives to writes: o1.<session>.<birth>.

A session is a random id with one request at a time, and a birth is the cluster's time in microseconds. From these a
node can tell whether it may have forgotten a request, and then rejects it instead of applying it twice.
"""
import os
import secrets
import time
from dataclasses import dataclass, field

from ._retry import FailedAttempt

IDLE_MAX = 1024
BIRTH_MAX = 10**16 - 1  # a key with a higher birth would be opaque
LEAD_MAX = 100_000  # births must rise, and nodes reject one that is a second ahead


def wall_microseconds() -> int:
    return time.time_ns() // 1000


@dataclass(frozen=True)
class Session:
    birth: int  # of its current or last request
    id: int = field(default_factory=lambda: secrets.randbits(64))
    process: int = field(default_factory=os.getpid)

    def at(self, birth: int) -> "Session":
        return Session(birth, self.id, self.process)


class SessionPool:
    """The idle sessions of a client, and its estimate of the cluster's time. Thread-safe without a lock."""

    def __init__(self) -> None:
        self._idle: list[Session] = []
        self._offset = 0  # of the cluster's time from the wall clock

    def acquire(self) -> Session:
        """The most recently released session, so that a key needs few records, with the birth of a new request."""
        now = max(wall_microseconds() + self._offset, 1)
        while True:
            try:
                last = self._idle.pop()
            except IndexError:
                return Session(now)
            if last.process == os.getpid() and last.birth < now + LEAD_MAX:
                return last.at(max(now, last.birth + 1))

    def release(self, session: Session) -> None:
        """Only if every attempt of its request has ended with a known outcome.

        A later request replaces the session's record, which would otherwise still be needed.
        """
        if len(self._idle) < IDLE_MAX:
            self._idle.append(session)

    def observe(self, header: str, seconds: float) -> None:
        """`header` is the Ouro-Time, or empty, of a response that has just arrived after `seconds`.

        The estimate moves only as far as it must, so a slow response does not disturb it.
        """
        if header.isdecimal() and len(header) <= len(str(BIRTH_MAX)):
            least = int(header) - wall_microseconds()
            self._offset = max(min(self._offset, least + round(seconds * 1e6)), least)


class WriteAttempts:
    """The idempotency key of one write, through all its attempts.

    A key that the caller supplied may have been sent before, so it is never replaced.
    """

    def __init__(self, source: Session | str) -> None:
        self._source = source
        self.is_retry = isinstance(source, str)  # the next attempt is sent with Ouro-Retry
        self.indeterminate = isinstance(source, str)  # an attempt may have been applied, or may still be

    @property
    def key(self) -> str:
        source = self._source
        return source if isinstance(source, str) else f"o1.{source.id:016x}.{source.birth}"

    def fail(self, indeterminate: bool) -> None:
        """The key stays after a definite failure too, because a proxy may have sent the attempt twice."""
        self.is_retry = True
        self.indeterminate |= indeterminate

    def fail_or_renew(self, failed: FailedAttempt) -> bool:
        """Records a failed attempt. Returns True if the write continues at once under a new key."""
        self.fail(failed.indeterminate)
        if self.indeterminate or not 0 < failed.birth <= BIRTH_MAX:
            return False
        self._source, self.is_retry = Session(failed.birth), False
        return True

    def release(self, pool: SessionPool) -> None:
        """Once the write has ended. After a cancellation, the session is abandoned by not calling this."""
        if not self.indeterminate and isinstance(self._source, Session):
            pool.release(self._source)
