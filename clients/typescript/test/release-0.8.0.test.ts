// A program written against release 0.8.0. A change that breaks it breaks users' programs too, and needs an upgrade
// step in the changelog. It names every export, and uses no helper that could change.

import { promisify } from 'node:util';
import { afterAll, expect, inject, test, vi } from 'vitest';
import * as ouro from '../src/node/index.js';
import { OuroStore, type OuroStoreOptions } from '../src/stores/express-session.js';
import { KeyvOuro } from '../src/stores/keyv.js';

const { Client, Compare, Op } = ouro;
const logger: ouro.Logger = { warn: () => {}, debug: () => {} };
const options: ouro.ClientOptions = {
  discover: true,
  routing: true,
  timeoutMs: 90_000,
  attemptTimeoutMs: 30_000,
  maxConnections: 4,
  logger,
};
// The shared nodes have neither TLS nor regions, so these are checked by their types.
export const otherOptions: ouro.ClientOptions[] = [
  { token: 'secret', region: 'eu' },
  { token: async () => 'secret' },
  { tokenFile: 'token', caFile: 'ca.crt', certFile: 'ann.crt', keyFile: 'ann.key' },
];
const client = new Client(inject('nodes'), options);
afterAll(() => client.close());

const create = (name: string, properties: ouro.BucketProperties) =>
  client.createBucket(`released-${name}`, properties);
const strongBucket = () => create('strong', { conflict: 'strong', shards: 1, watch: true });
const auditing: ouro.BucketProperties = { conflict: 'strong', shards: 2, history: 3600, history_mib: 64 };
const auditedBucket = () => client.createBucket<number>('released-audited', { ...auditing, old_values: true });

test('values and siblings', async () => {
  const bucket: ouro.Bucket<string[]> = client.bucket<string[]>('released-values');
  const call: ouro.CallOptions = { timeoutMs: 90_000, signal: new AbortController().signal };
  const consistency: ouro.Consistency = 'all';
  const read: ouro.ReadOptions = { ...call, consistency };
  const write: ouro.WriteOptions = { contentType: 'a/b', meta: { by: 'ann' }, ttlSeconds: 3600, durability: 'os' };
  const data: ouro.Data = new Uint8Array([104, 105]);
  const written: ouro.Written = await bucket.put('k', data, { ...write, ...read, idempotencyKey: 'once' });
  const entry: ouro.Entry = await bucket.get('k', read);
  expect([entry instanceof ouro.Entry, entry.value instanceof ouro.Value]).toEqual([true, true]);
  expect([entry.text(), entry.etag, ...entry.value!.bytes]).toEqual(['hi', written.etag, 104, 105]);
  expect(entry.value).toMatchObject({ contentType: 'a/b', meta: { by: 'ann' }, expires: expect.any(Date) });

  for (const item of ['milk', 'rice']) await bucket.putJson('k', [item], { context: written.context });
  await expect(bucket.getJson('k')).rejects.toMatchObject({ code: 'siblings' });
  const update: ouro.UpdateOptions = { consistency };
  await bucket.updateJson('k', ({ values }) => values.flatMap((value) => value.json()).sort(), update);
  const keep: ouro.Change<ouro.Data> = ouro.KEEP;
  await bucket.update('k', () => keep);
  expect(await bucket.getJson('k')).toEqual(['milk', 'rice']);
  await bucket.update('k', () => ouro.DELETE, update);
  const deleted: ouro.Deleted = await bucket.delete('k');
  expect(deleted).toMatchObject({ existed: false, mayReturn: false });
});

test('documents, counters and sets', async () => {
  const documents = await create('documents', { type: 'document' });
  await documents.patch('k', { a: 2n ** 60n });
  await documents.patch('k', '{"b":2}', { ttlSeconds: 3600, renew: true });
  const exact: ouro.JsonOptions = { bigint: true };
  expect(await documents.getJson('k', exact)).toEqual({ a: 2n ** 60n, b: 2 });
  const counters = await create('counters', { type: 'counter' });
  expect([await counters.add('a', 2), await counters.add('b', 2n)]).toEqual([2, 2n]);
  const sets = await create('sets', { type: 'set' });
  await sets.addMembers('k', ['a', 'b']);
  await sets.removeMembers('k', ['a']);
  expect([await sets.hasMember('k', 'a'), await sets.members('k').toArray()]).toEqual([false, ['b']]);
});

test('batches and scans', async () => {
  const bucket = client.bucket('released-scans');
  const results = await bucket.batch([Op.put('a', '1'), Op.putJson('b', 2), Op.put('c', '3'), Op.get('d')]);
  expect(results.map((result) => result.status)).toEqual([201, 201, 201, 404]);
  const paging: ouro.PageOptions = { limit: 2, pageSize: 1 };
  const scan: ouro.ScanOptions = { start: 'a', end: 'z', values: true };
  const first: ouro.Pages<ouro.Item> = bucket.scan({ ...scan, ...paging });
  const texts = [];
  for await (const item of first) texts.push(item.value.text());
  expect([texts, first.missed]).toEqual([['1', '2'], undefined]);
  const rest = await bucket.scan({ ...scan, cursor: first.cursor }).toArray();
  expect(rest).toMatchObject([{ key: 'c', size: 1, siblings: 1 }]);
});

test('indexes, queries and updates by query', async () => {
  const bucket = await strongBucket();
  for (const [age, name] of ['Ann', 'Bob'].entries()) await bucket.putJson(`u/${name}`, { name, age });
  const definition: ouro.IndexOptions = { ignoreCase: ['name'], unique: true, prefix: 'u/' };
  const index: ouro.Index = await bucket.createIndex('names', ['name'], { ...definition, waitMs: 90_000 });
  expect(index).toMatchObject({ ...definition, state: 'ready', percent: 100, waitingFor: [] });
  expect(await bucket.listIndexes()).toMatchObject([{ name: (await bucket.getIndex('names')).name }]);

  const lowest: ouro.Scalar = 0;
  const operators: ouro.Operators = { gte: lowest, lt: 9 };
  const age: ouro.Condition = operators;
  const where: ouro.Where = { age };
  const count: ouro.CountOptions = { prefix: 'u/', snapshot: true };
  const query = { ...count, reverse: true, fields: ['age'] } satisfies ouro.QueryOptions;
  const matches: ouro.Match<unknown>[] = await bucket.query('names', where, query).toArray();
  expect(matches).toMatchObject([{ key: 'u/Bob', document: { age: 1 }, siblings: 1 }, { key: 'u/Ann' }]);
  expect(await bucket.count(null, where, count)).toBe(2);
  const wanted: ouro.AggregateOptions = { sum: 'age', min: 'age', max: 'age', groupBy: 'age' };
  const aggregate: ouro.Aggregate = await bucket.aggregate('names', where, wanted);
  const totals: ouro.Totals = aggregate;
  expect(totals).toMatchObject({ count: 2, sum: 1, exactSum: '1', min: 0, max: 1 });
  expect(aggregate.groups.map((group) => group.value)).toEqual([0, 1]);

  const last: ouro.UpdateWhereOptions = { limit: 1, reverse: true };
  const updated: ouro.Updated<unknown> = await bucket.updateWhere('names', where, { age: 9 }, last);
  expect(updated).toMatchObject({ items: [{ key: 'u/Bob' }], unknown: [], more: true });
  expect((await bucket.deleteWhere('names', where, last)).items).toMatchObject([{ key: 'u/Ann' }]);
  await bucket.dropIndex('names');
});

test('conditions, transactions and errors', async () => {
  const bucket = await strongBucket();
  const { etag } = await bucket.put('t/n', '1', { ifAbsent: true });
  const field = ouro.fieldPath('st. louis');
  const add: ouro.AddOptions = { field };
  expect([await bucket.add('t/d', 3, add), await bucket.addDecimal('t/p', '0.1')]).toEqual([3, '0.1']);
  const range: ouro.KeyRange = { prefix: 't/' };
  const seen = await bucket.transact({ then: [Op.getRange(range)] });
  const transaction: ouro.Transaction = {
    compare: [
      Compare.exists('t/absent', false),
      Compare.etag('t/n', '==', etag),
      Compare.value('t/n', '==', '1'),
      Compare.number('t/n', '>', 0),
      Compare.decimal('t/p', '<', '0.2'),
      Compare.fieldExists('t/d', field),
      Compare.fieldValue('t/d', field, '!=', 'text'),
      Compare.fieldNumber('t/d', field, '==', 3),
      Compare.where('t/d', { [field]: 3 }),
      Compare.rangeExists(range),
      Compare.rangeEtag(range, '==', seen.results[0]!.etag!),
      Compare.rangeCount(range, '==', 3),
    ],
    then: [Op.add('t/n', 1), Op.addDecimal('t/p', '0.2'), Op.patch('t/d', { a: 1 }), Op.append('t/log', 'x')],
    else: [Op.getRange(range, { keysOnly: true }), Op.delete('other'), Op.deleteRange({ prefix: 'old/' })],
  };
  const once: ouro.TransactionOptions = { idempotencyKey: 'first' };
  const first: ouro.TransactionResult = await bucket.transact(transaction, once);
  expect(first.compared).not.toContain(false);
  expect([first.succeeded, first.compared.length, first.results[1]?.text()]).toEqual([true, 12, '0.3']);
  const listed: ouro.Result = (await bucket.transact(transaction)).results[0]!;
  expect([listed.count, listed.items[0]?.key]).toEqual([4, 't/d']);

  const stale = bucket.put('t/n', '0', { ifMatch: etag });
  await expect(stale).rejects.toBeInstanceOf(ouro.NotAppliedError);
  await expect(stale).rejects.toMatchObject({ code: 'precondition_failed', status: 412, detail: expect.any(String) });
  expect(ouro.OutcomeUnknownError.prototype).toBeInstanceOf(ouro.OuroError);
});

test('leases, locks and watches', async () => {
  const bucket = await strongBucket();
  const watching: ouro.WatchOptions = { prefix: 'w/', values: true };
  const watch: ouro.Watch = await bucket.watch(watching);
  const leasing: ouro.LeaseOptions = { ttlSeconds: 600, keepAlive: false };
  const lease: ouro.Lease = await bucket.lease(leasing);
  const locking: ouro.LockOptions = { ttlSeconds: 600, waitMs: 90_000 };
  await bucket.withLock('job', (held) => held.fenced.put('w/k', 'v', { lease: lease.id }), locking);
  const event: ouro.WatchEvent | undefined = await watch.next(90_000);
  expect([event?.kind, event?.key, event?.values[0]?.text()]).toEqual(['put', 'w/k', 'v']);
  await lease.renew();
  await lease.revoke();
  expect(await watch.next(90_000)).toMatchObject({ kind: 'delete', key: 'w/k' });
  expect(watch.cursor).toBeTruthy();
  watch.close();

  const lock: ouro.Lock = await bucket.lock('job', locking);
  expect([lock.held, lock.lease, lock.token]).toEqual([true, expect.any(String), expect.any(String)]);
  await lock.release();
  expect([lock.held, lock.signal.aborted]).toEqual([false, true]);
});

test('an existing bucket may have more shards, and defaults that a node omits', async () => {
  await auditedBucket();
  await client.createBucket('released-audited', { shards: 1, quota: 0, aws_settings: 'enforce' });
  await expect(client.createBucket('released-audited', { shards: 4 })).rejects.toMatchObject({ code: 'bucket_exists' });
});

test('a watch from a time, with old values', async () => {
  const bucket = await auditedBucket();
  using live: ouro.Watch<number> = await bucket.watch({ prefix: 'old/' });
  await bucket.putJson('old/k', 1);
  await bucket.transact({ then: [ouro.Op.putJson('old/k', 2, { ttlSeconds: 3600 })] });
  const since: Date = (await live.next())!.time!;
  const options: ouro.WatchOptions = { prefix: 'old/', since, values: true, old: true, reconnect: true };
  using replay = await bucket.watch(options);
  expect(await replay.next()).toMatchObject({ time: since, old: undefined, expires: undefined });
  const { old, values, cause, txn, expires }: ouro.WatchEvent<number> = (await replay.next())!;
  expect([old?.json(), values[0]?.json(), cause]).toEqual([1, 2, 'write']);
  expect([txn, expires]).toEqual([expect.any(String), expect.any(Date)]);
});

test('a watch with marks', async () => {
  const bucket = await auditedBucket();
  await bucket.putJson('marks/k', 1);
  const options: ouro.WatchOptions<true> = { prefix: 'marks/', since: '0', marks: true };
  using watch: ouro.Watch<number, ouro.Mark> = await bucket.watch(options);
  const kinds: ouro.WatchEvent<number, ouro.Mark>['kind'][] = ['put', 'listed', 'resolved'];
  for (const kind of kinds) await expect.poll(() => watch.next(100)).toMatchObject({ kind });
});

test('the retained history', async () => {
  const bucket = await auditedBucket();
  await bucket.putJson('history/k', 1);
  const { oldest, bytes, cutShort, shards }: ouro.History = await bucket.history({ timeoutMs: 90_000 });
  expect([oldest, bytes, cutShort, shards.length]).toEqual([expect.any(Date), expect.any(Number), false, 2]);
  const { shard, parent, first, last }: ouro.ShardHistory = shards[0]!;
  expect([shard, parent, first, last]).toEqual([0, undefined, expect.any(Number), expect.any(Number)]);
});

/** A node warns of a scan of a bucket that has neither keys nor properties, but not of every one. */
async function scanUntil(isWarned: () => boolean, bucket: string, logger?: ouro.Logger): Promise<void> {
  using own = new Client(inject('nodes'), { ...options, logger });
  const scan = () => own.bucket(bucket).scan().toArray();
  await expect.poll(() => scan().then(isWarned)).toBe(true);
  expect(await scan()).toEqual([]);
}

test('the logger gets a warning once', async () => {
  const lines: string[] = [];
  const logger: ouro.Logger = { warn: (line) => lines.push(line) };
  const warnings = () => lines.filter((line) => line.includes('released-unused-logged'));
  await scanUntil(() => warnings().length > 0, 'released-unused-logged', logger);
  expect(warnings()).toHaveLength(1);
});

test('without a logger, the console gets it', async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  await scanUntil(() => warn.mock.calls.length > 0, 'released-unused-printed');
  expect(warn.mock.calls).toEqual([[expect.stringContaining('released-unused-printed')]]);
});

test('the stores find what they stored in that release', async () => {
  const bucket = await strongBucket();
  await bucket.put('keyv/a%2Fb/old', 'cached');
  const cache = new KeyvOuro(bucket);
  cache.namespace = 'a/b';
  await cache.set('new', 'fresh', 600_000);
  expect(await cache.getMany(['old', 'new'])).toEqual(['cached', 'fresh']);

  await bucket.putJson('session/old', { cookie: '{"path":"/"}', data: '{"user":"ann"}' });
  const lifetime: OuroStoreOptions = { ttlSeconds: 600 };
  const sessions = new OuroStore(bucket, lifetime);
  expect(await promisify(sessions.get).call(sessions, 'old')).toEqual({ cookie: { path: '/' }, user: 'ann' });
});
