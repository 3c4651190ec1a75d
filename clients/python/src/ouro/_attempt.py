"""One attempt of a request, which names the client's cluster so that no other one executes it."""
import time
from dataclasses import dataclass

from ._connections import Connection, Connections
from ._http import exchange
from ._identity import ClusterIdentity
from ._nodes import Node
from ._request import DECODING_ERRORS, Request, Response
from ._retry import WRONG_CLUSTER, FailedAttempt, Retry, classify
from ._runtime import Limit, StreamError, logger
from ._sessions import SessionPool
from ._topology import TOPOLOGY_PATH, cluster_of


def _outcome_of(response: Response, request: Request) -> Response | FailedAttempt:
    if 200 <= response.status <= 300:
        return response
    try:
        document = response.json()
    except ValueError:
        document = {}
    retry_after = response.headers.get("retry-after", "")
    failed = classify(response.status, document, int(retry_after) if retry_after.isdecimal() else 0)
    return response if failed.code == request.accepted_code else failed


def _stream_failure(node: Node, error: StreamError, connected: bool) -> FailedAttempt:
    detail = f"{node.url}: {error}"
    if error.code == "untrusted":
        return FailedAttempt("untrusted", detail, Retry.ELSEWHERE, False)
    return FailedAttempt(error.code if connected else "unreachable", detail, Retry.LATER, connected)


@dataclass
class Attempt:
    node: Node
    is_seed: bool
    timeout: float
    identity: ClusterIdentity
    generation: int  # of `identity`
    sessions: SessionPool
    rerouted: bool = False  # without routing, it would have gone to another node

    async def run(self, pool: Connections, request: Request, token: str, reconnect: bool) -> Response | FailedAttempt:
        cluster = self.identity.id(self.generation)
        if not cluster and not self.is_seed:  # a member of the cluster that the client has just left
            return WRONG_CLUSTER
        message, sent, connection = request.encode(self.node, token, self.timeout, cluster), time.monotonic(), None
        try:
            connection = await pool.take(reconnect, Limit(self.timeout, request.stop))
            return await self._exchange(connection, request, message, sent)
        except StreamError as error:
            failed = _stream_failure(self.node, error, connection is not None)
            self._log(request, failed.detail, sent)
            return failed
        finally:
            if connection:
                pool.release(connection)

    async def _exchange(self, connection: Connection, request: Request, message: bytes,
                        sent: float) -> Response | FailedAttempt:
        connection.idle_seconds = 0  # after an interrupt or a cancellation, the response may still come
        http = await exchange(connection.stream, message, Limit(self.timeout, request.stop),
                              Limit(self.timeout + request.hold, request.stop))
        outcome = _outcome_of(Response(http.status, http.headers, http.body, self.node, sent, self.generation), request)
        if request.path == TOPOLOGY_PATH:
            outcome = self._verify(outcome) if isinstance(outcome, Response) else outcome
        elif cluster := http.headers.get("ouro-cluster"):
            self.identity.observe(cluster, self.generation, self.is_seed)
        self.sessions.observe(http.headers.get("ouro-time", ""), time.monotonic() - sent)
        if isinstance(outcome, Response) or not outcome.needs_reconnect(request.long_poll):
            connection.idle_seconds = http.idle_seconds
        self._log(request, outcome.status, sent)
        return outcome

    def _verify(self, ring: Response) -> Response | FailedAttempt:
        """Discovery must not adopt another cluster, which may have responded before the client knew its own."""
        try:
            cluster = cluster_of(ring.json())
        except DECODING_ERRORS as error:
            return FailedAttempt("bad_response", repr(error), Retry.ELSEWHERE, False, ring.status)
        return ring if self.identity.observe(cluster, self.generation, self.is_seed) else WRONG_CLUSTER

    def _log(self, request: Request, result: int | str, sent: float) -> None:
        logger.debug("%s %s%s: %s in %.1f ms", request.method, self.node.url, request.path, result,
                     (time.monotonic() - sent) * 1000)
