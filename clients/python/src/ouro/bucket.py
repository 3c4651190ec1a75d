"""The operations on the keys of one bucket."""
import dataclasses
import itertools
import time
from collections.abc import Callable, Iterable, Sequence

from ._batch import run_batch
from ._lease import Fence
from ._retry import back_off
from ._transport import Request, Response, Transport
from ._wire import Json, bucket_path, time_of, ttl_of, value_of
from .errors import Error, NotApplied, OutcomeUnknown
from .operations import Compare, Op, Result, TransactionResult
from .streams import Scan, Watch
from .values import Change, Data, Entry, Value, WriteOptions, Written, to_bytes


def _etag_of(response: Response) -> str:
    return response.headers.get("etag", "").removeprefix("W/").strip('"')


class Bucket:
    """A cheap, thread-safe handle from Client.bucket() or Lock.fenced.

    Every call retries on other nodes until the client's timeout, and then raises NotApplied or OutcomeUnknown. Each
    write carries an idempotency key, so its retries apply it at most once.
    """

    def __init__(self, transport: Transport, name: str, fence: Fence | None = None) -> None:
        self.name, self._transport, self._fence = name, transport, fence
        self._key_path = bucket_path("kv", name) + "/"

    def get(self, key: Data, *, consistency: str = "") -> Entry:
        """A key that does not exist gives an Entry without values."""
        request = Request("GET", self._key_path, {"key": to_bytes(key), "consistency": consistency},
                          {"Prefer": "small-headers"}, accepted_code="not_found")
        response = self._transport.send(request)
        headers = response.headers
        if "ouro-missing-meta" in headers:
            return self._get_in_batch(key, consistency)
        context = headers.get("ouro-context", "")
        if response.status == 404:
            return Entry((), context)
        if response.status == 300:
            with request.decoding():
                return Entry(tuple(map(value_of, response.json()["values"])), context)
        meta = {name.removeprefix("ouro-meta-"): headers[name] for name in headers if name.startswith("ouro-meta-")}
        with request.decoding():
            expires = time_of(headers.get("ouro-expires"))
        value = Value(response.body, headers.get("content-type", ""), _etag_of(response), meta, expires)
        return Entry((value,), context)

    def _get_in_batch(self, key: Data, consistency: str) -> Entry:
        """Reads a value with more metadata than http.client accepts in headers."""
        get = Op("get", to_bytes(key), {"consistency": consistency} if consistency else {})
        result, = run_batch(self._transport, self.name, [get])
        if isinstance(result, Error):
            raise result
        return Entry(result.values, result.context)

    def put(self, key: Data, value: Data, options: WriteOptions = WriteOptions()) -> Written:
        request = self._write_request("PUT", key, options)
        request.body = to_bytes(value)
        response = self._send(request)
        return Written(_etag_of(response), response.headers.get("ouro-context", ""))

    def delete(self, key: Data, options: WriteOptions = WriteOptions()) -> None:
        """Also succeeds if the key does not exist."""
        request = self._write_request("DELETE", key, options)
        request.accepted_code = "not_found"
        self._send(request)

    def add(self, key: Data, amount: int, options: WriteOptions = WriteOptions()) -> int:
        """Strong buckets: adds to a decimal number atomically and returns the sum. A TTL applies to a new key."""
        request = self._write_request("POST", key, options)
        request.query["add"] = str(amount)
        response = self._send(request)
        with request.decoding():
            return int(response.body)

    def update(self, key: Data, function: Callable[[Entry], Data | Change],
               options: WriteOptions = WriteOptions()) -> Entry:
        """Read-modify-write. `function` returns the new value, DELETE or KEEP. Returns the state written or kept.

        In a strong bucket this is a compare-and-set, and `function` runs again after each conflict. Elsewhere
        `function` gets all siblings, and its result replaces exactly those. The newest value's content type and
        metadata are kept unless `options` has others. The expiry is kept with `keep_ttl`.
        """
        if options.context or options.if_match or options.if_absent or options.idempotency_key:
            raise ValueError("update sets the context, the condition and the idempotency key itself")
        deadline, indeterminate = time.monotonic() + self._transport.timeout, False
        for conflicts in itertools.count(1):
            try:
                entry = self.get(key, consistency=options.consistency)
            except NotApplied as error:
                failure: Error = error
                break
            change = function(entry)
            try:
                return self._apply(key, entry, change, options)
            except Error as error:
                failure = error
            indeterminate |= isinstance(failure, OutcomeUnknown)
            # A strong bucket records a failed condition under the idempotency key, so it is the outcome of every
            # attempt of that write, and running `function` again cannot apply it twice.
            conflict = failure.code == "precondition_failed" or (
                failure.code == "too_many_siblings" and not indeterminate)
            if not conflict or not back_off(conflicts, deadline):
                break
        raise OutcomeUnknown(*failure.args) if indeterminate else failure

    def batch(self, operations: Iterable[Op]) -> list[Result | Error]:
        """Runs any number of gets, puts and deletes, and returns a Result or an Error for each.

        Not atomic; operations on one key run in order. The timeout applies to each request of up to 1000 operations.
        """
        if self._fence:
            raise ValueError("a batch cannot be fenced: use a transaction")
        return run_batch(self._transport, self.name, operations)

    def transact(self, compare: Sequence[Compare] = (), then: Sequence[Op] = (), otherwise: Sequence[Op] = (), *,
                 idempotency_key: str | None = None) -> TransactionResult:
        """Strong buckets: runs `then` if every compare is true, and `otherwise` if not, atomically."""
        body: Json = {"compare": [each.to_json() for each in compare], "then": [each.to_json() for each in then],
                      "else": [each.to_json() for each in otherwise]}
        if self._fence:
            body["fence"] = {"lock": self._fence.lock, "token": self._fence.token}
        request = Request("POST", bucket_path("txn", self.name), body=body)
        if any(each["op"] != "get" for each in body["then"] + body["else"]):
            request.make_idempotent(idempotency_key)
        response = self._send(request)
        with request.decoding():
            document = response.json()
            return TransactionResult(document["succeeded"], tuple(document["compared"]),
                                     tuple(map(Result.from_json, document["results"])))

    def scan(self, prefix: Data = b"", *, start: Data = b"", end: Data = b"", values: bool = False,
             reverse: bool = False, snapshot: bool = False, page_size: int = 1000, consistency: str = "") -> Scan:
        """Iterates over the keys from `start` (inclusive) to `end` (exclusive). `snapshot` needs a strong bucket."""
        flags = {name: "1" for name, on in [("values", values), ("reverse", reverse), ("snapshot", snapshot)] if on}
        return Scan(self._transport, bucket_path("kv", self.name), {
            "prefix": prefix, "start": start, "end": end, "limit": str(page_size), "consistency": consistency, **flags})

    def watch(self, prefix: Data = b"", *, since: str = "now", values: bool = False) -> Watch:
        """Delivers the changes made after this call returns. The bucket needs the property `watch`.

        `since` may also be "0" for all existing keys first, Watch.cursor or Scan.since. With `values`, which needs
        the permission to read, put events carry their values.
        """
        return Watch(self._transport, bucket_path("watch", self.name), prefix, since, values)

    def _write_request(self, method: str, key: Data, options: WriteOptions) -> Request:
        query: dict[str, Data] = {"key": to_bytes(key), "consistency": options.consistency,
                                  "durability": options.durability}
        ttl = ttl_of(options)
        request = Request(method, self._key_path, query, {
            "Content-Type": options.content_type,
            "Ouro-Context": options.context,
            "Ouro-Lease": options.lease,
            "Ouro-TTL": "" if ttl is None else str(ttl),
            "If-Match": options.if_match if options.if_match in ("", "*") else f'"{options.if_match}"',
            "If-None-Match": "*" if options.if_absent else "",
            "If-Fence": f"lock={self._fence.lock};token={self._fence.token}" if self._fence else "",
            **{f"Ouro-Meta-{name}": value for name, value in options.meta.items()}})
        request.make_idempotent(options.idempotency_key)
        return request

    def _send(self, request: Request) -> Response:
        try:
            return self._transport.send(request)
        except Error as error:
            if self._fence and error.code == "fenced":
                self._fence.lease.abandon()
            raise

    def _apply(self, key: Data, entry: Entry, change: Data | Change, options: WriteOptions) -> Entry:
        """Writes `change` on the condition, or with the context, of `entry`."""
        if change is Change.KEEP:
            return entry
        newest = entry.values[0] if entry.values else Value(b"")
        if entry.context:
            options = dataclasses.replace(options, context=entry.context)
        else:
            options = dataclasses.replace(options, if_match=newest.etag, if_absent=not entry.values)
        if isinstance(change, Change):
            self.delete(key, dataclasses.replace(options, lease=""))
            return Entry()
        options = dataclasses.replace(options, content_type=options.content_type or newest.content_type,
                                      meta=options.meta or newest.meta)
        written = self.put(key, change, options)
        return Entry((Value(to_bytes(change), options.content_type, written.etag, options.meta),), written.context)
