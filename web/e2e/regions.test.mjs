// The dashboard of two regions on real nodes, while their link is cut and restored.

import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { Demo, openBrowser, seriousBarriers, until } from './cluster.mjs';

let demo, browser, page;
const errors = [];

before(async () => {
  [demo, browser] = await Promise.all([Demo.start(2, { regions: ['eu', 'us'] }), openBrowser()]);
  page = await browser.newPage({ viewport: { width: 1440, height: 1000 } });
  page.on('pageerror', (error) => errors.push(error.message));
});
after(async () => {
  await browser?.close();
  await demo?.end();
  assert.deepEqual(errors, []);
});

const linkShows = (link, pattern) =>
  until(async () => pattern.test(await page.locator('tr', { hasText: link }).innerText()), `${link} shows ${pattern}`, 60);

it('each region has a ring of its own nodes', async () => {
  await page.goto(`${demo.nodes[0]}/ui/#/overview`);
  await until(async () => (await page.locator('.regions figure:has(.to-ring path)').count()) === 2, 'two rings');
  assert.deepEqual(await seriousBarriers(page), []);
  await page.getByRole('link', { name: 'Open the ring of us' }).click();
  await page.getByRole('group', { name: 'Region' }).waitFor();
  const text = await page.locator('main').innerText();
  assert.match(text, /n3[^]*n4/);
  assert.doesNotMatch(text, /\bn2\b/);
});

it('a cut link is shown as down, with its lag, until it is restored', async () => {
  await page.goto(`${demo.nodes[2]}/ui/#/overview`);
  await linkShows('eu → us', /up\s+under 1 s\s+[\d.]+ ms\s+[\d.]+ \w+\/s/);
  demo.control('cut');
  await linkShows('eu → us', /down\s+[\d.]+ s/);
  await page.locator('.regions figure', { hasText: 'eu' }).getByText('Unreachable').waitFor({ timeout: 60_000 });
  assert.match(await page.locator('.arcs').innerText(), /leave out the replicas in eu\./);
  demo.control('restore');
  await linkShows('eu → us', /up\s+under 1 s/);
  await page.locator('h1.healthy').waitFor({ timeout: 60_000 });
});
