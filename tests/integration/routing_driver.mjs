// Runs the TypeScript client for client_driver.py, which describes the protocol.
import console from 'node:console';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { Client, Compare, Op, OutcomeUnknownError } from '../../clients/typescript/dist/node/index.js';

const [nodes, token, caFile, discover] = process.argv.slice(2).map((word) => word || undefined);
const logger = { debug: console.log, warn: console.log };
const client = new Client(nodes, { token, caFile, discover: discover === '1', logger });

function describe(result) {
  if (result instanceof OutcomeUnknownError) return `unknown ${result.code}`;
  if (result instanceof Error) return result.code ?? result.message;
  return result?.mayReturn || result?.held ? 1 : 0;
}

let lock;
for await (const line of createInterface(process.stdin)) {
  const [action, name, key, consistency, timeout] = line.split(' ');
  const bucket = client.bucket(name);
  const timeoutMs = Number(timeout);
  const actions = {
    get: () => bucket.get(key, { timeoutMs }),
    put: () => bucket.put(key, 'v', { timeoutMs }),
    txn: () => bucket.transact({ then: [Op.put(key, 'v')] }, { timeoutMs }),
    delete: () => bucket.delete(key, { consistency, timeoutMs }),
    unset: () => bucket.patch(key, { a: null }, { consistency }),
    expel: () => bucket.removeMembers(key, ['a'], { consistency }),
    batch: async () => (await bucket.batch([Op.delete(key, { consistency })], { timeoutMs }))[0],
    upload: () => bucket.put(key, 'v'.repeat(100_000), { timeoutMs }),
    put_if: () => bucket.put(key, 'v', { ifMatch: '1' }),
    put_context: () => bucket.put(key, 'v', { context: '1' }),
    put_lease: () => bucket.put(key, 'v', { lease: '1' }),
    txn_if: () => bucket.transact({ compare: [Compare.exists(key)], then: [Op.put(key, 'v')] }),
    txn_lease: () => bucket.transact({ then: [Op.put(key, 'v', { lease: '1' })] }),
    batch_context: async () => (await bucket.batch([Op.put(key, 'v', { context: '1' })]))[0],
    update: () => bucket.update(key, (entry) => (entry.values.length ? 'updated' : 'created')),
    create: () => client.createBucket(name, { conflict: 'strong', shards: Number(key) }),
    lock: async () => (lock = await bucket.lock(key, { ttlSeconds: 600 })),
    held: async () => lock,
    fenced: () => lock.fenced.put(key, 'v'),
    release: () => lock.release(),
  };
  console.log(`= ${await actions[action]().then(describe, describe)}`);
}
