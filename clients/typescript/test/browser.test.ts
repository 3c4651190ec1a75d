// Loads the compiled package into Chromium, without a bundler.

import { execFileSync } from 'node:child_process';
import express from 'express';
import { chromium, type Browser, type Page } from 'playwright-core';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type * as Library from '../src/index.js';
import { Cluster } from './support/cluster.js';
import { FakeNode, serveWithCors, type FakeNodeOptions } from './support/gateway.js';
import { forward, serve, SIZES } from './support/helpers.js';
import { createBuckets } from './support/setup.js';

declare const library: typeof Library;

const PAGE = `<script type="module">import * as library from '/dist/index.js'; window.library = library;</script>`;
let browser: Browser;

beforeAll(async () => {
  const executablePath =
    process.env.CHROMIUM ??
    execFileSync('sh', ['-c', 'command -v chromium || command -v google-chrome']).toString().trim();
  browser = await chromium.launch({ executablePath, args: ['--no-sandbox', '--disable-gpu', '--disable-quic'] });
  return () => browser.close();
});

/** The page's server also forwards the API to the shared cluster. */
async function openPage(): Promise<{ page: Page; origin: string }> {
  const app = express().use('/dist', express.static('dist'));
  app.get('/', (_, response) => response.send(PAGE));
  const origin = await serve(app.all('/v1/*rest', forward));
  const page = await browser.newPage();
  onTestFinished(() => page.close());
  await page.goto(origin);
  return { page, origin };
}

/** Runs in the page. */
async function exercise(client: Library.Client, size: number) {
  const key = `browser/../${crypto.randomUUID()}`;
  const text = 'x'.repeat(size);
  const strong = client.bucket<{ text: string; n: number }>('strong');
  const watch = await strong.watch({ prefix: key, values: true });
  await strong.putJson(key, { text, n: 1 }, { meta: { größe: '日本 à' } });
  const { etag } = await strong.get(key);
  await strong.withLock(
    'browser',
    ({ fenced }) => fenced.updateJson(key, (entry) => ({ text, n: entry.json()!.n + 1 })),
    { ttlSeconds: 600 },
  );

  const eventual = client.bucket('siblings');
  const { context } = await eventual.get(key);
  for (const value of [text, 'other']) await eventual.put(key, value, { context });
  return {
    stale: await strong.put(key, '', { ifMatch: etag }).catch((error) => error.code),
    meta: (await strong.get(key)).value?.meta,
    matches: await strong.count(null, { n: 2 }, { prefix: key }),
    watched: (await watch.next())?.values[0]?.json().text === text,
    siblings: (await eventual.get(key)).values.length,
  };
}

const EXERCISED = { stale: 'precondition_failed', meta: { größe: '日本 à' }, matches: 1, watched: true, siblings: 2 };

test('a page uses the cluster through its own origin', async () => {
  const { page } = await openPage();
  const client = await page.evaluateHandle(() => new library.Client(location.origin, { discover: false }));
  for (const size of SIZES) expect(await client.evaluate(exercise, size)).toEqual(EXERCISED);
});

test('a page of an allowed origin discovers the nodes, and outlives one', async () => {
  const { page, origin } = await openPage();
  const cluster = await Cluster.start([], { OURO_CORS_ORIGINS: origin });
  onTestFinished(() => cluster.stop());
  await createBuckets(cluster.nodes);
  const seed = cluster.nodes[0]!;
  const client = await page.evaluateHandle((node) => new library.Client(node), seed);
  for (const size of SIZES) expect(await client.evaluate(exercise, size)).toEqual(EXERCISED);
  await cluster.kill(seed);
  expect(await client.evaluate(exercise, 2000)).toEqual(EXERCISED);
});

test('a page works behind CORS rules that forbid Ouro-Cluster', async () => {
  const { page } = await openPage();
  const gateway = await serveWithCors(() => false, forward);
  const client = await page.evaluateHandle((node) => new library.Client(node), gateway);
  expect(await client.evaluate(exercise, 2000)).toEqual(EXERCISED);
});

/** Returns a function that makes a put from a page, and returns "done" or the error's code. */
async function writerIn(page: Page, ...seeds: FakeNode[]) {
  const urls = seeds.map(({ url }) => url);
  const client = await page.evaluateHandle((nodes) => new library.Client(nodes, { attemptTimeoutMs: 30_000 }), urls);
  const put = (client: Library.Client, options: Library.WriteOptions) =>
    client
      .bucket('b')
      .put('k', '', options)
      .then(
        () => 'done',
        (error) => error.code,
      );
  return (options: Library.WriteOptions = {}) => client.evaluate(put, options);
}

const WITHOUT_HEADER: [string, FakeNodeOptions][] = [
  ['CORS rules forbid Ouro-Cluster', { allowsHeader: () => false }],
  ['CORS rules allow Ouro-Cluster only for the ring', { allowsHeader: (path) => path === '/v1/ring' }],
];

test('a page names its cluster where CORS rules allow that, and then needs no lookups', async () => {
  const { page } = await openPage();
  await page.clock.setFixedTime(0);
  const seed = await FakeNode.start({ allowsHeader: () => true });
  const put = await writerIn(page, seed);
  expect([await put(), await put()]).toEqual(['done', 'done']);
  await page.clock.setFixedTime(10_000);
  expect([await put(), seed.lookups]).toEqual(['done', 2]);
  seed.cluster = 'other';
  expect([await put({ ifMatch: '1' }), seed.writes]).toEqual(['cluster_changed', ['own', 'own', 'own']]);
});

test.each(WITHOUT_HEADER)('a page notices a rebuilt cluster within five seconds if %s', async (_, options) => {
  const { page } = await openPage();
  await page.clock.setFixedTime(0);
  const seed = await FakeNode.start(options);
  const put = await writerIn(page, seed);
  expect([await put(), await put()]).toEqual(['done', 'done']);
  const { lookups } = seed;
  expect([await put(), seed.lookups]).toEqual(['done', lookups]);
  seed.cluster = 'other';
  await page.clock.setFixedTime(5000);
  expect([await put({ ifMatch: '1' }), await put()]).toEqual(['cluster_changed', 'done']);
  expect(seed.writes).toEqual(['own', 'own', 'own', 'other']);
});

test.each(WITHOUT_HEADER)('a page uses a member only while that is in its cluster if %s', async (_, options) => {
  const member = await FakeNode.start(options);
  const seed = await FakeNode.start(options, [member]);
  const put = await writerIn((await openPage()).page, seed);
  expect(await put()).toBe('done');
  seed.isOverloaded = true;
  expect(await put()).toBe('done');
  seed.isOverloaded = false;
  member.cluster = 'other';
  expect([await put(), seed.writes, member.writes]).toEqual(['done', ['own', 'own'], ['own']]);
});

test.each(['close', 'ignore'] as const)('a page works behind a gateway that begins to %s lookups', async (action) => {
  const { page } = await openPage();
  await page.clock.install();
  const seed = await FakeNode.start({ allowsHeader: () => false });
  const put = await writerIn(page, seed);
  expect(await put()).toBe('done');
  seed.dropsLookups = action;
  const looksUpAfter = async (ms: number) => {
    const { lookups } = seed;
    await page.clock.fastForward(ms);
    expect(await put()).toBe('done');
    return seed.lookups > lookups;
  };
  expect([await looksUpAfter(6000), await looksUpAfter(6000), await looksUpAfter(60_000)]).toEqual([true, false, true]);
});

test('a page stops its discovery behind a gateway that has always dropped lookups', async () => {
  const { page } = await openPage();
  await page.clock.install();
  const seed = await FakeNode.start({ allowsHeader: () => true });
  seed.dropsLookups = 'close';
  const put = await writerIn(page, seed);
  expect([await put(), await put()]).toEqual(['done', 'done']);
  const { lookups } = seed;
  await page.clock.fastForward(6000);
  expect([await put(), seed.lookups]).toEqual(['done', lookups]);
});

test('a page does not write to a seed that has shown another cluster, and then drops lookups', async () => {
  const options = { allowsHeader: () => false };
  const seeds = [await FakeNode.start(options), await FakeNode.start(options)] as const;
  const [moved, kept] = seeds;
  const { page } = await openPage();
  await page.clock.install();
  const put = await writerIn(page, ...seeds);
  expect(await put()).toBe('done');
  moved.cluster = 'other';
  kept.isOverloaded = true;
  await page.clock.fastForward(6000);
  const { lookups } = moved;
  const writing = put();
  await expect.poll(() => moved.lookups).toBeGreaterThan(lookups + 2);
  moved.dropsLookups = 'close';
  const seen = moved.lookups;
  await expect.poll(() => moved.lookups).toBeGreaterThan(seen + 2);
  kept.isOverloaded = false;
  expect(await writing).toBe('done');
  expect(moved.writes).not.toContain('other');
});
