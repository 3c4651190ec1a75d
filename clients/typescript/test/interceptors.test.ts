// The compiled package in programs that intercept HTTP requests or timers. Each runs in a process of its own.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from 'vitest';
import { Client, type ClientOptions } from '../src/node/index.js';
import { Cluster } from './support/cluster.js';
import { client, nodes, serve } from './support/helpers.js';

let secure: Cluster;
let credentials: ClientOptions;

beforeAll(async () => {
  secure = await Cluster.start(['--secure', '--nodes', '1']);
  const file = (name: string) => join(secure.directory, 'security', name);
  credentials = { caFile: file('ca.crt'), tokenFile: file('admin.token') };
  return () => secure.stop();
});

async function run(program: string, ...flags: string[]): Promise<string> {
  const args = [...flags, '--no-experimental-require-module', '-e', `(async () => { ${program} })()`];
  return (await promisify(execFile)(process.execPath, args, { timeout: 100_000 })).stdout;
}

const INTERCEPTORS = {
  nock: `(await import('nock')).default(other).get('/').reply(200);`,
  msw: `(await import('msw/node')).setupServer().listen({ onUnhandledFrame: 'bypass' });`,
  'global-agent': `require('global-agent').bootstrap(); GLOBAL_AGENT.HTTP_PROXY = other;`,
  'a global dispatcher': `const undici = require('undici'); undici.setGlobalDispatcher(new undici.ProxyAgent(other));`,
};

test.each(Object.entries(INTERCEPTORS))('requests reach only the given node beside %s', async (name, install) => {
  const strayRequests: unknown[] = [];
  const other = await serve((request, response) => {
    strayRequests.push(request.url);
    response.end();
  });
  const output = await run(`
    const other = '${other}', credentials = ${JSON.stringify(credentials)};
    ${install}
    for (const [format, { Client }] of [['cjs', require('ouro-client')], ['esm', await import('ouro-client')]]) {
      const put = (node, options) => new Client(node, options).bucket('intercepted').put('${name}/' + format, 'v');
      await put('${nodes[0]}');
      await put('${secure.nodes[0]}', credentials);
      await put('${secure.nodes[0]}', { token: 'made-up' }).catch((error) => console.log(error.code));
    }`);
  expect([output, strayRequests]).toEqual(['untrusted\nuntrusted\n', []]);
  using secureClient = new Client(secure.nodes, credentials);
  for (const bucket of [client.bucket('intercepted'), secureClient.bucket('intercepted')]) {
    for (const format of ['cjs', 'esm']) expect((await bucket.get(`${name}/${format}`)).text()).toBe('v');
  }
});

test('without WebAssembly, requests reach the given node or are not sent', async () => {
  const strayRequests: unknown[] = [];
  const other = await serve((request, response) => {
    strayRequests.push(request.url);
    response.end();
  });
  const output = await run(
    `const other = '${other}', { Client } = require('ouro-client');
    const bucket = new Client('${secure.nodes[0]}', ${JSON.stringify(credentials)}).bucket('jitless');
    await bucket.put('k', 'v'.repeat(100000));
    console.log((await bucket.get('k')).text().length);
    ${INTERCEPTORS['global-agent']}
    await bucket.get('k', { timeoutMs: 1000 }).catch(() => console.log('rejected'));
    process.exit();`,
    '--jitless',
  );
  expect([output, strayRequests]).toEqual(['100000\nrejected\n', []]);
});

test.each(['', `require('ouro-client');`])('a connection is reused under fake timers after %j', async (preload) => {
  const output = await run(`
    ${preload}
    const keepAlive = setInterval(() => {}, 1000);
    require('node:test').mock.timers.enable({ apis: ['setImmediate', 'setTimeout'] });
    const { Client } = require('ouro-client');
    const bucket = new Client('${nodes[0]}', { discover: false }).bucket('lww');
    for (let i = 0; i < 2; i++) console.log(String((await bucket.get('absent')).value));
    clearInterval(keepAlive);`);
  expect(output).toBe('undefined\nundefined\n');
});
