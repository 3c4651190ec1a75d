import { readProperties } from '../admin/buckets.js';
import type { Target } from '../data/target.js';
import { NotAppliedError, OuroError } from '../errors.js';

const TIMEOUT_MS = 2000;
const RECHECK_INTERVAL_MS = 1000;

/** Finds out whether a bucket is strong, before an operation that needs it fails. */
export class StrongBucketCheck {
  readonly #target: Target;
  #isOtherKind = false;
  #running: Promise<void> | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(target: Target) {
    this.#target = target;
  }

  /** Present if the latest check found another kind, and the client has not seen the bucket strong since. */
  get error(): OuroError | undefined {
    if (!this.#isOtherKind || this.#isStrong) return undefined;
    const detail = `sessions need a strong bucket, and ${this.#target.bucket} is not one: use conflict=strong`;
    return new NotAppliedError({ code: 'cas_needs_strong', detail });
  }

  /** Sends one request at a time, and none once the bucket is known to be strong. */
  async refresh(): Promise<void> {
    if (!this.#isStrong) await (this.#running ??= this.#read().finally(() => (this.#running = undefined)));
  }

  get #isStrong(): boolean {
    return this.#target.transport.cluster.strongBuckets.has(this.#target.bucket);
  }

  async #read(): Promise<void> {
    const { transport, bucket } = this.#target;
    const { closing } = transport;
    clearTimeout(this.#timer);
    try {
      this.#isOtherKind = (await readProperties(transport, bucket, { timeoutMs: TIMEOUT_MS })).conflict !== 'strong';
    } catch (error) {
      if (!(error instanceof OuroError)) throw error;
      transport.logger?.warn(`cannot check whether bucket ${bucket} is strong: ${error.code}`);
    }
    // A request cannot wait for a check, so a negative result is kept current.
    if (!this.#isOtherKind) return;
    this.#timer = setTimeout(() => {
      if (!closing.aborted) void this.refresh();
    }, RECHECK_INTERVAL_MS).unref();
  }
}
