import type { Bucket } from '../bucket.js';
import { CALL_OPTIONS, type CallOptions } from '../data/options.js';
import type { Fence, Target } from '../data/target.js';
import { errorOf } from '../errors.js';
import { decodeJson, required } from '../transport/reply.js';
import { bucketPath } from '../transport/request.js';
import { checkNotEmpty, checkOptions, checkRange } from '../util/checks.js';
import { anySignal, waitFor } from '../util/signals.js';
import { Lease } from './lease.js';

/** Bounds the time that it takes to notice a node that hangs. */
const REQUEST_WAIT_SECONDS_MAX = 5;
/** How long leaving the queue can delay an aborted call. */
const ABORTED_WAIT_MS = 1000;

export interface LockOptions extends CallOptions {
  /** How long the lock outlives a holder that has crashed. Default: 10. */
  ttlSeconds?: number;
  /** How long to queue before failing with `lock_held`, rounded to whole seconds. Default: no limit. */
  waitMs?: number;
}

/** Returns the token. Repeating the request with the same lease keeps the place in the queue. */
async function queue({ transport, bucket }: Target, name: string, lease: Lease, options: LockOptions): Promise<string> {
  const end = performance.now() + (options.waitMs ?? Infinity);
  let indeterminate = false;
  for (;;) {
    const wait = Math.ceil(Math.min(Math.max(end - performance.now(), 0) / 1000, REQUEST_WAIT_SECONDS_MAX));
    const reply = await transport.send({
      method: 'POST',
      path: `${bucketPath('locks', bucket)}/`,
      query: { key: name },
      json: { lease: lease.id, wait },
      writes: true,
      sentBefore: indeterminate,
      holdMs: wait * 1000,
      longPoll: wait > 0,
      cluster: lease.cluster,
      options,
    });
    if (reply.afterIndeterminate) indeterminate = true;
    if (!lease.held) throw errorOf(lease.signal.reason, indeterminate);
    if (reply.status === 200) return decodeJson(reply, (json: { token: string }) => required(json.token));
    if (end - performance.now() < 500) {
      throw errorOf({ code: 'lock_held', detail: `the lock is still held after ${options.waitMs} ms` }, indeterminate);
    }
  }
}

/** A lock that is held under a lease of its own, which is renewed in the background. */
export class Lock<T = unknown> implements AsyncDisposable {
  readonly #lease: Lease;

  private constructor(
    lease: Lease,
    /** Rises with every holder, and compares as text. */
    readonly token: string,
    /** The lock's bucket. Its writes fail with `fenced` unless the lock is held when they apply. */
    readonly fenced: Bucket<T>,
  ) {
    this.#lease = lease;
  }

  /** @internal */
  static async acquire<T>(
    target: Target,
    name: string,
    options: LockOptions,
    fencedBucket: (fence: Fence) => Bucket<T>,
  ): Promise<Lock<T>> {
    checkOptions(options, [...CALL_OPTIONS, 'ttlSeconds', 'waitMs']);
    checkNotEmpty("the lock's name", name);
    const { waitMs = Infinity, ...leaseOptions } = options;
    checkRange('waitMs', waitMs, 0);
    const signal = anySignal(options.signal, target.transport.closing);
    const lease = await Lease.grant(target, leaseOptions);
    try {
      const token = await queue(target, name, lease, { ...options, signal });
      const onRejected = () => lease.abandon('a write was fenced');
      return new Lock(lease, token, fencedBucket({ lock: name, token, cluster: lease.cluster, onRejected }));
    } catch (error) {
      await waitFor(lease[Symbol.asyncDispose](), signal.aborted ? ABORTED_WAIT_MS : Infinity);
      throw error;
    }
  }

  /** The id of its lease. Keys that are written with it end with the lock. */
  get lease(): string {
    return this.#lease.id;
  }

  /** False for good once the lease is revoked, a write is fenced, or no renewal has succeeded for one TTL. */
  get held(): boolean {
    return this.#lease.held;
  }

  /** Aborted when the lock is lost or released. */
  get signal(): AbortSignal {
    return this.#lease.signal;
  }

  /** If this fails, the lock ends within its TTL. */
  release(): Promise<void> {
    return this.#lease.revoke();
  }

  /** Like release(), but a failure is only logged. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#lease[Symbol.asyncDispose]();
  }
}
