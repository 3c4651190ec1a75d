import { readHistory, type History } from './admin/history.js';
import { createIndex, dropIndex, getIndex, listIndexes, type Index, type IndexOptions } from './admin/indexes.js';
import { runBatch } from './data/batch.js';
import { deleteRange, type DeletedRange, type DeleteRangeOptions } from './data/delete-range.js';
import type { Entry } from './data/entry.js';
import { addDecimal, addToKey, deleteKey, getKey, patchKey, putKey, type Deleted, type Written } from './data/keys.js';
import type { KeyRange, Op } from './data/op.js';
import type { AddOptions, CallOptions, ReadOptions, WriteOptions } from './data/options.js';
import type { PageOptions, Pages } from './data/pages.js';
import {
  aggregate,
  count,
  query,
  type Aggregate,
  type AggregateOptions,
  type CountOptions,
  type Match,
  type QueryOptions,
  type Where,
} from './data/query.js';
import type { Result } from './data/result.js';
import { scan, type Item, type ScanOptions } from './data/scan.js';
import { changeMembers, hasMember, listMembers, memberPatches, type Members } from './data/sets.js';
import type { Target } from './data/target.js';
import { updateKey, type UpdateOptions, type Updater } from './data/update.js';
import { Watch, type Mark, type WatchOptions } from './data/watch.js';
import type { OuroError } from './errors.js';
import { Lease, type LeaseOptions } from './strong/lease.js';
import { Lock, type LockOptions } from './strong/lock.js';
import { transact, type Transaction, type TransactionOptions, type TransactionResult } from './strong/transaction.js';
import { DELETION, patchMember, updateWhere, type Updated, type UpdateWhereOptions } from './strong/update-where.js';
import type { Data } from './util/bytes.js';
import { encodeJson, JSON_TYPE, type JsonOptions } from './util/json.js';

/** The operations on one bucket, from Client.bucket(). `T` is the type of its JSON values. */
export class Bucket<T = unknown> {
  readonly name: string;
  readonly #target: Target;

  /** @internal */
  constructor(target: Target) {
    this.name = target.bucket;
    this.#target = target;
  }

  /** @internal */
  get target(): Target {
    return this.#target;
  }

  /** The key's values: none, one, or siblings. */
  async get(key: Data, options: ReadOptions = {}): Promise<Entry<T>> {
    return (await getKey<T>(this.#target, key, options)).entry;
  }

  /** The parsed value, or undefined if the key does not exist. Fails with `siblings` if it has several. */
  async getJson(key: Data, { bigint, ...options }: ReadOptions & JsonOptions = {}): Promise<T | undefined> {
    return (await this.get(key, options)).json({ bigint });
  }

  /** Stores text or bytes as they are. */
  put(key: Data, value: Data, options: WriteOptions = {}): Promise<Written> {
    return putKey(this.#target, key, value, options);
  }

  /** Encodes `value` as JSON. For text that already is JSON, use put(). */
  async putJson(key: Data, value: T, options: WriteOptions = {}): Promise<Written> {
    return this.put(key, encodeJson(value), { ...options, contentType: options.contentType ?? JSON_TYPE });
  }

  /** Deleting an absent key succeeds. */
  delete(key: Data, options: WriteOptions = {}): Promise<Deleted> {
    return deleteKey(this.#target, key, options);
  }

  /**
   * Deletes the keys of a range, which needs a prefix or a bound, in any kind of bucket. Not atomic; safe to repeat.
   *
   * The timeout applies to each request of up to 1000 keys. A failure after some were deleted has an unknown outcome.
   */
  deleteRange(range: KeyRange, options: DeleteRangeOptions = {}): Promise<DeletedRange> {
    return deleteRange(this.#target, range, options);
  }

  /**
   * Reads the key and writes what `updater` returns: a value, DELETE or KEEP. Returns the new entry.
   *
   * In a strong bucket, a concurrent write makes `updater` run again. With siblings, it gets all of them, and a
   * concurrent write remains for the next update. The content type and metadata are kept.
   */
  update(key: Data, updater: Updater<T, Data>, options: UpdateOptions = {}): Promise<Entry<T>> {
    return updateKey(this.#target, key, updater, options);
  }

  /** Like update(), but encodes the new value as JSON. */
  updateJson(key: Data, updater: Updater<T, T>, options: UpdateOptions = {}): Promise<Entry<T>> {
    const encoding: Updater<T, Data> = async (entry) => {
      const change = await updater(entry);
      if (typeof change === 'symbol') return change;
      return encodeJson(change);
    };
    return this.update(key, encoding, { ...options, contentType: options.contentType ?? JSON_TYPE });
  }

  /** Applies a merge patch, or its JSON text, to a document or to a strong bucket's JSON object. */
  patch(key: Data, patch: object | string, options: WriteOptions = {}): Promise<Written> {
    return patchKey(this.#target, key, patch, options);
  }

  /** Adds to a counter, or to a number in a strong bucket, and returns the sum. Use a bigint for sums beyond 2^53. */
  add(key: Data, amount: number, options?: AddOptions): Promise<number>;
  add(key: Data, amount: bigint, options?: AddOptions): Promise<bigint>;
  add(key: Data, amount: number | bigint, options: AddOptions = {}): Promise<number | bigint> {
    return addToKey(this.#target, key, amount, options);
  }

  /** Strong buckets. Adds a number such as '-10.5', and returns the exact sum, of up to 38 significant digits. */
  addDecimal(key: Data, amount: string, options: AddOptions = {}): Promise<string> {
    return addDecimal(this.#target, key, amount, options);
  }

  /** Adds any number of members to a set. Not atomic: after an unknown outcome, repeat the call. */
  async addMembers(key: Data, members: Members, options: WriteOptions = {}): Promise<void> {
    await changeMembers(this.#target, key, memberPatches('add', members), options);
  }

  /** The opposite of addMembers(). Removing an absent member succeeds. */
  async removeMembers(key: Data, members: Members, options: WriteOptions = {}): Promise<void> {
    await changeMembers(this.#target, key, memberPatches('remove', members), options);
  }

  hasMember(key: Data, member: string, options: ReadOptions = {}): Promise<boolean> {
    return hasMember(this.#target, key, member, options);
  }

  /** The members of a set, in byte order. */
  members(key: Data, options: PageOptions = {}): Pages<string> {
    return listMembers(this.#target, key, options);
  }

  /** Runs any number of operations, not atomically. Errors are returned in place of results, so check each one. */
  async batch(operations: Iterable<Op>, options: CallOptions = {}): Promise<(Result<T> | OuroError)[]> {
    if (this.#target.fence) throw new TypeError('a batch cannot be fenced: use a transaction');
    return runBatch(this.#target, operations, options);
  }

  /** The keys, in byte order. */
  scan(options: ScanOptions = {}): Pages<Item<T>> {
    return scan(this.#target, options);
  }

  /** The JSON objects that match, in the order of the index. With `null` as the index, it filters a scan. */
  query(index: string | null, where?: Where, options?: QueryOptions & { fields?: undefined }): Pages<Match<T>>;
  query(index: string | null, where: Where, options: QueryOptions): Pages<Match<Partial<T>>>;
  query(index: string | null, where: Where = {}, options: QueryOptions = {}): Pages<Match<Partial<T>>> {
    return query(this.#target, index, where, options);
  }

  /** The number of keys that query() would list. */
  count(index: string | null, where: Where = {}, options: CountOptions = {}): Promise<number> {
    return count(this.#target, index, where, options);
  }

  /** Like count(), and also the sum, minimum and maximum of fields, optionally for each value of `groupBy`. */
  aggregate(index: string | null, where: Where = {}, options: AggregateOptions = {}): Promise<Aggregate> {
    return aggregate(this.#target, index, where, options);
  }

  /**
   * Strong buckets only. Patches the first `limit` matches, each only if it still matches.
   *
   * It is never retried after an attempt that may have been applied, because a retry could pick other keys. To find
   * the keys after an unknown outcome, put an ID of the call into the patch.
   */
  async updateWhere(
    index: string,
    where: Where,
    patch: object | string,
    options: UpdateWhereOptions = {},
  ): Promise<Updated<T>> {
    return updateWhere(this.#target, { index, where, change: patchMember(patch) }, options);
  }

  /** Like updateWhere(), but deletes the keys. */
  deleteWhere(index: string, where: Where, options: UpdateWhereOptions = {}): Promise<Updated<T>> {
    return updateWhere(this.#target, { index, where, change: DELETION }, options);
  }

  /** Creates the index unless it exists, and waits until it is ready. A leading "-" makes a field descending. */
  createIndex(name: string, fields: readonly string[], options: IndexOptions = {}): Promise<Index> {
    return createIndex(this.#target, name, fields, options);
  }

  getIndex(name: string, options: CallOptions = {}): Promise<Index> {
    return getIndex(this.#target, name, options);
  }

  listIndexes(options: CallOptions = {}): Promise<Index[]> {
    return listIndexes(this.#target, options);
  }

  /** Dropping an absent index succeeds. */
  dropIndex(name: string, options: CallOptions = {}): Promise<void> {
    return dropIndex(this.#target, name, options);
  }

  /** Once this has resolved, the watch misses no change. The bucket needs the property `watch`. */
  watch<Marks extends boolean = false>(
    options: WatchOptions<Marks> = {},
  ): Promise<Watch<T, Marks extends true ? Mark : never>> {
    return Watch.open(this.#target, options);
  }

  /** How far back a watch can begin, and the bytes that this takes. */
  history(options: CallOptions = {}): Promise<History> {
    return readHistory(this.#target, options);
  }

  /** Strong buckets only. A false compare is not an error. */
  transact(transaction: Transaction, options: TransactionOptions = {}): Promise<TransactionResult<T>> {
    return transact(this.#target, transaction, options);
  }

  /** Strong buckets only. End the lease with revoke() or `await using`. */
  lease(options: LeaseOptions = {}): Promise<Lease> {
    return Lease.grant(this.#target, options);
  }

  /** Strong buckets only. Queues for the lock. End it with release() or `await using`. */
  lock(name: string, options: LockOptions = {}): Promise<Lock<T>> {
    return Lock.acquire(this.#target, name, options, (fence) => new Bucket<T>({ ...this.#target, fence }));
  }

  /** Runs `task` under the lock, and releases the lock however the task ends. */
  async withLock<R>(name: string, task: (lock: Lock<T>) => R | Promise<R>, options: LockOptions = {}): Promise<R> {
    const lock = await this.lock(name, options);
    try {
      return await task(lock);
    } finally {
      await lock[Symbol.asyncDispose]();
    }
  }
}
