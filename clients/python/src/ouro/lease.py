"""A scoped lease in a strong bucket."""
import math

from ._blocking_runtime import run
from ._lease import LeaseKeeper
from .async_bucket import AsyncBucket
from .bucket import Bucket, core_of


class AsyncLease:
    """Lease for asyncio. `async with` or `await grant()` obtains it, once. A background task renews it."""

    def __init__(self, bucket: AsyncBucket, *, ttl: int = 10, keep_alive: bool = True,
                 timeout: float | None = None) -> None:
        if not isinstance(bucket, AsyncBucket):
            raise TypeError("AsyncLease needs the bucket of an AsyncClient: use Lease")
        self._keeper, self._keeps_alive = LeaseKeeper(bucket._transport, bucket.name, ttl, timeout), keep_alive

    @property
    def id(self) -> str:
        return self._keeper.id

    @property
    def held(self) -> bool:
        return self._keeper.valid

    async def grant(self) -> "AsyncLease":
        await self._keeper.grant()
        try:
            if self._keeps_alive:
                self._keeper.keep_alive()
        except BaseException as error:
            await self._keeper.leave(error)
            raise
        return self

    async def wait_until_lost(self, wait: float = math.inf) -> bool:
        return await self._keeper.wait_until_invalid(wait)

    async def renew(self) -> None:
        await self._keeper.renew()

    async def revoke(self) -> None:
        await self._keeper.revoke()

    async def __aenter__(self) -> "AsyncLease":
        return await self.grant()

    async def __aexit__(self, kind: object, cause: object, traceback: object) -> None:
        await self._keeper.leave(cause)


class Lease:
    """Keys written with WriteOptions(lease=lease.id) are deleted when the lease ends. Use it in a `with` statement.

    It ends `ttl` seconds after its last renewal. With `keep_alive`, a background thread renews it; otherwise call
    renew(). In a child process, it is not held and revoke() does nothing.
    """

    def __init__(self, bucket: Bucket, *, ttl: int = 10, keep_alive: bool = True, timeout: float | None = None) -> None:
        self._core = AsyncLease(core_of(bucket), ttl=ttl, keep_alive=keep_alive, timeout=timeout)
        self.id = run(self._core.grant()).id

    @property
    def held(self) -> bool:
        """False for good once the lease is revoked, or no renewal has succeeded for one TTL."""
        return self._core.held

    def wait_until_lost(self, wait: float = math.inf) -> bool:
        """Blocks until the lease is lost, which returns True, or `wait` seconds have passed."""
        return run(self._core.wait_until_lost(wait))

    def renew(self) -> None:
        """Starts the TTL again. Raises NotApplied with lease_not_found if the lease is lost."""
        run(self._core.renew())

    def revoke(self) -> None:
        """Stops renewing and ends the lease. If that raises an Error, the lease ends within its TTL."""
        run(self._core.revoke())

    def __enter__(self) -> "Lease":
        self._core._keeper.check_not_revoked()
        return self

    def __exit__(self, *exception: object) -> None:
        run(self._core.__aexit__(None, None, None))
