import { expect, test } from 'vitest';
import { Compare } from '../src/index.js';
import { client, loseResponse, notApplied, refuse, scripted } from './support/helpers.js';

const bucket = client.bucket('strong');

test('a unique index rejects a duplicate, and is not created over one', async () => {
  const options = { unique: true, prefix: 'user/' };
  for (const email of ['a', 'b']) await bucket.putJson(`user/${email}`, { email, city: 'Faro' });
  expect(await bucket.createIndex('email', ['email'], options)).toMatchObject({ ...options, state: 'ready' });
  await expect(bucket.putJson('user/c', { email: 'a' })).rejects.toMatchObject(notApplied('unique_violation'));
  await expect(bucket.createIndex('city', ['city'], options)).rejects.toMatchObject(notApplied('index_failed'));
  expect((await bucket.getIndex('city')).duplicates).toHaveLength(2);
  const { items, stopped } = await bucket.updateWhere('email', {}, { email: 'z' }, { limit: 2 });
  expect([items.length, stopped?.code]).toEqual([1, 'unique_violation']);
});

test('an update by query is retried after a refusal, but not after a lost response', async () => {
  await bucket.createIndex('queue', ['state'], { prefix: 'task/' });
  for (const key of ['task/1', 'task/2']) await bucket.putJson(key, { state: 'new' });
  const proxy = await scripted([refuse(503, 'overloaded'), loseResponse]);
  const claim = proxy.client.bucket('strong').updateWhere('queue', { state: 'new' }, { state: 'running' });
  await expect(claim).rejects.toMatchObject({ name: 'OutcomeUnknownError' });
  const compare = ['task/1', 'task/2'].map((key) => Compare.where(key, { state: 'running' }));
  expect((await bucket.transact({ compare })).compared).toEqual([true, false]);
  expect(await bucket.deleteWhere('queue', { state: 'new' })).toMatchObject({ items: [{ key: 'task/2' }] });
  expect(await bucket.count('queue', {}, { snapshot: true })).toBe(1);
});
