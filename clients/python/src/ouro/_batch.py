"""Runs any number of operations as batch requests, and retries each operation by itself."""
import itertools
import json
import time
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from ._identity import is_cluster_bound
from ._retry import Retry, classify
from ._sessions import WriteAttempts
from ._transport import Request, Transport
from ._wire import Json
from .errors import Error, NotApplied, OutcomeUnknown
from .operations import Op, Result

CHUNK_OPERATIONS_MAX = 1000
CHUNK_BYTES_MAX = 4 << 20


class _Pending:
    """An operation and its outcome so far."""

    outcome: Result | Error

    def __init__(self, bucket: str, operation: Op) -> None:
        self.key, self.json = operation.key, {**operation.to_json(), "bucket": bucket}
        own_key = self.json.get("idempotency_key")
        self.needs_key = operation.verb != "get" and not own_key
        self.write = WriteAttempts(own_key) if own_key else None  # absent for a get, and until it has a key

    def to_json(self) -> Json:
        return {**self.json, "idempotency_key": self.write.key} if self.write else self.json

    def fail(self, error: Error) -> None:
        """Records the failure of an attempt, which never hides an earlier indeterminate one."""
        if self.write:
            self.write.fail(isinstance(error, OutcomeUnknown))
        if self.write and self.write.indeterminate:
            self.outcome = OutcomeUnknown(error.code, error.detail, error.status, self.write.key)
        else:
            self.outcome = NotApplied(error.code, error.detail, error.status)


@dataclass(frozen=True)
class _Round:
    """The operations of one request. The other fields are those of Request."""

    pending: list[_Pending]
    reconnect: bool = False
    generation: int | None = None


def _chunks(operations: list[_Pending]) -> Iterator[list[_Pending]]:
    """Runs of operations on distinct keys, so that retrying some of them reorders nothing."""
    chunk: dict[bytes, _Pending] = {}
    total = 0
    for each in operations:
        size = len(json.dumps(each.json))
        if chunk and (each.key in chunk or len(chunk) == CHUNK_OPERATIONS_MAX or total + size > CHUNK_BYTES_MAX):
            yield list(chunk.values())
            chunk, total = {}, 0
        chunk[each.key] = each
        total += size
    if chunk:
        yield list(chunk.values())


async def _send(transport: Transport, current: _Round, timeout: float | None) -> _Round:
    """Sends one request, and returns the operations to retry."""
    pending = current.pending
    request = Request("POST", "/v1/batch", body={"ops": [each.to_json() for each in pending]}, writes=True,
                      is_retry=any(each.write and each.write.is_retry for each in pending),
                      hold=transport.attempt_timeout(timeout),  # the node may queue a batch
                      reconnect=current.reconnect, sends_timeout=False, timeout=timeout, generation=current.generation)
    response = await transport.send(request)
    again, cut_off = [], None
    with request.decoding():
        for each, result in zip(pending, response.json()["results"], strict=True):
            if each.write and response.after_indeterminate:
                each.write.fail(True)
            if result["status"] <= 300 or result.get("code") == "not_found":
                each.outcome = Result.from_json(result)
                continue
            failed = classify(result["status"], result)
            each.fail(failed.error(failed.indeterminate))
            if (each.write and each.write.fail_or_renew(failed)) or failed.retry is Retry.LATER:
                again.append(each)
            if failed.suggests_cut_off:
                cut_off = failed
    if cut_off:  # such a node responds with 200, and fails the operations one by one
        transport.report_failure(response.node, cut_off)
    return _Round(again, cut_off is not None, response.generation)


async def _run_chunk(transport: Transport, chunk: list[_Pending], generation: int,
                     timeout: float | None) -> Error | None:
    """Gives every operation its outcome. Returns the error if a request failed as a whole.

    Each key sees at most one operation, so all can be in one session. A strong bucket needs distinct idempotency keys,
    so their births differ.
    """
    deadline, failure = time.monotonic() + transport.timeout(timeout), None
    current = _Round(chunk, generation=generation if any(is_cluster_bound(each.json) for each in chunk) else None)
    session, writes = transport.sessions.acquire(), []
    for each in chunk:
        if each.needs_key:
            session = session.at(session.birth + 1)
            each.write = WriteAttempts(session)
            writes.append(each.write)
    try:
        for rounds in itertools.count(1):
            current = await _send(transport, current, timeout)
            if not current.pending or not await transport.back_off(rounds, deadline):
                break
    except Error as error:
        failure = error
        for each in current.pending:
            each.fail(error)
    if not any(write.indeterminate for write in writes):
        transport.sessions.release(session)
    return failure


async def run_batch(transport: Transport, bucket: str, operations: Iterable[Op],
                    timeout: float | None) -> list[Result | Error]:
    """See Bucket.batch(). After a request has failed as a whole, the remaining operations are not sent."""
    generation = transport.identity.generation
    everything = [_Pending(bucket, operation) for operation in operations]
    stopped: Error | None = None
    for chunk in _chunks(everything):
        if not stopped:
            stopped = await _run_chunk(transport, chunk, generation, timeout)
            continue
        for each in chunk:
            each.fail(NotApplied(stopped.code, f"not sent, because an earlier request failed: {stopped.detail}"))
    return [each.outcome for each in everything]
