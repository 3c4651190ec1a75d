// The requests for indexes and queries.

import { PageTotals } from '../../../clients/typescript/src/data/totals';
import { documentTexts, queryBody, type QueryForm } from '../model/query';
import { bucketPath, missedNodes, problemOf, send } from './client';
import type { KeyName } from './types';

export const matches_per_page = 50;
/** A node may end a page early. One action of the user continues this often. */
const requests_max = 20;

export interface Index {
  name: string;
  fields: string[];
  delimiter?: string;
  ignore_case?: string[];
  /** Present if keys exceed its limits. It names some if the user may list keys. */
  oversized?: string[];
  unique?: boolean;
  prefix?: string;
  state: 'building' | 'ready' | 'failed';
  /** Of a failed index: two keys with the same value, if the user may read them. */
  duplicates?: string[];
  percent: number;
  waiting_for?: string[];
}

export interface Match extends Omit<KeyName, 'bucket'> {
  /** JSON text. */
  document: string;
  siblings?: number;
}

export interface QueryResult {
  matches: Match[];
  count: number;
  examined: number;
  /** Of a count. */
  totals?: PageTotals;
  /** Absent after the last page. */
  cursor?: string;
  /** Unreachable nodes that may hold the only copies of some keys. */
  missed?: string;
}

/** Throws for a name that a browser would resolve as a dot segment. */
export function indexPath(prefix: string, bucket: string, name: string): string {
  if (/^\.\.?$/.test(name)) throw new Error(`"${name}" is not the name of an index.`);
  return bucketPath(prefix, bucket) + (name && `/${encodeURIComponent(name)}`);
}

export async function dropIndex(bucket: string, name: string): Promise<void> {
  const response = await send(indexPath('/v1/indexes', bucket, name), { method: 'DELETE' });
  if (!response.ok) throw await problemOf(response);
}

/** A page of matches from `cursor`, or with `counting` only their totals. */
export async function runQuery(bucket: string, form: QueryForm, counting: boolean, cursor?: string): Promise<QueryResult> {
  const result: QueryResult = { matches: [], count: 0, examined: 0, cursor, totals: counting ? new PageTotals() : undefined };
  for (let i = 0; i < requests_max && result.matches.length < matches_per_page; ++i) {
    const body = queryBody(form, { ...(counting ? { count: true } : { limit: matches_per_page - result.matches.length }), cursor: result.cursor });
    const response = await send(indexPath('/v1/query', bucket, form.index), { method: 'POST', headers: { 'Content-Type': 'application/json' }, body });
    if (!response.ok) throw await problemOf(response);
    const text = await response.text();
    const { items = [], count = items.length, examined = 0, more, cursor: next } = JSON.parse(text) as { items?: Match[]; count?: number; examined?: number; more: boolean; cursor?: string };
    const documents = documentTexts(text);
    result.matches.push(...items.map((item, at) => ({ ...item, document: documents[at] })));
    result.totals?.add(text);
    result.count += count;
    result.examined += examined;
    result.missed ??= missedNodes(response);
    result.cursor = more ? next : undefined;
    if (!more) break;
  }
  return result;
}
