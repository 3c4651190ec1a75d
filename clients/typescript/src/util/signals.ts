// Waiting with AbortSignals.

const TIMER_MS_MAX = 2 ** 31 - 1;

// Each signal gets one listener: thousands of calls may share one, and Node.js needs quadratic time to add many.
const subscribers = new WeakMap<AbortSignal, Set<() => void>>();

function notifySubscribers(this: AbortSignal): void {
  subscribers.get(this)?.forEach((callback) => callback());
}

/** Calls `callback` when `signal` is aborted, until the returned function is called. */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  const callbacks = subscribers.get(signal) ?? new Set();
  subscribers.set(signal, callbacks.add(callback));
  if (callbacks.size === 1) signal.addEventListener('abort', notifySubscribers);
  return () => {
    // With a listener, a signal of AbortSignal.any() would live as long as its sources.
    if (callbacks.delete(callback) && callbacks.size === 0) signal.removeEventListener('abort', notifySubscribers);
  };
}

/** A signal that is aborted when one of `signals` is. */
export function anySignal(...signals: (AbortSignal | undefined)[]): AbortSignal {
  return AbortSignal.any(signals.filter((signal) => signal !== undefined));
}

/** Settles like `promise`, or resolves to undefined after `ms` (24 days at most) or when `signal` is aborted. */
export async function waitFor<T>(promise: Promise<T>, ms: number, signal?: AbortSignal): Promise<T | undefined> {
  let stop!: () => void;
  const stopped = new Promise<undefined>((resolve) => (stop = () => resolve(undefined)));
  const timer = setTimeout(stop, Math.min(Math.max(ms, 0), TIMER_MS_MAX));
  const unsubscribe = signal && onAbort(signal, stop);
  if (signal?.aborted) stop();
  try {
    return await Promise.race([promise, stopped]);
  } finally {
    clearTimeout(timer);
    unsubscribe?.();
  }
}

/** Ends early, without an error, when `signal` is aborted. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return waitFor(new Promise<void>(() => {}), ms, signal);
}
