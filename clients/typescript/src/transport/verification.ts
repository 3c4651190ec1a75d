// Checks by /v1/ring that an address leads to the client's cluster, where CORS rules may forbid Ouro-Cluster.

import type { ClusterIdentity } from './cluster-identity.js';
import { isFailure, isReusable, type Outcome } from './exchange.js';
import { encodeRequest, type Message } from './request.js';
import { isDropped, type Failure } from './retry.js';
import { SeedLookups } from './seed-lookups.js';
import { TOPOLOGY_PATH } from './topology.js';

/** How long the lookup of a seed counts if no node checks Ouro-Cluster there. */
const SEED_VALIDITY_MS = 5000;
/** A network failure looks like a rejected preflight, so the header is tried again. */
const HEADER_RETRY_MS = 60_000;

/** One exchange, with or without Ouro-Cluster. The ring of another cluster is the failure `wrong_cluster`. */
type Send = (message: Message, withHeader: boolean) => Promise<Outcome>;

const isLost = (outcome: Outcome) => isFailure(outcome) && outcome.code === 'connection_lost';

/** What the lookup before a request has shown. */
interface Verdict {
  /** Why the request may not follow, if so. */
  readonly failure?: Failure;
  /** A proxy seems to have dropped the lookup. */
  readonly dropped?: boolean;
}

/** A proxy responded to the lookup in place of a node. */
const isRejected = (seen: Outcome) => isFailure(seen) && seen.code === 'bad_response';

/** Makes the lookup that precedes `message`. `seed` is absent for a discovered node. */
async function lookUpBefore(
  { request: { options }, attemptTimeoutMs }: Message,
  seed: SeedLookups | undefined,
  send: (lookup: Message) => Promise<Outcome>,
): Promise<Verdict> {
  const timeoutMs = seed?.timeoutMs(attemptTimeoutMs) ?? attemptTimeoutMs;
  const startedAt = performance.now();
  const seen = await send(encodeRequest({ method: 'GET', path: TOPOLOGY_PATH, options, omitTimeout: true }, timeoutMs));
  if (!isFailure(seen)) return {};
  if (seen.code === 'aborted') seed?.reportAbort(performance.now() - startedAt);
  // A seed may be a proxy that rejects or drops the lookup. A node that denies it denies the request too.
  if (seed && !seed.isForeign) {
    if (isDropped(seen)) return { dropped: true };
    if (isRejected(seen) || seen.status === 401 || seen.status === 403) return {};
  }
  // A rejection may come from another cluster.
  const retry = seen.status && seen.retry === 'never' ? 'elsewhere' : seen.retry;
  return { failure: { ...seen, retry, indeterminate: false } };
}

/** Takes the outcome of the request. Only a final response shows that the seed drops nothing but the lookup. */
function reportRequest(seed: SeedLookups | undefined, { dropped }: Verdict, outcome: Outcome): void {
  const isFinal = !isFailure(outcome) || (outcome.status !== undefined && outcome.retry === 'never');
  if (dropped && isFinal) seed?.reportBlocked(performance.now());
}

/**
 * Verifies one address for fetch. CORS rules may forbid Ouro-Cluster, so requests have it only after a lookup with it
 * got a response. Where the header is forbidden, the lookup is repeated instead.
 */
export class FetchVerifier {
  readonly #cluster: ClusterIdentity;
  /** Present if the address is a seed. */
  readonly #seed: SeedLookups | undefined;
  #droppedLastLookup = false;
  #allowsHeader = false;
  #nextHeaderTrial = 0;
  /** Wall time, because the monotonic clock stops while the machine is suspended. */
  #verifiedAt = 0;
  #validityMs = 0;

  constructor(cluster: ClusterIdentity, isSeed: boolean) {
    this.#cluster = cluster;
    this.#seed = isSeed ? new SeedLookups() : undefined;
  }

  /** A proxy at this address drops requests for /v1/ring. */
  get isLookupBlocked(): boolean {
    return this.#seed?.isBlocked(performance.now()) ?? false;
  }

  /** Sends the message, after a lookup if one is due. */
  async send(message: Message, send: Send): Promise<Outcome> {
    if (message.request.path === TOPOLOGY_PATH) return this.#lookUp(message, send);
    const looksUp = this.#isLookupDue();
    // A browser hides the response of a proxy that rejects the lookup without CORS headers, so that looks dropped.
    const verdict = looksUp ? await lookUpBefore(message, this.#seed, (lookup) => this.#lookUp(lookup, send)) : {};
    if (verdict.failure) return verdict.failure;
    const withHeader = this.#allowsHeader;
    const outcome = await send(message, withHeader);
    reportRequest(this.#seed, verdict, outcome);
    // CORS rules may differ by path.
    if (looksUp && !verdict.dropped && withHeader && isLost(outcome)) this.#withholdHeader();
    if (!isReusable(outcome, message)) this.#validityMs = 0;
    return outcome;
  }

  #isLookupDue(): boolean {
    if (this.isLookupBlocked) return false;
    // There is no id to compare yet, but discovery must learn that it is blocked.
    if (this.#seed && !this.#cluster.id) return this.#droppedLastLookup;
    if (!this.#allowsHeader && this.#mayTryHeader()) return true;
    return Math.abs(Date.now() - this.#verifiedAt) >= this.#validityMs;
  }

  #mayTryHeader(): boolean {
    return this.#cluster.id !== '' && performance.now() >= this.#nextHeaderTrial;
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
    if (!isFailure(seen) || seen.code === 'wrong_cluster') this.#seed?.reportCluster(!isFailure(seen));
    this.#droppedLastLookup = isFailure(seen) && isDropped(seen);
    this.#verifiedAt = Date.now();
    this.#validityMs = this.#validityOf(seen);
    return seen;
  }

  #validityOf(seen: Outcome): number {
    if (isFailure(seen) && (!isRejected(seen) || this.#seed?.isForeign)) return 0;
    if (this.#allowsHeader && !isFailure(seen)) return Infinity;
    return this.#seed ? SEED_VALIDITY_MS : 0;
  }
}
