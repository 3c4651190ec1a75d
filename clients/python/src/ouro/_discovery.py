"""Learns the cluster's members, the nearest region and the routing tables."""
import contextlib
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from ._limiter import Limiter, Permit
from ._nodes import Node, NodeList
from ._request import DECODING_ERRORS, Request, Response
from ._retry import FailedAttempt, Retry
from ._router import Route, Router
from ._routing_table import RoutingTable, RoutingTables
from ._runtime import Runtime, Stopped, logger
from ._topology import CLUSTER_PROBE_PATH, TOPOLOGY_PATH, Topology, is_read_only

TIMEOUT_SECONDS = 2
PROBE_WAIT_SECONDS = 0.01
GRACE_SECONDS = 0.25  # for which a read may outlast its call's timeout
# A region must be this much nearer than one that is listed before it, so that clients with the same seeds agree.
DISTANCE_MARGIN_SECONDS = 0.005


def _connect_timeout(round_trip: float) -> float:
    """Enough to connect to a node at this distance, with TLS."""
    return min(TIMEOUT_SECONDS, 0.25 + 4 * round_trip)


@dataclass
class Call:
    """The call within which discovery runs."""

    request: Request
    route: Route
    timeout: float
    deadline: float
    attempt: Callable[[Node, Request], Awaitable[Response | FailedAttempt]]
    report_wrong_cluster: Callable[["Call", Node], Awaitable[None]]

    @property
    def read_timeout(self) -> float:
        """The most that a read may take if it starts now."""
        return min(self.timeout, max(self.deadline - time.monotonic(), 0) + GRACE_SECONDS)

    async def get(self, node: Node, path: str, timeout: float = TIMEOUT_SECONDS) -> Response | FailedAttempt:
        request = Request("GET", path, sends_timeout=False, timeout=min(timeout, self.read_timeout),
                          stop=self.request.stop)
        return await self.attempt(node, request)

    async def topology(self, node: Node, timeout: float = TIMEOUT_SECONDS) -> Topology | FailedAttempt:
        outcome = await self.get(node, TOPOLOGY_PATH, timeout)
        if isinstance(outcome, FailedAttempt):
            return outcome
        try:
            return Topology(node, outcome.json(), outcome.headers, time.monotonic() - outcome.sent)
        except DECODING_ERRORS as error:
            return FailedAttempt("bad_response", repr(error), Retry.ELSEWHERE, False, outcome.status)


async def seeds_have_changed_cluster(call: Call, seeds: list[Node]) -> bool:
    """True if no seed is in the client's cluster, and most are in another one. A silent one may only be restarting."""
    changed = 0
    for seed in seeds:
        outcome = await call.get(seed, TOPOLOGY_PATH)
        responded = 0 < outcome.status < 500
        if isinstance(outcome, FailedAttempt) and outcome.code != "wrong_cluster" and (responded or outcome.is_dropped):
            outcome = await call.get(seed, CLUSTER_PROBE_PATH)
            responded = responded or 0 < outcome.status < 500
        if isinstance(outcome, FailedAttempt) and outcome.code == "wrong_cluster":
            changed += 1
        elif responded:
            return False
    return 2 * changed > len(seeds)


class Discovery:
    """Feeds the NodeList and the Router. Its requests are made within the client's calls. Thread-safe."""

    def __init__(self, runtime: Runtime, nodes: NodeList, region: str, routing: bool) -> None:
        self._runtime, self._nodes, self._region, self._routing = runtime, nodes, region, routing
        self._bootstrap_turn = Limiter(runtime, 1)
        self.round_trip = 0.0  # of the last discovery
        self.reset()

    def reset(self) -> None:
        """Forgets the members, the home region and the routing tables."""
        self._router = Router(self._nodes.seeds, self._region)
        self._tables = RoutingTables()
        self._was_dropped = False  # the last refresh of the members
        self._nodes.reset()
        self._bootstrapped = len(self._nodes.seeds) == 1 and not self._region

    async def bootstrap(self, call: Call) -> None:
        """Chooses the home region first. A write that went to another region could outlive a later delete."""
        if self._bootstrapped or call.request.urgent:
            return
        permit = Permit()
        try:
            has_turn = await self._bootstrap_turn.acquire(permit, call.deadline, call.request.stop)
            if has_turn and not self._bootstrapped and self._nodes.claim_discovery():
                await self._ask_seeds(call)
        finally:
            self._bootstrap_turn.release(permit)

    async def route(self, call: Call) -> Node | None:
        """The node for the call's first attempt. None leaves the choice to the NodeList."""
        if not self._routing or self._nodes.has_left_preferred:
            return None
        table, now = self._tables.find(call.route.bucket), time.monotonic()
        node, needs_probe = self._router.choose(call.route, table, not call.request.urgent, now)
        if not node or not needs_probe:
            return node
        # A task may be cancelled at a short deadline, so it leaves a slow probe to finish in the background.
        await self._runtime.shield(self._probe(call, node), PROBE_WAIT_SECONDS)
        return node if self._router.is_verified(node) else self._router.choose(call.route, table, False, now)[0]

    async def report_outcome(self, call: Call, node: Node, outcome: Response | FailedAttempt) -> None:
        """After the call's final response. Refreshes the members or the bucket's table if that is due."""
        if isinstance(outcome, Response):
            self._bootstrapped = True
            self._router.report_response(node, is_read_only(outcome.headers), time.monotonic())
        if call.route.kind == "change":
            self._router.report_change(time.monotonic())
        if call.request.urgent or time.monotonic() >= call.deadline:
            return
        if self._nodes.claim_discovery():
            await self._refresh_members(call, node)
        elif isinstance(outcome, Response) and self._routing and call.route.bucket and self._router.has_choice:
            await self._refresh_table(call, outcome)

    def report_failure(self, node: Node) -> None:
        self._router.report_failure(node, time.monotonic())

    def adopt(self, topology: Topology) -> None:
        before, self.round_trip = set(self._nodes.all()), topology.seconds
        self._nodes.set_members(topology.source, topology.members)
        self._router.set_topology(topology)
        self._tables.expire(topology.may_route, time.monotonic())
        self._nodes.prefer(preferred := self._router.preferred())
        if self._region and not preferred:
            logger.warning("no reachable node is in region %s", self._region)
        if (known := set(self._nodes.all())) != before:
            logger.info("the nodes are now %s", ", ".join(sorted([node.url for node in known])))

    async def _probe(self, call: Call, node: Node) -> None:
        with contextlib.suppress(Stopped):  # the call notices that itself
            seen = await call.topology(node, _connect_timeout(self.round_trip))
            if isinstance(seen, Topology) and self._router.report_probe(seen):
                self._nodes.prefer(self._router.preferred())

    async def _ask_seeds(self, call: Call) -> None:
        for seed in self._nodes.all():
            first = await call.topology(seed)
            if isinstance(first, Topology):
                nearest = first if self._region or len(first.regions) < 2 else await self._nearest_seed(call, first)
                self._nodes.prefer([nearest.source])
                self.adopt(nearest)
                self._bootstrapped = True
                return
            if 0 < first.status < 500:  # the call will report why
                break
            logger.warning("GET /v1/ring failed on %s: %s", seed.url, first.code)
            self._nodes.report_failure(seed)
            if time.monotonic() >= call.deadline:
                break
        self._nodes.claim_discovery()  # the calls that have waited must not each repeat this

    async def _nearest_seed(self, call: Call, first: Topology) -> Topology:
        nearest, timeout = None, _connect_timeout(first.seconds)
        measured: set[str] = set()
        for seed in self._nodes.seeds:
            if (member := first.members.get(seed)) and (member.region in measured or not member.owns_data):
                continue
            if time.monotonic() >= call.deadline:
                return first
            cold = await call.topology(seed, timeout)  # which also opens the connection
            if not isinstance(cold, Topology) or cold.region in measured:
                continue
            measured.add(cold.region)
            warm = await call.topology(seed, timeout)
            best = warm if isinstance(warm, Topology) and warm.seconds < cold.seconds else cold
            if not nearest or best.seconds + DISTANCE_MARGIN_SECONDS < nearest.seconds:
                nearest = best
        # The first seed was drawn at random, which spreads the clients of a region.
        return nearest if nearest and nearest.region != first.region else first

    async def _refresh_members(self, call: Call, node: Node) -> None:
        latest = await call.topology(node)
        was_dropped, self._was_dropped = self._was_dropped, isinstance(latest, FailedAttempt) and latest.is_dropped
        if isinstance(latest, Topology):
            self.adopt(latest)
        elif latest.code == "wrong_cluster":
            await call.report_wrong_cluster(call, node)
        elif was_dropped and latest.is_dropped:  # a proxy seems to drop the path, and each try delays a call
            self._nodes.postpone_discovery()

    async def _refresh_table(self, call: Call, after: Response) -> None:
        bucket, epoch = call.route.bucket, after.headers.get("ouro-epoch", "")
        if not self._tables.claim_fetch(bucket, int(epoch) if epoch.isdecimal() else 0, time.monotonic()):
            return
        # After a failure the old table remains, because a wrong guess is only forwarded.
        if isinstance(fetched := await call.get(after.node, "/v1/ring/routes/" + bucket), Response):
            with contextlib.suppress(*DECODING_ERRORS):
                self._tables.store(bucket, RoutingTable.from_json(fetched.json()))
