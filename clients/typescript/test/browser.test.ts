// Loads the compiled package into Chromium, without a bundler.

import { execFileSync } from 'node:child_process';
import express from 'express';
import { chromium, type Browser, type Page } from 'playwright-core';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type * as Library from '../src/index.js';
import { Cluster } from './support/cluster.js';
import { forward, refuse, respond, serve, SIZES } from './support/helpers.js';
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

test('a page uses older nodes only at the given address, and sends them no new header', async () => {
  const { page } = await openPage();
  const writes: string[] = [];
  const olderNode = (name: string, members: string[]) =>
    serve((request, response) => {
      response.setHeader('Access-Control-Allow-Origin', '*').setHeader('Access-Control-Allow-Methods', 'PUT');
      response.setHeader('Access-Control-Allow-Headers', 'Idempotency-Key, Ouro-Retry');
      if (request.method === 'PUT' && writes.push(name) === 2) return refuse(503, 'overloaded')(request, response);
      respond(200, { cluster: 'a', nodes: members.map((http) => ({ http })) })(request, response);
    });
  const seed = await olderNode('seed', [await olderNode('member', [])]);
  await page.evaluate(async (node) => {
    const bucket = new library.Client(node).bucket('b');
    for (const key of 'ab') await bucket.put(key, '');
  }, seed);
  expect(writes).toEqual(['seed', 'seed', 'seed']);
});
