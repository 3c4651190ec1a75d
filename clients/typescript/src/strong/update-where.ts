// Patching or deleting the keys that a query finds.

import { CALL_OPTIONS, type CallOptions } from '../data/options.js';
import { copyConditions, matchOf, type Match, type MatchJson, type Where } from '../data/query.js';
import type { Target } from '../data/target.js';
import { NotAppliedError, type Problem } from '../errors.js';
import { decodeJson, required } from '../transport/reply.js';
import { indexPath } from '../transport/request.js';
import { toBytes } from '../util/bytes.js';
import { checkOptions } from '../util/checks.js';
import { encodeJson, encodePatch, JSON_TYPE, type JsonOptions } from '../util/json.js';

export interface UpdateWhereOptions extends CallOptions, JsonOptions {
  /** How many keys to change: 1 by default, and at most 128. */
  limit?: number;
  /** A key prefix, for an index with a delimiter. */
  prefix?: string;
  reverse?: boolean;
}

export interface Updated<T = unknown> {
  /** The documents after the patch, or before the delete. */
  readonly items: readonly Match<T>[];
  /** Keys that may have been changed; "base64:..." for one that is not UTF-8. */
  readonly unknown: readonly string[];
  /** Further keys may match. */
  readonly more: boolean;
  /** The error that ended the update after it had changed `items`. */
  readonly stopped?: NotAppliedError;
}

export const DELETION = '"delete":true';

export function patchMember(patch: object | string): string {
  const text = encodePatch(patch);
  try {
    JSON.parse(text); // it is spliced into the body, where more than one value would add members
  } catch (cause) {
    throw new TypeError('the patch is not valid JSON', { cause });
  }
  return `"patch":${text}`;
}

/** `change` is DELETION or a patchMember(). */
export async function updateWhere<T>(
  { transport, bucket, fence }: Target,
  { index, where, change }: { index: string; where: Where; change: string },
  options: UpdateWhereOptions,
): Promise<Updated<T>> {
  if (fence) throw new TypeError('an update by query cannot be fenced: use a transaction');
  checkOptions(options, [...CALL_OPTIONS, 'limit', 'prefix', 'reverse', 'bigint']);
  const { limit, prefix, reverse } = options;
  const query = encodeJson({ where: copyConditions(where), limit, prefix, reverse });
  const reply = await transport.send({
    method: 'POST',
    path: indexPath('update', bucket, index),
    headers: { 'Content-Type': JSON_TYPE },
    body: toBytes(`${query.slice(0, -1)},${change}}`),
    writes: true,
    atMostOnce: true,
    options,
  });
  const convert = (json: { items: MatchJson<T>[]; unknown: string[]; more: boolean; stopped?: Problem }) => ({
    items: json.items.map(matchOf),
    unknown: required(json.unknown),
    more: required(json.more),
    stopped: json.stopped && new NotAppliedError(json.stopped),
  });
  return decodeJson(reply, convert, options);
}
