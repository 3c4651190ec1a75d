import type { Op } from '../data/op.js';
import { CALL_OPTIONS, type WriteOptions } from '../data/options.js';
import { Result, type ResultJson } from '../data/result.js';
import { sendFenced, type Target } from '../data/target.js';
import { isClusterBound } from '../transport/cluster-identity.js';
import { decodeJson, required } from '../transport/reply.js';
import { bucketPath } from '../transport/request.js';
import { fieldBytes } from '../util/bytes.js';
import { checkOptions } from '../util/checks.js';
import type { Compare } from './compare.js';

export interface Transaction {
  compare?: readonly Compare[];
  /** Runs if all compares are true. */
  then?: readonly Op[];
  else?: readonly Op[];
}

export type TransactionOptions = Pick<WriteOptions, 'idempotencyKey' | 'timeoutMs' | 'signal'>;

export interface TransactionResult<T = unknown> {
  /** Whether `then` ran. */
  readonly succeeded: boolean;
  readonly compared: readonly boolean[];
  /** Of the branch that ran. */
  readonly results: readonly Result<T>[];
}

export async function transact<T>(
  target: Target,
  transaction: Transaction,
  options: TransactionOptions,
): Promise<TransactionResult<T>> {
  checkOptions(transaction, ['compare', 'then', 'else']);
  checkOptions(options, [...CALL_OPTIONS, 'idempotencyKey']);
  const { bucket, fence } = target;
  const writes = [...(transaction.then ?? []), ...(transaction.else ?? [])].some(({ op }) => op !== 'get');
  const isBound = Boolean(transaction.compare?.length) || transaction.then?.some(isClusterBound);
  const first = transaction.compare?.[0] ?? transaction.then?.[0];
  const reply = await sendFenced(target, {
    method: 'POST',
    path: bucketPath('txn', bucket),
    json: { ...transaction, fence: fence && { lock: fence.lock, token: fence.token } },
    bodyKey: fieldBytes('', first?.key_base64 as string | undefined),
    writes,
    idempotency: writes ? { key: options.idempotencyKey } : undefined,
    cluster: writes && isBound ? target.transport.cluster : undefined,
    options,
  });
  return decodeJson(reply, (json: { succeeded: boolean; compared: boolean[]; results: ResultJson[] }) => ({
    succeeded: required(json.succeeded),
    compared: json.compared,
    results: json.results.map((result) => new Result<T>(result)),
  }));
}
