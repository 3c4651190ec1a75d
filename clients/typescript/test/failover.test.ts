import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { Client } from '../src/node/index.js';
import { Cluster } from './support/cluster.js';
import { documentOf, notApplied, SIZES, times } from './support/helpers.js';
import { createBuckets } from './support/setup.js';

async function startCluster() {
  const cluster = await Cluster.start();
  onTestFinished(() => cluster.stop());
  await createBuckets(cluster.nodes);
  const seed = cluster.nodes[0]!;
  /** Each client knows the other nodes only by discovery, and has to notice the fault by itself. */
  const connect = async () => {
    const client = new Client(seed, { routing: false, attemptTimeoutMs: 1500, timeoutMs: 90_000 });
    await expect
      .poll(() =>
        client
          .bucket('lww')
          .get('k')
          .then(() => client.nodes),
      )
      .toHaveLength(3);
    return client;
  };
  return { cluster, seed, connect };
}

test('writes, a watch, a lock and an impatient caller all leave a paused node', async () => {
  const { cluster, seed, connect } = await startCluster();
  const [writer, watcher, holder, impatient] = await Promise.all([connect(), connect(), connect(), connect()]);
  using watch = await watcher.bucket('strong').watch({ prefix: 'sum' });
  await using lock = await holder.bucket('strong').lock('leader', { ttlSeconds: 20 });
  const firstTtl = sleep(20_000);
  using paused = cluster.pause(seed);

  const event = watch.next();
  await expect(impatient.bucket('lww').get('k', { signal: AbortSignal.timeout(600) })).rejects.toMatchObject(
    notApplied('aborted'),
  );
  expect(impatient.nodes[0]).not.toBe(seed);
  await Promise.all([
    ...times(5, () => writer.bucket('strong').add('sum', 1)),
    ...SIZES.map((size) => writer.bucket('siblings').putJson(`k${size}`, documentOf(size))),
  ]);
  expect(await event).toMatchObject({ kind: 'put', key: 'sum' });
  await firstTtl;
  await lock.fenced.put('report', 'done');
  expect(lock.held).toBe(true);

  // The node now reads the abandoned attempts.
  paused[Symbol.dispose]();
  const resumed = new Client(seed, { discover: false });
  expect(await resumed.bucket('strong').add('sum', 1)).toBe(6);
  for (const size of SIZES) expect(await resumed.bucket('siblings').getJson(`k${size}`)).toEqual(documentOf(size));
});

test('updates count once, and a scan continues, when their node is killed', async () => {
  const { cluster, seed, connect } = await startCluster();
  const [writer, reader] = await Promise.all([connect(), connect()]);
  for (const key of 'abc') await reader.bucket('lww').put(key, '', { consistency: 'all' });
  const scan = reader.bucket('lww').scan({ pageSize: 1 });
  await scan[Symbol.asyncIterator]().next();

  const bucket = writer.bucket<{ n: number }>('strong');
  let killed = false;
  const update = async (size: number) => {
    let count = 0;
    for (let afterKill = 0; afterKill < 2; count++) {
      if (killed) afterKill++;
      await bucket.updateJson(`k${size}`, (entry) => ({ ...documentOf(size), n: (entry.json()?.n ?? 0) + 1 }));
    }
    expect((await bucket.getJson(`k${size}`))?.n).toBe(count);
  };
  await Promise.all([...SIZES.map(update), cluster.kill(seed).finally(() => (killed = true))]);
  expect(await scan.toArray()).toMatchObject([{ key: 'b' }, { key: 'c' }]);
  await expect(new Client(seed).bucket('lww').put('k', '', { timeoutMs: 200 })).rejects.toMatchObject(
    notApplied('unreachable'),
  );
});

test('a client moves to the region that it was given', async () => {
  const cluster = await Cluster.start(['--regions', 'eu,us', '--nodes', '1', '--round-trip-ms', '1']);
  onTestFinished(() => cluster.stop());
  const [eu, us] = cluster.nodes;
  using client = new Client(eu!, { region: 'us' });
  await expect
    .poll(() =>
      client
        .bucket('any')
        .get('k')
        .then(() => client.nodes),
    )
    .toEqual([us, eu]);
});
