import { errorOf, OuroError } from '../errors.js';
import { checkRange } from '../util/checks.js';
import { parseNode } from './address.js';
import { Endpoint } from './endpoint.js';
import { isFailure, type Outcome } from './exchange.js';
import { Limiter } from './limiter.js';
import type { Member, NodeList } from './node-list.js';
import type { Logger, Platform } from './platform.js';
import { decodeJson, type Reply } from './reply.js';
import { encodeRequest, type CallOptions, type Message, type Request } from './request.js';
import { abortFailure, backOff, needsReconnect, suggestsCutOff, type Failure } from './retry.js';
import { SessionPool } from './session-pool.js';
import type { TokenSource } from './token.js';
import { WriteAttempts } from './write-attempts.js';

export const TIMEOUT_MS_MAX = 86_400_000;
const DISCOVERY_INTERVAL_MS = 60_000;
const DISCOVERY_RETRY_MS = 5000;
const DISCOVERY_TIMEOUT_MS = 2000;

const QUEUE_TIMEOUT: Failure = {
  code: 'queue_timeout',
  detail: 'all connections stayed in use: raise maxConnections or timeoutMs, or make fewer calls at once',
  retry: 'never',
  indeterminate: false,
};

export interface Settings {
  readonly platform: Platform;
  readonly tokens: TokenSource;
  readonly logger?: Logger;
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
  write?: WriteAttempts;
  isRetry: boolean;
  reconnect: boolean;
  indeterminate: boolean;
}

function membersOf(ring: { nodes: { http: string; region?: string; reachable?: boolean }[] }): Member[] {
  return ring.nodes.map(({ http, region = 'default', reachable = true }) => ({
    node: parseNode(http),
    region,
    reachable,
  }));
}

/** Sends requests to the cluster, with retries, failover and discovery. Each client has one. */
export class Transport {
  readonly sessions = new SessionPool();
  readonly #settings: Settings;
  readonly #endpoints = new Map<string, Endpoint>();
  readonly #limiter: Limiter;
  readonly #urgentLimiter: Limiter;
  #closing = new AbortController();
  #nextDiscovery = 0;

  constructor(
    readonly nodes: NodeList,
    settings: Settings,
  ) {
    this.#settings = settings;
    this.#limiter = new Limiter(settings.maxConnections);
    this.#urgentLimiter = new Limiter(settings.maxConnections);
  }

  get logger(): Logger | undefined {
    return this.#settings.logger;
  }

  /** Aborted by the next close(). */
  get closing(): AbortSignal {
    return this.#closing.signal;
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
  async send(request: Request): Promise<Reply> {
    const ownKey = request.idempotency?.key;
    const call: Call = {
      message: encodeRequest(request, this.attemptTimeoutMs(request.options)),
      deadline: this.deadline(request.options) + (request.holdMs ?? 0),
      excluded: new Set(),
      write: ownKey ? new WriteAttempts(ownKey) : undefined,
      isRetry: request.isRetry ?? false,
      reconnect: request.reconnect ?? false,
      indeterminate: Boolean(ownKey || request.sentBefore),
    };
    const outcome = await this.#retry(call);
    if (!request.idempotency?.shared) call.write?.release(this.sessions);
    const idempotencyKey = call.write?.key;
    if (isFailure(outcome)) throw errorOf(outcome, call.indeterminate, idempotencyKey);
    return { ...outcome, writes: request.writes, idempotencyKey, afterIndeterminate: call.indeterminate };
  }

  /** Moves later requests to the next node, and to new connections if this one may be cut off. */
  reportFailure(node: string, cutOff: boolean): void {
    this.nodes.reportFailure(node);
    if (cutOff) this.#endpoints.get(node)?.dropConnections();
  }

  /** Aborts `closing` and closes the idle connections. Later requests open new ones. */
  close(): void {
    this.#closing.abort();
    this.#closing = new AbortController();
    for (const endpoint of this.#endpoints.values()) endpoint.close();
  }

  async #retry(call: Call): Promise<Outcome> {
    const { writes = false, longPoll, options } = call.message.request;
    let last = QUEUE_TIMEOUT;
    let failures = 0;
    for (;;) {
      const outcome = await this.#attemptInTurn(call);
      if (!outcome) return options.signal?.aborted ? abortFailure(options.signal, false) : last;
      if (!isFailure(outcome)) return outcome;
      last = outcome;
      call.indeterminate ||= writes && last.indeterminate;
      call.isRetry = writes;
      if (call.write?.failOrRenew(last) && performance.now() < call.deadline) continue;
      if (last.retry === 'never') return last;
      call.reconnect = needsReconnect(last, longPoll);
      failures++;
      // Retry-After speaks for one node, so the others get their turn first. A rate limit is not evaded that way.
      const waits = last.status === 429 || failures >= this.nodes.all.length;
      if (!(await backOff(failures, call.deadline, options.signal, waits ? last.retryAfterMs : 0))) return last;
    }
  }

  /** Waits for a permit, and only then picks the node. Undefined if that wait fails, or no node is left. */
  async #attemptInTurn(call: Call): Promise<Outcome | undefined> {
    const { longPoll, urgent, options } = call.message.request;
    // A long poll would keep its permit for as long as nothing happens.
    const limiter = longPoll ? undefined : urgent ? this.#urgentLimiter : this.#limiter;
    if (limiter && !(await limiter.acquire(call.deadline, options.signal))) return undefined;
    try {
      const node = this.nodes.pick(call.excluded);
      return node && !options.signal?.aborted ? await this.#attempt(this.#endpoint(node), call) : undefined;
    } finally {
      limiter?.release();
    }
  }

  /** The deadline does not cut an attempt short: that would turn a clean refusal into an unknown outcome. */
  async #attempt(endpoint: Endpoint, call: Call): Promise<Outcome> {
    const { request } = call.message;
    const { node } = endpoint;
    const headers = new Headers(call.message.headers);
    if (request.idempotency && !request.idempotency.key) {
      call.write ??= new WriteAttempts(this.sessions.acquire());
      headers.set('Idempotency-Key', call.write.key);
    }
    if ((call.write ?? call).isRetry) headers.set('Ouro-Retry', '1');

    const startedAt = performance.now();
    const outcome = await endpoint.attempt({ ...call.message, headers }, call.reconnect);
    if (!isFailure(outcome)) this.sessions.observe(outcome.headers.get('Ouro-Time'), performance.now() - startedAt);

    if (isFailure(outcome) && outcome.retry !== 'never') {
      this.logger?.warn(`${request.method} ${request.path} failed on ${node}: ${outcome.code}`);
      this.reportFailure(node, suggestsCutOff(outcome));
      if (outcome.retry === 'elsewhere') call.excluded.add(node);
    } else if (outcome.status) {
      this.nodes.reportSuccess(node);
      if (!request.urgent) await this.#discoverIfDue(endpoint, request.options);
    } else if (request.options.signal?.aborted && !request.longPoll && endpoint.noteAbort(startedAt)) {
      // A caller that always gives up before the attempt's timeout must still leave a node that hangs.
      this.logger?.warn(`${request.method} ${request.path} was aborted without a response from ${node}`);
      this.reportFailure(node, true);
    }
    return outcome;
  }

  #endpoint(node: string): Endpoint {
    const { platform, maxConnections, tokens, logger } = this.#settings;
    const endpoint =
      this.#endpoints.get(node) ?? new Endpoint(node, platform.createPool(node, maxConnections), tokens, logger);
    this.#endpoints.set(node, endpoint);
    return endpoint;
  }

  /** After a failure, the known nodes remain. */
  async #discoverIfDue(source: Endpoint, options: CallOptions): Promise<void> {
    if (!this.#settings.discover || performance.now() < this.#nextDiscovery) return;
    this.#nextDiscovery = performance.now() + DISCOVERY_RETRY_MS;
    const request: Request = { method: 'GET', path: '/v1/ring', options, omitTimeout: true };
    const timeoutMs = Math.min(DISCOVERY_TIMEOUT_MS, this.attemptTimeoutMs(options));
    try {
      const outcome = await source.attempt(encodeRequest(request, timeoutMs), false);
      if (isFailure(outcome)) throw errorOf(outcome, false);
      this.nodes.setMembers(source.node, decodeJson(outcome, membersOf));
    } catch (error) {
      if (!(error instanceof OuroError)) throw error;
      this.logger?.warn(`discovery failed on ${source.node}: ${error.code}`);
      return;
    }
    this.#nextDiscovery = performance.now() + DISCOVERY_INTERVAL_MS;
    const region = this.nodes.unreachableRegion;
    if (region) this.logger?.warn(`no reachable node is in region ${region}`);
    for (const [node, endpoint] of this.#endpoints) {
      if (this.nodes.all.includes(node)) continue;
      endpoint.close();
      this.#endpoints.delete(node);
    }
  }
}
