// The overview's panel for the continuous backup, with a real follower.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, it } from 'node:test';
import { Demo, openBrowser, seriousBarriers, until } from './cluster.mjs';

const buckets = { carts: { history: 3600 }, orders: { conflict: 'strong', history: 3600 } };

let demo, browser, page, panel, destination, follower;

const row = (bucket) => panel.getByRole('row', { name: bucket });
const cells = (bucket) => row(bucket).getByRole('cell').allInnerTexts();

before(async () => {
  [demo, browser] = await Promise.all([Demo.start(1), openBrowser()]);
  destination = `${demo.folder}/<b>${'long'.repeat(30)}`;
  for (const [bucket, properties] of Object.entries(buckets)) {
    await until(async () => (await demo.ask(`/v1/buckets/${bucket}`, { method: 'PUT', body: JSON.stringify(properties) })).ok, `${bucket} exists`);
    await until(async () => (await demo.ask(`/v1/kv/${bucket}/k`, { method: 'PUT', body: bucket })).ok, `${bucket} has a key`);
  }
  page = await browser.newPage({ viewport: { width: 390, height: 700 } });
  panel = page.getByRole('region', { name: 'Continuous backup' });
  await page.goto(`${demo.nodes[0]}/ui/#/overview`);
});
after(async () => {
  await browser?.close();
  await demo?.end();
});

it('the intervals appear without a reload once a follower runs', async () => {
  await page.getByRole('table', { name: 'Nodes' }).waitFor();
  assert.equal(await panel.count(), 0);
  follower = demo.run(['backup', 'follow', destination, '--node', demo.nodes[0]]);
  for (const bucket of Object.keys(buckets)) await row(bucket).getByText(/\dZ$/).nth(1).waitFor({ timeout: 120_000 });
  await panel.getByText(destination).waitFor();
  assert.equal(await panel.locator('.warning').count(), 0);
});

it('the panel fits a phone, and has no serious barrier', async () => {
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), 'a long destination wraps');
  assert.deepEqual(await seriousBarriers(page), []);
});

it('after the follower has stopped, the interval stays and the lag keeps counting', async () => {
  assert.ok(follower.kill());
  assert.deepEqual(await once(follower, 'exit'), [0, null]);
  const report = (await (await demo.ask('/v1/backup')).json()).follower;
  const { earliest, latest } = report.buckets.find(({ name }) => name === 'orders');
  await row('orders').getByText(latest).first().waitFor();
  const [, , lag] = await cells('orders');
  await until(async () => (await cells('orders'))[2] !== lag, 'the lag changes');
  assert.deepEqual((await cells('orders')).slice(0, 2), [earliest, latest]);
});

for (const bucket of Object.keys(buckets))
  it(`both ends of an interval can be restored as they are shown (${bucket})`, async () => {
    const [from, to] = await cells(bucket);
    for (const [end, time] of Object.entries({ from, to })) {
      demo.ouro('backup', 'restore', destination, '--at', time, '--bucket', bucket, '--as', `${bucket}-${end}`, '--node', demo.nodes[0]);
      assert.equal(await (await demo.ask(`/v1/kv/${bucket}-${end}/k`)).text(), bucket);
    }
  });

it('a long lag is a warning with advice, until the report is cleared', async () => {
  const waiting = { name: 'orders', generation: 0, earliest_us: 0, latest_us: (Date.now() - 600_000) * 1000 };
  const body = JSON.stringify({ destination, buckets: [waiting] });
  assert.equal((await demo.ask('/v1/backup/last/follower', { method: 'PUT', body })).status, 204);
  await row('orders Waiting for a base backup').locator('.warning', { hasText: '10 min' }).waitFor();
  await page.getByRole('list', { name: 'Advice' }).getByText('start its follower').waitFor();

  assert.equal((await demo.ask('/v1/backup/last/follower', { method: 'DELETE' })).status, 204);
  await panel.waitFor({ state: 'detached' });
});
