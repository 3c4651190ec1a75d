// The CPU time of a GET in the TypeScript client, compared with undici.request: typescript_get.mjs URL [PACKAGE]
//
// It writes one key to the bucket "bench". Run `npm ci` in clients/typescript first.
import console from 'node:console';
import { createRequire } from 'node:module';
import process from 'node:process';
import { URL } from 'node:url';

const ROUNDS = 7;
const CALLERS = 8;
const CALLS = 250;

const [url = 'http://127.0.0.1:7070', library = 'ouro-client'] = process.argv.slice(2);
const require = createRequire(new URL('../clients/typescript/', import.meta.url));
const undici = require('undici');
const bucket = new (require(library).Client)(url).bucket('bench');

/** @param {() => Promise<unknown>} call */
async function microsecondsOf(call) {
  const start = process.cpuUsage();
  const caller = async () => {
    for (let i = 0; i < CALLS; i++) await call();
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
  const { user, system } = process.cpuUsage(start);
  return (user + system) / (CALLERS * CALLS);
}

/** @param {number[]} times */
const median = (times) => times.sort((a, b) => a - b)[times.length >> 1] ?? NaN;

await bucket.put('key', 'x'.repeat(100));
const client = [];
const plain = [];
for (let round = 0; round < ROUNDS; round++) {
  client.push(await microsecondsOf(() => bucket.get('key')));
  plain.push(await microsecondsOf(async () => (await undici.request(`${url}/v1/kv/bench/key`)).body.arrayBuffer()));
}
const ratio = (median(client) / median(plain)).toFixed(2);
console.log(`client ${median(client).toFixed(0)} us, undici.request ${median(plain).toFixed(0)} us, ratio ${ratio}`);
