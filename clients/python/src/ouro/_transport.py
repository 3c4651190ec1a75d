"""Sends a request to the cluster: retries, failover and node discovery."""
import contextlib
import json
import os
import re
import ssl
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from urllib.parse import quote, urlencode

import urllib3
from urllib3 import exceptions
from urllib3.util.ssl_match_hostname import CertificateError

from ._connections import Connections
from ._nodes import Node, NodeList
from ._retry import FailedAttempt, Retry, back_off, classify, new_idempotency_key
from ._token import TokenSource
from ._wire import Json, to_text
from .errors import NotApplied, OutcomeUnknown
from .values import Data

HEADER_NAME = re.compile(r"[-\w!#$%&'*+.^`|~]+", re.ASCII)
CONTROL = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")
# In TLS 1.3, a server rejects a client certificate after the client's handshake, before it reads any request.
CERTIFICATE_ALERTS = ("ALERT_CERTIFICATE", "ALERT_BAD_CERTIFICATE", "ALERT_UNKNOWN_CA", "ALERT_UNSUPPORTED_CERTIFICATE")


@dataclass
class Request:
    """A request that is safe to repeat."""

    method: str
    path: str
    query: dict[str, Data] = field(default_factory=dict)  # empty values are not sent
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes | Json | None = None
    writes: bool = False
    idempotency_key: str | None = None
    sent_before: bool = False  # an attempt outside this call may have been applied
    accepted_code: str = ""  # an error code that is a regular response, such as not_found
    hold: float = 0  # how long the node may hold the request besides its timeout, as for a long poll
    long_poll: bool = False  # it waits for an event, and counts against the node's limit of such requests
    reconnect: bool = False  # the first attempt uses a new connection
    sends_timeout: bool = True  # the route takes the attempt's timeout as a query parameter
    timeout: float | None = None  # replaces the client's; such a request is urgent and never waits for discovery

    def make_idempotent(self, key: str | None) -> None:
        """Makes this a write under `key`, or under a new key."""
        self.writes, self.sent_before, self.idempotency_key = True, bool(key), key or new_idempotency_key()

    @contextlib.contextmanager
    def decoding(self) -> Iterator[None]:
        """Turns a malformed response to this request into an Error."""
        try:
            yield
        except (ValueError, LookupError, TypeError, AttributeError) as error:
            kind = OutcomeUnknown if self.writes else NotApplied
            raise kind("bad_response", f"cannot decode the response: {error!r}", 0, self.idempotency_key) from error


@dataclass
class Response:
    status: int
    headers: Mapping[str, str]  # names in lower case
    body: bytes
    node: Node
    sent: float  # when the attempt began, by time.monotonic()
    after_indeterminate: bool = False  # an earlier attempt may have been applied as well

    def json(self) -> Json:
        document = json.loads(self.body)
        if not isinstance(document, dict):
            raise ValueError("the body is not a JSON object")
        return document


def _transport_failure(node: Node, error: Exception) -> FailedAttempt:
    detail = f"{node.url}: {error}"
    cause = error.args[0] if error.args else None
    if isinstance(error, (exceptions.NewConnectionError, exceptions.ConnectTimeoutError)):
        return FailedAttempt("unreachable", detail, Retry.LATER, False)
    if isinstance(cause, (ssl.SSLCertVerificationError, CertificateError)) or (
            isinstance(cause, ssl.SSLError) and any(alert in str(cause) for alert in CERTIFICATE_ALERTS)):
        return FailedAttempt("untrusted", detail, Retry.ELSEWHERE, False)
    code = "timeout" if isinstance(error, exceptions.TimeoutError) else "connection_lost"
    return FailedAttempt(code, detail, Retry.LATER, True)


class Transport:
    """Shared by a Client and all that it hands out. Thread-safe.

    urllib3 reads neither .netrc nor proxy variables. Its own retries and redirects are turned off.
    """

    def __init__(self, nodes: NodeList, tokens: TokenSource, tls: ssl.SSLContext | None, *, discover: bool,
                 timeout: float, attempt_timeout: float) -> None:
        self.nodes, self.timeout, self.attempt_timeout = nodes, timeout, attempt_timeout
        self._tokens, self._tls, self._discovers = tokens, tls, discover
        self._pools: dict[tuple[int, Node], Connections] = {}  # by process id and node

    def send(self, request: Request) -> Response:
        """The first response that is a success, has siblings, or has the accepted code.

        Once an attempt of a write was indeterminate, the error is OutcomeUnknown whatever later attempts return.
        """
        timeout = request.timeout or self.timeout
        deadline = time.monotonic() + timeout + request.hold
        indeterminate, reconnect, failures = request.sent_before, request.reconnect, 0
        excluded: set[Node] = set()
        while node := self.nodes.pick(excluded):
            # The last attempt is not cut short: that would turn a clean refusal into an unknown outcome.
            outcome = self._attempt(node, request, min(timeout, self.attempt_timeout), reconnect)
            if isinstance(outcome, Response):
                self._discover(node, request)
                outcome.after_indeterminate = indeterminate
                return outcome
            last = outcome
            indeterminate |= request.writes and last.indeterminate
            if last.retry is Retry.NEVER:
                self._discover(node, request)
                break
            self.report_failure(node, last)
            reconnect = last.needs_reconnect(request.long_poll)
            if last.retry is Retry.ELSEWHERE:
                excluded.add(node)
            failures += 1
            # Retry-After speaks for one node, so the others get their turn first. A rate limit is not evaded that way.
            waits = last.status == 429 or failures >= len(self.nodes.all())
            if not back_off(failures, deadline, last.retry_after if waits else 0):
                break
        raise last.error(indeterminate, request.idempotency_key)

    def report_failure(self, node: Node, failed: FailedAttempt) -> None:
        """Moves later requests to the next node, and to new connections if this one may be cut off."""
        self.nodes.report_failure(node)
        if failed.suggests_cut_off:
            self._pool(node).drop()

    def close(self) -> None:
        """Closes the idle connections. Later requests open new ones."""
        pools, self._pools = self._pools, {}
        for pool in list(pools.values()):
            pool.close()

    def _pool(self, node: Node) -> Connections:
        key = (os.getpid(), node)
        return self._pools.get(key) or self._pools.setdefault(key, Connections(node, self._tls))

    def _headers(self, request: Request, token: str) -> dict[str, str]:
        headers = {**request.headers, "Idempotency-Key": request.idempotency_key or "",
                   "Authorization": token and f"Bearer {token}"}
        if isinstance(request.body, dict):
            headers["Content-Type"] = "application/json"
        for name, value in headers.items():
            if not HEADER_NAME.fullmatch(name) or CONTROL.search(value):
                raise ValueError(f"the header {name!r} has an invalid name, or a control character in its value")
        # http.client writes Latin-1, so this sends UTF-8.
        return {name: value.encode(errors="surrogateescape").decode("latin-1")
                for name, value in headers.items() if value or name.startswith("Ouro-Meta-")}

    def _attempt(self, node: Node, request: Request, timeout: float, reconnect: bool) -> Response | FailedAttempt:
        pool, reusable, token = self._pool(node), False, self._tokens.current()
        connection = pool.take(fresh=reconnect)
        try:
            outcome = self._exchange(connection.http, node, request, timeout, token)
            if outcome.status == 401 and (other := self._tokens.alternative_to(token)):
                token, outcome = other, self._exchange(connection.http, node, request, timeout, other)
            if isinstance(outcome, Response):
                self._tokens.note_accepted(token)
            reusable = isinstance(outcome, Response) or not outcome.needs_reconnect(request.long_poll)
            return outcome
        finally:
            pool.release(connection, reusable)

    def _exchange(self, http: urllib3.HTTPConnectionPool, node: Node, request: Request, timeout: float,
                  token: str) -> Response | FailedAttempt:
        query = {name: value for name, value in request.query.items() if value}
        if request.sends_timeout:  # the node's deadline passes first, so that its response says what is known
            query["timeout"] = str(max(round(timeout * 800), 1))
        target = request.path + ("?" + urlencode(query, quote_via=quote) if query else "")
        body = json.dumps(request.body).encode() if isinstance(request.body, dict) else request.body
        sent = time.monotonic()
        try:
            raw = http.urlopen(
                request.method, target, body=body, headers=self._headers(request, token), retries=False,
                redirect=False, timeout=urllib3.Timeout(connect=timeout, read=timeout + request.hold),
                enforce_content_length=True)
        except (exceptions.HTTPError, OSError) as error:
            return _transport_failure(node, error)
        headers = {name.lower(): to_text(value.encode("latin-1")) for name, value in raw.headers.items()}
        response = Response(raw.status, headers, raw.data, node, sent)
        if 200 <= raw.status <= 300:
            return response
        try:
            document = response.json()
        except ValueError:
            document = {}
        retry_after = headers.get("retry-after", "")
        failed = classify(raw.status, document, int(retry_after) if retry_after.isdecimal() else 0)
        return response if failed.code == request.accepted_code else failed

    def _discover(self, source: Node, after: Request) -> None:
        if not self._discovers or after.timeout or not self.nodes.claim_discovery():
            return
        request = Request("GET", "/v1/ring", sends_timeout=False)
        outcome = self._attempt(source, request, min(2, self.attempt_timeout), reconnect=False)
        if isinstance(outcome, Response):
            with contextlib.suppress(NotApplied), request.decoding():  # the known nodes remain
                self.nodes.set_members(source, [Node.parse(node["http"]) for node in outcome.json()["nodes"]])
                known = self.nodes.all()
                self._pools = {key: pool for key, pool in list(self._pools.items()) if key[1] in known}
