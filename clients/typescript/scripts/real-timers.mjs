// These replace the global timers in undici. It waits for one before it reuses a socket, so requests would hang under
// the fake timers of an application's tests.
import timers from 'node:timers';
import promises from 'node:timers/promises';

export const { setTimeout, clearTimeout } = timers;

/**
 * Fake timers that were installed before this module also replace those of node:timers, but not scheduler.yield().
 * @param {() => void} callback
 */
export function setImmediate(callback) {
  const immediate = { cleared: false };
  void (promises.scheduler?.yield() ?? promises.setImmediate()).then(() => immediate.cleared || callback());
  return immediate;
}

/** @param {{ cleared: boolean } | null} immediate */
export function clearImmediate(immediate) {
  if (immediate) immediate.cleared = true;
}
