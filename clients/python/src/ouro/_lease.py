"""The state and the renewal of a lease, for leases and locks of both clients."""
import contextlib
import os
import time
from dataclasses import dataclass

from ._runtime import NEVER, Stop, Stopped, logger
from ._transport import Request, Transport
from ._wire import bucket_path
from .errors import Error, NotApplied

CANCELLED_WAIT_SECONDS = 1  # how long a revocation can delay the cancellation of a task
SINGLE_USE = "a lease or lock can be obtained only once: create a new one"


class LeaseKeeper:
    """Valid for one TTL from when the last successful renewal was sent. Once invalid, it stays so. Thread-safe.

    It belongs to the process that was granted the lease. In a child process it is invalid, and revokes nothing.
    """

    def __init__(self, transport: Transport, bucket: str, ttl: int, timeout: float | None) -> None:
        self._transport, self._bucket, self._ttl, self._timeout = transport, bucket, ttl, timeout
        self._process, self._ended, self._revoked = os.getpid(), Stop(), False
        self._id, self._valid_until, self._granting = "", 0.0, False
        self.generation = 0  # of the cluster that granted it; another one issues the same ids and tokens

    @property
    def id(self) -> str:
        if not self._id:
            raise RuntimeError("the lease or lock has not been obtained yet: use `async with`")
        return self._id

    @property
    def valid(self) -> bool:
        if not self._id or self._process != os.getpid():
            return False
        if self.generation != self._transport.identity.generation:
            self.abandon("its cluster was replaced")
        if time.monotonic() >= self._valid_until:
            self.abandon("no renewal has succeeded for one TTL")
        return not self._ended.is_set

    def check_not_revoked(self) -> None:
        if self._revoked:
            raise RuntimeError(SINGLE_USE)

    async def grant(self) -> None:
        if self._id or self._granting:
            raise RuntimeError(SINGLE_USE)
        # Not marked as a write: a lease whose response was lost holds nothing, and expires.
        request = Request("POST", bucket_path("leases", self._bucket), body={"ttl": self._ttl}, timeout=self._timeout)
        try:
            self._granting = True
            response = await self._transport.send(request)
        finally:
            self._granting = False
        with request.decoding():
            granted = bytes.fromhex(response.json()["lease"]).hex()
        self.generation, self._valid_until, self._id = response.generation, response.sent + self._ttl, granted

    def keep_alive(self) -> None:
        self._transport.runtime.spawn(self._keep_renewing(), "ouro-lease")

    async def renew(self, timeout: float | None = None, stop: Stop = NEVER) -> None:
        request = Request("PUT", self._path(), timeout=timeout or self._short_timeout(), urgent=True, stop=stop,
                          generation=self.generation)
        try:
            sent = (await self._transport.send(request)).sent if self.valid else 0
        except Error as error:
            if error.code == "lease_not_found":
                self.abandon("the cluster has ended it")
            if error.code != "cluster_changed":  # `valid` reports that
                raise
        if not self.valid:
            raise NotApplied("lease_not_found", "the lease was revoked, or not renewed within its TTL")
        self._valid_until = max(self._valid_until, sent + self._ttl)

    async def wait_until_invalid(self, wait: float) -> bool:
        """Returns True as soon as the lease is invalid, or False after `wait` seconds."""
        end = time.monotonic() + wait
        while self.valid:
            if not (now := time.monotonic()) < end:
                return False
            with contextlib.suppress(Stopped):
                await self._transport.runtime.sleep(max(min(end, self._valid_until) - now, 0), self._ended)
        return True

    def abandon(self, reason: str) -> None:
        """Makes the lease invalid, without a request to the cluster."""
        if not self._ended.is_set:
            self._ended.set()
            logger.warning("lease %s in bucket %s is lost: %s", self._id, self._bucket, reason)

    async def revoke(self, wait: float | None = None) -> None:
        """Only the first call sends a request. A task waits at most `wait` seconds for it."""
        if self._id and not self._revoked and self._process == os.getpid():
            self._ended.set()
            self._revoked = True
            await self._transport.runtime.shield(self._send_revocation(), wait)

    async def leave(self, cause: object) -> None:
        """Revokes at the end of a block that raised `cause`, if anything. After a failure, the lease expires."""
        cancelled = isinstance(cause, BaseException) and not isinstance(cause, Exception)
        with contextlib.suppress(Error):
            await self.revoke(CANCELLED_WAIT_SECONDS if cancelled else None)

    def _path(self) -> str:
        return f"{bucket_path('leases', self._bucket)}/{self.id}"

    def _short_timeout(self) -> float:
        return min(self._ttl, self._transport.timeout(self._timeout))

    async def _send_revocation(self) -> None:
        try:
            await self._transport.send(Request("DELETE", self._path(), writes=True, accepted_code="lease_not_found",
                                               timeout=self._short_timeout(), urgent=True, generation=self.generation))
        except Error as error:
            if error.code != "cluster_changed":
                raise

    async def _keep_renewing(self) -> None:
        # Short calls leave time for several nodes within the TTL.
        timeout = self._transport.attempt_timeout(self._ttl / 4)
        while not await self.wait_until_invalid(self._valid_until - self._ttl * 3 / 4 - time.monotonic()):
            try:
                await self.renew(timeout, self._ended)
            except (Error, Stopped):
                await self.wait_until_invalid(0.05)


@dataclass(frozen=True)
class Fence:
    """The lock that guards a handle's writes."""

    lock: str
    token: str
    lease: LeaseKeeper
