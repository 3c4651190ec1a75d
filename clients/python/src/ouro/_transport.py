"""Sends a request to the cluster: routing, retries and failover."""
import time
from dataclasses import dataclass, field

from ._attempt import Attempt
from ._connections import Connections
from ._discovery import Call, Discovery, seeds_have_changed_cluster
from ._identity import ClusterIdentity
from ._limiter import Limiter, Permit
from ._nodes import Node, NodeList
from ._request import Request as Request, Response as Response
from ._retry import CLUSTER_CHANGED, FailedAttempt, Retry, backoff_seconds, routed_attempt_limit
from ._runtime import NEVER, Runtime, Stop, Stopped, logger
from ._sessions import SessionPool, WriteAttempts
from ._tls import TlsSource
from ._token import TokenSource

TIMEOUT_SECONDS_MAX = 86400
# Socket buffers hide the progress of a larger body, so a slow upload looks like a node that hangs.
SMALL_BODY_BYTES_MAX = 16 << 10
SILENCE_SECONDS_MIN = 0.25  # an earlier cancellation says nothing about the node


@dataclass
class _Progress:
    """What the attempts of one call have left behind."""

    indeterminate: bool
    reconnect: bool
    generation: int  # of the latest attempt, or of the call's start
    failed_on: list[Node] = field(default_factory=list)  # a node for each failure
    excluded: set[Node] = field(default_factory=set)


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
        self.identity = ClusterIdentity()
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
        progress = _Progress(request.sent_before, request.reconnect,
                             self.identity.generation if request.generation is None else request.generation)
        last = FailedAttempt("queue_timeout", f"all {self._settings.max_connections} connections stayed in use: "
                             "raise max_connections or timeout, or make fewer calls at once", Retry.NEVER, False)
        call = Call(request, request.route, self.timeout(request.timeout), deadline, self._look_up, self._follow_seeds)
        refusal: FailedAttempt | None = None  # a node's reason says more than that another node is down
        if self.discovery:
            await self.discovery.bootstrap(call)
        while turn := await self._attempt_in_turn(call, progress):
            attempt, outcome = turn
            if isinstance(outcome, Response):
                self._release_session(request)
                outcome.after_indeterminate = progress.indeterminate
                return outcome
            last = outcome
            refusal = last if last.status == 503 else refusal
            progress.indeterminate |= request.writes and last.indeterminate
            request.is_retry = request.writes
            if request.write and request.write.fail_or_renew(last) and time.monotonic() < deadline:
                continue
            if last.retry is Retry.NEVER or (progress.indeterminate and request.at_most_once):
                break
            logger.warning("%s %s failed on %s: %s", request.method, request.path, attempt.node.url, last.code)
            if last.retry is Retry.ELSEWHERE:
                progress.excluded.add(attempt.node)
            progress.failed_on.append(attempt.node)
            if attempt.rerouted and not last.status:  # the node in use has not failed
                continue
            progress.reconnect = last.needs_reconnect(request.long_poll)
            failures = len(progress.failed_on)
            # Retry-After speaks for one node, so the others get their turn first. A rate limit is not evaded that way.
            waits = last.status == 429 or failures >= len(self.nodes.all())
            if not await self.back_off(failures, deadline, last.retry_after if waits else 0, request.stop):
                break
            if self.discovery and progress.generation != self.identity.generation:
                await self.discovery.bootstrap(call)
        self._release_session(request)
        if refusal and last.code == "unreachable":
            last = refusal
        raise last.error(progress.indeterminate, request.idempotency_key)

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

    async def _attempt_in_turn(self, call: Call,
                               progress: _Progress) -> tuple[Attempt, Response | FailedAttempt] | None:
        """Waits for a connection, and only then picks the node. None if the deadline passes, or no node is left."""
        request = call.request
        limiter, permit = self._urgent_limiter if request.urgent else self._limiter, Permit()
        try:
            # A long poll would keep its permit for as long as nothing happens.
            if not request.long_poll and not await limiter.acquire(permit, call.deadline, request.stop):
                return None
            if not (attempt := await self._plan(call, progress)):
                return None
            if attempt.generation != progress.generation and (progress.indeterminate or request.generation is not None):
                return attempt, CLUSTER_CHANGED
            node, progress.generation = attempt.node, attempt.generation
            if request.idempotent and not request.write:
                request.write = WriteAttempts(self.sessions.acquire())
            outcome = await self._authenticated(attempt, request, progress.reconnect)
            if isinstance(outcome, Response) or outcome.retry is Retry.NEVER:
                self.nodes.report_success()
                if self.discovery:
                    await self.discovery.report_outcome(call, node, outcome)
            else:
                self.report_failure(node, outcome, request.long_poll)
                if outcome.code == "wrong_cluster":
                    await self._follow_seeds(call, node)
            self._trim_pools()
            return attempt, outcome
        finally:
            limiter.release(permit)

    async def _plan(self, call: Call, progress: _Progress) -> Attempt | None:
        # A request that cannot be repeated could not recover from a member that hangs.
        discovery = None if progress.failed_on or call.request.at_most_once else self.discovery
        routed = await discovery.route(call) if discovery else None
        if not (in_use := self.nodes.pick(progress.excluded, progress.failed_on)):
            return None
        attempt = self._attempt_on(routed or in_use, call.request)
        # The last attempt of a write is not cut short: that would turn a clean refusal into an unknown outcome.
        if not call.request.writes:
            attempt.timeout = min(attempt.timeout, call.read_timeout)
        if discovery and attempt.node != in_use:
            limit = routed_attempt_limit(call.timeout, call.route.kind == "read", discovery.round_trip)
            if limit < attempt.timeout and call.request.body_size > SMALL_BODY_BYTES_MAX:
                return self._attempt_on(in_use, call.request)
            attempt.timeout, attempt.rerouted = min(attempt.timeout, limit), True
        return attempt

    def _attempt_on(self, node: Node, request: Request) -> Attempt:
        return Attempt(node, node in self.nodes.seeds, self.attempt_timeout(request.timeout), self.identity,
                       self.identity.generation, self.sessions)

    async def _look_up(self, node: Node, request: Request) -> Response | FailedAttempt:
        return await self._authenticated(self._attempt_on(node, request), request, False)

    async def _follow_seeds(self, call: Call, node: Node) -> None:
        """After `node` has turned out to be in another cluster: leaves the client's own, if it is gone."""
        former, seeds = self.identity.generation, self.nodes.seeds
        if node in seeds and await seeds_have_changed_cluster(call, seeds) and self.identity.leave(former):
            self.sessions = SessionPool()
            if self.discovery:
                self.discovery.reset()
            logger.warning("the given nodes are no longer in cluster %s; continuing with their new cluster",
                           self.identity.id(former))

    async def _authenticated(self, attempt: Attempt, request: Request, reconnect: bool) -> Response | FailedAttempt:
        tokens = self._settings.tokens
        token = tokens.current()
        outcome = await self._run(attempt, request, token, reconnect)
        if outcome.status == 401 and (other := tokens.alternative_to(token)):
            logger.warning("%s rejected the token; trying another one from the token file", attempt.node.url)
            token, outcome = other, await self._run(attempt, request, other, False)
        if isinstance(outcome, Response):
            tokens.note_accepted(token)
        return outcome

    async def _run(self, attempt: Attempt, request: Request, token: str, reconnect: bool) -> Response | FailedAttempt:
        node, sent = attempt.node, time.monotonic()
        try:
            outcome = await attempt.run(self._pool(node), request, token, reconnect)
        except (ValueError, TypeError):  # the request cannot be encoded, which says nothing about the node
            raise
        except BaseException as error:  # a signal handler can raise anything
            if not request.long_poll and not isinstance(error, Stopped):
                self._report_cancellation(node, request, sent)
            raise
        if outcome.status:
            self._silent_since.pop(node, None)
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
