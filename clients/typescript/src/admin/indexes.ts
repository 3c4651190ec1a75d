// Creating, reading and dropping the indexes of a bucket.

import { CALL_OPTIONS, type CallOptions } from '../data/options.js';
import type { Target } from '../data/target.js';
import { NotAppliedError, OuroError, OutcomeUnknownError } from '../errors.js';
import { decodeJson, required } from '../transport/reply.js';
import { bucketPath, indexPath } from '../transport/request.js';
import { checkOptions, checkRange } from '../util/checks.js';
import { sleep } from '../util/signals.js';
import { changeMetadata } from './change.js';

const POLL_MS_MIN = 50;
const POLL_MS_MAX = 2000;

export interface Index {
  readonly name: string;
  /** A leading "-" means descending. */
  readonly fields: readonly string[];
  readonly delimiter?: string;
  readonly ignoreCase?: readonly string[];
  /** Present if keys exceed its limits: the first of them, if the user may list keys. */
  readonly oversized?: readonly string[];
  readonly unique?: boolean;
  readonly prefix?: string;
  readonly state: 'building' | 'ready' | 'failed';
  /** If it has failed: two keys with the same value, if the user may read them. */
  readonly duplicates?: readonly string[];
  readonly percent: number;
  /** The nodes that are still building it. */
  readonly waitingFor: readonly string[];
}

export interface IndexOptions extends CallOptions {
  /** Index each key prefix up to this text separately. */
  delimiter?: string;
  /** The fields whose letter case is ignored. */
  ignoreCase?: readonly string[];
  /** Strong buckets only: no two keys may have the same values. If some do, the call fails with `index_failed`. */
  unique?: boolean;
  /** Strong buckets only: index only the keys with this prefix. */
  prefix?: string;
  /** How long to wait until the index is ready. Default: no limit. */
  waitMs?: number;
}

type IndexJson = Omit<Index, 'waitingFor' | 'ignoreCase'> & { waiting_for?: string[]; ignore_case?: string[] };

function indexOf(json: IndexJson): Index {
  const { name, fields, percent, oversized, ignore_case: ignoreCase, waiting_for: waitingFor = [] } = json;
  const delimiter = json.delimiter || undefined;
  const definition = { name, fields, delimiter, ignoreCase, unique: json.unique, prefix: json.prefix };
  return { ...definition, oversized, state: required(json.state), duplicates: json.duplicates, percent, waitingFor };
}

export async function getIndex({ transport, bucket }: Target, name: string, options: CallOptions): Promise<Index> {
  const path = indexPath('indexes', bucket, name);
  return decodeJson(await transport.send({ method: 'GET', path, options, omitTimeout: true }), indexOf);
}

export async function listIndexes({ transport, bucket }: Target, options: CallOptions): Promise<Index[]> {
  const path = bucketPath('indexes', bucket);
  const reply = await transport.send({ method: 'GET', path, options, omitTimeout: true });
  return decodeJson(reply, (json: { indexes: IndexJson[] }) => json.indexes.map(indexOf));
}

export async function createIndex(
  target: Target,
  name: string,
  fields: readonly string[],
  options: IndexOptions,
): Promise<Index> {
  checkOptions(options, [...CALL_OPTIONS, 'delimiter', 'ignoreCase', 'unique', 'prefix', 'waitMs']);
  const waitMs = checkRange('waitMs', options.waitMs ?? Infinity, 0);
  const path = indexPath('indexes', target.bucket, name);
  const json = {
    fields,
    delimiter: options.delimiter || undefined,
    ignore_case: options.ignoreCase,
    unique: options.unique || undefined,
    prefix: options.prefix || undefined,
  };
  await changeMetadata(target.transport, { method: 'PUT', path, json, options });
  const index = await waitForBuild(target, name, waitMs, options);
  if (index.state !== 'failed') return index;
  const detail =
    `keys have the same value in the unique index ${name}, so it enforces nothing: ` +
    'change the duplicates that getIndex() names, drop it and create it again';
  throw new NotAppliedError({ code: 'index_failed', status: 409, detail });
}

async function waitForBuild(target: Target, name: string, waitMs: number, options: CallOptions): Promise<Index> {
  const end = performance.now() + waitMs;
  try {
    for (let pause = POLL_MS_MIN; ; pause = Math.min(pause * 1.5, POLL_MS_MAX)) {
      const index = await getIndex(target, name, options);
      if (index.state !== 'building' || performance.now() >= end) return index;
      await sleep(Math.min(pause, end - performance.now()), options.signal);
    }
  } catch (cause) {
    if (!(cause instanceof OuroError)) throw cause;
    const detail = `the index was created, but its state is unknown: ${cause.detail}`;
    throw new OutcomeUnknownError({ code: cause.code, status: cause.status, detail, cause });
  }
}

export async function dropIndex({ transport, bucket }: Target, name: string, options: CallOptions): Promise<void> {
  const path = indexPath('indexes', bucket, name);
  await changeMetadata(transport, { method: 'DELETE', path, options, acceptedCode: 'unknown_index' });
}
