// Runs the TypeScript client for routing_test.py, which describes the protocol.
import console from 'node:console';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { Client, Op } from '../../clients/typescript/dist/node/index.js';

const [nodes, token, caFile] = process.argv.slice(2).map((word) => word || undefined);
const client = new Client(nodes, { token, caFile, logger: { debug: console.log, warn: console.log } });
for await (const line of createInterface(process.stdin)) {
  const [action, name, key, consistency] = line.split(' ');
  const bucket = client.bucket(name);
  const actions = {
    get: () => bucket.get(key),
    put: () => bucket.put(key, 'v'),
    txn: () => bucket.transact({ then: [Op.put(key, 'v')] }),
    delete: () => bucket.delete(key, { consistency }),
    batch: async () => (await bucket.batch([Op.delete(key, { consistency })]))[0],
  };
  const result = await actions[action]();
  console.log(result.mayReturn ? '= 1' : '= 0');
}
