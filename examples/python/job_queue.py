"""A job queue. Each job runs at least once, also if its worker crashes, so a handler must be safe to repeat.

A worker claims job/ID by creating claim/ID under a lease. If it fails or crashes, the claim ends with the lease, and
the other workers see that in their watches. A job that has used all its attempts moves to failed/ID.
"""
import logging
import secrets
import time
from collections.abc import Callable

import ouro
from ouro import Compare, Op

Handler = Callable[[bytes], None]


class JobQueue:
    def __init__(self, client: ouro.Client, name: str, attempts: int = 3, ttl: int = 10) -> None:
        """`ttl` is how long the job of a crashed worker waits, in seconds."""
        self._bucket = client.create_bucket(name, conflict="strong", watch=True)
        self._attempts, self._ttl = attempts, ttl

    def submit(self, payload: bytes) -> str:
        """Returns the job's ID."""
        job = f"{time.time_ns()}-{secrets.token_hex(4)}"
        self._bucket.put(f"job/{job}", payload)
        return job

    def work(self, handle: Handler) -> None:
        """Runs jobs, one at a time, until the client is closed. After an Error, call it again."""
        with self._bucket.watch(since="0") as changes:  # begins with the jobs that are waiting
            for event in changes:
                folder, _, job = event.key.decode().partition("/")
                if (event.kind, folder) in (("put", "job"), ("delete", "claim")):
                    self._try(job, handle)

    def _try(self, job: str, handle: Handler) -> None:
        key, claim, attempts = f"job/{job}", f"claim/{job}", f"attempts/{job}"
        unclaimed = [Compare.exists(key), Compare.exists(claim, False)]
        if not self._bucket.transact(unclaimed).succeeded:  # a read, which is cheaper than a lease
            return
        with ouro.Lease(self._bucket, ttl=self._ttl) as lease:
            claimed = self._bucket.transact(unclaimed, then=[
                Op.get(key), Op.add(attempts, 1), Op.put(claim, lease.id, ouro.WriteOptions(lease=lease.id))])
            if not claimed.succeeded:
                return
            payload, attempt = (result.values[0].data for result in claimed.results[:2])
            finish = [Op.delete(key), Op.delete(attempts)]
            if int(attempt) > self._attempts:
                finish.append(Op.put(f"failed/{job}", payload))
            else:
                try:
                    handle(payload)
                except Exception:
                    logging.exception("job %s failed", job)
                    return
            # A worker that has lost its claim leaves the job to its successor.
            self._bucket.transact([Compare.value(claim, "==", lease.id)], then=finish)
