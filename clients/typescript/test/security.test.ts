import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test, vi } from 'vitest';
import { Client, type ClientOptions } from '../src/node/index.js';
import { Cluster, ouro } from './support/cluster.js';
import { notApplied } from './support/helpers.js';

let cluster: Cluster;
let token: string;

const file = (name: string) => join(cluster.directory, name);
const connect = (options: ClientOptions) => new Client(cluster.nodes, { caFile: file('security/ca.crt'), ...options });
const write = (client: Client) => client.bucket('any').put('k', 'v');

async function issue(authority: string): Promise<{ certFile: string; keyFile: string }> {
  const issued = JSON.parse(await ouro('security', 'client', 'admin', '--dir', file(authority), '--json'));
  return { certFile: issued.cert_file, keyFile: issued.key_file };
}

beforeAll(async () => {
  cluster = await Cluster.start(['--secure', '--nodes', '1']);
  token = readFileSync(file('security/admin.token'), 'utf8');
  await ouro('security', 'init', '--dir', file('other'));
  return () => cluster.stop();
});

test('a write needs a token, and a token function is called again after a 401', async () => {
  await expect(write(connect({}))).rejects.toMatchObject({ name: 'NotAppliedError', status: 401 });
  await write(connect({ token }));
  await write(connect({ token: vi.fn().mockReturnValueOnce('expired').mockResolvedValue(token) }));
});

test('a token file is read again, and the last good token outlives a bad or missing file', async () => {
  const tokenFile = file('app.token');
  writeFileSync(tokenFile, 'wrong');
  const client = connect({ tokenFile });
  await expect(write(client)).rejects.toMatchObject({ status: 401 });
  for (const content of [token, token.slice(0, 9), '']) {
    writeFileSync(tokenFile, content);
    await write(client);
  }
  rmSync(tokenFile);
  await write(client);
});

test('a node is untrusted until the CA file is renewed', async () => {
  const caFile = file('renewed.crt');
  copyFileSync(file('other/ca.crt'), caFile);
  const client = connect({ token, caFile });
  await expect(write(client)).rejects.toMatchObject(notApplied('untrusted'));
  copyFileSync(file('security/ca.crt'), caFile);
  await write(client);
});

test("only the cluster's client certificates authenticate, also during a renewal", async () => {
  const [own, foreign] = [await issue('security'), await issue('other')];
  await expect(connect(foreign).bucket('any').get('k')).rejects.toMatchObject(notApplied('untrusted'));
  const client = connect(own);
  copyFileSync(foreign.certFile, own.certFile);
  await write(client);
});

test('a write whose handshake hangs is not applied', async () => {
  const paused = cluster.pause(cluster.nodes[0]!);
  const outcome = write(connect({ token, timeoutMs: 200 })).finally(paused[Symbol.dispose]);
  await expect(outcome).rejects.toMatchObject(notApplied('unreachable'));
});
