import { OuroError } from '../errors.js';
import { waitFor } from '../util/signals.js';
import { decoded, isFailure, type Outcome } from './exchange.js';
import { Limiter } from './limiter.js';
import type { NodeList } from './node-list.js';
import type { Logger } from './platform.js';
import type { CallOptions, Request } from './request.js';
import { isDropped } from './retry.js';
import { routeOf, Router } from './router.js';
import { routingTableOf, RoutingTables } from './routing-table.js';
import { CLUSTER_PROBE_PATH, isReadOnly, TOPOLOGY_PATH, topologyOf, type Topology } from './topology.js';

const INTERVAL_MS = 60_000;
const RETRY_MS = 5000;
const TIMEOUT_MS = 2000;
const PROBE_WAIT_MS = 10;
/** A region must be this much nearer than one that is listed before it, so that clients with the same seeds agree. */
const DISTANCE_MARGIN_MS = 5;

export interface DiscoverySettings {
  readonly region?: string;
  readonly routing: boolean;
  readonly logger?: Logger;
}

/** One attempt of a GET. */
type Get = (node: string, path: string, options: CallOptions, timeoutMs: number) => Promise<Outcome>;
type OnWrongCluster = (node: string, options: CallOptions) => Promise<void>;

/** Enough to connect to a node at this distance, with TLS. */
function connectTimeoutMs(roundTripMs: number): number {
  return Math.min(TIMEOUT_MS, 250 + 4 * roundTripMs);
}

/** True if no seed is in the client's cluster, and most are in another one. A silent one may only be restarting. */
export async function seedsHaveChangedCluster(
  seeds: readonly string[],
  get: Get,
  options: CallOptions,
): Promise<boolean> {
  const hasChanged = (outcome: Outcome) => isFailure(outcome) && outcome.code === 'wrong_cluster';
  const hasResponded = ({ status }: Outcome) => status !== undefined && status < 500;
  const ask = async (seed: string) => {
    const ring = await get(seed, TOPOLOGY_PATH, options, TIMEOUT_MS);
    if (!isFailure(ring) || hasChanged(ring) || !(hasResponded(ring) || isDropped(ring))) return ring;
    const probed = await get(seed, CLUSTER_PROBE_PATH, options, TIMEOUT_MS);
    return hasResponded(probed) ? probed : ring;
  };
  const others = (await Promise.all(seeds.map(ask))).filter((outcome) => !hasChanged(outcome));
  if (options.signal?.aborted || others.some(hasResponded)) return false;
  return 2 * others.length < seeds.length;
}

/** Learns the members, the nearest region and the routing tables. Its requests are made within the client's calls. */
export class Discovery {
  readonly #nodes: NodeList;
  readonly #settings: DiscoverySettings;
  readonly #get: Get;
  readonly #onWrongCluster: OnWrongCluster | undefined;
  readonly #router: Router;
  readonly #tables = new RoutingTables();
  readonly #bootstrapTurn = new Limiter(1);
  #bootstrapped: boolean;
  #nextDiscovery = 0;
  /** The last refresh of the members got no response. */
  #wasDropped = false;
  #roundTripMs = 0;

  constructor(nodes: NodeList, settings: DiscoverySettings, get: Get, onWrongCluster?: OnWrongCluster) {
    this.#nodes = nodes;
    this.#settings = settings;
    this.#get = get;
    this.#onWrongCluster = onWrongCluster;
    this.#router = new Router(nodes.seeds, settings.region);
    this.#bootstrapped = nodes.seeds.length === 1 && !settings.region;
  }

  /** Of the last discovery. */
  get roundTripMs(): number {
    return this.#roundTripMs;
  }

  /** Chooses the home region first. A write that went to another region could outlive a later delete. */
  async bootstrap({ urgent, options }: Request, deadline: number): Promise<void> {
    if (this.#bootstrapped || urgent || !(await this.#bootstrapTurn.acquire(deadline, options.signal))) return;
    try {
      if (!this.#bootstrapped && !options.signal?.aborted && this.#claim()) await this.#askSeeds(options, deadline);
    } finally {
      this.#bootstrapTurn.release();
    }
  }

  /** The node for the request's first attempt. Undefined leaves the choice to the NodeList. */
  async route(request: Request): Promise<string | undefined> {
    if (!this.#settings.routing || this.#nodes.hasLeftPreferred || request.options.signal?.aborted) return undefined;
    const route = routeOf(request);
    const table = this.#tables.find(route.bucket ?? '');
    const choice = this.#router.choose(route, table, !request.urgent, performance.now());
    if (!choice?.needsProbe) return choice?.node;
    // A call may be aborted at a short deadline, so it leaves a slow probe to finish in the background.
    if (await waitFor(this.#probe(choice.node), PROBE_WAIT_MS, request.options.signal)) return choice.node;
    return this.#router.choose(route, table, false, performance.now())?.node;
  }

  /** After the request's final response. Refreshes the members or the bucket's table if that is due. */
  async reportOutcome(request: Request, node: string, outcome: Outcome, servesRing: boolean): Promise<void> {
    const { kind, bucket } = routeOf(request);
    const now = performance.now();
    if (!isFailure(outcome)) {
      this.#bootstrapped = true;
      this.#router.reportResponse(node, isReadOnly(outcome.headers), now);
    }
    if (kind === 'change') this.#router.reportChange(now);
    if (request.urgent || !servesRing) return;
    if (this.#claim()) {
      await this.#refreshMembers(node, request.options);
    } else if (!isFailure(outcome) && this.#settings.routing && bucket && this.#router.hasChoice) {
      if (!this.#tables.claimFetch(bucket, Number(outcome.headers.get('Ouro-Epoch')), now)) return;
      const fetched = await this.#get(node, `/v1/ring/routes/${bucket}`, request.options, TIMEOUT_MS);
      const table = decoded(fetched, routingTableOf);
      // After a failure the old table remains, because a wrong guess is only forwarded.
      if (!(table instanceof OuroError)) this.#tables.store(bucket, table);
    }
  }

  reportFailure(node: string): void {
    this.#router.reportFailure(node, performance.now());
  }

  adopt(topology: Topology): void {
    const { region, logger } = this.#settings;
    const members = topology.members.map(({ node }) => node);
    this.#roundTripMs = topology.roundTripMs;
    this.#nodes.setMembers(topology.source, members);
    this.#router.setTopology(topology);
    this.#tables.expire(topology.mayRoute, performance.now());
    this.#nodes.prefer(this.#router.preferred);
    this.#nextDiscovery = performance.now() + INTERVAL_MS;
    if (region && !this.#router.preferred.length) logger?.warn(`no reachable node is in region ${region}`);
  }

  /** True once when a discovery is due. */
  #claim(): boolean {
    if (performance.now() < this.#nextDiscovery) return false;
    this.#nextDiscovery = performance.now() + RETRY_MS;
    return true;
  }

  async #topology(node: string, options: CallOptions, timeoutMs = TIMEOUT_MS): Promise<Topology | OuroError> {
    return decoded(await this.#get(node, TOPOLOGY_PATH, options, timeoutMs), topologyOf);
  }

  async #refreshMembers(node: string, options: CallOptions): Promise<void> {
    const ring = await this.#get(node, TOPOLOGY_PATH, options, TIMEOUT_MS);
    const dropped = isFailure(ring) && isDropped(ring);
    // A proxy seems to drop the path, and each try delays a call.
    if (dropped && this.#wasDropped) this.#nextDiscovery = performance.now() + INTERVAL_MS;
    this.#wasDropped = dropped;
    const latest = decoded(ring, topologyOf);
    if (!(latest instanceof OuroError)) return this.adopt(latest);
    this.#settings.logger?.warn(`discovery failed on ${node}: ${latest.code}`);
    if (latest.code === 'wrong_cluster') await this.#onWrongCluster?.(node, options);
  }

  async #probe(node: string): Promise<boolean> {
    const seen = await this.#topology(node, {}, connectTimeoutMs(this.#roundTripMs));
    if (seen instanceof OuroError || !this.#router.reportProbe(seen)) return false;
    this.#nodes.prefer(this.#router.preferred);
    return true;
  }

  async #askSeeds(options: CallOptions, deadline: number): Promise<void> {
    for (const seed of this.#nodes.all) {
      const first = await this.#topology(seed, options);
      if (!(first instanceof OuroError)) {
        const chooses = !this.#settings.region && first.hasRegions;
        const nearest = chooses ? await this.#nearestSeed(first, options, deadline) : first;
        this.#nodes.prefer([nearest.source]);
        this.adopt(nearest);
        this.#bootstrapped = true;
        return;
      }
      // The call will report why.
      if ((first.status && first.status < 500) || first.code === 'token_unavailable') break;
      this.#settings.logger?.warn(`discovery failed on ${seed}: ${first.code}`);
      this.#nodes.reportFailure(seed);
      if (performance.now() >= deadline || options.signal?.aborted) break;
    }
    this.#nextDiscovery = performance.now() + RETRY_MS;
  }

  async #nearestSeed(first: Topology, options: CallOptions, deadline: number): Promise<Topology> {
    const timeoutMs = connectTimeoutMs(first.roundTripMs);
    const measured = new Set<string | undefined>();
    let nearest: Topology | undefined;
    for (const seed of this.#nodes.seeds) {
      const member = first.members.find(({ node }) => node === seed);
      if (member && (measured.has(member.region) || !member.ownsData)) continue;
      if (performance.now() >= deadline) return first;
      const cold = await this.#topology(seed, options, timeoutMs); // which also opens the connection
      if (cold instanceof OuroError || measured.has(cold.region)) continue;
      measured.add(cold.region);
      const warm = await this.#topology(seed, options, timeoutMs);
      const best = warm instanceof OuroError || cold.roundTripMs < warm.roundTripMs ? cold : warm;
      if (!nearest || best.roundTripMs + DISTANCE_MARGIN_MS < nearest.roundTripMs) nearest = best;
    }
    // The first seed was drawn at random, which spreads the clients of a region.
    return nearest && nearest.region !== first.region ? nearest : first;
  }
}
