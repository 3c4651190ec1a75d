"""A scoped distributed lock in a strong bucket."""
import contextlib
import math
import time

from ._lease import Fence, Lease
from ._transport import Request, Transport
from ._wire import bucket_path
from .bucket import Bucket
from .errors import Error, NotApplied, OutcomeUnknown

REQUEST_WAIT_SECONDS_MAX = 5  # bounds the time that it takes to notice a node that hangs


def _queue_for_lock(transport: Transport, bucket: str, name: str, lease: Lease, wait: float) -> str:
    """Returns the token. Repeating the request with the same lease keeps the place in the queue."""
    end, indeterminate = time.monotonic() + wait, False
    while True:
        hold = math.ceil(min(max(end - time.monotonic(), 0), REQUEST_WAIT_SECONDS_MAX))
        request = Request("POST", bucket_path("locks", bucket) + "/", {"key": name},
                          body={"lease": lease.id, "wait": hold}, writes=True, sent_before=indeterminate, hold=hold,
                          long_poll=hold > 0)
        response = transport.send(request)
        indeterminate = response.after_indeterminate
        kind = OutcomeUnknown if indeterminate else NotApplied
        if lease.wait_until_invalid(0):
            raise kind("lease_not_found", "the lease could not be renewed while waiting for the lock")
        if response.status == 200:
            with request.decoding():
                return str(response.json()["token"])
        if end - time.monotonic() < 0.5:
            raise kind("lock_held", f"the lock is still held after {wait} s")


class Lock:
    """Holds a lock under a lease of its own, which a background thread renews. Use it in a `with` statement.

    `name` has 1 to 255 letters, digits and characters of "._-/:".

    The constructor queues for up to `wait` seconds, and then raises an Error with lock_held. After any Error, its
    lease is revoked or left to expire. `ttl` is how long the lock outlives a holder that has crashed.

    `fenced` is the lock's bucket; its writes fail with `fenced` unless the lock is held when they apply. `token` rises
    with every holder and compares as text. Keys written with WriteOptions(lease=lock.lease) end with the lock.
    """

    def __init__(self, bucket: Bucket, name: str, *, ttl: int = 10, wait: float = math.inf) -> None:
        transport = bucket._transport
        self._lease, self._released = Lease(transport, bucket.name, ttl), False
        try:
            self.token = _queue_for_lock(transport, bucket.name, name, self._lease, wait)
        except BaseException:  # an interrupt too, or the lease would keep its place in the queue forever
            self.__exit__()
            raise
        self.lease = self._lease.id
        self.fenced = Bucket(transport, bucket.name, Fence(name, self.token, self._lease))

    @property
    def held(self) -> bool:
        """False for good once the lease is revoked, a write is fenced, or no renewal has succeeded for one TTL."""
        return not self._lease.wait_until_invalid(0)

    def wait_until_lost(self, wait: float = math.inf) -> bool:
        """Blocks until the lock is lost, which returns True, or `wait` seconds have passed."""
        return self._lease.wait_until_invalid(wait)

    def release(self) -> None:
        """Stops renewing and revokes the lease. If that raises an Error, the lock ends within its TTL."""
        if not self._released:
            self._released = True
            self._lease.revoke()

    def __enter__(self) -> "Lock":
        return self

    def __exit__(self, *exception: object) -> None:
        with contextlib.suppress(Error):
            self.release()
