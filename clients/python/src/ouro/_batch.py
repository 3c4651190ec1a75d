"""Runs any number of operations as batch requests, and retries each operation by itself."""
import itertools
import json
import time
from collections.abc import Iterable, Iterator

from ._retry import Retry, classify, new_idempotency_key
from ._transport import Request, Transport
from .errors import Error, NotApplied, OutcomeUnknown
from .operations import Op, Result

CHUNK_OPERATIONS_MAX = 1000
CHUNK_BYTES_MAX = 4 << 20


class _Pending:
    """An operation and its outcome so far."""

    outcome: Result | Error

    def __init__(self, bucket: str, operation: Op) -> None:
        self.key, self.json = operation.key, {**operation.to_json(), "bucket": bucket}
        self.writes, self.indeterminate = operation.verb != "get", "idempotency_key" in self.json
        if self.writes:
            self.json.setdefault("idempotency_key", new_idempotency_key())

    def fail(self, error: Error) -> None:
        """Records the failure of an attempt, which never hides an earlier indeterminate one."""
        self.indeterminate |= self.writes and isinstance(error, OutcomeUnknown)
        if self.indeterminate:
            self.outcome = OutcomeUnknown(error.code, error.detail, error.status, self.json["idempotency_key"])
        else:
            self.outcome = NotApplied(error.code, error.detail, error.status)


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


async def _send(transport: Transport, pending: list[_Pending], reconnect: bool,
                timeout: float | None) -> tuple[list[_Pending], bool]:
    """Sends one request. Returns the operations to retry, and whether to do so on a new connection."""
    request = Request("POST", "/v1/batch", body={"ops": [each.json for each in pending]}, writes=True,
                      hold=transport.attempt_timeout(timeout),  # the node may queue a batch
                      reconnect=reconnect, sends_timeout=False, timeout=timeout)
    response = await transport.send(request)
    again, cut_off = [], None
    with request.decoding():
        for each, result in zip(pending, response.json()["results"], strict=True):
            each.indeterminate |= each.writes and response.after_indeterminate
            if result["status"] <= 300 or result.get("code") == "not_found":
                each.outcome = Result.from_json(result)
                continue
            failed = classify(result["status"], result)
            each.fail(failed.error(failed.indeterminate))
            if failed.retry is Retry.LATER:
                again.append(each)
            if failed.suggests_cut_off:
                cut_off = failed
    if cut_off:  # such a node responds with 200, and fails the operations one by one
        transport.report_failure(response.node, cut_off)
    return again, cut_off is not None


async def run_batch(transport: Transport, bucket: str, operations: Iterable[Op],
                    timeout: float | None) -> list[Result | Error]:
    """See Bucket.batch(). After a request has failed as a whole, the remaining operations are not sent."""
    everything = [_Pending(bucket, operation) for operation in operations]
    stopped: Error | None = None
    for pending in _chunks(everything):
        deadline, reconnect = time.monotonic() + transport.timeout(timeout), False
        try:
            if stopped:
                raise NotApplied(stopped.code, f"not sent, because an earlier request failed: {stopped.detail}")
            for rounds in itertools.count(1):
                pending, reconnect = await _send(transport, pending, reconnect, timeout)
                if not pending or not await transport.back_off(rounds, deadline):
                    break
        except Error as error:
            stopped = stopped or error
            for each in pending:
                each.fail(error)
    return [each.outcome for each in everything]
