// Checks by /v1/ring that an address leads to the client's cluster.

import { hasFounding, type ClusterIdentity } from './cluster-identity.js';
import { decoded, isFailure, type Outcome } from './exchange.js';
import { encodeRequest, type Message } from './request.js';
import { needsReconnect, type Failure } from './retry.js';
import { TOPOLOGY_PATH, type RingJson } from './topology.js';

/** How long the lookup of a seed counts if no node checks Ouro-Cluster there. */
const SEED_VALIDITY_MS = 5000;
/** A network failure looks like a rejected preflight, so the header is tried again. */
const HEADER_RETRY_MS = 60_000;

/** One exchange, with or without Ouro-Cluster. The ring of another cluster is the failure `wrong_cluster`. */
type Send = (message: Message, withHeader: boolean) => Promise<Outcome>;

const isLost = (outcome: Outcome) => isFailure(outcome) && outcome.code === 'connection_lost';

/** A proxy responded to the lookup in place of a node. */
export const isBlocked = (seen: Outcome) => isFailure(seen) && seen.code === 'bad_response';

export function lookupFor({ request: { options }, attemptTimeoutMs }: Message): Message {
  return encodeRequest({ method: 'GET', path: TOPOLOGY_PATH, options, omitTimeout: true }, attemptTimeoutMs);
}

/** Why no request may follow the lookup, if so. */
export function lookupFailure(seen: Outcome, isSeed: boolean): Failure | undefined {
  if (!isFailure(seen)) return undefined;
  // A seed may be a proxy that blocks the lookup. A node that denies it denies the request too.
  if (isSeed && (isBlocked(seen) || seen.status === 401 || seen.status === 403)) return undefined;
  // A rejection may come from another cluster.
  const retry = seen.status && seen.retry === 'never' ? 'elsewhere' : seen.retry;
  return { ...seen, retry, indeterminate: false };
}

/** Whether the connection, and so its verification, can serve another request. */
export function isReusable(outcome: Outcome, { request }: Message): boolean {
  return outcome.status !== undefined && !(isFailure(outcome) && needsReconnect(outcome, request.longPoll));
}

/**
 * Verifies one address for fetch, which hides its connections. CORS rules may forbid Ouro-Cluster, so requests have it
 * only after a lookup with it got a response. Where the header is forbidden or ignored, the lookup is repeated instead.
 */
export class FetchVerifier {
  readonly #cluster: ClusterIdentity;
  readonly #isSeed: boolean;
  #respondsToLookups = false;
  #allowsHeader = false;
  #nextHeaderTrial = 0;
  /** Wall time, because the monotonic clock stops while the machine is suspended. */
  #verifiedAt = 0;
  #validityMs = 0;

  constructor(cluster: ClusterIdentity, isSeed: boolean) {
    this.#cluster = cluster;
    this.#isSeed = isSeed;
  }

  /** Sends the message, after a lookup if one is due. */
  async send(message: Message, send: Send): Promise<Outcome> {
    if (message.request.path === TOPOLOGY_PATH) return this.#lookUp(message, send);
    const looksUp = this.#isLookupDue();
    if (looksUp) {
      const failure = lookupFailure(await this.#lookUp(lookupFor(message), send), this.#isSeed);
      // A browser hides the response of a proxy that blocks the lookup without CORS headers.
      const mayBeBlocked = failure && isLost(failure) && this.#isSeed && !this.#respondsToLookups;
      if (failure && !mayBeBlocked) return failure;
    }
    const withHeader = this.#allowsHeader;
    const outcome = await send(message, withHeader);
    if (looksUp && withHeader && isLost(outcome)) this.#withholdHeader(); // CORS rules may differ by path
    if (!isReusable(outcome, message)) this.#validityMs = 0;
    return outcome;
  }

  #isLookupDue(): boolean {
    if (this.#isSeed && !this.#cluster.id) return false;
    if (!this.#allowsHeader && this.#mayTryHeader()) return true;
    return Math.abs(Date.now() - this.#verifiedAt) >= this.#validityMs;
  }

  #mayTryHeader(): boolean {
    return hasFounding(this.#cluster.id) && performance.now() >= this.#nextHeaderTrial;
  }

  #withholdHeader(): void {
    this.#allowsHeader = false;
    this.#nextHeaderTrial = performance.now() + HEADER_RETRY_MS;
  }

  async #lookUp(lookup: Message, send: Send): Promise<Outcome> {
    const withHeader = this.#mayTryHeader();
    let seen = await send(lookup, withHeader);
    if (withHeader && isLost(seen)) {
      seen = await send(lookup, false);
      if (seen.status !== undefined) this.#withholdHeader();
    } else if (withHeader && seen.status !== undefined) {
      this.#allowsHeader = this.#mayTryHeader(); // unless a concurrent request has withheld it
    }
    this.#respondsToLookups ||= seen.status !== undefined;
    this.#verifiedAt = Date.now();
    this.#validityMs = this.#validityOf(seen);
    return seen;
  }

  #validityOf(seen: Outcome): number {
    if (isFailure(seen) && !isBlocked(seen)) return 0;
    const checksHeader = decoded(seen, ({ founding }: RingJson) => Boolean(founding)) === true;
    if (this.#allowsHeader && checksHeader) return Infinity;
    return this.#isSeed ? SEED_VALIDITY_MS : 0;
  }
}
