// Makes the pictures of docs/: real nodes under load, while a fourth joins, and then two regions.
// Needs cwebp (Debian's package webp). `npm run pictures -- plan data` makes only these.

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Demo, openBrowser, until } from './cluster.mjs';

const folder = new URL('../../docs/images/', import.meta.url).pathname;
const warm_seconds = Number(process.env.WARM_SECONDS ?? 60);
const cities = ['lisbon', 'porto', 'braga', 'faro', 'coimbra', 'aveiro', 'viseu', 'guarda', 'beja', 'leiria'];

const only = process.argv.slice(2);
const wanted = (name) => !only.length || only.includes(name);
let demo;
const browser = await openBrowser();
const taken = [];
let busy = true;

const city = (name, more = {}) => JSON.stringify({ name, country: 'PT', river: 'Tejo', people: 545_796, ...more });
const put = (key, value, headers = {}, node = 0) =>
  demo.ask(`/v1/kv/${key}`, { method: 'PUT', body: value, headers: { 'Content-Type': 'application/json', ...headers } }, node);

/** One client: reads four times as often as it writes, some keys more than others, and sometimes scans. */
async function client(number) {
  const node = number % demo.nodes.length;
  for (let i = 0; busy; ++i) {
    const key = `visits/${cities[Math.floor(Math.random() ** 3 * cities.length)]}/${i % 200}`;
    const wave = 18 + 10 * Math.sin(Date.now() / 7000);
    const answer = i % 5 ? demo.ask(i % 10 === 1 ? '/v1/kv/cities' : `/v1/kv/${key}`, {}, node) : put(key, city(key), {}, node);
    await answer.then((response) => response.arrayBuffer(), () => {});
    await sleep(wave);
  }
}

async function shoot(name, hash) {
  if (!wanted(name)) return;
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 }, colorScheme: 'light' });
  await page.goto(`${demo.nodes[0]}/ui/#/${hash}`);
  await page.locator('main table, main svg').first().waitFor();
  await sleep(hash === 'overview' ? 7000 : 2000); // the first request for sizes only starts their measurement
  await page.getByText('Loading…').first().waitFor({ state: 'hidden', timeout: 120_000 });
  const file = `${folder}${name}-light`;
  await page.screenshot({ path: `${file}.png`, fullPage: hash === 'overview' });
  taken.push(file);
  await page.close();
}

async function oneRegion() {
  demo = await Demo.start();
  for (const name of cities) await put(`cities/${name}`, city(name));
  const seen = (await demo.ask('/v1/kv/cities/lisbon')).headers.get('Ouro-Context');
  await put('cities/lisbon', city('Lisboa'), { 'Ouro-Context': seen });
  await put('cities/lisbon', city('Lisbon', { people: 548_703 }), { 'Ouro-Context': seen }, 1);

  const clients = Array.from({ length: 9 }, (_, i) => client(i));
  // The archive fills slowly, because a burst would flatten the other lines of the chart.
  for (let key = 0, end = Date.now() + warm_seconds * 1000; Date.now() < end; await sleep(100)) {
    const ops = Array.from({ length: 10 }, () => ({ op: 'put', bucket: 'archive', key: `${key++}`, value: randomBytes(6000).toString('hex') }));
    await (await demo.ask('/v1/batch', { method: 'POST', body: JSON.stringify({ ops }) })).arrayBuffer();
  }
  await shoot('overview', 'overview');
  await shoot('data', 'data?bucket=cities&key=lisbon');

  demo.run(['serve', '--join', `127.0.0.1:${demo.port + 3}`, '--name', 'n4', '--http-port', demo.spare, '--peer-port', demo.spare + 1, '--data-dir', `${demo.folder}/n4`]);
  await until(async () => (await (await demo.ask('/v1/cluster')).json()).staged.length, 'n4 waits to join', 60);
  await shoot('plan', 'plan');
  const post = (path, body) => demo.ask(path, { method: 'POST', body: JSON.stringify(body), headers: { 'Content-Type': 'application/json' } });
  const { hash } = await (await post('/v1/cluster/plan', {})).json();
  await post('/v1/cluster/commit', { plan: hash });
  await until(async () => !(await (await demo.ask('/v1/cluster')).json()).change, 'n4 has joined', 120);

  demo.kill('n3');
  await sleep(4000);
  await shoot('nodes', 'nodes?node=n3');
  busy = false;
  await Promise.all(clients);
  await demo.end();
}

async function twoRegions() {
  demo = await Demo.start(3, { regions: ['eu', 'us'] });
  demo.ouro('bucket', 'set', 'visits', 'regions=eu:3,us:3', 'scope=local', '--node', demo.nodes[0]);
  busy = true;
  const clients = demo.nodes.map((_, i) => client(i));
  await sleep(warm_seconds * 1000);
  await shoot('regions', 'overview');
  busy = false;
  await Promise.all(clients);
}

try {
  mkdirSync(folder, { recursive: true });
  if (['overview', 'data', 'plan', 'nodes'].some(wanted)) await oneRegion();
  if (wanted('regions')) await twoRegions();
} finally {
  busy = false;
  await browser.close();
  await demo?.end();
  // Compression comes last, because it would stall the clients and leave gaps in the charts.
  for (const file of taken) {
    execFileSync('cwebp', ['-quiet', '-near_lossless', '60', '-z', '8', `${file}.png`, '-o', `${file}.webp`]);
    rmSync(`${file}.png`);
  }
}
