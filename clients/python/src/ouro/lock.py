"""A scoped distributed lock in a strong bucket."""
import math
import time

from ._blocking_runtime import run
from ._lease import Fence, LeaseKeeper
from ._transport import Request
from ._wire import bucket_path
from .async_bucket import AsyncBucket
from .bucket import Bucket, core_of
from .errors import NotApplied, OutcomeUnknown

REQUEST_WAIT_SECONDS_MAX = 5  # bounds the time that it takes to notice a node that hangs


class AsyncLock:
    """Lock for asyncio. `async with` or `await acquire()` obtains it, once. A background task renews its lease.

    A task that is cancelled leaves the queue, or releases the lock at the end of its block.
    """

    token: str
    lease: str
    fenced: AsyncBucket

    def __init__(self, bucket: AsyncBucket, name: str, *, ttl: int = 10, wait: float = math.inf,
                 timeout: float | None = None) -> None:
        if not isinstance(bucket, AsyncBucket):
            raise TypeError("AsyncLock needs the bucket of an AsyncClient: use Lock")
        self._bucket, self._name, self._wait, self._timeout = bucket, name, wait, timeout
        self._keeper = LeaseKeeper(bucket._transport, bucket.name, ttl, timeout)

    @property
    def held(self) -> bool:
        return hasattr(self, "token") and self._keeper.valid

    async def acquire(self) -> "AsyncLock":
        await self._keeper.grant()
        try:
            self._keeper.keep_alive()
            self.token, self.lease = await self._queue(), self._keeper.id
            self.fenced = AsyncBucket(self._bucket._transport, self._bucket.name,
                                      Fence(self._name, self.token, self._keeper))
        except BaseException as error:  # an interrupt too, or the lease would keep its place in the queue forever
            await self._keeper.leave(error)
            raise
        return self

    async def wait_until_lost(self, wait: float = math.inf) -> bool:
        return await self._keeper.wait_until_invalid(wait)

    async def release(self) -> None:
        await self._keeper.revoke()

    async def __aenter__(self) -> "AsyncLock":
        return await self.acquire()

    async def __aexit__(self, kind: object, cause: object, traceback: object) -> None:
        await self._keeper.leave(cause)

    async def _queue(self) -> str:
        """Returns the token. Repeating the request with the same lease keeps the place in the queue."""
        end, indeterminate = time.monotonic() + self._wait, False
        while True:
            hold = math.ceil(min(max(end - time.monotonic(), 0), REQUEST_WAIT_SECONDS_MAX))
            request = Request("POST", bucket_path("locks", self._bucket.name) + "/", {"key": self._name},
                              body={"lease": self._keeper.id, "wait": hold}, writes=True, sent_before=indeterminate,
                              hold=hold, long_poll=hold > 0, timeout=self._timeout, generation=self._keeper.generation)
            response = await self._bucket._transport.send(request)
            indeterminate = response.after_indeterminate
            kind = OutcomeUnknown if indeterminate else NotApplied
            if not self._keeper.valid:
                raise kind("lease_not_found", "the lease could not be renewed while waiting for the lock")
            if response.status == 200:
                with request.decoding():
                    return str(response.json()["token"])
            if end - time.monotonic() < 0.5:
                raise kind("lock_held", f"the lock is still held after {self._wait} s")


class Lock:
    """Holds a lock under a lease of its own, which a background thread renews. Use it in a `with` statement.

    `name` has 1 to 255 letters, digits and characters of "._-/:".

    The constructor queues for up to `wait` seconds, and then raises an Error with lock_held. After any Error, its
    lease is revoked or left to expire. `ttl` is how long the lock outlives a holder that has crashed.

    `fenced` is the lock's bucket; its writes fail with `fenced` unless the lock is held when they apply. `token` rises
    with every holder and compares as text. Keys written with WriteOptions(lease=lock.lease) end with the lock.

    In a child process, `held` is false and release() does nothing, but `fenced` works while the parent holds the lock.
    """

    def __init__(self, bucket: Bucket, name: str, *, ttl: int = 10, wait: float = math.inf,
                 timeout: float | None = None) -> None:
        self._core = AsyncLock(core_of(bucket), name, ttl=ttl, wait=wait, timeout=timeout)
        try:
            run(self._core.acquire())
            self.token, self.lease = self._core.token, self._core.lease
            self.fenced = Bucket(bucket._transport, bucket.name, self._core.fenced._fence)
        except BaseException:  # an interrupt just after the lock was granted
            self.__exit__()
            raise

    @property
    def held(self) -> bool:
        """False for good once the lease is revoked, a write is fenced, or no renewal has succeeded for one TTL."""
        return self._core.held

    def wait_until_lost(self, wait: float = math.inf) -> bool:
        """Blocks until the lock is lost, which returns True, or `wait` seconds have passed."""
        return run(self._core.wait_until_lost(wait))

    def release(self) -> None:
        """Stops renewing and revokes the lease. If that raises an Error, the lock ends within its TTL."""
        run(self._core.release())

    def __enter__(self) -> "Lock":
        self._core._keeper.check_not_revoked()
        return self

    def __exit__(self, *exception: object) -> None:
        run(self._core.__aexit__(None, None, None))
