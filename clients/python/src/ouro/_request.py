"""A request, its encoding, and the response that ends its call."""
import contextlib
import json
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from urllib.parse import quote, urlencode

from ._http import encode_request
from ._nodes import Node
from ._router import Route
from ._runtime import NEVER, Stop
from ._sessions import WriteAttempts
from ._wire import Json
from .errors import NotApplied, OutcomeUnknown
from .values import Data, to_bytes

DECODING_ERRORS = (ValueError, LookupError, TypeError, AttributeError)


@dataclass
class Request:
    """A request that is safe to repeat, unless it has `at_most_once`."""

    method: str
    path: str
    query: dict[str, Data] = field(default_factory=dict)  # empty values are not sent, except a member
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes | Json | None = None
    writes: bool = False
    at_most_once: bool = False  # it is not repeated after an attempt that may have been applied
    sent_before: bool = False  # an attempt outside this call may have been applied
    idempotent: bool = False  # its first attempt gives it the key of a session, unless it has the caller's
    write: WriteAttempts | None = None
    shares_key: bool = False  # later requests use that key too, so its session is not reused
    is_retry: bool = False  # without `write`: it is sent with Ouro-Retry
    accepted_code: str = ""  # an error code that is a regular response, such as not_found
    hold: float = 0  # how long the node may hold the request besides its timeout, as for a long poll
    long_poll: bool = False  # it waits for an event, and counts against the node's limit of such requests
    reconnect: bool = False  # the first attempt uses a new connection
    sends_timeout: bool = True  # the route takes the attempt's timeout as a query parameter
    timeout: float | None = None  # replaces the client's
    urgent: bool = False  # it never waits for discovery, or behind requests that are not urgent
    stop: Stop = NEVER  # ends the call with Stopped
    body_key: Data = b""  # the key by which a transaction is routed
    generation: int | None = None  # it fails with cluster_changed once the ClusterIdentity has another one

    @property
    def route(self) -> Route:
        return Route.of(self.method, self.path, to_bytes(self.query.get("key", self.body_key)))

    @property
    def body_size(self) -> int:
        return len(json.dumps(self.body) if isinstance(self.body, dict) else self.body or b"")

    def make_idempotent(self, key: str | None) -> None:
        """Makes this a write under `key`, or under a session's key."""
        self.writes, self.idempotent, self.sent_before = True, True, bool(key)
        self.write = WriteAttempts(key) if key else None

    @property
    def idempotency_key(self) -> str | None:
        return self.write.key if self.write else None

    @contextlib.contextmanager
    def decoding(self) -> Iterator[None]:
        """Turns a malformed response to this request into an Error."""
        try:
            yield
        except DECODING_ERRORS as error:
            kind = OutcomeUnknown if self.writes else NotApplied
            raise kind("bad_response", f"cannot decode the response: {error!r}", 0, self.idempotency_key) from error

    def encode(self, node: Node, token: str, timeout: float, cluster: str) -> bytes:
        # urlencode() would send the repr() of a mapping, a list or a bytearray.
        query: dict[str, Data] = {name: to_bytes(value) if isinstance(value, Collection) else value
                                  for name, value in self.query.items() if value or name == "member"}
        if self.sends_timeout:  # the node's deadline passes first, so that its response says what is known
            query["timeout"] = str(max(round(timeout * 800), 1))
        headers = {"Host": node.host_header, **self.headers, "Idempotency-Key": self.idempotency_key or "",
                   "Ouro-Retry": "1" if (self.write or self).is_retry else "", "Ouro-Cluster": cluster or "*",
                   "Authorization": token and f"Bearer {token}"}
        body = self.body
        if isinstance(body, dict):
            body, headers["Content-Type"] = json.dumps(body).encode(), "application/json"
        return encode_request(
            self.method, self.path + ("?" + urlencode(query, quote_via=quote) if query else ""),
            {name: value for name, value in headers.items() if value or name.startswith("Ouro-Meta-")}, body)


@dataclass
class Response:
    status: int
    headers: Mapping[str, str]  # names in lower case
    body: bytes
    node: Node
    sent: float  # when the attempt began, by time.monotonic()
    generation: int  # of the ClusterIdentity under which it was sent
    after_indeterminate: bool = False  # an earlier attempt may have been applied as well

    def json(self) -> Json:
        document = json.loads(self.body)
        if not isinstance(document, dict):
            raise ValueError("the body is not a JSON object")
        return document
