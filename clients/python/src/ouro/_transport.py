"""Sends a request to the cluster: routing, retries and failover."""
import time
from dataclasses import dataclass

from ._connections import Connections
from ._discovery import Call, Discovery
from ._http import HttpResponse, exchange
from ._limiter import Limiter, Permit
from ._nodes import Node, NodeList
from ._request import Request as Request, Response as Response
from ._retry import FailedAttempt, Retry, backoff_seconds, classify
from ._runtime import NEVER, Limit, Runtime, Stop, Stopped, StreamError, logger
from ._sessions import SessionPool, WriteAttempts
from ._tls import TlsSource
from ._token import TokenSource

TIMEOUT_SECONDS_MAX = 86400
SILENCE_SECONDS_MIN = 0.25  # an earlier cancellation says nothing about the node


def _outcome_of(http: HttpResponse, request: Request, node: Node, sent: float) -> Response | FailedAttempt:
    response = Response(http.status, http.headers, http.body, node, sent)
    if 200 <= http.status <= 300:
        return response
    try:
        document = response.json()
    except ValueError:
        document = {}
    retry_after = http.headers.get("retry-after", "")
    failed = classify(http.status, document, int(retry_after) if retry_after.isdecimal() else 0)
    return response if failed.code == request.accepted_code else failed


def _stream_failure(node: Node, error: StreamError, connected: bool) -> FailedAttempt:
    detail = f"{node.url}: {error}"
    if error.code == "untrusted":
        return FailedAttempt("untrusted", detail, Retry.ELSEWHERE, False)
    return FailedAttempt(error.code if connected else "unreachable", detail, Retry.LATER, connected)


@dataclass(frozen=True)
class Settings:
    tokens: TokenSource
    tls: TlsSource
    discover: bool
    timeout: float
    attempt_timeout: float
    region: str
    max_connections: int
    routing: bool


class Transport:
    """Shared by a client and all that it hands out. Thread-safe.

    Its log records have no query, header, body or server's message, because those can hold keys, values and tokens.
    """

    def __init__(self, runtime: Runtime, nodes: NodeList, settings: Settings) -> None:
        self.runtime, self.nodes, self._settings = runtime, nodes, settings
        self.closing = Stop()  # set, and replaced, by close()
        self.sessions = SessionPool()
        self.discovery = Discovery(runtime, nodes, settings.region, settings.routing) if settings.discover else None
        self._pools: dict[Node, Connections] = {}
        self._limiter = Limiter(runtime, settings.max_connections)
        self._urgent_limiter = Limiter(runtime, settings.max_connections)
        self._silent_since: dict[Node, float] = {}  # the start of the first cancelled attempt since the last response

    def timeout(self, own: float | None) -> float:
        """The timeout of a call that may have its own."""
        if own is not None and not 0 < own <= TIMEOUT_SECONDS_MAX:
            raise ValueError("timeout must be positive and at most one day")
        return own or self._settings.timeout

    def attempt_timeout(self, own: float | None) -> float:
        return min(self.timeout(own), self._settings.attempt_timeout)

    async def send(self, request: Request) -> Response:
        """The first response that is a success, has siblings, or has the accepted code.

        Once an attempt of a write was indeterminate, the error is OutcomeUnknown whatever later attempts return.
        """
        deadline = time.monotonic() + self.timeout(request.timeout) + request.hold
        indeterminate, reconnect, failures = request.sent_before, request.reconnect, 0
        excluded: set[Node] = set()
        last = FailedAttempt("queue_timeout", f"all {self._settings.max_connections} connections stayed in use: "
                             "raise max_connections or timeout, or make fewer calls at once", Retry.NEVER, False)
        call = Call(request, request.route, self.timeout(request.timeout), deadline, self._attempt)
        if self.discovery:
            await self.discovery.bootstrap(call)
        while turn := await self._attempt_in_turn(call, excluded, reconnect, is_first=failures == 0):
            node, outcome = turn
            if isinstance(outcome, Response):
                self._release_session(request)
                outcome.after_indeterminate = indeterminate
                return outcome
            last = outcome
            indeterminate |= request.writes and last.indeterminate
            request.is_retry = request.writes
            if request.write and request.write.fail_or_renew(last) and time.monotonic() < deadline:
                continue
            if last.retry is Retry.NEVER or (indeterminate and request.at_most_once):
                break
            logger.warning("%s %s failed on %s: %s", request.method, request.path, node.url, last.code)
            reconnect = last.needs_reconnect(request.long_poll)
            if last.retry is Retry.ELSEWHERE:
                excluded.add(node)
            failures += 1
            # Retry-After speaks for one node, so the others get their turn first. A rate limit is not evaded that way.
            waits = last.status == 429 or failures >= len(self.nodes.all())
            if not await self.back_off(failures, deadline, last.retry_after if waits else 0, request.stop):
                break
        self._release_session(request)
        raise last.error(indeterminate, request.idempotency_key)

    async def back_off(self, failures: int, deadline: float, least: float = 0, stop: Stop = NEVER) -> bool:
        """Sleeps for `least` plus the backoff. Returns False at once if that would pass the deadline."""
        pause = least + backoff_seconds(failures)
        if time.monotonic() + pause >= deadline:
            return False
        await self.runtime.sleep(pause, stop)
        return True

    def report_failure(self, node: Node, failed: FailedAttempt, long_poll: bool = False) -> None:
        """Moves later requests to the next node, and to new connections if this one may be cut off."""
        self.nodes.report_failure(node)
        if self.discovery and failed.suspends_node(long_poll):
            self.discovery.report_failure(node)
        if failed.suggests_cut_off:
            self._pool(node).drop()

    def close(self) -> None:
        """Sets `closing` and closes the idle connections. Later requests open new ones."""
        closing, self.closing = self.closing, Stop()
        closing.set()
        for pool in self._pools.copy().values():
            pool.close()

    def _release_session(self, request: Request) -> None:
        if request.write and not request.shares_key:
            request.write.release(self.sessions)

    def _pool(self, node: Node) -> Connections:
        return self._pools.get(node) or self._pools.setdefault(
            node, Connections(self.runtime, node, self._settings.tls, self._settings.max_connections))

    async def _attempt_in_turn(self, call: Call, excluded: set[Node], reconnect: bool,
                               is_first: bool) -> tuple[Node, Response | FailedAttempt] | None:
        """Waits for a connection, and only then picks the node. None if the deadline passes, or no node is left."""
        request = call.request
        limiter, permit = self._urgent_limiter if request.urgent else self._limiter, Permit()
        try:
            # A long poll would keep its permit for as long as nothing happens.
            if not request.long_poll and not await limiter.acquire(permit, call.deadline, request.stop):
                return None
            routed = await self.discovery.route(call) if self.discovery and is_first else None
            if not (node := routed or self.nodes.pick(excluded)):
                return None
            if request.idempotent and not request.write:
                request.write = WriteAttempts(self.sessions.acquire())
            # The last attempt is not cut short: that would turn a clean refusal into an unknown outcome.
            outcome = await self._attempt(node, request, reconnect)
            if isinstance(outcome, Response) or outcome.retry is Retry.NEVER:
                self.nodes.report_success()
                if self.discovery:
                    await self.discovery.report_outcome(call, node, outcome)
            else:
                self.report_failure(node, outcome, request.long_poll)
            self._trim_pools()
            return node, outcome
        finally:
            limiter.release(permit)

    async def _attempt(self, node: Node, request: Request, reconnect: bool) -> Response | FailedAttempt:
        tokens = self._settings.tokens
        token = tokens.current()
        outcome = await self._exchange(node, request, token, reconnect)
        if outcome.status == 401 and (other := tokens.alternative_to(token)):
            logger.warning("%s rejected the token; trying another one from the token file", node.url)
            token, outcome = other, await self._exchange(node, request, other, False)
        if isinstance(outcome, Response):
            tokens.note_accepted(token)
        return outcome

    async def _exchange(self, node: Node, request: Request, token: str, reconnect: bool) -> Response | FailedAttempt:
        limit = Limit(self.attempt_timeout(request.timeout), request.stop)
        message, sent = request.encode(node, token, limit.seconds), time.monotonic()
        pool, connection, reusable = self._pool(node), None, False
        try:
            connection = await pool.take(reconnect, limit)
            http = await exchange(connection.stream, message, limit, Limit(limit.seconds + request.hold, limit.stop))
            self._silent_since.pop(node, None)
            self.sessions.observe(http.headers.get("ouro-time", ""), time.monotonic() - sent)
            outcome = _outcome_of(http, request, node, sent)
            reusable = http.reusable and (
                isinstance(outcome, Response) or not outcome.needs_reconnect(request.long_poll))
        except StreamError as error:
            outcome = _stream_failure(node, error, connection is not None)
        except BaseException as error:  # a signal handler can raise anything
            if not request.long_poll and not isinstance(error, Stopped):
                self._report_cancellation(node, request, sent)
            raise
        finally:  # after an interrupt or a cancellation, the response may still come, so the connection is closed
            if connection:
                pool.release(connection, reusable)
        logger.debug("%s %s%s: %s in %.1f ms", request.method, node.url, request.path,
                     outcome.detail if isinstance(outcome, FailedAttempt) and not outcome.status else outcome.status,
                     (time.monotonic() - sent) * 1000)
        return outcome

    def _report_cancellation(self, node: Node, request: Request, sent: float) -> None:
        """A caller that always gives up before the attempt's timeout must still leave a node that hangs."""
        if time.monotonic() - self._silent_since.setdefault(node, sent) >= SILENCE_SECONDS_MIN:
            self._silent_since.pop(node, None)
            self.report_failure(node, FailedAttempt("timeout", "cancelled", Retry.LATER, True))
            logger.warning("%s %s was cancelled without a response from %s", request.method, request.path, node.url)

    def _trim_pools(self) -> None:
        """Closes the connections to former members, and keeps the idle ones within twice max_connections."""
        pools = self._pools.copy()
        for node in pools.keys() - self.nodes.known:
            if pool := self._pools.pop(node, None):
                pool.close()
        if sum([each.idle_count for each in pools.values()]) > 2 * self._settings.max_connections:
            max(pools.values(), key=lambda each: each.idle_count).shrink()
