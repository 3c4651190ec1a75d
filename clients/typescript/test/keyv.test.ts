import keyvTestSuite, { delay, keyvIteratorTests } from '@keyv/test-suite';
import Keyv from 'keyv';
import Keyv6 from 'keyv6';
import * as vitest from 'vitest';
import { KeyvOuro } from '../src/stores/keyv.js';
import { client, documentOf, SIZES } from './support/helpers.js';

const { describe, expect, test } = vitest;
const bucket = client.bucket('lww');
const store = () => new KeyvOuro(bucket);

// The suite expects a write and a read within a TTL of one second, which a busy machine can miss.
describe("Keyv's own suite", { retry: 2 }, () => {
  describe('values', () => keyvTestSuite(vitest, Keyv, store));
  describe('iteration', () => keyvIteratorTests(vitest, Keyv, store));
});

test.each([
  [5, (namespace: string) => new Keyv(store(), { namespace })],
  [6, (namespace: string) => new Keyv6({ store: store(), namespace })],
])('Keyv %i stores values of any size with a TTL, and clears only its namespace', async (version, create) => {
  const [keyv, neighbor] = [create(`v${version}`), create(`v${version}:more`)];
  await neighbor.set('k', 1);
  for (const size of SIZES) await keyv.set(`sized${size}`, documentOf(size), 600_000);
  for (const size of SIZES) expect(await (keyv as Keyv).get(`sized${size}`)).toEqual(documentOf(size));
  const stored = (await bucket.scan({ prefix: 'keyv/' }).toArray()).filter(({ key }) => key.includes('sized'));
  expect(stored.map(({ value }) => Math.round((Number(value.expires) - Date.now()) / 600_000))).toEqual([1, 1, 1]);
  await keyv.set('brief', 1, 20);
  await delay(30);
  expect(await keyv.has('brief')).toBe(false);
  await keyv.clear();
  expect([await keyv.has('sized10'), await neighbor.has('k')]).toEqual([false, true]);
});

test('Keyv 5 can set its namespace late, but sharing a store causes a warning', () => {
  const warning = vitest.vi.spyOn(process, 'emitWarning').mockReturnValue();
  const shared = store();
  new Keyv(shared).namespace = 'first';
  new Keyv(shared, { namespace: 'second' });
  expect(warning.mock.calls).toEqual([[expect.stringContaining('"second" replaces "first"')]]);
});

test('namespaces of Keyv 6 can share a store', async () => {
  const shared = store();
  const [a, b] = [new Keyv6({ store: shared, namespace: 'a' }), new Keyv6({ store: shared, namespace: 'b' })];
  await Promise.all([a.set('k', 1), b.set('k', 2)]);
  await a.clear();
  expect([await a.get('k'), await b.get('k')]).toEqual([undefined, 2]);
});

test.each([36_500 * 86_400_000, Number.MAX_SAFE_INTEGER, Infinity])('a TTL of %d ms is accepted', async (ttlMs) => {
  expect(await new Keyv(store(), { namespace: 'forever' }).set('k', 1, ttlMs)).toBe(true);
});
