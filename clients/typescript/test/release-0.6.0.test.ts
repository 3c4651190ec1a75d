// A program written against release 0.6.0. It must keep type-checking and passing without edits: a change that
// breaks it breaks users' programs too. It names every export that the release added, and uses no helper that could
// change.

import { afterAll, expect, inject, test } from 'vitest';
import * as ouro from '../src/node/index.js';

const client = new ouro.Client(inject('nodes'), { timeoutMs: 90_000, attemptTimeoutMs: 30_000 });
afterAll(() => client.close());

const properties: ouro.BucketProperties = {
  conflict: 'strong',
  shards: 2,
  history: 3600,
  history_mib: 64,
  old_values: true,
};
const auditedBucket = () => client.createBucket<number>('v6-audited', properties);

test('an existing bucket may have more shards, and defaults that a node omits', async () => {
  await auditedBucket();
  await client.createBucket('v6-audited', { shards: 1, quota: 0, aws_settings: 'enforce' });
  await expect(client.createBucket('v6-audited', { shards: 4 })).rejects.toMatchObject({ code: 'bucket_exists' });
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
