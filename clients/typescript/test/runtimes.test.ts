// The compiled package in other runtimes and in bundles.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { build, type BuildOptions } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { Client } from '../src/node/index.js';
import { forward, nodes } from './support/helpers.js';

const APPLICATION = `
  import { Client } from 'ouro-client';
  const bucket = new Client('${nodes[0]}').bucket('strong');
  async function exercise() {
    const key = crypto.randomUUID();
    await bucket.withLock('runtimes', ({ fenced }) => fenced.putJson(key, 2n ** 60n, { meta: { a: 'é日' } }));
    const { value } = await bucket.get(key);
    return value.json({ bigint: true }) + value.meta.a;
  }`;
const EXERCISED = `${2n ** 60n}é日`;

const WORKERD_CONFIG = `
  using Workerd = import "/workerd/workerd.capnp";
  const config :Workerd.Config = (
    services = [
      (name = "main", worker = (
        modules = [(name = "main", esModule = embed "main.mjs")], compatibilityDate = "2025-01-01")),
      (name = "internet", network = (allow = ["local"]))],
    sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = "main")]);`;

/** Returns a directory with the bundle in `file`. */
async function bundle(main: string, options: BuildOptions, file = 'main.mjs'): Promise<string> {
  const directory = mkdtempSync(`${tmpdir()}/ouro-bundle-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const stdin = { contents: APPLICATION + main, resolveDir: process.cwd() };
  await build({ stdin, bundle: true, format: 'esm', outfile: `${directory}/${file}`, ...options });
  return directory;
}

test.each([
  ['esm', 'main.mjs'],
  ['cjs', 'main.cjs'],
] as const)('the package works in a minified %s bundle for Node.js', async (format, file) => {
  const directory = await bundle('exercise().then(console.log);', { platform: 'node', format, minify: true }, file);
  expect(execFileSync(process.execPath, [`${directory}/${file}`]).toString()).toBe(`${EXERCISED}\n`);
});

test('the requests of a worker in workerd share a client', async () => {
  const main = 'export default { fetch: async () => new Response(await exercise().catch((error) => error.stack)) };';
  const directory = await bundle(main, { conditions: ['workerd'] });
  writeFileSync(`${directory}/config.capnp`, WORKERD_CONFIG);
  const binary: string = createRequire(import.meta.url)('workerd').default;
  const workerd = spawn(binary, ['serve', `${directory}/config.capnp`, '--control-fd=3'], {
    stdio: ['ignore', 'inherit', 'inherit', 'pipe'],
  });
  onTestFinished(() => void workerd.kill('SIGKILL'));
  const { port } = JSON.parse(String(await once(workerd.stdio[3]!, 'data')));
  const visit = async () => (await fetch(`http://127.0.0.1:${port}`)).text();
  expect(await visit()).toBe(EXERCISED);
  expect(await Promise.all(Array.from({ length: 10 }, visit))).toEqual(Array(10).fill(EXERCISED));
});

test('a node may listen on a port that fetch blocks', async () => {
  // Nodes of other tests may have this port on 127.0.0.1.
  const server = createServer(forward).listen(10080, '127.0.0.80');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  using client = new Client('127.0.0.80:10080', { discover: false });
  expect((await client.bucket('lww').get('absent')).values).toEqual([]);
});
