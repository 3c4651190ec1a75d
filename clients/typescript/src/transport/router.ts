import type { Data } from '../util/bytes.js';
import { isSafeMember } from './address.js';
import type { Request } from './request.js';
import { replicasOf, type RoutingTable } from './routing-table.js';
import type { Topology } from './topology.js';

const SUSPENSION_MS_MIN = 5000;
const SUSPENSION_DOUBLINGS_MAX = 6;
const METADATA_SPREAD_MS = 2000;

export interface Route {
  /** Requests for the metadata (none, change) are not routed. A pinned one goes to the same member each time. */
  readonly kind: 'none' | 'change' | 'spread' | 'pinned' | 'read' | 'write';
  /** As the path spells it; only of reads and writes. */
  readonly bucket?: string;
  readonly key?: Data;
}

export function routeOf({ method, path, query, bodyKey }: Request): Route {
  const [, , resource = '', bucket] = path.split('/');
  if (['txn', 'leases', 'locks'].includes(resource)) return { kind: 'write', bucket, key: bodyKey };
  const key = query?.key as Data | undefined;
  if (resource === 'kv' && key) return { kind: method === 'GET' ? 'read' : 'write', bucket, key };
  if (['kv', 'batch', 'query', 'update'].includes(resource)) return { kind: 'spread' };
  return { kind: resource === 'watch' ? 'pinned' : method === 'GET' ? 'none' : 'change' };
}

interface Backoff {
  until: number;
  failures: number;
}

function extend(backoff: Backoff, now: number): void {
  backoff.until = now + SUSPENSION_MS_MIN * 2 ** Math.min(backoff.failures++, SUSPENSION_DOUBLINGS_MAX);
}

interface Candidate extends Backoff {
  readonly node: string;
  readonly name: string;
  verified: boolean;
}

/**
 * Chooses the node for the first attempt of a request, among the members of the home region that own data. It has no
 * I/O. A member gets requests only after it has responded to this client, so an address that is unreachable from here
 * fails no request. Nothing is routed until a seed has proved to accept writes.
 */
export class Router {
  readonly #seeds: readonly string[];
  readonly #regionIsGiven: boolean;
  /** Spreads clients over equally good nodes. */
  readonly #offset = Math.floor(Math.random() * 2 ** 30);
  #turn = this.#offset;
  #home: string | undefined;
  /** The address through which the home region was chosen. */
  #homeSource = '';
  /** The reachable ones; none if regions do not matter. */
  #homeMembers: readonly string[] = [];
  #candidates: readonly Candidate[] = [];
  #pausedUntil = 0;
  #hasWritableSeed = false;
  #reachesMembers = false;
  /** Undefined once a probe has succeeded. */
  #allProbes: Backoff | undefined = { until: 0, failures: 0 };

  /** Without `region`, the home region is that of the first topology's source. */
  constructor(seeds: readonly string[], region?: string) {
    this.#seeds = seeds;
    this.#home = region;
    this.#regionIsGiven = region !== undefined;
  }

  /** The nodes that a failover should try before it leaves the home region. */
  get preferred(): readonly string[] {
    if (this.#regionIsGiven) return this.#homeMembers;
    if (!this.#hasWritableSeed || !this.#homeMembers.length) return [];
    return this.#reachesMembers ? this.#homeMembers : [this.#homeSource];
  }

  /** Whether a routing table could make a difference. */
  get hasChoice(): boolean {
    return this.#hasWritableSeed && this.#reachesMembers && this.#candidates.length > 1;
  }

  setTopology(topology: Topology): void {
    const { members, source } = topology;
    if (!this.#regionIsGiven && !members.some(({ region }) => region === this.#home)) {
      this.#home = topology.region;
      this.#homeSource = source;
    }
    const home = members.filter(
      ({ node, region, reachable }) => region === this.#home && reachable && isSafeMember(source, node),
    );
    this.#homeMembers = this.#regionIsGiven || topology.hasRegions ? home.map(({ node }) => node) : [];
    this.#candidates = home
      .filter(({ ownsData }) => ownsData)
      .map(({ node, name }) => ({ verified: false, until: 0, failures: 0, ...this.#candidateAt(node), node, name }));
    if (!topology.readOnly) this.#noteWritable(source);
  }

  /** Undefined if no member is usable. Without a table, keys are spread over the members. */
  choose(
    { kind, key }: Route,
    table: RoutingTable | undefined,
    mayProbe: boolean,
    now: number,
  ): { node: string; needsProbe: boolean } | undefined {
    if (kind === 'none' || kind === 'change' || !this.#hasWritableSeed || now < this.#pausedUntil) return undefined;
    const probes = mayProbe && now >= (this.#allProbes?.until ?? 0);
    const usable = this.#candidates.filter(({ verified, until }) => verified || (probes && now >= until));
    const names = table ? replicasOf(table, key) : [];
    const replicas = names.flatMap((name) => usable.filter((each) => each.name === name));
    const chosen = replicas.length
      ? replicas[kind === 'read' && table?.readsAny ? this.#offset % replicas.length : 0]
      : usable[(kind === 'pinned' ? this.#offset : this.#turn++) % usable.length];
    if (chosen && !chosen.verified) {
      // The probe counts as failed until it succeeds, so that concurrent requests do not repeat it.
      extend(chosen, now);
      if (this.#allProbes) extend(this.#allProbes, now);
    }
    return chosen && { node: chosen.node, needsProbe: !chosen.verified };
  }

  /** Takes the response to a probe, and returns whether its source may get requests. */
  reportProbe({ members, readOnly, source }: Topology): boolean {
    this.#allProbes = undefined;
    const isIsolated = members.length > 1 && members.filter(({ reachable }) => reachable).length <= 1;
    if (readOnly || isIsolated) return false;
    this.#noteWritable(source);
    return true;
  }

  reportResponse(node: string, readOnly: boolean, now: number): void {
    if (readOnly) return this.reportFailure(node, now);
    const candidate = this.#noteWritable(node);
    if (candidate) candidate.until = candidate.failures = 0;
  }

  /** Suspends the node for five seconds, and twice as long after each further failure. */
  reportFailure(node: string, now: number): void {
    const candidate = this.#candidateAt(node);
    if (!candidate) return;
    candidate.verified = false;
    if (now >= candidate.until) extend(candidate, now);
  }

  /** Pauses routing, because only the node that changed the metadata is sure to know the new bucket or index. */
  reportChange(now: number): void {
    this.#pausedUntil = now + METADATA_SPREAD_MS;
  }

  #candidateAt(node: string): Candidate | undefined {
    return this.#candidates.find((each) => each.node === node);
  }

  #noteWritable(node: string): Candidate | undefined {
    this.#hasWritableSeed ||= this.#seeds.includes(node);
    const candidate = this.#candidateAt(node);
    if (candidate) candidate.verified = this.#reachesMembers = true;
    return candidate;
  }
}
