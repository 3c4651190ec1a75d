import { fieldBytes, toText } from '../util/bytes.js';
import { parseJson, type JsonOptions } from '../util/json.js';

/** A value in a JSON response. */
export interface ValueJson {
  value?: string;
  value_base64?: string;
  content_type?: string;
  content_type_base64?: string;
  etag?: string;
  meta?: Record<string, string>;
  expires?: string;
}

/** One version of a key. */
export class Value<T = unknown> {
  readonly contentType: string;
  readonly etag: string;
  readonly meta: Readonly<Record<string, string>>;
  /** Undefined if it never expires. Only gets, batches and scans return it. */
  readonly expires: Date | undefined;

  constructor(
    readonly bytes: Uint8Array,
    fields: Partial<Pick<Value, 'contentType' | 'etag' | 'meta' | 'expires'>> = {},
  ) {
    this.contentType = fields.contentType ?? '';
    this.etag = fields.etag ?? '';
    this.meta = fields.meta ?? {};
    this.expires = fields.expires;
  }

  text(): string {
    return toText(this.bytes);
  }

  /** Parses the value, whatever its content type. Throws a SyntaxError if it is not JSON. */
  json(options?: JsonOptions): T {
    return parseJson(this.text(), options);
  }
}

export function valueOf<T>(json: ValueJson): Value<T> {
  return new Value(fieldBytes(json.value, json.value_base64), {
    contentType: toText(fieldBytes(json.content_type, json.content_type_base64)),
    etag: json.etag,
    meta: json.meta,
    expires: json.expires ? new Date(json.expires) : undefined,
  });
}

export interface KeyJson {
  key?: string;
  key_base64?: string;
}

export interface Keyed {
  readonly key: string;
  /** The exact key, also if it is not UTF-8. */
  readonly keyBytes: Uint8Array;
}

export function keyOf(json: KeyJson): Keyed {
  const keyBytes = fieldBytes(json.key, json.key_base64);
  return { key: toText(keyBytes), keyBytes };
}
