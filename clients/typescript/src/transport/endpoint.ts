import { waitFor } from '../util/signals.js';
import { exchange, isFailure, type Outcome } from './exchange.js';
import type { ConnectionPool, Logger } from './platform.js';
import { withHeaders, type Message } from './request.js';
import { abortFailure, needsReconnect, type Failure } from './retry.js';
import type { TokenSource } from './token.js';

/** An overloaded node times out too, and must not get a handshake for every request. */
const DROP_INTERVAL_MS = 5000;
/** An earlier abort says nothing about the node. */
const SILENCE_MS_MIN = 250;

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

/** Makes authenticated attempts on one node, and owns the connections to it. */
export class Endpoint {
  readonly #tokens: TokenSource;
  readonly #logger: Logger | undefined;
  #nextDrop = 0;
  /** The start of the first aborted attempt since the last response. */
  #silentSince: number | undefined;

  constructor(
    readonly node: string,
    readonly pool: ConnectionPool,
    tokens: TokenSource,
    logger?: Logger,
  ) {
    this.#tokens = tokens;
    this.#logger = logger;
  }

  /** After a 401, repeats the request once if there is another token. */
  async attempt(message: Message, reconnect: boolean): Promise<Outcome> {
    const token = this.#tokens.constant ?? (await awaitToken(this.#tokens.current(), message));
    if (typeof token !== 'string') return token;
    const outcome = await this.#exchange(message, token, reconnect);
    if (outcome.status !== 401) return outcome;
    const other = await awaitToken(this.#tokens.alternativeTo(token), message);
    if (typeof other !== 'string') return other;
    if (other === token) return outcome;
    this.#logger?.warn(`${this.node} rejected the token; trying another one`);
    return this.#exchange(message, other, false);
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

  async #exchange(message: Message, token: string, reconnect: boolean): Promise<Outcome> {
    const { method, path, longPoll } = message.request;
    const authorized = token ? withHeaders(message, { authorization: `Bearer ${token}` }) : message;
    const connection = this.pool.take(reconnect);
    const outcome = await exchange(connection, this.node, authorized);
    const responded = outcome.status !== undefined;
    this.pool.release(connection, responded && !(isFailure(outcome) && needsReconnect(outcome, longPoll)));
    if (responded) this.#silentSince = undefined;
    if (!isFailure(outcome)) this.#tokens.noteAccepted?.(token);
    this.#logger?.debug?.(`${method} ${this.node}${path}: ${isFailure(outcome) ? outcome.code : outcome.status}`);
    return outcome;
  }
}
