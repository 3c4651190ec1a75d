// These replace the global timers in undici. It waits for one before it reuses a socket, so requests would hang under
// the fake timers of an application's tests.
import timers from 'node:timers';

export const { setImmediate, clearImmediate, setTimeout, clearTimeout } = timers;
