// Read-modify-write of one key.

import { errorOf, NotAppliedError, OuroError, OutcomeUnknownError } from '../errors.js';
import { backOff } from '../transport/retry.js';
import { toBytes, type Data } from '../util/bytes.js';
import { checkOptions } from '../util/checks.js';
import { Entry } from './entry.js';
import { deleteKey, getKey, putKey } from './keys.js';
import { CALL_OPTIONS, VALUE_OPTIONS, type WriteOptions } from './options.js';
import type { Target } from './target.js';
import { Value } from './value.js';

/** Return this from an update's function to delete the key. */
export const DELETE = Symbol('DELETE');
/** Return this from an update's function to write nothing. */
export const KEEP = Symbol('KEEP');

/** A new value, DELETE or KEEP. TypeScript widens those two to `symbol` in a function that returns only one of them. */
export type Change<V> = V | symbol;
export type Updater<T, V> = (entry: Entry<T>) => Change<V> | Promise<Change<V>>;
export type UpdateOptions = Omit<WriteOptions, 'context' | 'ifMatch' | 'ifAbsent' | 'idempotencyKey'>;

async function read<T>(
  target: Target,
  key: Data,
  { consistency, timeoutMs, signal }: UpdateOptions,
): Promise<Entry<T>> {
  const { entry, type } = await getKey<T>(target, key, { consistency, timeoutMs, signal });
  if (!type) return entry;
  // A typed bucket has neither contexts nor conditions, so nothing ties a write to an earlier read.
  const detail = `update could overwrite a concurrent change of a ${type}: use patch, add, addMembers or removeMembers`;
  throw new NotAppliedError({ code: 'wrong_type', detail });
}

/** The options of a write that replaces exactly the values of `entry`. */
function replacing({ context, values: [newest] }: Entry, { renew, ...options }: UpdateOptions): WriteOptions {
  return {
    ...options,
    ttlSeconds: options.ttlSeconds ?? (newest && !renew ? 'keep' : undefined),
    ...(context ? { context } : newest ? { ifMatch: newest.etag } : { ifAbsent: true }),
    contentType: options.contentType ?? newest?.contentType,
    meta: options.meta ?? newest?.meta,
  };
}

/** Gives a key that expires or is deleted between the read and the write the time that it had left. */
function fallbackTtl({ values }: Entry): string | undefined {
  const expiry = Math.max(...values.map(({ expires }) => expires?.getTime() ?? Infinity));
  return isFinite(expiry) ? `fallback-ttl=${Math.max(Math.ceil((expiry - Date.now()) / 1000), 1)}` : undefined;
}

async function write<T>(
  target: Target,
  key: Data,
  entry: Entry,
  change: Change<Data>,
  updateOptions: UpdateOptions,
): Promise<Entry<T>> {
  const options = replacing(entry, updateOptions);
  if (change === DELETE) {
    await deleteKey(target, key, { ...options, lease: undefined, meta: undefined, ttlSeconds: undefined });
    return new Entry();
  }
  const bytes = toBytes(change as Data);
  const { etag, context } = await putKey(target, key, bytes, options, fallbackTtl(entry));
  return new Entry([new Value<T>(bytes, { contentType: options.contentType, meta: options.meta, etag })], context);
}

export async function updateKey<T>(
  target: Target,
  key: Data,
  updater: Updater<T, Data>,
  options: UpdateOptions,
): Promise<Entry<T>> {
  checkOptions(options, [...VALUE_OPTIONS, ...CALL_OPTIONS, 'renew']);
  if (options.renew && options.ttlSeconds === 'keep') throw new TypeError('renew and "keep" exclude each other');
  const deadline = target.transport.deadline(options);
  let indeterminate = false;
  const fail = (error: unknown): never => {
    throw error instanceof NotAppliedError ? errorOf(error, indeterminate) : error;
  };
  for (let conflicts = 1; ; conflicts++) {
    const pinned = { ...target, cluster: target.transport.cluster };
    const entry = await read<T>(target, key, options).catch(fail);
    const change = await updater(entry);
    if (change === KEEP) return entry;
    try {
      return await write<T>(pinned, key, entry, change, options);
    } catch (error) {
      if (!(error instanceof OuroError)) throw error;
      indeterminate ||= error instanceof OutcomeUnknownError;
      // A strong bucket records a failed condition under the idempotency key, so it is the outcome of every attempt
      // of that write, and running the function again cannot apply it twice.
      const conflict = error.code === 'precondition_failed' || (error.code === 'too_many_siblings' && !indeterminate);
      const restarts = error.code === 'cluster_changed' && !(indeterminate || options.lease || target.fence);
      if (!(conflict || restarts) || !(await backOff(conflicts, deadline, options.signal))) fail(error);
    }
  }
}
