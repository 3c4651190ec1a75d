import { once } from 'node:events';
import { expect, test } from 'vitest';
import { Client, Compare, Op } from '../src/node/index.js';
import { client, documentOf, forward, hang, nodes, notApplied, scripted, SIZES, times } from './support/helpers.js';

const bucket = client.bucket('strong');

test.each(SIZES)('a transaction on a value of %i bytes runs one branch', async (size) => {
  const key = `txn/${size}`;
  await bucket.putJson(key, { ...documentOf(size), stock: 1 });
  const entry = await bucket.get(key);
  const sale = {
    compare: [
      Compare.exists(key),
      Compare.etag(key, '==', entry.etag!),
      Compare.value(key, '==', entry.text()!),
      Compare.fieldNumber(key, 'stock', '>=', 1),
      Compare.fieldValue(key, 'sold', '!=', true),
      Compare.fieldExists(key, 'sold', false),
      Compare.number(`${key}/log`, '==', 0n),
    ],
    then: [Op.add(key, -1, { field: 'stock' }), Op.patch(key, { sold: true }), Op.append(`${key}/log`, '1')],
    else: [Op.get(key)],
  };
  const first = await bucket.transact(sale);
  expect([first.succeeded, first.results[0]?.text()]).toEqual([true, '0']);
  const second = await bucket.transact(sale);
  expect(second.compared).toEqual([true, ...times(6, () => false)]);
  expect(second.results[0]?.json()).toEqual({ ...documentOf(size), stock: 0, sold: true });
});

test('a transaction reads, compares and deletes a range', async () => {
  const range = { start: 'job/', end: 'job0' };
  const { results } = await bucket.transact({ then: [Op.put('job/1', 'a'), Op.getRange(range)] });
  expect(results[1]?.items.map(({ key, value }) => [key, value.text()])).toEqual([['job/1', 'a']]);
  const compare = [
    Compare.rangeExists(range),
    Compare.rangeCount(range, '==', 1),
    Compare.rangeEtag(range, '==', results[1]!.etag!),
  ];
  expect((await bucket.transact({ compare, then: [Op.deleteRange(range)] })).results[0]?.count).toBe(1);
});

test('a lock admits one holder at a time, and is released when the task throws', async () => {
  await expect(bucket.withLock('turns', () => Promise.reject(new Error('mine')), { ttlSeconds: 600 })).rejects.toThrow(
    'mine',
  );
  await Promise.all(
    times(3, () =>
      bucket.withLock('turns', async ({ fenced }) => {
        await fenced.put('turns', `${(await fenced.get('turns')).text() ?? ''}x`);
      }),
    ),
  );
  expect((await bucket.get('turns')).text()).toBe('xxx');
});

test('a waiter that gives up or is aborted leaves the queue', async () => {
  await using lock = await bucket.lock('busy', { ttlSeconds: 600 });
  const state = async () => (await fetch(`${nodes[0]}/v1/locks/strong/busy`)).json();
  for (const waitMs of [0, 1000]) {
    await expect(bucket.lock('busy', { waitMs, ttlSeconds: 600 })).rejects.toMatchObject(notApplied('lock_held'));
  }
  const controller = new AbortController();
  const waiter = bucket.lock('busy', { signal: controller.signal, ttlSeconds: 600 });
  await expect.poll(state).toMatchObject({ waiters: 1 });
  controller.abort();
  await expect(waiter).rejects.toMatchObject({ code: 'aborted' });
  await expect.poll(state).toMatchObject({ token: lock.token, waiters: 0 });
});

test('the writes of a lost lock are fenced', async () => {
  await using lock = await bucket.lock('lost', { ttlSeconds: 600 });
  await fetch(`${nodes[0]}/v1/leases/strong/${lock.lease}`, { method: 'DELETE' });
  await expect(lock.fenced.put('k', 'v')).rejects.toMatchObject(notApplied('fenced'));
  expect([lock.signal.aborted, lock.held]).toEqual([true, false]);
  await expect(lock.fenced.transact({ then: [Op.put('k', 'v')] })).rejects.toMatchObject(notApplied('fenced'));
  await expect(lock.fenced.batch([])).rejects.toThrow('cannot be fenced');
});

test('a key ends with its lease', async () => {
  const lease = await bucket.lease({ ttlSeconds: 600, keepAlive: false });
  await bucket.put('leased', 'v', { lease: lease.id });
  await lease.renew();
  await lease.revoke();
  expect((await bucket.get('leased')).value).toBeUndefined();
  await expect(lease.renew()).rejects.toMatchObject(notApplied('lease_not_found'));
});

test('a lease signals its loss when renewals get no response', async () => {
  const proxy = await scripted([forward, ...times(50, () => hang)]);
  const lease = await proxy.client.bucket('strong').lease({ ttlSeconds: 2 });
  if (!lease.signal.aborted) await once(lease.signal, 'abort');
  expect(lease.signal.reason.message).toContain('no renewal has succeeded');
});

test('closing a client ends its lock waits, and leaves its locks to expire', async () => {
  const own = new Client(nodes);
  const acquire = (name: string) => own.bucket('strong').lock(name, { ttlSeconds: 600 });
  const state = async () => (await fetch(`${nodes[0]}/v1/locks/strong/closed`)).json();
  const lock = await acquire('closed');
  const waiter = acquire('closed');
  await expect.poll(state).toMatchObject({ waiters: 1 });
  own.close();
  await expect(waiter).rejects.toMatchObject({ code: 'aborted' });
  expect(lock.signal.reason.message).toContain('the client was closed');
  await expect.poll(state).toMatchObject({ token: lock.token, waiters: 0 });
  await using later = await acquire('reopened');
  expect(later.held).toBe(true);
});

test('decimals are added and compared exactly', async () => {
  expect(await bucket.addDecimal('price', '0.1', { field: 'net' })).toBe('0.1');
  const raise = {
    compare: [Compare.decimal('price', '<', '0.11', 'net')],
    then: [Op.addDecimal('price', '0.2', { field: 'net' })],
  };
  await bucket.transact(raise);
  await bucket.transact(raise);
  expect(await bucket.getJson('price')).toEqual({ net: 0.3 });
});
