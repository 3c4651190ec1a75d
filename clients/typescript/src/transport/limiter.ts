import { waitFor } from '../util/signals.js';

/** A semaphore that serves its waiters in order of arrival. Each waits only until its deadline. */
export class Limiter {
  #free: number;
  readonly #waiters = new Set<() => void>();

  constructor(capacity: number) {
    this.#free = capacity;
  }

  /** False if the deadline passes or the signal is aborted first. After true, call release(). */
  async acquire(deadline: number, signal?: AbortSignal): Promise<boolean> {
    if (this.#free > 0) {
      this.#free--;
      return true;
    }
    let grant!: () => void;
    const granted = new Promise<void>((resolve) => this.#waiters.add((grant = resolve)));
    await waitFor(granted, deadline - performance.now(), signal);
    const stillQueued = this.#waiters.delete(grant);
    return !stillQueued;
  }

  release(): void {
    const [next] = this.#waiters;
    if (next) {
      this.#waiters.delete(next);
      next();
    } else {
      this.#free++;
    }
  }
}
