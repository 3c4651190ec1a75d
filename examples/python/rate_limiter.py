"""A fixed-window rate limiter for asyncio, shared by all instances of a service.

    limiter = RateLimiter(await client.create_bucket("limits", conflict="strong"), limit=100, window=60)
"""
import logging
from dataclasses import dataclass

import ouro


@dataclass(frozen=True)
class RateLimiter:
    bucket: ouro.AsyncBucket
    limit: int
    window: int  # seconds, from a user's first request
    timeout: float = 0.25

    async def allow(self, user: str) -> bool:
        """Counts a request. While the cluster is unavailable it allows them all, so that the service stays up."""
        try:  # the TTL applies only when the add creates the key
            count = await self.bucket.add(user, 1, ouro.WriteOptions(ttl=self.window), timeout=self.timeout)
        except ouro.Error as error:
            if 400 <= error.status < 500:  # a mistake, such as a missing permission, is no outage
                raise
            logging.warning("the rate limit is not enforced: %s", error)
            return True
        return count <= self.limit
