import { expect, test, vi } from 'vitest';
import { Op, type Bucket } from '../src/index.js';
import {
  client,
  forward,
  hang,
  loseResponse,
  notApplied,
  problem,
  refuse,
  respond,
  scripted,
  times,
  unknownOutcome,
} from './support/helpers.js';

const sessionOf = (key?: string) => key?.split('.')[1];

test.each<[string, string, (bucket: Bucket, key: string) => Promise<unknown>]>([
  ['add', 'counter', (bucket, key) => bucket.add(key, 1)],
  ['add', 'strong', (bucket, key) => bucket.add(key, 1)],
  ['batch', 'counter', (bucket, key) => bucket.batch([Op.add(key, 1)])],
  ['transaction', 'strong', (bucket, key) => bucket.transact({ then: [Op.add(key, 1)] })],
  ['claim', 'strong', (bucket, key) => bucket.put(key, '1', { ifAbsent: true })],
])('after a lost response, the %s in a %s bucket applies once', async (name, kind, write) => {
  const proxy = await scripted([loseResponse]);
  await write(proxy.client.bucket(kind), `once/${name}`);
  expect(proxy.sent('ouro-retry')).toEqual([undefined, '1']);
  expect(await client.bucket(kind).getJson(`once/${name}`)).toBe(1);
});

test('a refusal does not hide a lost response, and the key settles the outcome', async () => {
  const proxy = await scripted([loseResponse, refuse(403, 'forbidden')]);
  const bucket = proxy.client.bucket('counter');
  const error = await bucket.add('settled', 1).catch((error) => error);
  expect(error).toMatchObject(unknownOutcome('forbidden'));
  expect(await bucket.add('settled', 1, { idempotencyKey: error.idempotencyKey })).toBe(1);
});

test.each([
  ["a proxy's 502", [respond(502, {}), refuse(403, 'forbidden')], unknownOutcome('forbidden')],
  ["a node's 503", [refuse(503, 'overloaded'), refuse(403, 'forbidden')], notApplied('forbidden')],
  ['a redirect', [respond(307, {}, { Location: '/elsewhere' })], notApplied('bad_response')],
  ['a malformed success', [respond(200, {})], unknownOutcome('bad_response')],
  [
    'a long Retry-After',
    [respond(429, problem(429, 'rate_limited'), { 'Retry-After': 99 })],
    notApplied('rate_limited'),
  ],
  [
    'a forgotten retry',
    [respond(502, {}), refuse(409, 'attempt_too_old', { birth: 5 })],
    unknownOutcome('attempt_too_old'),
  ],
])('a write reports what is known after %s', async (_, script, expected) => {
  const proxy = await scripted(script);
  await expect(proxy.client.bucket('counter').add('refused', 1)).rejects.toMatchObject(expected);
});

test('a session is reused until an attempt is indeterminate', async () => {
  const proxy = await scripted([forward, loseResponse]);
  for (let i = 0; i < 3; i++) await proxy.client.bucket('counter').add('sessions', 1);
  const [first, second, retry, third] = proxy.sent('idempotency-key');
  expect(first).toMatch(/^o1\.[\da-f]{16}\.\d{16}$/);
  expect([sessionOf(second), retry]).toEqual([sessionOf(first), second]);
  expect(sessionOf(third)).not.toBe(sessionOf(first));
});

test.each([-3600_000, 3600_000])("writes count once when the client's clock is off by %i ms", async (skew) => {
  const now = Date.now;
  vi.spyOn(Date, 'now').mockImplementation(() => now() + skew);
  const proxy = await scripted([]);
  const bucket = proxy.client.bucket('counter');
  expect([await bucket.add(`skew${skew}`, 1), await bucket.add(`skew${skew}`, 1)]).toEqual([1, 2]);
  expect(proxy.requests.length).toBeLessThanOrEqual(3);
  expect(Math.abs(Number(proxy.sent('idempotency-key').at(-1)?.split('.')[2]) / 1000 - now())).toBeLessThan(60_000);
});

test('a batch repeats only the operations that failed', async () => {
  const proxy = await scripted([respond(200, { results: [{ status: 201 }, problem(503, 'quorum_not_met')] })]);
  const bucket = proxy.client.bucket('lww');
  await bucket.batch([Op.put('partial/a', ''), Op.put('partial/b', '')]);
  expect(await bucket.scan({ prefix: 'partial/' }).toArray()).toMatchObject([{ key: 'partial/b' }]);
});

test('a failed batch tells unknown writes from reads and unsent writes', async () => {
  const proxy = await scripted([respond(502, {}), refuse(403, 'forbidden')]);
  const results = await proxy.client.bucket('lww').batch([Op.put('a', ''), Op.get('b'), Op.delete('a')]);
  expect(results).toMatchObject([unknownOutcome('forbidden'), notApplied('forbidden'), notApplied('forbidden')]);
});

test.each([
  ['overloaded', 1],
  ['no_leader', 2],
])('a retry after %s makes %i connections in all', async (code, count) => {
  const proxy = await scripted([refuse(503, code)]);
  for (let i = 0; i < 3; i++) await proxy.client.bucket('lww').get('k');
  expect(new Set(proxy.requests.map(({ socket }) => socket)).size).toBe(count);
});

test('a body that stalls times out', async () => {
  const proxy = await scripted(times(2, () => (_, response) => response.write('half')));
  await expect(proxy.client.bucket('lww').get('k', { timeoutMs: 1000 })).rejects.toMatchObject(notApplied('timeout'));
});

test('of aborted writes, only one that was sent has an unknown outcome', async () => {
  const warning = vi.spyOn(process, 'emitWarning');
  const proxy = await scripted([hang], { maxConnections: 1 });
  const bucket = proxy.client.bucket('lww');
  const controller = new AbortController();
  const writes = times(20, () => bucket.put('aborted', '', { signal: controller.signal }).catch((error) => error));
  await expect.poll(() => proxy.requests.length).toBe(1);
  await expect(bucket.put('aborted', '', { timeoutMs: 20 })).rejects.toMatchObject(notApplied('queue_timeout'));
  controller.abort();
  expect(await Promise.all(writes)).toMatchObject([
    unknownOutcome('aborted'),
    ...times(19, () => notApplied('aborted')),
  ]);
  expect((await bucket.get('aborted')).value).toBeUndefined();
  expect(warning).not.toHaveBeenCalled();
});

test('a failing token function does not hide a lost response, and the log has no secrets', async () => {
  const log = vi.fn();
  const token = vi.fn().mockResolvedValueOnce('secret').mockRejectedValue(new Error('secret'));
  const proxy = await scripted([respond(502, {})], { token, logger: { debug: log, warn: log } });
  await expect(proxy.client.bucket('lww').put('secret', 'secret')).rejects.toMatchObject(
    unknownOutcome('token_unavailable'),
  );
  expect(log.mock.calls.join()).toContain('bad_response');
  expect(log.mock.calls.join()).not.toContain('secret');
});

test('each warning of a node is logged once as text, and a logger that throws fails no request', async () => {
  const warn = vi.fn(() => {
    throw new Error('strict');
  });
  const headers = ['a%1B%25', 'a%1B%25', '%FF', ['b', 'c'], ...Array.from({ length: 110 }, (_, index) => `${index}`)];
  const responses = headers.map((header) => respond(201, {}, { ETag: '"1"', 'Ouro-Warning': header }));
  const proxy = await scripted(responses, { logger: { warn } });
  for (const index of headers.keys()) await proxy.client.bucket('lww').put(`warned/${index}`, 'v');
  expect(warn.mock.calls.slice(0, 3)).toEqual([['a?%'], ['%FF'], ['b, c']]);
  expect(warn.mock.calls.slice(100)).toEqual([['further warnings are not shown']]);
});
