// Runs the TypeScript client for applications.py. The first line of input is [nodes, options, bucket]. Each further
// line is [method, ...arguments] for that bucket, and gets one line with the result or the error.
import { createInterface } from 'node:readline';
import { Client, NotAppliedError, OuroError } from '../../clients/typescript/dist/node/index.js';

let bucket;
for await (const line of createInterface(process.stdin)) {
  if (!bucket) {
    const [nodes, options, name] = JSON.parse(line);
    bucket = new Client(nodes, options).bucket(name);
    continue;
  }
  const [method, ...parameters] = JSON.parse(line);
  try {
    console.log(JSON.stringify({ result: await bucket[method](...parameters) }));
  } catch (error) {
    if (!(error instanceof OuroError)) throw error;
    const notApplied = error instanceof NotAppliedError;
    console.log(JSON.stringify({ code: error.code, message: error.message, notApplied }));
  }
}
