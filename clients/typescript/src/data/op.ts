// The operations of batches and transactions.

import { keyBytes, toBase64, type Data } from '../util/bytes.js';
import { checkInteger, checkOptions } from '../util/checks.js';
import { encodeJson, encodePatch, JSON_TYPE } from '../util/json.js';
import { checkWriteOptions } from './options.js';
import type { AddOptions, CallOptions, ReadOptions, WriteOptions } from './options.js';

/** The keys that have `prefix`, from `start` (inclusive) to `end` (exclusive). `{}` is the whole bucket. */
export interface KeyRange {
  prefix?: Data;
  start?: Data;
  end?: Data;
}

/** An operation as the API takes it. Make one with the functions of `Op`. */
export interface Op {
  readonly op: 'get' | 'put' | 'delete' | 'patch' | 'add' | 'append';
  readonly key_base64?: string;
  readonly idempotency_key?: string;
  readonly [field: string]: unknown;
}

type OpOptions<Options = WriteOptions> = Omit<Options, keyof CallOptions | 'ifMatch' | 'ifAbsent'>;

export function keyFields(key: Data): { key_base64: string } {
  return { key_base64: toBase64(keyBytes(key)) };
}

export function rangeFields(range: KeyRange): Record<string, string> {
  checkOptions(range, ['prefix', 'start', 'end']);
  // A bound that is present but undefined is an error, or a delete would extend to the whole bucket.
  const bounds = Object.entries({ prefix: '', ...range });
  return Object.fromEntries(bounds.map(([name, bound]) => [`${name}_base64`, toBase64(bound)]));
}

function write(op: Op['op'], key: Data, options: OpOptions<AddOptions>): Op {
  if ('ifMatch' in options || 'ifAbsent' in options) {
    throw new TypeError('an operation has no conditions: use a Compare in a transaction');
  }
  checkWriteOptions(options, op === 'add' ? ['field'] : []);
  const { context, consistency, durability, lease, field, meta } = options;
  return {
    op,
    ...keyFields(key),
    context,
    consistency,
    durability,
    lease,
    field,
    meta: meta && { ...meta },
    content_type: options.contentType,
    ttl: options.ttlSeconds,
    renew: options.renew || undefined,
    idempotency_key: options.idempotencyKey || undefined,
  };
}

/** The server rejects an option that does not apply. */
export const Op = {
  get(key: Data, options: OpOptions<ReadOptions> = {}): Op {
    checkOptions(options, ['consistency']);
    return { op: 'get', ...keyFields(key), ...options };
  },

  put(key: Data, value: Data, options: OpOptions = {}): Op {
    return { ...write('put', key, options), value_base64: toBase64(value) };
  },

  putJson(key: Data, value: unknown, options: OpOptions = {}): Op {
    return Op.put(key, encodeJson(value), { ...options, contentType: options.contentType ?? JSON_TYPE });
  },

  delete(key: Data, options: OpOptions = {}): Op {
    return write('delete', key, options);
  },

  /** A merge patch of a document or of a strong bucket's value, or `{ add: [...], remove: [...] }` for a set. */
  patch(key: Data, patch: object | string, options: OpOptions = {}): Op {
    return { ...write('patch', key, options), value: encodePatch(patch) };
  },

  add(key: Data, amount: number | bigint, options: OpOptions<AddOptions> = {}): Op {
    return { ...write('add', key, options), by: checkInteger('the amount', amount) };
  },

  addDecimal(key: Data, amount: string, options: OpOptions<AddOptions> = {}): Op {
    return { ...write('add', key, options), by: amount, decimal: true };
  },

  /** Transactions only. */
  append(key: Data, value: Data, options: OpOptions = {}): Op {
    return { ...write('append', key, options), value_base64: toBase64(value) };
  },

  /** Transactions only. The result has `items`, their `count`, and an `etag` for Compare.rangeEtag(). */
  getRange(range: KeyRange, options: { keysOnly?: boolean } = {}): Op {
    checkOptions(options, ['keysOnly']);
    return { op: 'get', ...rangeFields(range), keys_only: options.keysOnly };
  },

  /** Transactions only. The result has the `count` of deleted keys. A range without bounds is rejected. */
  deleteRange(range: KeyRange): Op {
    return { op: 'delete', ...rangeFields(range) };
  },

  /** Like deleteRange, for every key of the bucket. */
  deleteAll(): Op {
    return { op: 'delete', all: true };
  },
};
