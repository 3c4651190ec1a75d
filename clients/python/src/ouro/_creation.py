"""Creates a bucket unless it is configured, also while other clients do the same."""
import itertools
import time

from ._transport import Request, Transport
from ._wire import Json, bucket_path
from .errors import Error, NotApplied, OutcomeUnknown

OMITTED_DEFAULTS = {"quota": 0, "history": 0, "history_mib": 0, "old_values": False, "aws_settings": "enforce"}


def _satisfies(name: str, present: object, wanted: object) -> bool:
    if name == "shards" and isinstance(present, int) and isinstance(wanted, int):
        return present >= wanted  # a bucket can grow
    return present == wanted


async def _is_configured(transport: Transport, name: str, properties: Json, timeout: float | None) -> bool:
    request = Request("GET", bucket_path("buckets", name), sends_timeout=False, timeout=timeout)
    response = await transport.send(request)
    with request.decoding():
        present = {**OMITTED_DEFAULTS, **response.json()}
        if not present["configured"]:
            return False
    if others := [each for each, value in properties.items() if not _satisfies(each, present.get(each), value)]:
        raise NotApplied("bucket_exists", f"bucket {name} exists with another value of {', '.join(others)}")
    return True


async def create_bucket(transport: Transport, name: str, properties: Json, timeout: float | None) -> None:
    """A PUT replaces all properties, so none is sent for a bucket that an operator may have tuned."""
    deadline = time.monotonic() + transport.timeout(timeout)
    request = Request("PUT", bucket_path("buckets", name), body=properties, writes=True, sends_timeout=False,
                      hold=transport.attempt_timeout(timeout),  # the node waits for the shards' leaders
                      timeout=timeout)
    for conflicts in itertools.count(1):
        if await _is_configured(transport, name, properties, timeout):
            return
        try:
            await transport.send(request)
            return
        except Error as error:
            request.sent_before = isinstance(error, OutcomeUnknown)
            if error.code in ("busy", "stale") and await transport.back_off(conflicts, deadline):
                continue
            if error.status == 409 and await _is_configured(transport, name, properties, timeout):
                return
            raise
