"""A lease that a background thread keeps alive."""
import math
import threading
import time
from dataclasses import dataclass

from ._transport import Request, Transport
from ._wire import bucket_path
from .errors import Error


class Lease:
    """Valid for one TTL from when the last successful renewal was sent. Once invalid, it stays so. Thread-safe."""

    def __init__(self, transport: Transport, bucket: str, ttl: int) -> None:
        # Not marked as a write: a lease whose response was lost holds nothing, and expires.
        request = Request("POST", bucket_path("leases", bucket), body={"ttl": ttl})
        response = transport.send(request)
        with request.decoding():
            self.id: str = response.json()["lease"]
            self._path = request.path + "/" + self.id
        self._transport, self._ttl = transport, ttl
        self._abandoned = threading.Condition()
        self._valid_until = response.sent + ttl
        self._renewer = threading.Thread(target=self._keep_renewing, args=[response.sent], name="ouro-lease",
                                         daemon=True)
        self._renewer.start()

    def wait_until_invalid(self, wait: float) -> bool:
        """Returns True as soon as the lease is invalid, or False after `wait` seconds."""
        end = time.monotonic() + wait
        with self._abandoned:
            while (now := time.monotonic()) < self._valid_until:
                if now >= end:
                    return False
                self._abandoned.wait(min(end, self._valid_until) - now)
        return True

    def abandon(self) -> None:
        """Makes the lease invalid, without telling the cluster."""
        with self._abandoned:
            self._valid_until = -math.inf
            self._abandoned.notify_all()

    def revoke(self) -> None:
        self.abandon()
        try:
            self._transport.send(Request("DELETE", self._path, writes=True, accepted_code="lease_not_found",
                                         timeout=min(self._ttl, self._transport.timeout)))
        finally:
            self._renewer.join()

    def _keep_renewing(self, granted: float) -> None:
        # Short calls leave time for several nodes within the TTL, and let revoke() return promptly.
        timeout = min(self._ttl / 4, self._transport.attempt_timeout)
        renewal = Request("PUT", self._path, timeout=timeout)
        due = granted + self._ttl / 4
        while not self.wait_until_invalid(due - time.monotonic()):
            try:
                sent = self._transport.send(renewal).sent
            except Error as error:
                if error.code == "lease_not_found":
                    self.abandon()
                due = time.monotonic() + 0.05
                continue
            with self._abandoned:
                if time.monotonic() < self._valid_until:
                    self._valid_until = sent + self._ttl
            due = sent + self._ttl / 4


@dataclass(frozen=True)
class Fence:
    """The lock that guards a handle's writes."""

    lock: str
    token: str
    lease: Lease
