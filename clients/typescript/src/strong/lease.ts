import { CALL_OPTIONS, type CallOptions } from '../data/options.js';
import type { Target } from '../data/target.js';
import { hasCode, NotAppliedError, OuroError } from '../errors.js';
import type { ClusterIdentity } from '../transport/cluster-identity.js';
import { decodeJson } from '../transport/reply.js';
import { bucketPath, type Request } from '../transport/request.js';
import { percentEncode } from '../util/bytes.js';
import { checkOptions } from '../util/checks.js';
import { anySignal, sleep } from '../util/signals.js';

const RENEWAL_RETRY_MS = 50;

export interface LeaseOptions extends CallOptions {
  /** The lease ends this long after its last renewal. Default: 10. */
  ttlSeconds?: number;
  /** Renew it in the background. Default: true. */
  keepAlive?: boolean;
}

/**
 * Keys that are written with its `id` are deleted when it ends. It is held for one TTL from when the last successful
 * renewal was sent, and once lost it stays so. While it is held, it keeps a Node.js process alive.
 */
export class Lease implements AsyncDisposable {
  /** @internal The cluster that granted it. Another one issues the same ids and tokens. */
  readonly cluster: ClusterIdentity;
  readonly #target: Target;
  readonly #ttlMs: number;
  readonly #timeoutMs: number;
  readonly #ended = new AbortController();
  #validUntil = 0;
  #revocation: Promise<unknown> | undefined;

  private constructor(
    readonly id: string,
    target: Target & { cluster: ClusterIdentity },
    ttlMs: number,
    options: CallOptions,
  ) {
    this.cluster = target.cluster;
    this.#target = target;
    this.#ttlMs = ttlMs;
    this.#timeoutMs = Math.min(ttlMs, target.transport.timeoutMs(options));
  }

  /** @internal */
  static async grant(target: Target, options: LeaseOptions): Promise<Lease> {
    checkOptions(options, [...CALL_OPTIONS, 'ttlSeconds', 'keepAlive']);
    const { ttlSeconds = 10, keepAlive = true } = options;
    const path = bucketPath('leases', target.bucket);
    const { closing } = target.transport;
    // Not marked as a write: a lease whose response was lost holds nothing, and expires.
    const reply = await target.transport.send({ method: 'POST', path, json: { ttl: ttlSeconds }, options });
    const id = decodeJson(reply, (json: { lease: string }) => percentEncode(json.lease));
    const lease = new Lease(id, { ...target, cluster: reply.cluster }, ttlSeconds * 1000, options);
    lease.#validUntil = reply.sentAt + lease.#ttlMs;
    void lease.#watchExpiry(closing);
    if (keepAlive) void lease.#keepRenewing();
    return lease;
  }

  /** It reads the clock, so it is also right after the event loop was blocked. */
  get held(): boolean {
    if (this.cluster !== this.#target.transport.cluster) this.abandon('its cluster was replaced');
    if (performance.now() >= this.#validUntil) this.abandon('no renewal has succeeded for one TTL');
    return !this.signal.aborted;
  }

  /** Aborted when the lease is lost or revoked. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /** Starts the TTL again. Fails with `lease_not_found` if the lease is lost. */
  renew(): Promise<void> {
    return this.#renew(this.#timeoutMs);
  }

  /** Stops renewing and ends the lease. If that fails, the lease ends within its TTL. */
  async revoke(): Promise<void> {
    this.#end('the lease was revoked');
    const request = this.#request('DELETE', { timeoutMs: this.#timeoutMs });
    this.#revocation ??= this.#target.transport.send({ ...request, writes: true, acceptedCode: 'lease_not_found' });
    try {
      await this.#revocation;
    } catch (error) {
      if (!hasCode(error, 'cluster_changed')) throw error;
    }
  }

  /** Like revoke(), but a failure is only logged, so that it does not hide the outcome of the block. */
  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await this.revoke();
    } catch (error) {
      if (!(error instanceof OuroError)) throw error;
      this.#warn(`is left to expire: ${error.code}`);
    }
  }

  /** @internal Marks the lease as lost, without a request to the cluster. */
  abandon(reason: string): void {
    if (this.signal.aborted) return;
    this.#end(`the lease is lost: ${reason}`);
    this.#warn(`is lost: ${reason}`);
  }

  #end(detail: string): void {
    this.#ended.abort(new NotAppliedError({ code: 'lease_not_found', detail }));
  }

  #warn(event: string): void {
    this.#target.transport.logger?.warn(`lease ${this.id} in bucket ${this.#target.bucket} ${event}`);
  }

  #request(method: Request['method'], options: CallOptions): Request {
    const path = `${bucketPath('leases', this.#target.bucket)}/${this.id}`;
    return { method, path, options, urgent: true, cluster: this.cluster };
  }

  async #renew(timeoutMs: number): Promise<void> {
    if (!this.held) throw this.signal.reason;
    try {
      const { sentAt } = await this.#target.transport.send(this.#request('PUT', { timeoutMs, signal: this.signal }));
      if (this.held) this.#validUntil = Math.max(this.#validUntil, sentAt + this.#ttlMs);
    } catch (error) {
      if (hasCode(error, 'lease_not_found')) this.abandon('the cluster has ended it');
      if (this.held) throw error;
    }
    this.signal.throwIfAborted();
  }

  /** Closing the client does not revoke the lease, because work that relies on it may still be running. */
  async #watchExpiry(closing: AbortSignal): Promise<void> {
    const signal = anySignal(this.signal, closing);
    while (this.held && !closing.aborted) await sleep(this.#validUntil - performance.now(), signal);
    if (closing.aborted) this.abandon('the client was closed');
  }

  async #keepRenewing(): Promise<void> {
    const intervalMs = this.#ttlMs / 4;
    // Short calls leave time for several nodes within the TTL.
    const timeoutMs = this.#target.transport.attemptTimeoutMs({ timeoutMs: Math.min(intervalMs, this.#timeoutMs) });
    while (this.held) {
      await sleep(this.#validUntil - this.#ttlMs + intervalMs - performance.now(), this.signal);
      // If the failures last, `signal` reports the loss.
      await this.#renew(timeoutMs).catch(() => sleep(RENEWAL_RETRY_MS, this.signal));
    }
  }
}
