// The response that ends a call, and its decoding.

import { errorOf } from '../errors.js';
import { toText } from '../util/bytes.js';
import { parseJson, type JsonOptions } from '../util/json.js';
import type { ResponseHeaders } from './platform.js';

export interface HttpResponse {
  readonly status: number;
  readonly headers: ResponseHeaders;
  readonly body: Uint8Array;
  readonly node: string;
  /** When the attempt began, by performance.now(). */
  readonly sentAt: number;
}

export interface Reply extends HttpResponse {
  readonly writes?: boolean;
  readonly idempotencyKey?: string;
  /** An earlier attempt may have been applied as well. */
  readonly afterIndeterminate?: boolean;
}

/** Converts the body. Whatever `convert` throws becomes an error with the code `bad_response`. */
export function decodeText<T>(reply: Reply, convert: (text: string) => T): T {
  try {
    return convert(toText(reply.body));
  } catch (cause) {
    const problem = { code: 'bad_response', detail: `cannot decode the response: ${String(cause)}`, cause };
    throw errorOf(problem, reply.writes ?? false, reply.idempotencyKey);
  }
}

/** Only a response with users' documents needs `options`. */
export function decodeJson<Json, T>(
  reply: Reply,
  convert: (json: Json) => T,
  options: JsonOptions = { bigint: false },
): T {
  return decodeText(reply, (text) => convert(parseJson(text, options)));
}

/** For a field whose absence would otherwise go unnoticed. */
export function required<T>(field: T | undefined): T {
  if (field === undefined) throw new TypeError('a required field is missing');
  return field;
}
