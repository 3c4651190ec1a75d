// Operations on many keys that both stores need.

import type { Bucket } from '../bucket.js';
import { Op } from '../data/op.js';
import type { Result } from '../data/result.js';
import { OuroError } from '../errors.js';

const DELETES_PER_BATCH = 1000;

/** Runs a batch, and throws the first error among its results. */
export async function runAll(bucket: Bucket, operations: Op[]): Promise<Result[]> {
  return (await bucket.batch(operations)).map((result) => {
    if (result instanceof OuroError) throw result;
    return result;
  });
}

export async function deletePrefix(bucket: Bucket, prefix: string): Promise<void> {
  const deletes: Op[] = [];
  for await (const { keyBytes } of bucket.scan({ prefix })) {
    deletes.push(Op.delete(keyBytes));
    if (deletes.length === DELETES_PER_BATCH) await runAll(bucket, deletes.splice(0));
  }
  await runAll(bucket, deletes);
}
