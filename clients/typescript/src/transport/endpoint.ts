import { OuroError } from '../errors.js';
import { waitFor } from '../util/signals.js';
import { hasFounding, type ClusterIdentity } from './cluster-identity.js';
import { decoded, exchange, isFailure, type Outcome } from './exchange.js';
import type { Connection, ConnectionPool, Logger } from './platform.js';
import { encodeRequest, withHeaders, type Message, type Request } from './request.js';
import { abortFailure, needsReconnect, type Failure } from './retry.js';
import type { TokenSource } from './token.js';
import { clusterOf, TOPOLOGY_PATH } from './topology.js';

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
  /** The connections that lead to the cluster. Without sockets, the pool stands for all until a request fails. */
  readonly #verified = new WeakSet<Connection | ConnectionPool>();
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
    this.#tokens = tokens;
    this.#logger = logger;
  }

  /** After a 401, repeats the request once if there is another token. */
  async attempt(message: Message, reconnect: boolean): Promise<Outcome> {
    const token = this.#tokens.constant ?? (await awaitToken(this.#tokens.current(), message));
    if (typeof token !== 'string') return token;
    const outcome = await this.#sendVerified(message, token, reconnect);
    if (outcome.status !== 401) return outcome;
    const other = await awaitToken(this.#tokens.alternativeTo(token), message);
    if (typeof other !== 'string') return other;
    if (other === token) return outcome;
    this.#logger?.warn(`${this.node} rejected the token; trying another one`);
    return this.#sendVerified(message, other, false);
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

  /** An older node would serve a request that names another cluster, and can take over any address. */
  #needsVerification(connection: Connection): boolean {
    const { id } = this.#cluster;
    if (!this.pool.hasSockets) return !this.#isSeed && !this.#verified.has(this.pool);
    return (!this.#isSeed || id !== '') && !this.#verified.has(connection);
  }

  async #sendVerified(message: Message, token: string, reconnect: boolean): Promise<Outcome> {
    const { path, longPoll, options } = message.request;
    let connection = this.pool.take(reconnect);
    let outcome: Outcome | undefined;
    if (path !== TOPOLOGY_PATH && this.#needsVerification(connection)) {
      const lookup: Request = { method: 'GET', path: TOPOLOGY_PATH, options, omitTimeout: true };
      const seen = await this.#exchange(connection, encodeRequest(lookup, message.attemptTimeoutMs), token);
      // A seed may be a proxy that blocks the lookup. A node that denies it denies the request too.
      const blocked = this.#isSeed && isFailure(seen) && seen.code === 'bad_response';
      const denied = this.#isSeed && (seen.status === 401 || seen.status === 403);
      if (isFailure(seen) && !blocked && !denied) {
        // A rejection may come from another cluster.
        const retry = seen.status && seen.retry === 'never' ? 'elsewhere' : seen.retry;
        outcome = { ...seen, retry, indeterminate: false };
      } else if (!connection.isOpen) {
        connection.abort();
        // A seed may be a proxy that closes every connection after one response.
        if (!this.#isSeed) return this.#unusable('unreachable', 'the connection was closed after its verification');
        connection = this.pool.take(true);
      }
      if (blocked) this.#verified.add(connection);
    }
    outcome ??= await this.#exchange(connection, message, token);
    const reusable = outcome.status !== undefined && !(isFailure(outcome) && needsReconnect(outcome, longPoll));
    if (!reusable) this.#verified.delete(this.pool);
    this.pool.release(connection, reusable);
    return outcome;
  }

  async #exchange(connection: Connection, message: Message, token: string): Promise<Outcome> {
    const { method, path } = message.request;
    const { id } = this.#cluster;
    const headers: Record<string, string> = {};
    if (token) headers.authorization = `Bearer ${token}`;
    // The CORS rules in front of an older node may not allow the header.
    if (this.pool.hasSockets || hasFounding(id)) headers['ouro-cluster'] = id || '*';
    let outcome = await exchange(connection, this.node, withHeaders(message, headers));
    if (outcome.status !== undefined) this.#silentSince = undefined;
    if (!isFailure(outcome)) {
      const seen = !id && outcome.headers.get('Ouro-Cluster');
      if (path === TOPOLOGY_PATH) outcome = this.#verify(connection, outcome);
      else if (seen && this.#cluster.observe(seen, this.#isSeed)) this.#verified.add(connection);
    }
    if (!isFailure(outcome)) this.#tokens.noteAccepted?.(token);
    this.#logger?.debug?.(`${method} ${this.node}${path}: ${isFailure(outcome) ? outcome.code : outcome.status}`);
    return outcome;
  }

  #verify(connection: Connection, ring: Outcome): Outcome {
    const seen = decoded(ring, clusterOf);
    if (seen instanceof OuroError) return this.#unusable(seen.code, seen.detail, ring.status);
    if (!this.#cluster.observe(seen, this.#isSeed)) {
      return this.#unusable('wrong_cluster', 'the node is in another cluster', 421);
    }
    if (!this.pool.hasSockets && !this.#isSeed && !hasFounding(seen)) {
      return this.#unusable('unreachable', 'a node before release 0.6.0 is used only at a given address');
    }
    this.#verified.add(this.pool.hasSockets ? connection : this.pool);
    return ring;
  }

  #unusable(code: string, reason: string, status?: number): Failure {
    return { code, detail: `${this.node}: ${reason}`, status, retry: 'later', indeterminate: false };
  }
}
