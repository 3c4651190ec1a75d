import { expect, test } from 'vitest';
import { SeedLookups } from '../src/transport/seed-lookups.js';

test('after a caller has given up on a lookup, the next one leaves time for its request', () => {
  const lookups = new SeedLookups();
  lookups.reportAbort(50);
  expect(lookups.timeoutMs(5000)).toBe(1000);
  lookups.reportAbort(500);
  expect(lookups.timeoutMs(5000)).toBe(250);
});
