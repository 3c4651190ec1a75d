// Waiting with AbortSignals. AbortSignal.any() is not used, because in Node.js 20 it leaks with a long-lived signal.

const TIMER_MS_MAX = 2 ** 31 - 1;

// Each signal gets one listener, because Node.js warns about more than ten.
const subscribers = new WeakMap<AbortSignal, Set<() => void>>();

function subscribersOf(signal: AbortSignal): Set<() => void> {
  const callbacks = subscribers.get(signal) ?? new Set();
  if (!subscribers.has(signal)) {
    subscribers.set(signal, callbacks);
    signal.addEventListener('abort', () => callbacks.forEach((callback) => callback()), { once: true });
  }
  return callbacks;
}

/** Calls `callback` when `signal` is aborted, until the returned function is called. */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  const callbacks = subscribersOf(signal).add(callback);
  return () => callbacks.delete(callback);
}

/** Runs `task` with a controller that is also aborted when one of `signals` is. */
export async function withLinkedAbort<T>(
  signals: readonly (AbortSignal | undefined)[],
  task: (controller: AbortController) => Promise<T>,
): Promise<T> {
  const controller = new AbortController();
  const sources = signals.filter((signal) => signal !== undefined);
  const propagate = () => {
    const aborted = sources.find((signal) => signal.aborted);
    if (aborted) controller.abort(aborted.reason);
  };
  propagate();
  for (const signal of sources) subscribersOf(signal).add(propagate);
  try {
    return await task(controller);
  } finally {
    for (const signal of sources) subscribersOf(signal).delete(propagate);
  }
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
