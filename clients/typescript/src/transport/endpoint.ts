import { OuroError } from '../errors.js';
import { waitFor } from '../util/signals.js';
import type { ClusterIdentity } from './cluster-identity.js';
import { decoded, exchange, isFailure, isReusable, type Outcome } from './exchange.js';
import type { ConnectionPool, Logger } from './platform.js';
import { withHeaders, type Message } from './request.js';
import { abortFailure, type Failure } from './retry.js';
import type { TokenSource } from './token.js';
import { clusterOf, TOPOLOGY_PATH } from './topology.js';
import { FetchVerifier } from './verification.js';

/** An overloaded node times out too, and must not get a handshake for every request. */
const DROP_INTERVAL_MS = 5000;
/** An earlier abort says nothing about the node. */
const SILENCE_MS_MIN = 250;

export interface EndpointSettings {
  readonly cluster: ClusterIdentity;
  readonly isSeed: boolean;
  readonly tokens: TokenSource;
  readonly logger?: Logger;
}

async function awaitToken(pending: Promise<string>, { request, attemptTimeoutMs }: Message): Promise<string | Failure> {
  const { signal } = request.options;
  const failure = { code: 'token_unavailable', retry: 'never', indeterminate: false } as const;
  try {
    const token = await waitFor(pending, attemptTimeoutMs, signal);
    if (signal?.aborted) return abortFailure(signal, false);
    return token ?? { ...failure, detail: 'the token function did not return in time' };
  } catch (cause) {
    return { ...failure, detail: 'the token function failed', cause };
  }
}

/** Makes authenticated attempts on one node of one cluster, and owns the connections to it. */
export class Endpoint {
  readonly #cluster: ClusterIdentity;
  readonly #isSeed: boolean;
  /** Present if CORS rules may apply. */
  readonly #fetchVerifier: FetchVerifier | undefined;
  readonly #tokens: TokenSource;
  readonly #logger: Logger | undefined;
  #nextDrop = 0;
  /** The start of the first aborted attempt since the last response. */
  #silentSince: number | undefined;

  constructor(
    readonly node: string,
    readonly pool: ConnectionPool,
    { cluster, isSeed, tokens, logger }: EndpointSettings,
  ) {
    this.#cluster = cluster;
    this.#isSeed = isSeed;
    this.#fetchVerifier = pool.hasSockets ? undefined : new FetchVerifier(cluster, isSeed);
    this.#tokens = tokens;
    this.#logger = logger;
  }

  /** A proxy at this address drops requests for /v1/ring. */
  get isLookupBlocked(): boolean {
    return this.#fetchVerifier?.isLookupBlocked ?? false;
  }

  /** After a 401, repeats the request once if there is another token. */
  async attempt(message: Message, reconnect: boolean): Promise<Outcome> {
    const token = this.#tokens.constant ?? (await awaitToken(this.#tokens.current(), message));
    if (typeof token !== 'string') return token;
    const outcome = await this.#send(message, token, reconnect);
    if (outcome.status !== 401) return outcome;
    const other = await awaitToken(this.#tokens.alternativeTo(token), message);
    if (typeof other !== 'string') return other;
    if (other === token) return outcome;
    this.#logger?.warn(`${this.node} rejected the token; trying another one`);
    return this.#send(message, other, false);
  }

  /** Records an aborted attempt. Returns true if the node has been silent for so long that it may hang. */
  noteAbort(startedAt: number): boolean {
    this.#silentSince ??= startedAt;
    if (performance.now() - this.#silentSince < SILENCE_MS_MIN) return false;
    this.#silentSince = undefined;
    return true;
  }

  /** Like close(), but at most once in DROP_INTERVAL_MS. */
  dropConnections(): void {
    if (performance.now() < this.#nextDrop) return;
    this.#nextDrop = performance.now() + DROP_INTERVAL_MS;
    this.close();
  }

  close(): void {
    this.pool.close();
  }

  #send(message: Message, token: string, reconnect: boolean): Promise<Outcome> {
    const send = (each: Message, withHeader: boolean) => this.#exchange(each, token, reconnect, withHeader);
    return this.#fetchVerifier?.send(message, send) ?? send(message, true);
  }

  async #exchange(message: Message, token: string, reconnect: boolean, withHeader: boolean): Promise<Outcome> {
    const { method, path } = message.request;
    const { id } = this.#cluster;
    // Only a seed decides the cluster. Any other node is a member of the one that the client has just left.
    if (!id && !this.#isSeed) return this.#wrongCluster();
    const headers: Record<string, string> = {};
    if (token) headers.authorization = `Bearer ${token}`;
    if (withHeader) headers['ouro-cluster'] = id || '*';
    const connection = this.pool.take(reconnect);
    let outcome = await exchange(connection, this.node, withHeaders(message, headers));
    if (outcome.status !== undefined) this.#silentSince = undefined;
    if (!isFailure(outcome)) {
      if (path === TOPOLOGY_PATH) outcome = this.#verify(outcome);
      else if (!id) this.#cluster.observe(outcome.headers.get('Ouro-Cluster') ?? '', this.#isSeed);
    }
    this.pool.release(connection, isReusable(outcome, message));
    if (!isFailure(outcome)) this.#tokens.noteAccepted?.(token);
    this.#logger?.debug?.(`${method} ${this.node}${path}: ${isFailure(outcome) ? outcome.code : outcome.status}`);
    return outcome;
  }

  /** A request that did not name the cluster may have reached another one. */
  #verify(ring: Outcome): Outcome {
    const seen = decoded(ring, clusterOf);
    if (seen instanceof OuroError) return this.#unusable(seen.code, seen.detail, ring.status);
    return this.#cluster.observe(seen, this.#isSeed) ? ring : this.#wrongCluster();
  }

  #wrongCluster(): Failure {
    return this.#unusable('wrong_cluster', 'the node is in another cluster', 421);
  }

  #unusable(code: string, reason: string, status?: number): Failure {
    return { code, detail: `${this.node}: ${reason}`, status, retry: 'later', indeterminate: false };
  }
}
