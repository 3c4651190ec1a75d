// Reads and writes of one key.

import { OuroError } from '../errors.js';
import { isClusterBound } from '../transport/cluster-identity.js';
import { decodeJson, decodeText, type Reply } from '../transport/reply.js';
import { bucketPath, type Request } from '../transport/request.js';
import { fromByteString, keyBytes, toBytes, toText, type Data } from '../util/bytes.js';
import { checkInteger, checkNotEmpty, checkOptions } from '../util/checks.js';
import { encodePatch, JSON_TYPE } from '../util/json.js';
import { runBatch } from './batch.js';
import { Entry } from './entry.js';
import { metaFromHeaders, metaToHeaders } from './meta.js';
import { Op } from './op.js';
import { bareEtag, CALL_OPTIONS, checkWriteOptions, READ_OPTIONS } from './options.js';
import type { AddOptions, ReadOptions, WriteOptions } from './options.js';
import { sendFenced, type Target } from './target.js';
import { Value, valueOf, type ValueJson } from './value.js';

export interface Written {
  readonly etag: string;
  /** For the next write. Strong and typed buckets have none. */
  readonly context?: string;
}

export interface Deleted {
  /** Whether the attempt that succeeded found the key. */
  readonly existed: boolean;
  /** The delete had no context and did not hear from enough nodes, so an earlier value can come back. */
  readonly mayReturn: boolean;
}

export function readRequest({ bucket }: Target, key: Data, options: ReadOptions, query?: Request['query']): Request {
  return {
    method: 'GET',
    path: `${bucketPath('kv', bucket)}/`,
    query: { key: keyBytes(key), consistency: options.consistency, ...query },
    headers: { Prefer: 'small-headers' },
    acceptedCode: 'not_found',
    options,
  };
}

export function writeRequest(
  { transport, bucket, fence, cluster }: Target,
  method: Request['method'],
  key: Data,
  options: AddOptions,
): Request {
  checkWriteOptions(options, method === 'POST' ? [...CALL_OPTIONS, 'field'] : CALL_OPTIONS);
  const { consistency, durability, field, ifMatch, context, lease } = options;
  return {
    method,
    path: `${bucketPath('kv', bucket)}/`,
    query: { key: keyBytes(key), consistency, durability, field, renew: options.renew ? 'true' : undefined },
    headers: {
      'Content-Type': options.contentType || (method === 'PATCH' ? JSON_TYPE : undefined),
      'Ouro-Context': context,
      'Ouro-Lease': lease,
      'Ouro-TTL': options.ttlSeconds?.toString(),
      'If-Match': ifMatch && ifMatch !== '*' ? `"${bareEtag(ifMatch)}"` : ifMatch,
      'If-None-Match': options.ifAbsent ? '*' : undefined,
      'If-Fence': fence && `lock=${fence.lock};token=${fence.token}`,
      ...metaToHeaders(options.meta ?? {}),
    },
    writes: true,
    idempotency: { key: options.idempotencyKey },
    cluster: cluster ?? (isClusterBound({ ifMatch, context, lease }) ? transport.cluster : undefined),
    options,
  };
}

function versionOf({ headers }: Reply): Written {
  return { etag: bareEtag(headers.get('ETag') ?? ''), context: headers.get('Ouro-Context') ?? undefined };
}

/** Undefined if the response's headers do not hold the value's metadata. */
function entryOf<T>(reply: Reply): Entry<T> | undefined {
  const { etag, context } = versionOf(reply);
  if (reply.status === 404) return new Entry([], context);
  if (reply.status === 300) {
    return decodeJson(reply, (json: { values: ValueJson[] }) => new Entry(json.values.map(valueOf<T>), context));
  }
  const meta = metaFromHeaders(reply.headers);
  const contentType = toText(fromByteString(reply.headers.get('Content-Type') ?? ''));
  const expiry = reply.headers.get('Ouro-Expires');
  const expires = expiry ? new Date(expiry) : undefined;
  return meta && new Entry([new Value<T>(reply.body, { contentType, etag, meta, expires })], context);
}

async function getInBatch<T>(target: Target, key: Data, { consistency, ...options }: ReadOptions): Promise<Entry<T>> {
  const [result] = await runBatch<T>(target, [Op.get(key, { consistency })], options);
  if (result instanceof OuroError) throw result;
  return new Entry(result?.values, result?.context);
}

/** `type` is that of a typed bucket. */
export async function getKey<T>(
  target: Target,
  key: Data,
  options: ReadOptions,
): Promise<{ entry: Entry<T>; type: string | null }> {
  checkOptions(options, READ_OPTIONS);
  const reply = await target.transport.send(readRequest(target, key, options));
  const entry = entryOf<T>(reply) ?? (await getInBatch<T>(target, key, options));
  return { entry, type: reply.headers.get('Ouro-Type') };
}

export async function putKey(
  target: Target,
  key: Data,
  value: Data,
  options: WriteOptions,
  prefer?: string,
): Promise<Written> {
  const request = writeRequest(target, 'PUT', key, options);
  const headers = { ...request.headers, Prefer: prefer };
  return versionOf(await sendFenced(target, { ...request, headers, body: toBytes(value) }));
}

export async function patchKey(
  target: Target,
  key: Data,
  patch: object | string,
  options: WriteOptions,
): Promise<Written> {
  const body = toBytes(encodePatch(patch));
  return versionOf(await sendFenced(target, { ...writeRequest(target, 'PATCH', key, options), body }));
}

export async function deleteKey(target: Target, key: Data, options: WriteOptions): Promise<Deleted> {
  const request = { ...writeRequest(target, 'DELETE', key, options), acceptedCode: 'not_found' };
  const { status, headers } = await sendFenced(target, request);
  return { existed: status !== 404, mayReturn: headers.get('Ouro-May-Return') === 'true' };
}

/** The sum has the type of `amount`. */
export async function addToKey(
  target: Target,
  key: Data,
  amount: number | bigint,
  options: AddOptions,
): Promise<number | bigint> {
  const request = writeRequest(target, 'POST', key, options);
  request.query = { ...request.query, add: checkInteger('the amount', amount) };
  return decodeText(await sendFenced(target, request), (text) => {
    if (!/^-?\d+\s*$/.test(text)) throw new SyntaxError('the sum is not an integer');
    if (typeof amount === 'bigint') return BigInt(text);
    if (!Number.isSafeInteger(Number(text))) throw new RangeError('the sum is too large for a number: add a bigint');
    return Number(text);
  });
}

export async function addDecimal(target: Target, key: Data, amount: string, options: AddOptions): Promise<string> {
  const request = writeRequest(target, 'POST', key, options);
  request.query = { ...request.query, add: checkNotEmpty('the amount', amount), decimal: 'true' };
  return decodeText(await sendFenced(target, request), (text) => text);
}
