// A request that is safe to repeat unless it has `atMostOnce`, and its encoding.

import { percentEncode, toBytes, toByteString, type Data } from '../util/bytes.js';
import { checkNotEmpty } from '../util/checks.js';
import { encodeJson, JSON_TYPE } from '../util/json.js';
import type { ClusterIdentity } from './cluster-identity.js';

export interface CallOptions {
  /** The call starts no attempt after this time. It replaces the client's timeout. */
  timeoutMs?: number;
  /** Ends the call with the code `aborted`. A write that was already sent then has an unknown outcome. */
  signal?: AbortSignal;
}

export interface Request {
  method: 'GET' | 'PUT' | 'POST' | 'PATCH' | 'DELETE';
  path: string;
  options: CallOptions;
  /** Undefined parameters and headers are not sent. */
  query?: Record<string, Data | number | bigint | undefined>;
  headers?: Record<string, string | undefined>;
  body?: Uint8Array;
  json?: object;
  /** The key by which a transaction is routed. */
  bodyKey?: Data;
  writes?: boolean;
  /** It is not repeated after an attempt that may have been applied. */
  atMostOnce?: boolean;
  /** The write has the caller's `key`, or else a session's. If later requests share it, the session is not reused. */
  idempotency?: { key?: string; shared?: boolean };
  /** An attempt outside this call may have been applied. */
  sentBefore?: boolean;
  /** Without `idempotency`: the first attempt already has Ouro-Retry. */
  isRetry?: boolean;
  /** An error code that is a regular response, such as not_found. */
  acceptedCode?: string;
  /** How long the node may hold the request in addition to its timeout. */
  holdMs?: number;
  /** It waits for an event, so it does not count against the client's connections. */
  longPoll?: boolean;
  /** The first attempt uses a new connection. */
  reconnect?: boolean;
  /** The route does not take the attempt's timeout as a parameter. */
  omitTimeout?: boolean;
  /** It never waits for discovery, or behind requests that are not urgent. */
  urgent?: boolean;
  /** It fails with `cluster_changed` once the client has left this cluster. */
  cluster?: ClusterIdentity;
}

/** The parts of a request that all its attempts share. */
export interface Message {
  readonly request: Request;
  readonly target: string;
  /** Names are in lower case, and values have one character for each byte. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  readonly attemptTimeoutMs: number;
}

/** The node's deadline passes first, so that its response says what is known. */
const NODE_TIMEOUT_SHARE = 0.8;

function encodeTarget({ path, query = {}, omitTimeout }: Request, attemptTimeoutMs: number): string {
  const parameters = omitTimeout ? [] : [`timeout=${Math.ceil(attemptTimeoutMs * NODE_TIMEOUT_SHARE)}`];
  for (const [name, value] of Object.entries(query)) {
    if (value === undefined) continue;
    parameters.push(`${name}=${percentEncode(typeof value === 'object' ? value : String(value))}`);
  }
  return parameters.length ? `${path}?${parameters.join('&')}` : path;
}

function encodeHeaders({ headers = {}, json, idempotency }: Request): Record<string, string> {
  const encoded: Record<string, string> = json ? { 'content-type': JSON_TYPE } : {};
  const add = (name: string, value: string | undefined) => {
    if (value === undefined) return;
    const bytes = toByteString(value);
    if (/[^\w!#$%&'*+.^`|~-]/.test(name)) throw new TypeError(`"${name}" is not a valid header name`);
    if (/[^\t -~\x80-\xff]/.test(bytes)) throw new TypeError(`${name} cannot contain control characters`);
    encoded[name.toLowerCase()] = bytes;
  };
  for (const [name, value] of Object.entries(headers)) add(name, value);
  add('Idempotency-Key', idempotency?.key);
  return encoded;
}

/** Throws a TypeError if the request cannot be sent. */
export function encodeRequest(request: Request, attemptTimeoutMs: number): Message {
  const target = encodeTarget(request, attemptTimeoutMs);
  const body = request.json ? toBytes(encodeJson(request.json)) : request.body;
  return { request, target, headers: encodeHeaders(request), body, attemptTimeoutMs };
}

export function withTimeout(message: Message, attemptTimeoutMs: number): Message {
  return { ...message, target: encodeTarget(message.request, attemptTimeoutMs), attemptTimeoutMs };
}

export function withHeaders(message: Message, more: Message['headers']): Message {
  return { ...message, headers: { ...message.headers, ...more } };
}

/** Keys go into the query instead, where nothing resolves their dots or merges their slashes. */
export function bucketPath(route: string, bucket: string): string {
  return `/v1/${route}/${/^\.\.?$/.test(bucket) ? '~' : ''}${percentEncode(bucket)}`;
}

/** An empty name or a dot segment would address another route. */
export function indexPath(route: string, bucket: string, index: string): string {
  if (/^\.\.?$/.test(checkNotEmpty('the index', index))) throw new TypeError(`"${index}" is not the name of an index`);
  return `${bucketPath(route, bucket)}/${percentEncode(index)}`;
}
