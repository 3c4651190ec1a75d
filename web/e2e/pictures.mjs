// Makes the pictures of docs/: each view, light and dark, on real nodes under load, while a fourth joins.
// Needs cwebp (Debian's package webp). `npm run pictures -- ring data` makes only these.

import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Demo, openBrowser, until } from './cluster.mjs';

const folder = new URL('../../docs/images/', import.meta.url).pathname;
const warm_seconds = Number(process.env.WARM_SECONDS ?? 60);
const cities = ['lisbon', 'porto', 'braga', 'faro', 'coimbra', 'aveiro', 'viseu', 'guarda', 'beja', 'leiria'];

const only = process.argv.slice(2);
const demo = await Demo.start();
const browser = await openBrowser();
const taken = [];
let busy = true;

const city = (name, more = {}) => JSON.stringify({ name, country: 'PT', river: 'Tejo', people: 545_796, ...more });
const put = (key, value, headers = {}, node = 0) =>
  demo.ask(`/v1/kv/${key}`, { method: 'PUT', body: value, headers: { 'Content-Type': 'application/json', ...headers } }, node);

/** One client: reads four times as often as it writes, some keys more than others. */
async function client(number) {
  for (let i = 0; busy; ++i) {
    const key = `visits/${cities[Math.floor(Math.random() ** 3 * cities.length)]}/${i % 200}`;
    const wave = 18 + 10 * Math.sin(Date.now() / 7000);
    const answer = i % 5 ? demo.ask(`/v1/kv/${key}`, {}, number % 3) : put(key, city(key), {}, number % 3);
    await answer.then((response) => response.arrayBuffer(), () => {});
    await sleep(wave);
  }
}

/** Both pages are open before `begin`, for what is over soon. */
async function shoot(name, hash, begin = () => sleep(2000)) {
  if (only.length && !only.includes(name)) return begin();
  const pages = [];
  for (const colorScheme of ['light', 'dark']) {
    const page = await browser.newPage({ viewport: { width: 1440, height: 900 }, colorScheme });
    await page.goto(`${demo.nodes[0]}/ui/#/${hash}`);
    await page.locator('main table, main svg').first().waitFor();
    pages.push({ page, file: `${folder}${name}-${colorScheme}` });
  }
  await begin(pages[0].page);
  for (const { page } of pages) await page.getByText('Loading…').first().waitFor({ state: 'hidden', timeout: 120_000 });
  await Promise.all(pages.map(({ page, file }) => page.screenshot({ path: `${file}.png` })));
  for (const { page, file } of pages) {
    taken.push(file);
    await page.close();
  }
}

try {
  mkdirSync(folder, { recursive: true });
  for (const name of cities) await put(`cities/${name}`, city(name));
  const seen = (await demo.ask('/v1/kv/cities/lisbon')).headers.get('Ouro-Context');
  await put('cities/lisbon', city('Lisboa'), { 'Ouro-Context': seen });
  await put('cities/lisbon', city('Lisbon', { people: 548_703 }), { 'Ouro-Context': seen }, 1);
  for (let first = 0; first < 20_000; first += 200) {
    const ops = Array.from({ length: 200 }, (_, i) => ({ op: 'put', bucket: 'archive', key: `${first + i}`, value: 'x'.repeat(4000) }));
    await (await demo.ask('/v1/batch', { method: 'POST', body: JSON.stringify({ ops }) })).arrayBuffer();
  }

  const clients = Array.from({ length: 9 }, (_, i) => client(i));
  await sleep(warm_seconds * 1000);
  await shoot('overview', 'overview');
  await shoot('ring', 'ring?key=cities/porto');
  await shoot('load', 'ring?by=load');
  await shoot('data', 'data?bucket=cities&key=lisbon');
  await shoot('metrics', 'metrics');

  demo.run(['serve', '--join', `127.0.0.1:${demo.port + 3}`, '--name', 'n4', '--http-port', demo.spare, '--peer-port', demo.spare + 1, '--data-dir', `${demo.folder}/n4`]);
  await until(async () => (await (await demo.ask('/v1/cluster')).json()).staged.length, 'n4 waits to join', 60);
  await shoot('plan', 'plan');
  const post = (path, body) => demo.ask(path, { method: 'POST', body: JSON.stringify(body), headers: { 'Content-Type': 'application/json' } });
  const { hash } = await (await post('/v1/cluster/plan', {})).json();
  await shoot('transfers', 'transfers', async (page) => {
    await post('/v1/cluster/commit', { plan: hash });
    await page?.getByText(/[1-9]\d* arcs? of \d+ done/).waitFor();
  });
  await until(async () => !(await (await demo.ask('/v1/cluster')).json()).change, 'n4 has joined', 120);

  demo.kill('n3');
  await sleep(4000);
  await shoot('failure', 'overview');
  await shoot('nodes', 'nodes?node=n3');
  demo.revive('n3');
  await sleep(3000);
  await shoot('activity', 'activity');
  busy = false;
  await Promise.all(clients);
} finally {
  busy = false;
  await browser.close();
  await demo.end();
  // Compression comes last, because it would stall the clients and leave gaps in the charts.
  for (const file of taken) {
    execFileSync('cwebp', ['-quiet', '-near_lossless', '60', '-z', '8', `${file}.png`, '-o', `${file}.webp`]);
    rmSync(`${file}.png`);
  }
}
