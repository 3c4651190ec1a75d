// Queries for JSON objects by their fields.

import { decodeJson, required, type Reply } from '../transport/reply.js';
import { bucketPath, indexPath } from '../transport/request.js';
import { checkOptions } from '../util/checks.js';
import { isPlainObject, type JsonOptions, type Scalar } from '../util/json.js';
import { READ_OPTIONS, type ReadOptions } from './options.js';
import { PAGE_OPTIONS, pageOf, Pages, type PageJson, type PageOptions } from './pages.js';
import type { Target } from './target.js';
import { keyOf, type Keyed, type KeyJson } from './value.js';

const PAGE_SIZE = 100;

/** A scalar that the field must equal, or operators that must all hold. */
export type Condition = Scalar | { eq?: Scalar; gt?: Scalar; gte?: Scalar; lt?: Scalar; lte?: Scalar; prefix?: string };
/** A condition for each dotted path. */
export type Where = Readonly<Record<string, Condition>>;

export interface CountOptions extends ReadOptions {
  /** A key prefix, for an index with a delimiter or a query without an index. */
  prefix?: string;
}

export interface QueryOptions extends CountOptions, PageOptions, JsonOptions {
  reverse?: boolean;
  /** The paths to keep in each document. */
  fields?: readonly string[];
}

export interface Match<T = unknown> extends Keyed {
  /** The newest value that matches, reduced to the query's `fields`. */
  readonly document: T;
  readonly etag: string;
  /** The number of values. Bucket.get() returns them all. */
  readonly siblings: number;
}

interface MatchJson<T> extends KeyJson {
  document: T;
  etag?: string;
  siblings?: number;
}

function matchOf<T>(json: MatchJson<T>): Match<T> {
  return { ...keyOf(json), document: required(json.document), etag: json.etag ?? '', siblings: json.siblings ?? 1 };
}

/** JSON would drop an undefined condition, and the query would match more than it should. */
function copyConditions(conditions: unknown): object {
  if (!isPlainObject(conditions)) throw new TypeError('where is an object with a condition for each path');
  return Object.fromEntries(
    Object.entries(conditions).map(([name, condition]) => {
      if (condition === undefined) throw new TypeError(`the condition "${name}" is undefined`);
      return [name, isPlainObject(condition) ? copyConditions(condition) : condition];
    }),
  );
}

/** A function that sends the query with further fields in its body. */
function sender(
  { transport, bucket }: Target,
  index: string | null,
  where: Where,
  options: CountOptions,
): (fields: object) => Promise<Reply> {
  const path = index === null ? bucketPath('query', bucket) : indexPath('query', bucket, index);
  const body = { where: copyConditions(where), prefix: options.prefix || undefined };
  const query = { consistency: options.consistency };
  return (fields) => transport.send({ method: 'POST', path, query, json: { ...body, ...fields }, options });
}

export function query<T>(target: Target, index: string | null, where: Where, options: QueryOptions): Pages<Match<T>> {
  checkOptions(options, [...PAGE_OPTIONS, 'prefix', 'reverse', 'fields', 'bigint']);
  const send = sender(target, index, where, options);
  const { reverse, fields } = options;
  return new Pages(options, PAGE_SIZE, async (cursor, limit) => {
    const reply = await send({ reverse, fields, cursor, limit });
    const convert = (json: PageJson & { items: MatchJson<T>[] }) => pageOf(reply, json, json.items.map(matchOf));
    return decodeJson(reply, convert, options);
  });
}

export async function count(
  target: Target,
  index: string | null,
  where: Where,
  options: CountOptions,
): Promise<number> {
  checkOptions(options, [...READ_OPTIONS, 'prefix']);
  const send = sender(target, index, where, options);
  const counts = new Pages({}, 1, async (cursor) => {
    const reply = await send({ count: true, cursor });
    return decodeJson(reply, (json: PageJson & { count: number }) => pageOf(reply, json, [required(json.count)]));
  });
  let total = 0;
  for await (const each of counts) total += each;
  if (counts.missed) {
    target.transport.logger?.warn(`a count in ${target.bucket} may be too low: keys may be only on ${counts.missed}`);
  }
  return total;
}
