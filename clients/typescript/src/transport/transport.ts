import { errorOf } from '../errors.js';
import { checkRange } from '../util/checks.js';
import { ClusterIdentity } from './cluster-identity.js';
import { Discovery, seedsHaveChangedCluster, type DiscoverySettings } from './discovery.js';
import { Endpoint } from './endpoint.js';
import { isFailure, type Outcome } from './exchange.js';
import { Limiter } from './limiter.js';
import type { NodeList } from './node-list.js';
import type { ConnectionPool, Logger, Platform } from './platform.js';
import type { Reply } from './reply.js';
import { encodeRequest, withHeaders, withTimeout, type CallOptions, type Message, type Request } from './request.js';
import {
  abortFailure,
  backOff,
  needsReconnect,
  routedAttemptLimitMs,
  suggestsCutOff,
  suspendsNode,
  type Failure,
} from './retry.js';
import { routeOf } from './router.js';
import { SessionPool } from './session-pool.js';
import type { TokenSource } from './token.js';
import { Warnings } from './warnings.js';
import { WriteAttempts } from './write-attempts.js';

export const TIMEOUT_MS_MAX = 86_400_000;
/** Socket buffers hide the progress of a larger body, so a slow upload looks like a node that hangs. */
const SMALL_BODY_BYTES_MAX = 16 << 10;

const QUEUE_TIMEOUT: Failure = {
  code: 'queue_timeout',
  detail: 'all connections stayed in use: raise maxConnections or timeoutMs, or make fewer calls at once',
  retry: 'never',
  indeterminate: false,
};

const CLUSTER_CHANGED: Failure = {
  code: 'cluster_changed',
  detail: 'the given nodes are now in another cluster, to which conditions, leases and retries do not carry over',
  retry: 'never',
  indeterminate: false,
};

export interface Settings extends DiscoverySettings {
  readonly platform: Platform;
  readonly tokens: TokenSource;
  readonly discover: boolean;
  readonly timeoutMs: number;
  readonly attemptTimeoutMs: number;
  readonly maxConnections: number;
}

/** The state of one request across its attempts. */
interface Call {
  readonly message: Message;
  readonly deadline: number;
  readonly excluded: Set<string>;
  /** A node for each failure. */
  readonly failedOn: string[];
  write?: WriteAttempts;
  isRetry: boolean;
  reconnect: boolean;
  indeterminate: boolean;
  /** Of the latest attempt, or of the call's start. */
  cluster: ClusterIdentity;
  /** Without routing, the latest attempt would have gone to another node. */
  rerouted: boolean;
}

/** Sends requests to the cluster, with routing, retries and failover. Each client has one. */
export class Transport {
  sessions = new SessionPool();
  cluster = new ClusterIdentity();
  readonly #settings: Settings;
  readonly #endpoints = new Map<string, Endpoint>();
  readonly #warnings = new Warnings();
  readonly #limiter: Limiter;
  readonly #urgentLimiter: Limiter;
  #discovery: Discovery | undefined;
  /** Created on first use, because workerd allows none while modules load. */
  #closing: AbortController | undefined;

  constructor(
    readonly nodes: NodeList,
    settings: Settings,
  ) {
    this.#settings = settings;
    this.#discovery = this.#createDiscovery();
    this.#limiter = new Limiter(settings.maxConnections);
    this.#urgentLimiter = new Limiter(settings.maxConnections);
  }

  get logger(): Logger | undefined {
    return this.#settings.logger;
  }

  /** Aborted by the next close(). */
  get closing(): AbortSignal {
    return (this.#closing ??= new AbortController()).signal;
  }

  timeoutMs(options: CallOptions): number {
    return checkRange('timeoutMs', options.timeoutMs ?? this.#settings.timeoutMs, 1, TIMEOUT_MS_MAX);
  }

  attemptTimeoutMs(options: CallOptions): number {
    return Math.min(this.timeoutMs(options), this.#settings.attemptTimeoutMs);
  }

  /** Of a call that starts now, by performance.now(). */
  deadline(options: CallOptions): number {
    return performance.now() + this.timeoutMs(options);
  }

  /**
   * The first response that is a success, has siblings, or has the accepted code. Once an attempt of a write was
   * indeterminate, the error is an OutcomeUnknownError whatever later attempts return.
   */
  async send(request: Request): Promise<Reply & { cluster: ClusterIdentity }> {
    const ownKey = request.idempotency?.key;
    const call: Call = {
      message: encodeRequest(request, this.attemptTimeoutMs(request.options)),
      deadline: this.deadline(request.options) + (request.holdMs ?? 0),
      excluded: new Set(),
      failedOn: [],
      write: ownKey ? new WriteAttempts(ownKey) : undefined,
      isRetry: request.isRetry ?? false,
      reconnect: request.reconnect ?? false,
      indeterminate: Boolean(ownKey || request.sentBefore),
      cluster: request.cluster ?? this.cluster,
      rerouted: false,
    };
    await this.#discovery?.bootstrap(request, call.deadline);
    const outcome = await this.#retry(call);
    if (!request.idempotency?.shared) call.write?.release(this.sessions);
    const idempotencyKey = call.write?.key;
    if (isFailure(outcome)) throw errorOf(outcome, call.indeterminate, idempotencyKey);
    const { cluster, indeterminate: afterIndeterminate } = call;
    return Object.assign(outcome, { writes: request.writes, idempotencyKey, afterIndeterminate, cluster });
  }

  /** Moves later requests to the next node, and to new connections if this one may be cut off. */
  reportFailure(node: string, cutOff: boolean, suspend = true): void {
    if (suspend) this.#discovery?.reportFailure(node);
    this.nodes.reportFailure(node);
    if (cutOff) this.#endpoints.get(node)?.dropConnections();
  }

  /** Aborts `closing` and closes the idle connections. Later requests open new ones. */
  close(): void {
    this.#closing?.abort();
    this.#closing = undefined;
    for (const endpoint of this.#endpoints.values()) endpoint.close();
  }

  async #retry(call: Call): Promise<Outcome> {
    const { writes = false, atMostOnce, longPoll, options } = call.message.request;
    let last = QUEUE_TIMEOUT;
    let refusal: typeof last | undefined; // a node's reason says more than that another node is down
    const cause = () => (refusal && last.code === 'unreachable' ? refusal : last);
    let failures = 0;
    for (;;) {
      const outcome = await this.#attemptInTurn(call, failures === 0);
      if (!outcome) return options.signal?.aborted ? abortFailure(options.signal, false) : cause();
      if (!isFailure(outcome)) return outcome;
      last = outcome;
      if (last.status === 503) refusal = last;
      call.indeterminate ||= writes && last.indeterminate;
      call.isRetry = writes;
      if (call.write?.failOrRenew(last) && performance.now() < call.deadline) continue;
      if (last.retry === 'never' || (atMostOnce && call.indeterminate)) return last;
      failures++;
      if (call.rerouted && last.status === undefined) continue; // the node in use has not failed
      call.reconnect = needsReconnect(last, longPoll);
      // Retry-After speaks for one node, so the others get their turn first. A rate limit is not evaded that way.
      const waits = last.status === 429 || failures >= this.nodes.all.length;
      if (!(await backOff(failures, call.deadline, options.signal, waits ? last.retryAfterMs : 0))) return cause();
      if (call.cluster !== this.cluster) await this.#discovery?.bootstrap(call.message.request, call.deadline);
    }
  }

  /** Waits for a permit, and only then picks the node. Undefined if that wait fails, or no node is left. */
  async #attemptInTurn(call: Call, isFirst: boolean): Promise<Outcome | undefined> {
    const { longPoll, urgent, cluster, options } = call.message.request;
    // A long poll would keep its permit for as long as nothing happens.
    const limiter = longPoll ? undefined : urgent ? this.#urgentLimiter : this.#limiter;
    if (limiter && !(await limiter.acquire(call.deadline, options.signal))) return undefined;
    try {
      const routes = isFirst && this.#mayRoute(call.message);
      const routed = routes ? await this.#discovery?.route(call.message.request) : undefined;
      const inUse = this.nodes.pick(call.excluded, call.failedOn);
      if (!inUse || options.signal?.aborted) return undefined;
      if (call.cluster !== this.cluster && (call.indeterminate || cluster)) return CLUSTER_CHANGED;
      call.cluster = this.cluster;
      call.rerouted = routed !== undefined && routed !== inUse;
      return await this.#attempt(this.#endpoint(routed ?? inUse), call);
    } finally {
      limiter?.release();
      this.#trimEndpoints();
    }
  }

  /** The deadline does not cut an attempt short: that would turn a clean refusal into an unknown outcome. */
  async #attempt(endpoint: Endpoint, call: Call): Promise<Outcome> {
    const { request } = call.message;
    const { node } = endpoint;
    const headers: Record<string, string> = {};
    if (request.idempotency && !request.idempotency.key) {
      call.write ??= new WriteAttempts(this.sessions.acquire());
      headers['idempotency-key'] = call.write.key;
    }
    if ((call.write ?? call).isRetry) headers['ouro-retry'] = '1';

    const message = call.rerouted ? this.#withRoutedLimit(call.message) : call.message;
    const startedAt = performance.now();
    const outcome = await endpoint.attempt(withHeaders(message, headers), call.reconnect);
    if (!isFailure(outcome)) {
      this.sessions.observe(outcome.headers.get('Ouro-Time'), performance.now() - startedAt);
      this.#warnings.report(outcome.headers.get('Ouro-Warning'), this.logger);
      if (outcome.headers.get('Ouro-May-Return') === 'true' && ['PUT', 'PATCH'].includes(request.method)) {
        this.#warnings.report(`a field or member that was removed in ${request.path} can return`, this.logger);
      }
    }

    if (isFailure(outcome) && outcome.retry !== 'never') {
      this.logger?.warn(`${request.method} ${request.path} failed on ${node}: ${outcome.code}`);
      this.reportFailure(node, suggestsCutOff(outcome), suspendsNode(outcome, request.longPoll));
      call.failedOn.push(node);
      if (outcome.retry === 'elsewhere') call.excluded.add(node);
      if (outcome.code === 'wrong_cluster') await this.#followSeeds(node, request.options);
    } else if (outcome.status) {
      this.nodes.reportSuccess(node);
      await this.#discovery?.reportOutcome(request, node, outcome, !endpoint.isLookupBlocked);
    } else if (request.options.signal?.aborted && !request.longPoll && endpoint.noteAbort(startedAt)) {
      // A caller that always gives up before the attempt's timeout must still leave a node that hangs.
      this.logger?.warn(`${request.method} ${request.path} was aborted without a response from ${node}`);
      this.reportFailure(node, true);
    }
    return outcome;
  }

  #mayRoute(message: Message): boolean {
    // A request that cannot be repeated could not recover from a member that hangs.
    if (message.request.atMostOnce) return false;
    return (message.body?.length ?? 0) <= SMALL_BODY_BYTES_MAX || this.#withRoutedLimit(message) === message;
  }

  #withRoutedLimit(message: Message): Message {
    if (!this.#discovery) return message;
    const { request } = message;
    const readsKey = routeOf(request).kind === 'read';
    const limitMs = routedAttemptLimitMs(this.timeoutMs(request.options), readsKey, this.#discovery.roundTripMs);
    return limitMs < message.attemptTimeoutMs ? withTimeout(message, limitMs) : message;
  }

  /** After `node` has turned out to be in another cluster: leaves the client's own, if it is gone. */
  async #followSeeds(node: string, options: CallOptions): Promise<void> {
    const { seeds } = this.nodes;
    const former = this.cluster;
    const changed = seeds.includes(node) && (await seedsHaveChangedCluster(seeds, this.#lookUp.bind(this), options));
    if (!changed || former !== this.cluster) return;
    this.cluster = new ClusterIdentity();
    this.sessions = new SessionPool();
    this.#discovery = this.#createDiscovery();
    this.nodes.setMembers(node, []);
    this.nodes.prefer([]);
    for (const endpoint of this.#endpoints.values()) endpoint.close();
    this.#endpoints.clear();
    this.logger?.warn(`the given nodes are no longer in cluster ${former.id}; continuing with their new cluster`);
  }

  #createDiscovery(): Discovery | undefined {
    if (!this.#settings.discover) return undefined;
    return new Discovery(this.nodes, this.#settings, this.#lookUp.bind(this), this.#followSeeds.bind(this));
  }

  #endpoint(node: string): Endpoint {
    const known = this.#endpoints.get(node);
    if (known) return known;
    const { platform, maxConnections, tokens, logger } = this.#settings;
    const settings = { cluster: this.cluster, isSeed: this.nodes.seeds.includes(node), tokens, logger };
    const endpoint = new Endpoint(node, platform.createPool(node, maxConnections), settings);
    this.#endpoints.set(node, endpoint);
    return endpoint;
  }

  #lookUp(node: string, path: string, options: CallOptions, timeoutMs: number): Promise<Outcome> {
    const request: Request = { method: 'GET', path, options, omitTimeout: true };
    const message = encodeRequest(request, Math.min(timeoutMs, this.attemptTimeoutMs(options)));
    return this.#endpoint(node).attempt(message, false);
  }

  /** Closes the connections to former members, and keeps the idle ones within twice maxConnections. */
  #trimEndpoints(): void {
    const known = new Set(this.nodes.all);
    let idle = 0;
    let largest: ConnectionPool | undefined;
    for (const [node, { pool }] of this.#endpoints) {
      if (!known.has(node)) {
        pool.close();
        this.#endpoints.delete(node);
      }
      idle += pool.idleCount;
      if (pool.idleCount > (largest?.idleCount ?? 1)) largest = pool;
    }
    if (idle > 2 * this.#settings.maxConnections) largest?.shrink();
  }
}
