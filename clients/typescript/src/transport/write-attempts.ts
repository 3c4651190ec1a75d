import type { Failure } from './retry.js';
import { newSession, type Session, type SessionPool } from './session-pool.js';

/** The idempotency key of one write, through all its attempts. */
export class WriteAttempts {
  #source: Session | string;
  /** The next attempt is sent with Ouro-Retry. */
  isRetry: boolean;
  /** An attempt may have been applied, or may still be. */
  indeterminate: boolean;

  /** A string is the caller's key. It may have been sent before, so it is never replaced. */
  constructor(source: Session | string) {
    this.#source = source;
    this.isRetry = this.indeterminate = typeof source === 'string';
  }

  get key(): string {
    return typeof this.#source === 'string' ? this.#source : `o1.${this.#source.id}.${this.#source.birth}`;
  }

  /** The key stays after a definite failure too, because a proxy may have sent the attempt twice. */
  fail(indeterminate: boolean): void {
    this.isRetry = true;
    this.indeterminate ||= indeterminate;
  }

  /** Records a failed attempt. Returns true if the write continues at once under a new key. */
  failOrRenew({ indeterminate, birth = 0 }: Failure): boolean {
    this.fail(indeterminate);
    if (this.indeterminate || !Number.isSafeInteger(birth) || birth <= 0) return false;
    this.#source = newSession(birth);
    this.isRetry = false;
    return true;
  }

  /** Ends the write. Its session is abandoned if an attempt was indeterminate. */
  release(pool: SessionPool): void {
    if (!this.indeterminate && typeof this.#source !== 'string') pool.release(this.#source);
  }
}
