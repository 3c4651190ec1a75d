import { expect, test } from 'vitest';
import { Client, Op, type Bucket } from '../src/index.js';
import { scripted } from './support/helpers.js';

test.each<[string, (bucket: Bucket) => unknown]>([
  ['putJson stores other values', (bucket) => bucket.put('k', {} as never)],
  ['must not be empty', (bucket) => bucket.delete('')],
  ['unpaired surrogate', (bucket) => bucket.get('\ud83d')],
  ['unknown option "ttl"', (bucket) => bucket.put('k', 'v', { ttl: 5 } as never)],
  ['exact integer', (bucket) => bucket.put('k', 'v', { ttlSeconds: 0.5 })],
  ['use ifAbsent', (bucket) => bucket.put('k', 'v', { ifMatch: undefined })],
  ['control characters', (bucket) => bucket.put('k', 'v', { meta: { a: 'b\r\nc: d' } })],
  ['NaN cannot be encoded', (bucket) => bucket.putJson('k', { a: NaN })],
  ['undefined cannot be encoded', (bucket) => bucket.putJson('k', undefined)],
  ['"user" is undefined', (bucket) => bucket.count('i', { user: undefined as never })],
  ['not the name of an index', (bucket) => bucket.dropIndex('..')],
  ['[member] for one', (bucket) => bucket.addMembers('k', 'abc' as never)],
  ['timeoutMs must be', (bucket) => bucket.get('k', { timeoutMs: 0 })],
  ['unknown option "otherwise"', (bucket) => bucket.transact({ otherwise: [] } as never)],
  ['not undefined', () => Op.deleteRange({ prefix: undefined })],
  ['use a Compare', () => Op.put('k', 'v', { ifAbsent: true } as never)],
  ['need Node.js', () => new Client('db1', { caFile: 'ca.crt' })],
  ['cannot contain credentials', () => new Client('http://a:b@db1')],
  ['invalid node', () => new Client('db1:7070/v1')],
  ['at least one node', () => new Client([])],
])('a call fails with "%s" before anything is sent', async (message, call) => {
  const { client, requests } = await scripted([]);
  await expect(async () => call(client.bucket('siblings'))).rejects.toThrow(message);
  expect(requests).toEqual([]);
});

test.each([
  ['db1', '', 'http://db1:7070'],
  ['db1:80', 'secret', 'https://db1:80'],
  ['[::1]', 'secret', 'http://[::1]:7070'],
  ['https://db1/', '', 'https://db1'],
])('the address %s with the token "%s" means %s', (address, token, url) => {
  expect(new Client(address, { token }).nodes).toEqual([url]);
});
